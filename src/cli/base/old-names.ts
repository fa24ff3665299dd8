/**
 * Deprecated command names and their replacements, which keep existing scripts working.
 *
 * Help does not list the old names. They accept the arguments and flags of the new command.
 */

const OLD_NAMES: readonly (readonly [old: string, now: string])[] = [
  ['config show', 'config'],
  ['config validate', 'config'],
  ['isolate', 'cut --isolate'],
  ['log show', 'entries'],
  ['log verify', 'verify --files'],
  ['split', 'cut'],
  ['why leader', 'why --as-leader'],
  ['why stuck', 'why'],
];

const ALIASES: typeof OLD_NAMES = [['txn', 'transaction']];

export function withCurrentName(argv: readonly string[]): readonly string[] {
  for (const [old, now] of [...OLD_NAMES, ...ALIASES]) {
    const words = old.split(' ');
    if (words.every((word, at) => argv[at] === word)) {
      return [...now.split(' '), ...argv.slice(words.length)];
    }
  }
  return argv;
}
