/**
 * Names that commands had once, and what is run for them now: scripts that use them go on working.
 *
 * No list shows an old name. Its arguments and flags are those of the new command.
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
