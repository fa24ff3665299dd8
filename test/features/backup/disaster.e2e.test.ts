/**
 * An operator loses all three hosts and follows docs/operate/emergency.md, while the
 * application keeps its settings and its clients. Each "host" is a directory with ports on loopback.
 * The tests build on each other.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.48';
const PASSWORD = 'correct hörse battery';

const [redisPort = 0, localPort = 0, ...nodePorts] = await freePorts(5);
const addressOf = (pid: number): string => `${HOST}:${nodePorts[pid - 1]}`;
const [db1, db2, db3] = [new TempCluster(), new TempCluster(), new TempCluster()];
const [app, safe, newDb1] = [new TempCluster(), new TempCluster(), new TempCluster()];
const clients: Redis[] = [];
let revokedPassword: string;

afterAll(async () => {
  for (const client of clients) client.disconnect();
  await app.run(['stop']);
  await Promise.all([db1, db2, db3, app, safe, newDb1].map((host) => host.dispose()));
});

async function invite(host: TempCluster, ...words: readonly string[]): Promise<string> {
  return String((await host.json('invite', ...words)).invitation);
}

function connect(url: string, options: { readonly tls?: { readonly ca: Buffer } } = {}): Redis {
  const client = new Redis(url, {
    ...options,
    maxRetriesPerRequest: null,
    retryStrategy: () => 100,
  });
  clients.push(client.on('error', () => undefined));
  return client;
}

it('an application gets a URL from join --redis, and another with a chosen password', async () => {
  await db1.ok('init', '--nodes', '1', '--listen', addressOf(1));
  writeFileSync(db1.path('config', 'redis.toml'), `listen = "${HOST}:${redisPort}"\ntls = true\n`);
  await db1.ok('start');
  for (const [at, host] of [db2, db3].entries()) {
    await host.ok('join', await invite(db1, 'node'), '--listen', addressOf(at + 2));
    await host.ok('start');
  }
  const create = ['access', 'password', 'shop', '--role', 'writer', '--password-file', '-'];
  expect((await db1.run(create, { input: 'fifteen letters\n' })).status).toBe(64);
  const created = await db1.run([...create], { input: `${PASSWORD}\n` });
  expect([created.status, created.stdout]).toEqual([0, 'shop has the chosen password\n']);
  revokedPassword = await db1.ok('access', 'password', 'intern', '--role', 'reader');

  const invitation = await invite(db1, 'writer', 'web');
  const joined = await app.ok('join', invitation, '--redis', String(localPort));
  expect(joined).toContain(`$(cat config/gateway.password)@127.0.0.1:${localPort}`);
  const local = readFileSync(app.path('config', 'gateway.password'), 'utf8').trim();
  const tls = { ca: readFileSync(db1.path('tls', 'ca.pem')) };
  connect(`redis://default:${local}@127.0.0.1:${localPort}`);
  connect(`rediss://shop:${encodeURIComponent(PASSWORD)}@${HOST}:${redisPort}`, { tls });
  for (const client of clients) await client.incr('visits');
  expect(await clients[0]!.get('visits')).toBe('2');
});

it('a port that is in use does not waste the invitation', async () => {
  const invitation = await invite(db1, 'admin', 'backups');
  const refused = await safe.json('join', invitation, '--redis', String(localPort));
  expect(refused.error?.code).toBe('OMNIKV_PORT_IN_USE');
  await safe.ok('join', invitation);
});

it('restart --check fails only if the quorum needs the node', async () => {
  await until(async () => (await db2.run(['restart', '--check'])).status === 0, 'a spare node');
  await db3.ok('stop');
  expect((await db2.json('restart', '--check')).error).toMatchObject({
    code: 'OMNIKV_DEGRADED',
    message: 'without node 2 there would be no quorum: node 3 is unreachable',
  });
  await db3.ok('restart', '--check');
});

interface Change {
  readonly index: number;
  readonly change: string;
}

/** Archives a FLUSHALL and then a revocation, and returns the index of the flush. */
async function archiveMistake(): Promise<number> {
  const archiver = spawn(process.execPath, [RUN_JS, 'backup', 'archive', '--follow'], {
    cwd: safe.directory,
    env: cliEnvironment(),
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  onTestFinished(() => void archiver.kill('SIGKILL'));
  const changesOf = async (key: string) => {
    const { changes = [] } = await safe.json('entries', 'archive', '--key', key);
    return changes as readonly Change[];
  };
  await once(archiver.stdout, 'data');
  await clients[0]!.incr('visits');
  await clients[0]!.flushall();
  await db1.ok('access', 'revoke', 'intern');
  await db1.ok('put', 'last', '1');
  const isWritten = ({ change }: Change) => !change.includes('flush');
  await until(async () => (await changesOf('last')).some(isWritten), 'the last write');
  return (await changesOf('visits')).at(-1)!.index;
}

it('both clients go on after a restore, and the old credentials and revoked users do not', async () => {
  cpSync(db1.path('tls'), safe.path('saved-tls'), { recursive: true });
  cpSync(db1.path('config', 'redis.toml'), safe.path('redis.toml'));
  const flushIdx = await archiveMistake();
  for (const host of [db1, db2, db3]) await host.ok('destroy', '--yes');

  const restore = ['restore', safe.path('archive'), '--nodes', '1', '--listen', addressOf(1)];
  const plain = await newDb1.run([...restore, '--dir', 'trial']);
  expect(plain.stderr).toContain('Redis users dropped: shop;');
  expect(plain.stderr).toContain('omnikv --dir trial init --redis\n');
  const served = await newDb1.run([...restore, '--dir', 'served', '--redis']);
  expect(served.stderr).not.toContain('need a gateway');
  expect(existsSync(newDb1.path('served', 'config', 'redis.toml'))).toBe(true);
  const keep = [
    '--before',
    String(flushIdx),
    '--keep-users',
    '--keep-authority',
    safe.path('saved-tls'),
  ];
  const restored = await newDb1.json(...restore, ...keep);
  expect(restored).toMatchObject({ keptUsers: ['shop'], droppedUsers: [], keptAuthority: true });
  expect(JSON.stringify(restored.notes)).toContain('join INVITATION --force --redis');
  cpSync(safe.path('redis.toml'), newDb1.path('config', 'redis.toml'));
  await newDb1.ok('start');
  await db2.ok('join', await invite(newDb1, 'node'), '--listen', addressOf(2));
  await db2.ok('start');

  const [local, direct] = clients as [Redis, Redis];
  expect(await direct.incr('visits')).toBe(4);
  await expect(direct.auth('intern', revokedPassword)).rejects.toThrow('WRONGPASS');
  expect((await safe.run(['get', 'visits', '--timeout', '1s'])).status).not.toBe(0);
  await app.ok('join', '--force', '--redis', await invite(newDb1, 'writer', 'web'));
  expect(await local.incr('visits')).toBe(5);
  expect(await app.ok('stop')).toBe('Redis gateway stopped');
});
