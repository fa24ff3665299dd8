/**
 * The default timeout of the commands that tests run on a cluster. The product's defaults of 5 to
 * 30 seconds suit a person at a terminal, but a busy test machine exceeds them. A test that expects
 * a command to time out passes a short `--timeout` itself.
 */

import { readFileSync } from 'node:fs';

/** Shorter than the time after which cli.ts kills a command, so that the command can say why it failed. */
export const PATIENT_MS = 90_000;

/** For a command that `patiently` leaves alone or never sees. */
export const PATIENT = ['--timeout', `${PATIENT_MS / 1_000}s`];

/**
 * These commands succeed only after the whole timeout if a node is silent, because they report that
 * node. Tests poll them instead.
 */
const PROBES = ['status', 'why', 'leader', 'member:list', 'upgrade', 'clusters'];

interface Manifest {
  readonly commands: Readonly<
    Record<string, { readonly flags: { readonly timeout?: { readonly default?: string } } }>
  >;
}

let manifest: Manifest | undefined;

/** A default in minutes is patient already. */
function hasShortDefault([first = '', second = '']: readonly string[]): boolean {
  const path = new URL('../../oclif.manifest.json', import.meta.url);
  const { commands } = (manifest ??= JSON.parse(readFileSync(path, 'utf8')) as Manifest);
  const id = [`${first}:${second}`, first].find((each) => Object.hasOwn(commands, each));
  if (id === undefined || PROBES.includes(id)) return false;
  return commands[id]!.flags.timeout?.default?.endsWith('s') === true;
}

/** Adds the patient timeout to a command line that accepts one and has none. */
export function patiently(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const words = args.slice(0, end);
  if (!hasShortDefault(words) || words.some((word) => /^--timeout(?:=|$)/.test(word))) return args;
  return [...words, ...PATIENT, ...args.slice(end)];
}
