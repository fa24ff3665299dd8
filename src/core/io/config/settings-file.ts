/** Reads a TOML file without sections, and the flags for the same settings, from one table. */

import { resolve } from 'node:path';

import { OmnikvError } from '../../base/errors.js';
import { configError, shown, type ConfigProblem } from './config-problem.js';
import { readTomlDocument, type ReadTomlOptions } from './toml-document.js';

interface Setting<Value, Key extends string = string> {
  readonly key: Key;
  readonly allowed: string;
  /** A user may put a secret here by mistake, so no error quotes the value. */
  readonly mayBeSecret?: true;
  /** Returns undefined if the value is not allowed. A path is relative to `directory`. */
  read(value: unknown, directory: string): Value | undefined;
}

export const PATH = {
  allowed: 'a path in quotes, not empty',
  read(value: unknown, directory: string): string | undefined {
    const isPath = typeof value === 'string' && /^[^\0]+$/.test(value);
    return isPath ? resolve(directory, value) : undefined;
  },
};

export const SWITCH = {
  allowed: 'true or false',
  read: (value: unknown) => (typeof value === 'boolean' ? value : undefined),
};

export type Settings<Config, Key extends string = string> = {
  readonly [Name in keyof Required<Config>]: Setting<Config[Name], Key>;
};

/** For each setting, the name of its flag and the value, which is undefined if it was not given. */
export type SettingFlags<Config> = Partial<Record<keyof Config, readonly [string, unknown]>>;

/** Returns undefined if the file does not exist. Throws `OMNIKV_INVALID_CONFIG`. */
export function readSettingsFile<Config>(
  table: Settings<Config>,
  file: ReadTomlOptions,
  directory: string,
): Partial<Config> | undefined {
  if (file.fileSystem.status(file.path) === undefined) return undefined;
  const document = readTomlDocument(file);
  const problems: ConfigProblem[] = [];
  const config: Record<string, unknown> = {};
  const settings = Object.entries<Setting<unknown>>(table);
  for (const [key, value] of document.root) {
    const place = document.placeOf([key]);
    const found = settings.find(([, setting]) => setting.key === key);
    if (found === undefined) {
      const keys = settings.map(([, setting]) => setting.key).join(', ');
      problems.push({ place, message: `unknown key ${shown(key)} (allowed: ${keys})` });
      continue;
    }
    const [name, setting] = found;
    config[name] = setting.read(value, directory);
    if (config[name] !== undefined) continue;
    problems.push({ place, message: describeInvalid(key, setting, document.rawOf([key])) });
  }
  if (problems.length > 0) throw configError(problems, [`Edit ${document.name}, then try again.`]);
  return config as Partial<Config>;
}

/** Returns only the settings that were given. Throws `OMNIKV_USAGE`. */
export function readSettingFlags<Config>(
  table: Settings<Config>,
  flags: SettingFlags<Config>,
  directory: string,
): Partial<Config> {
  const config: Partial<Config> = {};
  for (const name of Object.keys(flags) as (keyof Config)[]) {
    const [flag, value] = flags[name]!;
    if (value === undefined) continue;
    config[name] = table[name].read(value, directory);
    if (config[name] !== undefined) continue;
    throw new OmnikvError(
      'OMNIKV_USAGE',
      describeInvalid(`--${flag}`, table[name], JSON.stringify(value)),
    );
  }
  return config;
}

function describeInvalid(name: string, setting: Setting<unknown>, raw = 'invalid'): string {
  return `${name} is ${setting.mayBeSecret ? 'invalid' : shown(raw)}; allowed: ${setting.allowed}`;
}
