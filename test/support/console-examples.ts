/**
 * Runs the `console` blocks of a documentation page. A line that begins with `$ ` is a command, and the
 * lines below it are its standard output. The output of a command without such lines is not compared.
 */

import { delimiter, dirname } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { readRoot } from '../style/sources.ts';
import { cliEnvironment, RUN_JS } from './cli.ts';
import type { TempCluster } from './temp-cluster.ts';
import { until } from './until.ts';

export interface ConsoleExample {
  readonly command: string;
  readonly output: string;
}

/** The fenced code blocks of a page whose language matches the pattern, in order. */
export function codeBlocks(page: string, language: string): string[] {
  const pattern = new RegExp(`^\`\`\`(?:${language})\\n([^]*?)^\`\`\`$`, 'gm');
  return [...readRoot(page).matchAll(pattern)].map(([, block = '']) => block);
}

export function consoleExamples(page: string): ConsoleExample[] {
  const parts = codeBlocks(page, 'console').flatMap((block) => block.split(/^\$ /m).slice(1));
  if (parts.length === 0) throw new Error(`${page} has no console examples`);
  return parts.map((part) => {
    const [command = '', ...lines] = part.trimEnd().split('\n');
    return { command, output: lines.join('\n') };
  });
}

/** One omnikv command without pipes or other shell syntax, apart from single quotes. */
const PLAIN_COMMAND = /^omnikv (?:'[^']*'|[^'|&;<>$"#])*$/;

/** Runs the example in the cluster's directory, and expects exit status 0 and the documented output. Returns its standard error. */
export async function expectExample(
  cluster: TempCluster,
  { command, output }: ConsoleExample,
): Promise<string> {
  const run = PLAIN_COMMAND.test(command) ? runPlain : runInShell;
  // On a busy machine, `status` can meet an election or links that are still connecting.
  const { status, stdout, stderr } = await until(async () => {
    const result = await run(cluster, command);
    return (command !== 'omnikv status' || result.status === 0) && result;
  }, command);
  expect(status, `${command}\n${stdout}${stderr}`).toBe(0);
  if (output !== '') expect(stdout.trimEnd()).toBe(output);
  return stderr;
}

interface Result {
  readonly status: number | null | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

function runPlain(cluster: TempCluster, command: string): Promise<Result> {
  const words = [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  return cluster.run(words.slice(1));
}

async function runInShell(cluster: TempCluster, command: string): Promise<Result> {
  const script = `omnikv() { node "$0" "$@"; }; ${command}`;
  const path = [dirname(process.execPath), process.env.PATH].join(delimiter);
  const { exitCode, stdout, stderr } = await execa(
    'bash',
    ['-o', 'pipefail', '-c', script, RUN_JS],
    {
      cwd: cluster.directory,
      env: cliEnvironment({ PATH: path }),
      extendEnv: false,
      stdin: 'ignore',
      reject: false,
    },
  );
  return { status: exitCode, stdout, stderr };
}
