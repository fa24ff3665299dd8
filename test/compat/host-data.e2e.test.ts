/** The certificates, invitations, rotations and rescues of earlier releases keep working. */

import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';

import type { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { expectContents } from './contents.ts';
import { copyOf, startIn } from './recorded-data.ts';

vi.setConfig({ testTimeout: 600_000 });

/** The nodes' addresses are part of the data, so concurrent runs take turns by holding `port`. */
async function hostsOf(commit: string, port: number): Promise<TempCluster> {
  const hold = async () => {
    const server = createServer().listen(port, '127.0.0.1');
    return await once(server, 'listening').then(
      () => server,
      () => false as const,
    );
  };
  const server = await until(hold, `port ${port}`);
  onTestFinished(() => void server.close());
  return copyOf(commit);
}

/** A host's `start` waits for a leader, so the hosts start together. */
async function startAll(copy: TempCluster, ...dirs: string[]): Promise<void> {
  await Promise.all(dirs.map((dir) => startIn(copy, dir)));
}

async function errorOf(copy: TempCluster, ...words: string[]): Promise<string | undefined> {
  return (await copy.json(...words)).error?.code;
}

it('the hosts of 0.2.0 keep their keys, their clients and a lock, and invite a new client', async () => {
  const copy = await hostsOf('18c3494f', 18340);
  await startAll(copy, 'hosts/db1', 'hosts/db2', 'hosts/db3');
  expectContents('18c3494f', 'hosts', await copy.ok('export', '--dir', 'hosts/db1'));
  expect(await copy.ok('lock', 'list', '--dir', 'hosts/db1')).toContain('shop/job');
  expect(await copy.ok('get', 'shop/stock', '--dir', 'hosts/shop')).toBe('40');
  expect(await errorOf(copy, 'get', 'r:text', '--dir', 'hosts/shop')).toBe('OMNIKV_NOT_ALLOWED');
  expect(await errorOf(copy, 'get', 'shop/stock', '--dir', 'hosts/revoked')).toBe(
    'OMNIKV_NOT_ALLOWED',
  );
  const { invitation } = await copy.json('invite', 'reader', 'late', '--dir', 'hosts/db3');
  await copy.ok('join', String(invitation), '--dir', 'hosts/late');
  expect(await copy.ok('get', 'shop/stock', '--dir', 'hosts/late')).toBe('40');
});

it('the host of 0.3.0 keeps its keys and its user', async () => {
  const copy = await hostsOf('38d8db21', 18344);
  await startAll(copy, 'host');
  expectContents('38d8db21', 'host', await copy.ok('export', '--dir', 'host'));
  expect(await copy.ok('access', 'list', '--dir', 'host')).toContain('shop');
});

it('the hosts of 0.5.0 keep their keys and their client', async () => {
  const copy = await hostsOf('da5c3d9a', 18444);
  await startAll(copy, 'hosts/db1', 'hosts/db2');
  expectContents('da5c3d9a', 'hosts', await copy.ok('export', '--dir', 'hosts/db2'));
  expect(await copy.ok('incr', 'shop:stock', '--dir', 'hosts/app')).toBe('41');
  expect(await errorOf(copy, 'get', 'other', '--dir', 'hosts/app')).toBe('OMNIKV_NOT_ALLOWED');
});

it('a rotation that 0.6.0 began can be finished, and its client follows a restore', async () => {
  const copy = await hostsOf('22742a1d', 18544);
  const db1 = (line: string) => copy.ok(...line.split(' '), '--dir', 'hosts/db1');
  const renewAndRead = async () => {
    await copy.ok('authority', 'renew', '--dir', 'hosts/app');
    expect(await copy.ok('get', 'cart:stock', '--dir', 'hosts/app')).toBe('40');
    expect(await errorOf(copy, 'get', 'other', '--dir', 'hosts/app')).toBe('OMNIKV_NOT_ALLOWED');
    expectContents('22742a1d', 'hosts', await db1('export'));
  };
  await startAll(copy, 'hosts/db1');
  await renewAndRead();
  for (const line of ['authority switch --yes', 'authority finish', 'stop']) await db1(line);
  cpSync(copy.path('hosts/db1/tls'), copy.path('saved-tls'), { recursive: true });
  await db1(
    'restore --from hosts/db1/data --force --nodes 1 --listen 127.0.0.1:18545 --keep-authority saved-tls --keep-clients --replace-cluster',
  );
  await db1('start');
  await renewAndRead();
});

it('a start completes the rescue that 0.7.0 has committed, and the old client follows', async () => {
  const copy = await hostsOf('0a76e47e', 18644);
  await startAll(copy, 'hosts/interrupted');
  const renewal = await copy.json('authority', 'renew', '--dir', 'hosts/app');
  expect(renewal).toMatchObject({ outcome: 'followed' });
  expect(await copy.ok('get', 'stock', '--dir', 'hosts/app')).toBe('40');
  const aside = 'hosts/interrupted/data.old-20270101T022113';
  expectContents(
    '0a76e47e',
    'the data before the rescue',
    await copy.ok('export', '--from', aside),
  );
});

it('a lost host retires beside the host that 0.7.0 has rescued and rotated', async () => {
  const copy = await hostsOf('0a76e47e', 18644);
  await startAll(copy, 'hosts/db1');
  expectContents('0a76e47e', 'the rescued host', await copy.ok('export', '--dir', 'hosts/db1'));
  expect(await errorOf(copy, 'start', '--dir', 'hosts/db2')).toBe('OMNIKV_CLUSTER_REPLACED');
});

it('the hosts of 0.11.0 keep their keys and their client, and the saved authority restores them', async () => {
  const copy = await hostsOf('2967d478', 18744);
  const db1 = (line: string) => copy.ok(...line.split(' '), '--dir', 'hosts/db1');
  const read = async () => {
    expectContents('2967d478', 'hosts', await db1('export'));
    expect(await copy.ok('get', 'shop:stock', '--dir', 'hosts/app')).toBe('40');
    expect(await errorOf(copy, 'get', 'other', '--dir', 'hosts/app')).toBe('OMNIKV_NOT_ALLOWED');
  };
  await startAll(copy, 'hosts/db1', 'hosts/db2');
  await read();
  for (const dir of ['hosts/db2', 'hosts/db1']) await copy.ok('stop', '--dir', dir);
  await db1(
    'restore --from hosts/db1/data --force --nodes 1 --listen 127.0.0.1:18745 --keep-authority hosts/saved-tls --keep-clients --replace-cluster',
  );
  await db1('start');
  await copy.ok('authority', 'renew', '--dir', 'hosts/app');
  await read();
});
