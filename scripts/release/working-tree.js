/** Compares states of the working tree, including uncommitted and untracked files. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaSync } from 'execa';

/** Stores the files as a Git tree, and returns its hash. The index and the branches stay as they are. */
export function recordTree(cwd) {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-index-'));
  const index = join(directory, 'index');
  const git = execaSync({ cwd, env: { GIT_INDEX_FILE: index } });
  try {
    // An index without file times makes Git read every file, so no edit can hide behind its time.
    git`git read-tree HEAD`;
    git`git add --all`;
    return git`git write-tree`.stdout;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function headCommit(cwd) {
  return execaSync({ cwd })`git rev-parse --short HEAD`.stdout;
}

/**
 * The paths in which any of `trees` differs from `current`, with both names of a renamed file.
 * Returns undefined if Git has pruned one of them.
 */
export function changedPaths(cwd, trees, current) {
  const git = execaSync({ cwd, reject: false });
  const diffs = trees.map((tree) => git`git diff-tree -r -z --name-only ${tree} ${current}`);
  if (diffs.some(({ failed }) => failed)) return undefined;
  return diffs.flatMap(({ stdout }) => stdout.split('\0')).filter((path) => path !== '');
}
