/** A command tries the backup's settings before it stops an archiver. Every endpoint is a mock's. */

import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';

import { codeBlocks } from '../../support/console-examples.ts';
import {
  backupIn,
  keysOf,
  newCluster,
  untilArchiver,
  useBucket,
} from '../../support/kept-backup.ts';
import { MockBucket, type Behaviour } from '../../support/mock-bucket.ts';
import { S3_KEYS, useS3Endpoint } from '../../support/s3-server.ts';
import { until } from '../../support/until.ts';

const PLACE = 's3://acme-backups/shop';

async function setUp(behaviour: Behaviour = { readOnlyKeyId: 'reader' }) {
  const { bucket, endpoint } = await useBucket(behaviour);
  const cluster = newCluster();
  await cluster.ok('init', '--nodes', '1');
  const failureOf = async (...words: string[]) => (await cluster.json(...words)).error?.message;
  return { cluster, bucket, endpoint, failureOf };
}

it('ends each command if a file of the backup never answers, as on a dead mount', async () => {
  const { cluster } = await setUp();
  await cluster.ok('keygen', 'key');
  await cluster.ok('start', '--backup', '../archive', '--backup-key-file', 'key');
  const osPid = await untilArchiver(cluster, 'running');
  rmSync(cluster.path('key'));
  execFileSync('mkfifo', [cluster.path('key')]);

  // Each command has its own process, so that all four wait out the trial's timeout together.
  const results = await Promise.all(
    ['restart', 'restart backup', 'start backup --backup ../other', 'config'].map((line) =>
      cluster.run(line.split(' '), { process: 'own' }),
    ),
  );
  expect(results.map(({ status }) => status === 0)).toEqual([true, false, false, false]);
  for (const { stderr } of results) expect(stderr).toMatch(/no\s+answer/);
  expect((await backupIn(cluster)).archiver).toMatchObject({ osPid });
});

it('keeps a working archiver, and says why the next one could not work', async () => {
  const { cluster, bucket, failureOf } = await setUp();
  await cluster.ok('start', '--backup', PLACE);
  const osPid = await untilArchiver(cluster, 'running');
  const expectKept = async (cause: RegExp, ...words: string[]) => {
    expect((await cluster.run(words)).stderr).toMatch(cause);
    expect((await backupIn(cluster)).archiver).toMatchObject({ osPid, location: PLACE });
  };
  writeFileSync(cluster.path('aws'), keysOf('reader'));
  await expectKept(/AccessDenied/, 'start', '--backup', PLACE, '--backup-credentials-file', 'aws');

  bucket.objects.set('photos/cat.jpg', Buffer.from('cat'));
  await expectKept(/cat\.jpg/, 'start', '--backup', 's3://acme-backups/photos');
  bucket.objects.set(`foreign/${'a'.repeat(32)}.successor`, Buffer.from('pointer'));
  await expectKept(/another\s+cluster/, 'start', '--backup', 's3://acme-backups/foreign');

  bucket.behaviour.fullBelow = 'full/';
  await expectKept(/is full/, 'start', '--backup', 's3://acme-backups/full');

  vi.stubEnv('AWS_ACCESS_KEY_ID', 'reader');
  await expectKept(/AccessDenied/, 'restart');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', undefined);
  expect(await failureOf('restart', 'backup')).toContain('lacks its AWS_SECRET_ACCESS_KEY');

  useS3Endpoint(await new MockBucket({ isDown: true }).start());
  await expectKept(/503/, 'start', '--backup', PLACE);
  await cluster.ok('restart', 'backup');
  await untilArchiver(cluster, 'running', osPid);
  expect([...bucket.objects.keys()].filter((key) => key.includes('/.trial'))).toEqual([]);
});

it('does not follow an endpoint that only a later terminal has', async () => {
  const { cluster, bucket: stray, failureOf } = await setUp();
  // The profile's endpoint stands in for Amazon's, which no test may contact.
  const endpoint = await new MockBucket({}).start();
  writeFileSync(cluster.path('profile'), `[default]\nendpoint_url = ${endpoint}\n`);
  vi.stubEnv('AWS_CONFIG_FILE', cluster.path('profile'));
  writeFileSync(cluster.path('config/backup.toml'), `location = "${PLACE}"`);
  expect(await failureOf('start')).toMatch(/AWS_ENDPOINT_URL is set/);
  expect(stray.calls).toEqual([]);

  expect((await cluster.run(['start', '--backup', PLACE])).stderr).toContain('another endpoint');
  await untilArchiver(cluster, 'running');
  expect(stray.objects.size).toBeGreaterThan(0);
});

