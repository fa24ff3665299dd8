import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaSync } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { changedPaths, recordTree } from '../../scripts/release/working-tree.js';

let cwd;
const write = (name, text) => writeFileSync(join(cwd, name), text);
const git = (...words) =>
  execaSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...words], {
    cwd,
  });
const commit = () => {
  git('add', '--all');
  git('commit', '--no-gpg-sign', '--message', 'test');
};
const changedSince = (...trees) => changedPaths(cwd, trees, recordTree(cwd));

beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'omnikv-tree-'));
  git('init');
  write('.gitignore', 'ignored\n');
  write('edited', 'old');
  write('moved', 'the same text');
  commit();
});
afterEach(() => rmSync(cwd, { recursive: true }));

it('sees uncommitted edits, new files and both names of a renamed file, and stages nothing', () => {
  const before = recordTree(cwd);
  write('edited', 'new');
  write('ignored', '');
  write('new é "file"', '');
  renameSync(join(cwd, 'moved'), join(cwd, 'renamed'));
  expect(changedSince(before)).toEqual(['edited', 'moved', 'new é "file"', 'renamed']);
  expect(git('diff', '--cached').stdout).toBe('');
});

it('sees no change if the tested edit is committed, and one if it is taken back', () => {
  write('edited', 'new');
  const tested = recordTree(cwd);
  commit();
  expect(changedSince(tested)).toEqual([]);
  write('edited', 'old');
  expect(changedSince(tested)).toEqual(['edited']);
});

it('sees an edit that existed only at the end of a test, and reports a tree that is gone', () => {
  const before = recordTree(cwd);
  write('edited', 'new');
  const after = recordTree(cwd);
  write('edited', 'old');
  expect(changedSince(before, after)).toEqual(['edited']);
  expect(changedSince(before, '1'.repeat(40))).toBeUndefined();
});
