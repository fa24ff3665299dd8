/** Identifies the state of the working tree, including uncommitted and untracked files. */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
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

/** The `tree` of the files, the package's `version`, the last `commit`, and the tree of each commit in its `history`. */
export function readSource(cwd) {
  const { stdout } = execaSync({ cwd })`git log --no-show-signature --format=%H:%T HEAD`;
  const commits = stdout.split('\n').map((line) => line.split(':'));
  const { version } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8'));
  return { tree: recordTree(cwd), version, commit: commits[0][0], history: new Map(commits) };
}

/** The abbreviated commits of the earlier releases. */
export function recordedReleases(cwd) {
  return readdirSync(join(cwd, 'test/compat/releases'));
}

/** Whether `source` has all of `paths`, exactly as the latest recorded release in its history had them. */
export function isUnchangedSinceRelease(cwd, source, paths) {
  const releases = recordedReleases(cwd);
  const previous = [...source.history.keys()].find((commit) =>
    releases.some((name) => commit.startsWith(name)),
  );
  if (previous === undefined) return false;
  const hashesIn = (tree) =>
    execaSync({ cwd, reject: false })`git rev-parse ${paths.map((path) => `${tree}:${path}`)}`;
  const [then, now] = [previous, source.tree].map(hashesIn);
  return !now.failed && now.stdout === then.stdout;
}

/** One line for each commit after `commit` that has changed the product. */
export function sourceCommitsAfter(cwd, commit) {
  const git = execaSync({ cwd, lines: true });
  return git`git log --no-show-signature ${'--format=%h %s'} ${commit}..HEAD -- src bin deploy templates package-lock.json`
    .stdout;
}
