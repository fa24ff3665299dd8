/** Objects and backup files in a real S3 server. */

import { writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { ListMultipartUploadsCommand } from '@aws-sdk/client-s3';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import {
  checkNewFile,
  isArchiveLocation,
  openStore,
} from '../../src/features/backup/object-store/index.ts';
import { readAll } from '../../src/features/backup/object-store/store.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { BUCKET, S3_KEYS, S3Server } from '../support/s3-server.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { noise, testContract } from '../features/backup/object-store/contract.ts';

const MIB = 2 ** 20;
const server = await S3Server.create();
beforeAll(async () => await server.start());
afterAll(async () => await server.dispose());

let storeCount = 0;
const newStore = () => openStore(`s3://${BUCKET}/store ${(storeCount += 1)}`);

testContract(newStore);

it('a listing has more than 1,000 objects, and none of a neighbour', async () => {
  const store = await newStore();
  const names = Array.from({ length: 1_100 }, (_, at) => String(at).padStart(4, '0'));
  for (let at = 0; at < names.length; at += 20)
    await Promise.all(names.slice(at, at + 20).map((name) => store.put(name, noise(2))));
  for (const suffix of ['-old', '/inner'])
    await (await openStore(store.location + suffix)).put('a', noise(1));
  expect(await store.list()).toEqual(names.map((name) => ({ name, sizeBytes: 2 })));
  expect(await isArchiveLocation(store.location)).toBe(true);
  expect(await isArchiveLocation(`${store.location}/0001`)).toBe(false);
});

it('an upload in parts replaces nothing if asked, and then leaves no parts', async () => {
  const store = await newStore();
  const bytes = noise(8 * MIB);
  await store.put('a', bytes, { ifAbsent: true });
  await expect(store.put('a', noise(9 * MIB), { ifAbsent: true })).rejects.toThrow('exists');
  expect((await readAll(store.get('a'))).equals(bytes)).toBe(true);
  const open = await server.client.send(new ListMultipartUploadsCommand({ Bucket: BUCKET }));
  expect(open.Uploads ?? []).toEqual([]);
});

it('an upload and a download continue after the server was killed', async () => {
  const store = await newStore();
  const bytes = noise(41 * MIB);
  let restarted: Promise<void> | undefined;
  async function* content() {
    yield bytes.subarray(0, 17 * MIB);
    expect(await store.list()).toEqual([]);
    await server.kill();
    restarted = server.start();
    yield bytes.subarray(17 * MIB);
  }
  expect(await store.put('a', content(), { ifAbsent: true })).toBe(bytes.length);
  await restarted;
  const chunks = [];
  for await (const chunk of store.get('a')) {
    if (chunks.push(chunk) > 1) continue;
    await server.kill();
    restarted = server.start();
  }
  await restarted;
  expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
});

describe('a backup file', () => {
  const cluster = new TempCluster('', { process: 'own' });
  const url = `s3://${BUCKET}/files/monday.gz`;
  const key = ['--key-file', 'backup.key'];
  beforeAll(async () => {
    await cluster.startWithSteadyLeader(1);
    await cluster.ok('put', 'order', 'paid');
    await cluster.ok('keygen', 'backup.key');
    await checkNewFile(url);
    await cluster.ok('backup', url, ...key);
  });
  afterAll(async () => await cluster.dispose());

  it('is restored and imported with its key, and never replaced', async () => {
    await cluster.ok('del', 'order');
    expect((await cluster.json('backup', url)).error?.message).toBe(`${url} already exists`);
    expect((await cluster.json('export', url)).error?.code).toBe('OMNIKV_KEY_FILE');
    await cluster.ok('restore', url, ...key, '--dir', 'trial');
    await cluster.ok('import', url, ...key);
    expect(await cluster.ok('get', 'order')).toBe('paid');
  });

  it('keeps what an undo from an encrypted archive replaces', async () => {
    const [archive, saved] = [`s3://${BUCKET}/archive`, `s3://${BUCKET}/saved`];
    const flags = ['--dir', cluster.directory, '--key-file', cluster.path('backup.key')];
    const archiver = new ArchiverProcess(archive, flags);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    expect(await archiver.stop('SIGTERM')).toBe(0);
    expect((await cluster.run(['backup', archive, '--follow'])).status).toBe(78);
    const store = await openStore(archive);
    for (const { name } of await store.list())
      expect(String(await readAll(store.get(name))), name).toMatch(/^age-encryption/);
    await cluster.ok('put', 'order', 'cancelled');
    await cluster.ok('import', archive, ...key, '--replace', '--yes', '--save', saved);
    expect(await cluster.ok('get', 'order')).toBe('paid');
    expect((await cluster.run(['export', saved])).status).toBe(78);
    expect(await cluster.ok('export', saved, ...key)).toContain('cancelled');
  });

  it('is read by the age program', async () => {
    const store = await openStore(`s3://${BUCKET}/files`);
    expect(await store.list()).toHaveLength(1);
    const options = { input: await readAll(store.get('monday.gz')), cwd: cluster.directory };
    const { stdout } = await execa('age', ['-d', '-i', 'backup.key'], {
      ...options,
      encoding: 'buffer',
      stripFinalNewline: false,
    });
    expect((await cluster.run(['export', '-'], { input: gunzipSync(stdout) })).stdout).toContain(
      'paid',
    );
  });

  it("is found with a profile's keys", async () => {
    const keys = `aws_access_key_id=${S3_KEYS.accessKey}\naws_secret_access_key=${S3_KEYS.secretKey}`;
    writeFileSync(cluster.path('aws'), `[profile shop]\nregion=eu-west-1\n${keys}\n`);
    const unset = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };
    const environment = { ...unset, AWS_CONFIG_FILE: cluster.path('aws'), AWS_PROFILE: 'shop' };
    expect((await cluster.run(['export', url, ...key], { environment })).stdout).toContain('paid');
  });

  it.each([
    ['the secret key does not match', url, { AWS_SECRET_ACCESS_KEY: 'hush' }],
    ['the access key is unknown', url, { AWS_ACCESS_KEY_ID: 'hush' }],
    ['no usable AWS credentials', url, { AWS_ACCESS_KEY_ID: '' }],
    ['the bucket misspelt does not exist', 's3://misspelt/monday', {}],
  ])('the error says: %s', async (message, location, environment) => {
    const { status, stderr } = await cluster.run(['backup', location], { environment });
    expect([status, stderr]).toEqual([74, expect.stringContaining(message)]);
    expect(stderr).not.toMatch(new RegExp(`hush|${S3_KEYS.secretKey}`));
  });
});
