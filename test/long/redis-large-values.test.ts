/** Values of 64 MiB and commands of 256 MiB on real processes. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';

import { outputOf } from '../support/cli.ts';
import { Hosts, lacksHosts, type Host } from '../support/hosts.ts';
import { OMNIKV } from '../support/run-process.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { HAS_REDIS, SourceRedis } from '../features/redis/key-readers/source-redis.ts';

const MiB = 2 ** 20;
const SIZE = 64 * MiB;
const TIMEOUT_MS = 900_000;
const CLIENT = fileURLToPath(new URL('../support/large-value-client.js', import.meta.url));

interface Status {
  readonly health: string;
  readonly leader: number;
  readonly nodes: readonly Readonly<
    { ballot: string } & Record<'osPid' | 'decidedIdx' | 'compactedIdx' | 'snapshotIdx', number>
  >[];
}

const BINARY = createHash('shake128', { outputLength: SIZE }).update('seed').digest();
const ZEROS = Buffer.alloc(SIZE);
const ASCII = Buffer.alloc(SIZE, '{"a":"b\\c"}\r\n');
const UTF8 = Buffer.alloc(SIZE, 'é€😀abcdefg');

type Words = readonly [name: string, ...args: (string | Buffer)[]];

/** For each type, a command that writes it, a command that reads it, and the reply to that. */
const SAMPLES: readonly (readonly [write: Words, read: Words, reply: unknown])[] = [
  [['SET', 'string', UTF8], ['GET', 'string'], UTF8],
  [
    ['RPUSH', 'list', 'first', ZEROS, 'last'],
    ['LRANGE', 'list', '0', '-1'],
    ['first', ZEROS, 'last'],
  ],
  [['SADD', 'set', ASCII], ['SMEMBERS', 'set'], [ASCII]],
  [['ZADD', 'zset', '1.5', BINARY], ['ZRANGE', 'zset', '0', '-1'], [BINARY]],
  [
    ['HSET', 'hash', BINARY, ZEROS],
    ['HSCAN', 'hash', '0'],
    ['0', [BINARY, ZEROS]],
  ],
  [
    ['XADD', 'stream', '1-1', 'f', BINARY],
    ['XRANGE', 'stream', '-', '+'],
    [['1-1', ['f', BINARY]]],
  ],
];

/** A failed comparison must not print 64 MiB. */
function digestsOf(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(digestsOf);
  if (typeof reply !== 'string' && !Buffer.isBuffer(reply)) return reply;
  return reply.length < 100 ? String(reply) : createHash('sha1').update(reply).digest('hex');
}

function newCluster(): TempCluster {
  const cluster = new TempCluster('', { process: 'own' });
  onTestFinished(() => cluster.dispose(), TIMEOUT_MS);
  return cluster;
}

async function succeed(cluster: TempCluster, ...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await cluster.run(args, { timeoutMs: TIMEOUT_MS });
  expect(status, `omnikv ${args.join(' ')}\n${stderr}`).toBe(0);
  return stdout;
}

/** Starts the nodes that are down, and a gateway. */
async function start(cluster: TempCluster): Promise<void> {
  writeFileSync(cluster.path('config', 'redis.toml'), '');
  await succeed(cluster, 'start', '--timeout', '300s');
}

async function healthy(cluster: TempCluster): Promise<Status> {
  return (await cluster.statusOnce(0)) as unknown as Status;
}

