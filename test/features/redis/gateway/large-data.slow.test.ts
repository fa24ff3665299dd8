/** Large commands, replies and messages through the gateway, while leaders die. */

import { expect, it } from 'vitest';

import { REPLIES_DATABASE } from '../../../../src/core/store/kv/model/format-constants.ts';
import { HELD_REPLY_TTL_MS } from '../../../../src/core/base/limits.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.ts';

const MiB = 2 ** 20;

/** Each offset has its own text, so that a piece in the wrong place shows. */
function textOf(sizeBytes: number): string {
  return Array.from({ length: sizeBytes / 1_024 }, (_, at) => String(at).padEnd(1_024, '.')).join(
    '',
  );
}

function start(seed: string) {
  const cluster = new SimulatedCluster(seed, { segmentBytes: 8 * MiB });
  const gateway = cluster.startGateway();
  const heldCount = () =>
    cluster.world.node(cluster.leader!).stateMachine.store.redis.database(REPLIES_DATABASE).size;
  return { cluster, gateway, connection: gateway.connect(), heldCount };
}

/** Kills the leader before the gateway's `count`th request of this kind. */
function killLeaderAt(gateway: SimulatedGateway, kind: string, count: number): void {
  const { cluster } = gateway;
  gateway.intercept = (request) => {
    if (request.kind === kind && --count === 0) cluster.world.kill(cluster.leader!);
    return undefined;
  };
}

it.each([
  ['during its upload', 'redisUpload', 3],
  ['after its upload', 'redis', 1],
])(
  'a command larger than a frame takes effect once if the leader dies %s',
  async (when, kind, count) => {
    const { gateway, connection } = start(when);
    const value = textOf(7.25 * MiB);
    killLeaderAt(gateway, kind, count);
    expect(await connection.run(['RPUSH', 'jobs', value])).toEqual([1]);
    expect((await connection.run('LRANGE jobs 0 -1'))[0]).toEqual([value]);
    expect(
      gateway.requests.filter(
        (each) => each.kind === 'redisUpload' && each.offset === 0 && each.totalBytes > 0,
      ),
    ).toHaveLength(2);
  },
);

it('G23: a popped job in a large reply survives the leader, and is then released', async () => {
  const { cluster, gateway, connection, heldCount } = start('held');
  const value = textOf(2.5 * MiB);
  await connection.run(['RPUSH', 'jobs', value, 'next']);
  killLeaderAt(gateway, 'redisRead', 1);
  expect(await connection.run('LPOP jobs', 'LPOP jobs')).toEqual([value, 'next']);
  await cluster.pass(1_000);
  expect(heldCount()).toBe(0);
});

it('G23: a reply that cannot be fetched closes the connection, and expires', async () => {
  const { cluster, gateway, connection, heldCount } = start('lost');
  await connection.run(['RPUSH', 'jobs', textOf(1.5 * MiB)]);
  let writeCount = 0;
  gateway.intercept = ({ kind }) =>
    kind === 'redis' && ++writeCount === 1
      ? undefined
      : new OmnikvError('OMNIKV_NOT_ALLOWED', 'revoked');
  expect(await connection.run('LPOP jobs')).toEqual([undefined]);
  expect(heldCount()).toBe(1);
  const { stateMachine } = cluster.world.node(cluster.leader!);
  await cluster.pass(100);
  expect(stateMachine.nextDeadlineMs - stateMachine.nowMs).toBeLessThanOrEqual(HELD_REPLY_TTL_MS);
});

it('G16: a subscriber gets large and small messages of one transaction whole and in order', async () => {
  const { cluster, gateway, connection } = start('messages');
  const subscriber = gateway.connect();
  await subscriber.run('SUBSCRIBE news');
  const messages = ['first', textOf(2.5 * MiB), '', textOf(2 * MiB), 'last'];
  killLeaderAt(gateway, 'redisMessages', 2);
  await connection.run('MULTI', ...messages.map((text) => ['PUBLISH', 'news', text]), 'EXEC');
  await connection.run('PUBLISH news later');
  await cluster.pass(5_000);
  expect(subscriber.messages.map(([, , text]) => text)).toEqual([...messages, 'later']);
});

/** Valid UTF-8 that is not ASCII, which the native table stores as bytes. */
function pageOf(sizeBytes: number): string {
  return `\xc3\xa9${textOf(MiB)}`.slice(0, sizeBytes);
}

it('long strings arrive whole and in order, wherever a part ends', async () => {
  const { gateway, connection } = start('parts');
  const partBytes = 252 * 1_024;
  const sizes = [20_000, partBytes, 262_145, 2 * partBytes - 13, 2 * partBytes - 11, 900_000];
  for (const value of sizes.map(pageOf)) {
    await connection.run(['SET', 'page', value], ['HSET', 'hash', 'f', value]);
    const replies = await connection.run(
      'GET page',
      'PING',
      'GETRANGE page 5 -6',
      'MGET page none page',
      'HGET hash f',
      'APPEND page !',
      'GET page',
    );
    const rest = [[value, null, value], value, value.length + 1, `${value}!`];
    const expected = [value, '+PONG', value.slice(5, -5), ...rest];
    expect(JSON.stringify(replies) === JSON.stringify(expected), `${value.length}`).toBe(true);
  }
  gateway.requests.length = 0;
  await connection.run('GET page');
  expect(gateway.requests.filter(({ kind }) => kind === 'redisMore')).toHaveLength(3);
});

it('a long reply shows one version, although the key changes between its parts', async () => {
  const { gateway, connection } = start('versions');
  const [value, writer] = [pageOf(MiB), gateway.connect()];
  await connection.run(['SET', 'page', value]);
  let writing: Promise<unknown> | undefined;
  gateway.intercept = ({ kind }) => {
    if (kind === 'redisMore') writing ??= writer.send(`SETRANGE page ${MiB - 9} x`);
    return undefined;
  };
  expect((await connection.run('GET page'))[0] === value).toBe(true);
  expect(await gateway.cluster.until(writing!)).toEqual([MiB]);
});

it('a long value can be patched and copied in the entry that sets it', async () => {
  const { connection } = start('same entry');
  const value = pageOf(300_000);
  await connection.run(['SET', 'a', value], 'COPY a b', 'APPEND a !', 'EXPIRE b 100');
  const [a, b] = await connection.run('GET a', 'GET b');
  expect([a === `${value}!`, b === value]).toEqual([true, true]);
});
