/** Flags that several commands share. */

import { boolean, custom, integer } from '@oclif/core/flags';
import { omnikv } from '../../core/base/advice/index.ts';
import { REDIS_DATABASES } from '../../core/store/kv/model/format-constants.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import {
  DEFAULT_COMMAND_TIMEOUT_MS,
  DEFAULT_SNAPSHOT_TIMEOUT_MS,
  DEFAULT_START_TIMEOUT_MS,
  LONG_COMMAND_TIMEOUT_MS,
} from '../../core/base/limits.ts';
import { parseDuration } from './units.ts';
import { parseWholeNumber } from './value-argument.ts';

export const durationFlag = custom<number>({
  helpValue: 'TIME',
  parse: async (text) => await Promise.resolve(parseDuration(text)),
});

/** Returns the oclif options for a duration flag's default value and its help text. */
export function byDefault(durationMs: number) {
  const text = durationMs % 60_000 === 0 ? `${durationMs / 60_000}m` : `${durationMs / 1_000}s`;
  return { default: durationMs, defaultHelp: async () => await Promise.resolve(text) };
}

const wholeNumber = custom<number>({
  parse: async (text) => await Promise.resolve(parseWholeNumber(text)),
});

export function indexFlag(options: { readonly description: string; readonly char?: 'n' }) {
  return wholeNumber({ helpValue: 'N', ...options });
}

export interface CountLimits {
  readonly command: string;
  readonly name: string;
  readonly max: number;
  readonly typical: number;
  /** Placeholders for the arguments that the command requires. */
  readonly placeholders?: readonly string[];
}

/** Returns a parser for the flag `name`, which accepts a whole number from 1 to `max`. */
export function parseCount({ command, name, max, typical, placeholders = [] }: CountLimits) {
  return async (text: string) => {
    const count = parseWholeNumber(text);
    if (count >= 1 && count <= max) return await Promise.resolve(count);
    throw new OmnikvError('OMNIKV_USAGE', `--${name} ${text}: expected a number from 1 to ${max}`, {
      suggestions: [omnikv`${command.split(' ')} --${name} ${typical} ${placeholders}`],
    });
  };
}

export function countFlag(options: CountLimits & { readonly description: string }) {
  const { max, typical, description } = options;
  return custom<number>({ helpValue: 'N', parse: parseCount(options) })({
    description: `${description}, 1 to ${max}`,
    default: typical,
  });
}

export function databaseFlag(description: string, exclusive: string[] = []) {
  return integer({ description, exclusive, helpValue: 'N', min: 0, max: REDIS_DATABASES - 1 });
}

export function timeoutFlag() {
  const description = 'how long to wait for the answer';
  return durationFlag({ description, ...byDefault(DEFAULT_COMMAND_TIMEOUT_MS) });
}

/**
 * The timeout of a command with `isLong`. Its default value is the time of one attempt, and the help
 * shows for how long `StoreCommand.openClient` repeats those.
 */
export function longTimeoutFlag() {
  return durationFlag({
    description: 'how long to wait for each answer',
    ...byDefault(LONG_COMMAND_TIMEOUT_MS),
    default: DEFAULT_COMMAND_TIMEOUT_MS,
  });
}

export function startTimeoutFlag() {
  const description = 'how long to wait until the nodes are ready';
  return durationFlag({ description, ...byDefault(DEFAULT_START_TIMEOUT_MS) });
}

/**
 * The timeout of commands that need a snapshot of all data, which takes longer for a larger store.
 */
export function snapshotTimeoutFlag() {
  const description = 'how long the leader may take to gather the data';
  return durationFlag({ description, ...byDefault(DEFAULT_SNAPSHOT_TIMEOUT_MS) });
}

/**
 * Defines --null (named as in xargs, grep and tar) and -z (as in git and sort). `needs` is the flag
 * that it depends on.
 */
export function nullFlag(options: { readonly description: string; readonly needs: string }) {
  return boolean({ char: 'z', description: options.description, dependsOn: [options.needs] });
}

const FIRST_FREE_PORT = 1_024;
const LAST_PORT = 65_535;

/**
 * Ports below 1024 are rejected: only root may listen on them, and browsers omit port 80 from URLs.
 */
export const portFlag = custom<number>({
  helpValue: 'N',
  parse: async (text) => {
    const port = parseWholeNumber(text);
    if (port >= FIRST_FREE_PORT && port <= LAST_PORT) return await Promise.resolve(port);
    const range = `${FIRST_FREE_PORT} to ${LAST_PORT}`;
    throw new OmnikvError('OMNIKV_USAGE', `--port ${text}: expected a number from ${range}`, {
      suggestions: ['omit --port to use any free port'],
    });
  },
});
