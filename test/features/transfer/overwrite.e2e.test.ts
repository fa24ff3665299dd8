/** A nightly job can write to one name, and overwrites only what an earlier night has written. */

import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';

const cluster = new TempCluster();

beforeAll(async () => {
  await cluster.startWithSteadyLeader(1);
  await cluster.ok('put', 'night', 'first');
  for (const key of ['key', 'other-key']) await cluster.ok('keygen', key);
  await cluster.ok('backup', 'full.omnikv');
});
afterAll(() => cluster.dispose());

async function expectKept(name: string, words: readonly string[], reason: string): Promise<void> {
  const before = readFileSync(cluster.path(name));
  const { status, stderr } = await cluster.run(words);
  expect(stderr).toContain(reason);
  expect(status).not.toBe(0);
  expect(readFileSync(cluster.path(name))).toEqual(before);
}

describe('--overwrite', () => {
  it.each([
    ['n.omnikv', ['backup']],
    ['n.omnikv.gz.age', ['backup', '--key-file', 'key']],
    ['n.jsonl', ['export', '--output']],
    ['n.csv.gz', ['export', '--output']],
    ['n.rdb', ['export', '--output']],
  ])('replaces %s, which keeps its mode', async (name, words) => {
    await cluster.ok(...words, name, '--overwrite');
    chmodSync(cluster.path(name), 0o640);
    await cluster.ok('put', `after ${name}`, '1');
    await expectKept(name, [...words, name], '--overwrite');
    await cluster.ok(...words, name, '--overwrite');
    expect(statSync(cluster.path(name)).mode & 0o777).toBe(0o640);
    const key = name.endsWith('.age') ? ['--key-file', 'key'] : [];
    await cluster.ok('import', name, '--compare', ...key);
  });

  it('keeps a file that is not an earlier result of the same command', async () => {
    writeFileSync(cluster.path('list.jsonl'), '{"op":"put","key":"a","value":"1"}\n');
    writeFileSync(cluster.path('dump.rdb'), 'REDIS0011\xfa\x09redis-ver', 'latin1');
    for (const name of ['list.jsonl', 'key'])
      await expectKept(name, ['backup', name, '--overwrite'], 'it is not a backup');
    for (const name of ['list.jsonl', 'dump.rdb', 'full.omnikv'])
      await expectKept(name, ['export', '--output', name, '--overwrite'], 'it is not an export');
    symlinkSync('full.omnikv', cluster.path('latest'));
    await expectKept('latest', ['backup', 'latest', '--overwrite'], 'symbolic link');
    await cluster.ok('backup', 'secret', '--key-file', 'other-key');
    await expectKept(
      'secret',
      ['backup', 'secret', '--overwrite', '--key-file', 'key'],
      'another key',
    );
    mkdirSync(cluster.path('folder'));
    expect((await cluster.run(['backup', 'folder', '--overwrite'])).stderr).toContain('directory');
  });

  it('keeps the backup of another cluster, and the last one in a night without nodes', async () => {
    await cluster.ok('restore', 'full.omnikv', '--dir', 'restored', '--nodes', '1');
    const words = ['backup', 'full.omnikv', '--overwrite', '--dir', 'restored'];
    await expectKept('full.omnikv', words, 'a backup of another cluster');
    await cluster.ok('export', '--output', 'last.jsonl');
    const stopped = ['export', '--output', 'last.jsonl', '--overwrite', '--dir', 'restored'];
    await expectKept('last.jsonl', stopped, 'OMNIKV_UNREACHABLE');
  });
});

describe('a recurring import --replace', () => {
  const replace = ['import', 'source.json', '--prefix', 'app/', '--replace', '--yes'];
  const savingIn = (name: string) => [...replace, '--save', name, '--overwrite-saved'];

  it('keeps only the latest way back, and counts only the changed keys', async () => {
    const results = [];
    for (const night of ['one', 'two', 'three']) {
      writeFileSync(cluster.path('source.json'), JSON.stringify({ night, same: 'x' }));
      results.push(await cluster.json(...savingIn('previous.omnikv')));
    }
    expect(results[2]).toMatchObject({ ok: true, replaced: 1, unchanged: 1, saved: 2 });
    expect(
      readdirSync(cluster.directory).filter((name) => /^(?:previous|replaced)/.test(name)),
    ).toEqual(['previous.omnikv']);
    await cluster.ok('import', 'previous.omnikv', '--replace', '--yes');
    expect(await cluster.ok('get', 'app/night')).toBe('two');
  });

  it('changes no key if the name is that of a full backup or a directory', async () => {
    copyFileSync(cluster.path('full.omnikv'), cluster.path('monday.omnikv'));
    await expectKept('monday.omnikv', savingIn('monday.omnikv'), 'file of replaced keys');
    expect((await cluster.run(savingIn('.'))).status).toBe(64);
    expect(await cluster.ok('get', 'app/night')).toBe('two');
  });
});
