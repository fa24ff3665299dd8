/** Builds of released commits, for the tests that run two releases side by side. */

import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { CommandHost } from './command-host.ts';

export {
  REJECTED_COMMIT,
  SUPPORTED_COMMIT,
  SUPPORTED_LEVEL,
} from '../../scripts/support/built-commit.ts';

/** Returns the directory of a built checkout. The first call for a commit builds it. */
export async function releasedBuild(commit: string): Promise<string> {
  return builtCommit(commitOf(commit));
}

const hosts = new Map<string, CommandHost>();

/** Returns a function that runs a release's command in `cwd`, and resolves to its standard output. */
export async function releasedCommand(
  commit: string,
  cwd: string,
): Promise<(...words: string[]) => Promise<string>> {
  const root = await releasedBuild(commit);
  const host = hosts.getOrInsertComputed(root, () => CommandHost.start({ root }));
  return async (...words) => {
    const { status, stdout, stderr } = await host.run(words, cwd);
    if (status === 0) return stdout.trimEnd();
    throw new Error(`omnikv ${words.join(' ')} of ${commit}: exit ${status}\n${stdout}${stderr}`);
  };
}
