import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execaSync } from 'execa';
import { beforeEach, expect, it } from 'vitest';

import {
  isUnchangedSinceRelease,
  readSource,
  recordTree,
  sourceCommitsAfter,
} from '../../scripts/release/working-tree.js';
import { testDirectory } from '../support/temporary-directory.ts';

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

beforeEach(() => {
  cwd = testDirectory();
  git('init');
  write('.gitignore', 'ignored\n');
  write('package.json', '{ "version": "2.0.0" }');
  write('edited', 'old');
  write('moved', 'the same text');
  commit();
});

it.each([
  ['an uncommitted edit', () => write('edited', 'new')],
  ['a new file', () => write('new é "file"', '')],
  ['a renamed file', () => renameSync(join(cwd, 'moved'), join(cwd, 'renamed'))],
])('sees %s, and stages nothing', (_, change) => {
  const before = recordTree(cwd);
  change();
  expect(recordTree(cwd)).not.toBe(before);
  expect(git('diff', '--cached').stdout).toBe('');
});

it('sees no change in an ignored file or in the commit of a tested edit, and knows each commit', () => {
  const first = readSource(cwd);
  write('edited', 'new');
  const tested = recordTree(cwd);
  write('ignored', '');
  commit();
  const { tree, version, commit: last, history } = readSource(cwd);
  expect([tree, version]).toEqual([tested, '2.0.0']);
  expect(Object.fromEntries(history)).toEqual({ [last]: tested, [first.commit]: first.tree });
});

it('calls paths unchanged only if they exist, and are as in the latest recorded release', () => {
  const record = (name) => mkdirSync(join(cwd, 'test/compat/releases', name), { recursive: true });
  const isUnchanged = (...paths) => isUnchangedSinceRelease(cwd, readSource(cwd), paths);
  record('unknown');
  expect(isUnchanged('moved')).toBe(false);
  record(readSource(cwd).commit.slice(0, 8));
  write('edited', 'new');
  expect([isUnchanged('moved'), isUnchanged('moved', 'edited'), isUnchanged('absent')]).toEqual([
    true,
    false,
    false,
  ]);
  commit();
  record(readSource(cwd).commit.slice(0, 8));
  expect(isUnchanged('edited')).toBe(true);
});

it('lists the later commits that have changed the product', () => {
  const first = readSource(cwd).commit;
  write('edited', 'new');
  commit();
  expect(sourceCommitsAfter(cwd, first)).toEqual([]);
  write('src', '');
  commit();
  expect(sourceCommitsAfter(cwd, first)).toHaveLength(1);
});
