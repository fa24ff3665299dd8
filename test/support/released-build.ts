/** Builds of released commits, for the tests that run two releases side by side. */

import { join } from 'node:path';
import { execa } from 'execa';

import { ROOT } from '../style/sources.ts';
import { cliEnvironment } from './cli.ts';

const builds = await import(join(ROOT, 'scripts/support/built-commit.js'));

export const SUPPORTED_COMMIT: string = builds.SUPPORTED_COMMIT;
export const SUPPORTED_LEVEL: number = builds.SUPPORTED_LEVEL;
export const REJECTED_COMMIT: string = builds.REJECTED_COMMIT;

/** Returns the directory of a built checkout. The first call for a commit builds it. */
export async function releasedBuild(commit: string): Promise<string> {
  return (await builds.builtCommit(builds.resolveCommit(commit))) as string;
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
