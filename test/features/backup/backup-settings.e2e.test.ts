/** Every command follows the key, the bucket and the retention of `config/backup.toml`. */

import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { followInTest } from '../../support/archiver-process.ts';
import { discard, keysOf, useBucket } from '../../support/kept-backup.ts';
import { MockBucket } from '../../support/mock-bucket.ts';
import { printedIn } from '../../support/printed-command.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const cluster = new TempCluster('c');
const key = cluster.path('../key');
const isEncrypted = (name: string) =>
  readFileSync(cluster.path(name), 'latin1').startsWith('age-encryption.org/');

beforeAll(async () => {
  await cluster.ok('keygen', key);
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok(
    'start',
    '--backup',
    '../archive',
    '--backup-key-file',
    key,
    '--backup-keep',
    '90d',
  );
  await cluster.ok('put', 'card', 'secret');
  writeFileSync(cluster.path('new.json'), '{"card":"other"}');
});
afterAll(() => discard(cluster));

it('encrypts a backup file, which restore, export and import read without a flag', async () => {
  await cluster.ok('backup', 'monday');
  await cluster.ok('backup', 'plain', '--no-encrypt');
  expect(['monday', 'plain'].map(isEncrypted)).toEqual([true, false]);
  await cluster.ok('restore', 'monday', '--dir', 'trial', '--nodes', '1');
  expect(await cluster.ok('export', 'monday')).toContain('secret');
  await cluster.ok('entries', '../archive', '--check');
  for (const name of ['monday', 'plain'])
    expect(await cluster.run(['import', name, '--dry-run'])).toMatchObject({
      status: 0,
      stderr: expect.not.stringContaining('encrypted'),
    });
});

it('encrypts the keys that an import or an undo saves, whichever archive that reads', async () => {
  const { version } = await cluster.json('put', 'mistake', '1');
  await followInTest(cluster.path('../second'), cluster);
  expect(
    readdirSync(cluster.path('../second'))
      .filter((name) => name.endsWith('.snapshot'))
      .map((name) => isEncrypted(`../second/${name}`)),
  ).toEqual([true]);
  await cluster.ok('import', 'new.json', '--replace', '--yes', '--save', 'imported');
  const before = ['--before', String(Number(version) - 1), '--yes', '--save', 'undone'];
  await cluster.ok('undo', '../archive', ...before);
  expect(['imported', 'undone'].map(isEncrypted)).toEqual([true, true]);
  expect(await cluster.ok('export', 'imported')).toContain('secret');
});

it('never gives plain data a name that ends in .age', async () => {
  await cluster.ok('export', '--output', 'all.age');
  expect(isEncrypted('all.age')).toBe(true);
  for (const words of [
    ['backup', 'x.age', '--no-encrypt'],
    ['import', 'new.json', '--replace', '--yes', '--no-encrypt', '--save', 'x.age'],
    ['export', 'plain', '--output', 'x.age', '--dir', 'trial'],
  ])
    expect((await cluster.json(...words)).error?.message).toContain('ends in .age');
  expect(existsSync(cluster.path('x.age'))).toBe(false);
  expect(await cluster.ok('get', 'card')).toContain('secret');
});

it('writes nothing without the key, names both ways on, and still reads plain files', async () => {
  renameSync(key, `${key}.away`);
  onTestFinished(() => renameSync(`${key}.away`, key));
  const refusal = await cluster.run(['backup', 'last']);
  expect([refusal.status, existsSync(cluster.path('last'))]).toEqual([78, false]);
  expect(refusal.stderr).toContain('--key-file FILE');
  await cluster.ok(...printedIn(refusal, /--no-encrypt/));
  expect((await cluster.json('import', 'new.json', '--replace', '--yes')).status).toBe(78);
  expect(await cluster.ok('get', 'card')).toContain('secret');
  await cluster.ok('export', 'last');
  await cluster.ok('export', 'monday', '--key-file', `${key}.away`);
});

it('lets --follow continue the configured archive with its key and retention', async () => {
  await cluster.ok('stop', 'backup');
  await (await followInTest(cluster.path('../archive'), cluster)).stop('SIGTERM');
  const records = readdirSync(cluster.path('../archive')).filter((name) =>
    name.startsWith('.keep'),
  );
  expect(records).toEqual([`.keep-1-${90 * 86_400_000}`]);
});

it("reads the directory's bucket from a terminal without its variables", async () => {
  await useBucket({ validKeyId: 'of-file' });
  writeFileSync(cluster.path('../aws'), keysOf('of-file'));
  await cluster.ok('start', '--backup', 's3://acme/shop', '--backup-credentials-file', '../aws');
  // If the settings were ignored, the command would reach this empty bucket, and not Amazon's.
  const stray = await new MockBucket({}).start();
  writeFileSync(cluster.path('../profile'), `[default]\nendpoint_url = ${stray}\n`);
  vi.stubEnv('AWS_CONFIG_FILE', cluster.path('../profile'));
  for (const name of ['ENDPOINT_URL', 'ENDPOINT_URL_S3', 'ACCESS_KEY_ID', 'SECRET_ACCESS_KEY'])
    vi.stubEnv(`AWS_${name}`, undefined);
  await cluster.ok('restore', 's3://acme/shop', '--dir', 'from-bucket', '--nodes', '1');
  // The archiver would otherwise try to store its last entries after the mock has closed.
  await cluster.ok('stop', 'backup');
});
