/** `omnikv authority replace` on a node with a TLS gateway and two clients. The tests build on each other. */

import { cpSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { keyIdOf, readSavedAuthority } from '../../../src/features/hosts/certificates/index.ts';
import { advised, paste } from '../../support/rescue-hosts.ts';
import { RotationDrill, trustOf } from '../../support/rotation-drill.ts';
import type { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

vi.setConfig({ testTimeout: 300_000 });

const drill = new RotationDrill('127.0.0.169');
const { db1 } = drill;
const safe = drill.newDirectory();
let ada: TempCluster, app: TempCluster;

beforeAll(async () => {
  await drill.found();
  ada = await drill.addClient('admin', 'ada');
  app = await drill.addClient('writer', 'app');
  await app.ok('start', 'redis');
  cpSync(db1.path('tls'), safe.path('old'), { recursive: true });
}, 300_000);
afterAll(() => drill.dispose());

const replace = (name: string, ...flags: readonly string[]) =>
  db1.run(['authority', 'replace', '--save', safe.path(name), ...flags]);
const idIn = (path: string): string => keyIdOf(readSavedAuthority(path).privateKey);
const phase = async () => (await db1.json('authority')).phase;

it('begins no rotation if it cannot save the key, and overwrites no earlier copy', async () => {
  writeFileSync(safe.path('file'), '');
  expect((await replace('old', '--yes')).stderr).toContain('nothing was changed');
  expect((await replace('file/new', '--yes')).stderr).toContain('cannot be written');
  expect((await db1.json('authority', 'replace', '--save', '-')).error?.code).toBe('OMNIKV_USAGE');
  expect(await phase()).toBe(null);
  expect(idIn(safe.path('old'))).toBe(idIn(db1.path('tls')));
});

it('saves the new key first, and locks out no credential for --yes', async () => {
  await db1.ok('authority', 'rotate');
  const isAppRenewed = async () => String((await db1.json('authority')).waitingClients) === 'ada';
  await until(isAppRenewed, 'the gateway to renew');
  const { status, stderr } = await replace('new', '--yes', '--timeout', '3s');
  expect(status).toBe(1);
  expect(stderr).toMatch(/would lock out these credentials:\s+ada$/m);
  expect(stderr).toContain('verifies the gateway of node 1');
  expect(idIn(safe.path('new'))).not.toBe(idIn(safe.path('old')));
  expect(statSync(safe.path('new', 'ca.key')).mode & 0o777).toBe(0o600);
  expect(await phase()).toBe('both');
  await paste(ada, advised({ stderr }, 'authority renew'));
});

it('switches nothing if the key does not reach standard output', async () => {
  await paste(db1, 'omnikv authority replace --save - --yes 1< /dev/null', 74);
  expect(await phase()).toBe('both');
});

it('names what else would be locked out, and completes with the advised line', async () => {
  await drill.invite('reader', 'bob');
  const asked = await replace('new');
  expect(asked.status).toBe(64);
  expect(asked.stderr).toMatch(/1 unused invitation[^]*locks out the Redis clients/);
  expect(await phase()).toBe('both');

  await paste(db1, advised(asked, '--yes'));
  expect(await phase()).toBe('finished');
  expect(idIn(safe.path('new'))).toBe(idIn(db1.path('tls')));
  expect(await drill.verifiesGateway(readFileSync(safe.path('new', 'ca.pem'), 'utf8'))).toBe(true);
  expect(await drill.verifiesGateway(readFileSync(safe.path('old', 'ca.pem'), 'utf8'))).toBe(false);
  for (const client of [ada, app]) await client.ok('put', 'key', '1');
  expect((await replace('new', '--yes')).stderr).toMatch(/last,\s+finished\s+rotation/);
});

it('waits for a gateway, and then until Redis clients can have the new ca.pem', async () => {
  await db1.ok('access', 'revoke', 'ada');
  const line = `omnikv authority replace --save - --yes --timeout 90s > ${safe.path('third.pem')}`;
  expect((await paste(db1, line, 1)).stderr).toContain('no Redis client has the new');
  const both = trustOf(db1);
  await paste(db1, line);
  expect(await drill.verifiesGateway(both)).toBe(true);
  expect(idIn(safe.path('third.pem'))).toBe(idIn(db1.path('tls')));
  await app.ok('put', 'key', '2');
});

it('revokes a credential that is not renewed only for --force', async () => {
  await app.ok('stop', 'redis');
  await db1.ok('authority', 'rotate');
  const { stdout } = await replace('fourth', '--yes', '--force', '--timeout', '10s', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, revoked: ['app'] });
});