it('does not follow the endpoint of a profile that only a later terminal has', async () => {
  const { cluster, bucket: stray, endpoint, failureOf } = await setUp();
  const own = new MockBucket({});
  // The default profile's endpoint stands in for Amazon's, which no test may contact.
  const profiles = { default: await own.start(), 'profile other': endpoint };
  const sections = Object.entries(profiles).map(
    ([name, url]) => `[${name}]\nendpoint_url = ${url}\n`,
  );
  writeFileSync(cluster.path('profiles'), sections.join(''));
  vi.stubEnv('AWS_CONFIG_FILE', cluster.path('profiles'));
  vi.stubEnv('AWS_ENDPOINT_URL', undefined);
  vi.stubEnv('AWS_ENDPOINT_URL_S3', undefined);
  vi.stubEnv('AWS_PROFILE', undefined);
  await cluster.ok('start', '--backup', PLACE);
  await cluster.ok('stop', 'backup');
  expect(own.objects.size).toBeGreaterThan(0);

  vi.stubEnv('AWS_PROFILE', 'other');
  expect(await failureOf('start', 'backup')).toMatch(/AWS_PROFILE is set/);
  expect(stray.calls).toEqual([]);
});

it("runs the manual's example for a bucket as it is printed", async () => {
  const { cluster, bucket, endpoint } = await setUp();
  const lines = codeBlocks('docs/operate/back-up-and-restore.md', 'sh').join('').split('\n');
  const run = (start: string) =>
    cluster.ok(
      ...lines
        .find((line) => line.startsWith(start))!
        .split(' ')
        .slice(1),
    );
  const variables = `AWS_ENDPOINT_URL=${endpoint}\nAWS_REGION=us-east-1\n${keysOf('file')}`;
  writeFileSync(cluster.path('bucket.env'), variables);
  await run('omnikv keygen ');
  expect(await run('omnikv start --backup ')).toContain('the archive is up to date');
  await cluster.ok('put', 'name', 'alice');
  await cluster.ok('stop');
  expect(bucket.calls.every(({ headers }) => headers.authorization?.includes('=file/'))).toBe(true);
  expect(readFileSync(cluster.path('config/backup.toml'), 'utf8')).toMatch(/^key_file/m);
  await run('omnikv entries ');
  expect(await cluster.ok('export', PLACE, '--key-file', 'backup.key')).toContain('alice');
});

it('reaches the same bucket from another terminal, stores no secret, and adopts new credentials', async () => {
  const { bucket } = await useBucket({ validKeyId: 'first' });
  const cluster = newCluster();
  writeFileSync(cluster.path('../aws'), keysOf('first'));
  await cluster.ok(
    'init',
    '--nodes',
    '1',
    '--backup',
    PLACE,
    '--backup-credentials-file',
    '../aws',
  );
  const other = new MockBucket({});
  useS3Endpoint(await other.start());
  await cluster.ok('start');
  await untilArchiver(cluster, 'running');
  bucket.behaviour.validKeyId = 'second';
  writeFileSync(cluster.path('../aws'), keysOf('second'));
  await until(
    () => bucket.calls.some(({ headers }) => headers.authorization?.includes('=second/')),
    'the new key',
  );
  expect(other.calls).toEqual([]);
  for (const name of ['config/backup.toml', 'run/backup.state', 'logs/backup.log'])
    expect(readFileSync(cluster.path(name), 'utf8')).not.toContain(S3_KEYS.secretKey);
});

it('keeps an inherited secret through wrong settings, and takes a pasted one from a rescue', async () => {
  const { cluster } = await setUp({ validKeyId: S3_KEYS.accessKey });
  const turnOn = ['start', 'backup', '--backup', PLACE];
  await cluster.ok('start');
  await cluster.ok(...turnOn);
  const osPid = await untilArchiver(cluster, 'running');

  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
  writeFileSync(cluster.path('../aws'), keysOf('wrong'));
  expect((await cluster.json(...turnOn, '--backup-credentials-file', '../aws')).ok).toBe(false);
  expect((await backupIn(cluster)).archiver).toMatchObject({ state: 'running', osPid });

  await cluster.ok('stop');
  const input = keysOf(S3_KEYS.accessKey);
  expect(await cluster.run(['rescue', '--yes', '--stdin'], { input })).toMatchObject({ status: 0 });
  await untilArchiver(cluster, 'running');
});