/** The client never sends a command twice. */
function connect(target: TempCluster | string): Redis {
  const address = typeof target === 'string' ? target : target.path('run', 'redis.sock');
  const redis = new Redis(address, { protocol: 2, retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());
  return redis;
}

async function writeSamples(redis: Redis): Promise<void> {
  for (const [[name, ...args]] of SAMPLES) await redis.call(name, args);
}

async function expectSamples(cluster: TempCluster): Promise<void> {
  const redis = connect(cluster);
  for (const [, [name, ...args], reply] of SAMPLES) {
    expect(digestsOf(await redis.callBuffer(name, args)), name).toEqual(digestsOf(reply));
  }
  redis.disconnect();
}

describe('a value of 64 MiB in each type', { timeout: TIMEOUT_MS }, () => {
  it('survives catching up, a restart, backup, restore, export and import', async () => {
    const [first, restored, imported] = [newCluster(), newCluster(), newCluster()];
    await first.ok('init', '--nodes', '3');
    await start(first);
    const before = await healthy(first);
    const late = (before.leader % 3) + 1;
    await first.ok('stop', String(late));
    await writeSamples(connect(first));
    await succeed(first, 'backup', 'all.omnikv');
    await until(async () => {
      const { leader, nodes } = (await first.json('status')) as unknown as Status;
      return (nodes[leader - 1]?.compactedIdx ?? 0) > before.nodes[0]!.decidedIdx + 64;
    }, 'a log that no longer has the first value');

    await start(first);
    await healthy(first);
    await succeed(first, 'verify', '--timeout', '300s');
    await succeed(first, 'restart', '--timeout', '300s');
    await succeed(first, 'leader', 'move', String(late), '--timeout', '300s');
    await expectSamples(first);
    await succeed(first, 'export', '--output', 'all.jsonl.gz');
    await first.ok('stop');
    await succeed(first, 'verify', '--files');

    await succeed(restored, 'restore', first.path('all.omnikv'), '--nodes', '1');
    await start(restored);
    await expectSamples(restored);
    await restored.ok('stop');

    await imported.ok('init', '--nodes', '1');
    await start(imported);
    await succeed(imported, 'import', first.path('all.jsonl.gz'));
    await expectSamples(imported);
  });

  it('survives DUMP and RESTORE, and an export and import as RDB', async () => {
    const [first, imported] = [newCluster(), newCluster()];
    for (const cluster of [first, imported]) await cluster.ok('init', '--nodes', '1');
    await start(first);
    const redis = connect(first);
    await writeSamples(redis);
    for (const key of await redis.keysBuffer('*')) {
      await redis.restore(key, 0, await redis.dumpBuffer(key), 'REPLACE');
    }
    await succeed(first, 'export', '--output', 'all.rdb');
    await first.ok('stop');
    await start(imported);
    await succeed(imported, 'import', first.path('all.rdb'));
    await expectSamples(imported);
  });

  it.skipIf(!HAS_REDIS)('is copied from Redis, and recovered from a stopped node', async () => {
    const [source, copy, recovered] = [new SourceRedis(), newCluster(), newCluster()];
    onTestFinished(() => source.dispose());
    await source.start();
    await writeSamples(connect(source.url));
    await copy.startWithSteadyLeader(1);
    await succeed(copy, 'import', source.url);
    await copy.ok('stop');
    expect((await succeed(copy, 'entries', '1')).length).toBeLessThan(MiB);

    await succeed(recovered, 'restore', '--from', copy.path('data'), '--nodes', '1');
    await start(recovered);
    await expectSamples(recovered);
  });
});

it(
  '256 MiB of arguments and of replies, and a message of 64 MiB, cause no election',
  { timeout: TIMEOUT_MS },
  async () => {
    const cluster = newCluster();
    await cluster.ok('init', '--nodes', '3');
    await start(cluster);
    const [redis, subscriber] = [connect(cluster), connect(cluster)];
    await subscriber.subscribe('channel');
    const ballots = async () => (await healthy(cluster)).nodes.map(({ ballot }) => ballot);
    const before = await ballots();

    const values = [BINARY, ZEROS, ASCII, UTF8];
    const transaction = redis.multi();
    for (const value of values) transaction.rpush('list', value);
    expect(await transaction.exec()).toEqual([1, 2, 3, 4].map((length) => [null, length]));
    expect(digestsOf(await redis.lpopBuffer('list', 4))).toEqual(digestsOf(values));
    expect(await redis.exists('list')).toBe(0);
    const message = once(subscriber, 'messageBuffer');
    expect(await redis.publish('channel', BINARY)).toBe(1);
    expect(digestsOf(await message)).toEqual(digestsOf(['channel', BINARY]));
    expect(await ballots()).toEqual(before);
  },
);

describe.skipIf(lacksHosts())('over TLS between hosts', { timeout: TIMEOUT_MS }, () => {
  const NAMES = ['db1', 'db2', 'db3'];

  function loggedBytes({ disk }: Host): number {
    const data = join(disk, 'data');
    return readdirSync(data, { recursive: true, encoding: 'utf8' })
      .map((name) => statSync(join(data, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, size) => sum + size, 0);
  }

  it('a value of 64 MiB is written once, read and backed up while leaders are killed', async () => {
    const hosts = await Hosts.create([...NAMES, 'app']);
    onTestFinished(() => hosts.close());
    const [db1, app] = [hosts.get('db1'), hosts.get('app')];
    const hostOf = (pid: number): Host => hosts.get(`db${pid}`);
    const run = (host: Host): void => {
      host.spawn([...OMNIKV, 'run', '--redis', '[::]:6379']).child.stderr?.resume();
    };
    const ready = (count: number) =>
      until(async () => {
        const status = await db1.json('status');
        const gateways = (status.gateways ?? []) as { state: string }[];
        const readyCount = gateways.filter(({ state }) => state === 'ready').length;
        return readyCount === count && (status as unknown as Status);
      }, `${count} ready gateways`);
    for (const [index, name] of NAMES.entries()) {
      const host = hosts.get(name);
      const network = ['--listen', '[::]:16664', '--advertise', name];
      if (index === 0) await host.ok('init', '--nodes', '1', ...network);
      else {
        const { invitation } = await db1.json('invite', 'node');
        await host.ok('join', String(invitation), ...network);
      }
      run(host);
      await ready(index + 1);
    }
    await app.ok('join', String((await db1.json('invite', 'admin', 'app')).invitation));
    const { password } = await db1.json('access', 'password', 'shop', '--role', 'writer');
    const authority = readFileSync(join(db1.disk, 'tls', 'ca.pem'));
    await app.exec(['sh', '-c', 'cat > ca.pem'], { input: authority });

    /** Makes the node the leader, and returns a function that kills its process without delay. */
    const prepareKill = async (pid: number) => {
      await until(async () => (await app.json('status')).health === 'healthy', 'a healthy cluster');
      await app.ok('leader', 'move', String(pid));
      const { nodes } = (await hostOf(pid).json('status')) as unknown as Status;
      const command = `read line && kill -9 ${nodes[pid - 1]!.osPid}`;
      const { child } = hostOf(pid).spawn(['sh', '-c', command], { input: '' });
      const result = outputOf(child, TIMEOUT_MS);
      return async (): Promise<void> => {
        child.stdin?.end('\n');
        expect(await result).toMatchObject({ status: 0 });
      };
    };

    // A gateway ends with its node, so the client uses that of a node which is never killed.
    const gateway = hostOf(3);
    const killFirst = await prepareKill(1);
    const url = `rediss://shop:${String(password)}@${gateway.name}:6379`;
    const startBytes = loggedBytes(gateway);
    const { child } = app.spawn([process.execPath, CLIENT, url], { input: '' });
    const result = outputOf(child, TIMEOUT_MS);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => (output += chunk.toString()));
    }
    const lineCount = (): number => output.split('\n').length - 1;
    await until(
      () => loggedBytes(gateway) > startBytes + SIZE / 4,
      () => `parts in a log ${output}`,
    );
    await killFirst();
    await until(
      () => lineCount() >= 2,
      () => `a write and a read ${output}`,
    );

    run(db1);
    const killSecond = await prepareKill(2);
    await killSecond();
    const wanted = lineCount() + 2;
    await until(
      () => lineCount() >= wanted,
      () => `further reads ${output}`,
    );
    child.stdin?.end();
    expect(await result).toMatchObject({ status: 0, stderr: '' });
    expect(output).toMatch(/^wrote OK 1\n(?:read intact 1\n)+$/);

    await app.ok('backup', 'all.omnikv');
    await app.ok('export', 'all.omnikv', '--output', 'all.jsonl');
    expect(statSync(join(app.disk, 'all.jsonl')).size).toBeGreaterThan((4 / 3) * SIZE);
  });
});
