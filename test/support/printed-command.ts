/** Does what an operator does with advice: copies a command to the end of its line, and pastes it. */

import { execFileSync } from 'node:child_process';

import type { CliResult } from './cli.ts';

/** Returns the words after `omnikv` in the first printed command whose line matches, as a shell reads them. */
export function printedIn(
  { stdout, stderr }: Pick<CliResult, 'stdout' | 'stderr'>,
  line: RegExp,
): string[] {
  const printed = `${stdout}\n${stderr}`;
  const command = printed
    .split('\n')
    .flatMap((each) => (line.test(each) ? (/\bomnikv .*/.exec(each) ?? []) : []))
    .at(0);
  if (command === undefined) throw new Error(`no command matches ${line} in:\n${printed}`);
  const script = `PATH=; omnikv() { printf '%s\\0' "$@"; exit; }; ${command}`;
  return execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1);
}

export function filledIn(
  words: readonly string[],
  values: Readonly<Record<string, string>>,
): string[] {
  return words.map((word) => values[word] ?? word);
}
