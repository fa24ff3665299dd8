/** Builds of released commits, for the tests that run two releases side by side. */

import { join } from 'node:path';
import { execa } from 'execa';

import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { cliEnvironment } from './cli.ts';

export {
  REJECTED_COMMIT,
  SUPPORTED_COMMIT,
  SUPPORTED_LEVEL,
} from '../../scripts/support/built-commit.ts';

/** Returns the directory of a built checkout. The first call for a commit builds it. */
export async function releasedBuild(commit: string): Promise<string> {
  return builtCommit(commitOf(commit));
}

/** Returns a function that runs a release's command in `cwd`, and resolves to its standard output. */
export async function releasedCommand(
  commit: string,
  cwd: string,
): Promise<(...words: string[]) => Promise<string>> {
  const bin = join(await releasedBuild(commit), 'bin/run.js');
  const run = execa({ cwd, env: cliEnvironment(), extendEnv: false });
  return async (...words) => (await run(process.execPath, [bin, ...words])).stdout;
}
