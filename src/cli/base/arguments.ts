/**
 * Preprocesses the raw arguments before oclif parses them.
 *
 * Arguments after `--` are never changed, because a key or a value there may look like a flag.
 */

import { OmnikvError } from '../../core/base/errors.ts';

/**
 * Rewrites `omnikv help put` as `omnikv put --help`, expands the alias `txn`, and moves a
 * leading --dir, --url or --json after the command.
 */
export function prepareArguments(argv: readonly string[]): readonly string[] {
  let rest = [...argv];
  const leading: string[] = [];
  for (;;) {
    const [first, second] = rest;
    if (first === '--json' || (first !== undefined && /^--(?:dir|url)=/.test(first))) {
      leading.push(first);
      rest = rest.slice(1);
    } else if ((first === '--dir' || first === '--url') && second !== undefined) {
      leading.push(first, second);
      rest = rest.slice(2);
    } else break;
  }
  // oclif would skip the empty word, and pass the name of the command as its first argument.
  if (rest[0] === '') throw new OmnikvError('OMNIKV_USAGE', 'the name of the command is empty');
  if (rest.length === 1 && rest[0] === '-v') rest = ['--version'];
  if (rest[0] === 'help') rest = [...rest.slice(1), '--help'];
  rest = [...withoutAlias(rest)];
  if (rest.length === 0) return leading.length === 0 ? [] : ['--help'];
  const dashes = rest.indexOf('--');
  const end = dashes === -1 ? rest.length : dashes;
  return [...rest.slice(0, end), ...leading, ...rest.slice(end)];
}

export function wantsJson(argv: readonly string[]): boolean {
  return beforeDashes(argv).includes('--json');
}

/**
 * Returns the value of --dir. OMNIKV_DIR is ignored: it also applies to the user's next command, so
 * suggested commands need not repeat it.
 */
export function givenDirectory(argv: readonly string[]): string | undefined {
  return valueOf('--dir', argv);
}

/** Returns the value of --url, and ignores OMNIKV_URL for the same reason. */
export function givenUrl(argv: readonly string[]): string | undefined {
  return valueOf('--url', argv);
}

/** Whether the user has typed --timeout, which oclif's default value would hide. */
export function hasTimeout(argv: readonly string[]): boolean {
  return valueOf('--timeout', argv) !== undefined;
}

function valueOf(flag: string, argv: readonly string[]): string | undefined {
  const words = beforeDashes(argv);
  const at = words.findLastIndex((word) => word === flag || word.startsWith(`${flag}=`));
  const word = words[at];
  if (word === undefined) return undefined;
  return word === flag ? words[at + 1] : word.slice(flag.length + 1);
}

function beforeDashes(argv: readonly string[]): readonly string[] {
  const dashes = argv.indexOf('--');
  return dashes === -1 ? argv : argv.slice(0, dashes);
}

/** `txn` is short for `transaction`. */
export function withoutAlias(argv: readonly string[]): readonly string[] {
  return argv[0] === 'txn' ? ['transaction', ...argv.slice(1)] : argv;
}
