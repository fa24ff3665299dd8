/** A program that meets a Redis collection among its keys. */

import { expect, it } from 'vitest';

import { batchOf } from '../../features/redis/replica/redis-world.ts';
import { follow, VirtualCluster, Wire } from './virtual-cluster.ts';

/** A cluster in which the key `jobs` holds a list. */
async function opened() {
  const cluster = new VirtualCluster();
  const leader = cluster.world.serving()!;
  leader.register(1);
  await cluster.settle();
  const sessionId = leader.stateMachine.appliedIdx - 1;
  let sequence = 0;
  /** Returns the index of the commands' entry. */
  const run = async (commands: string[]): Promise<number> => {
    leader.request(sessionId, ++sequence, { kind: 'redis', batch: batchOf(commands) });
    await cluster.pass(50);
    return leader.stateMachine.appliedIdx - 1;
  };
  await run(['RPUSH jobs a', 'SET jobs:count 1']);
  const wire = new Wire();
  return { cluster, wire, run, kv: cluster.connect(wire) };
}

it('K11: a rejected write names the type, and the handle continues in a new session', async () => {
  const { cluster, wire, kv } = await opened();
  await expect(cluster.until(kv.put('jobs', 'x'))).rejects.toMatchObject({
    code: 'OMNIKV_INVALID_KEY',
    message: expect.stringContaining('holds a Redis list') as string,
  });
  await cluster.until(kv.delete('jobs'));
  await cluster.until(kv.put('jobs', 'x'));
  expect(await cluster.until(kv.get('jobs'))).toBe('x');
  expect(wire.count('register')).toBe(2);
});

it('a watch of one key treats a collection as a missing key', async () => {
  const { cluster, kv } = await opened();
  const { seen } = follow(kv.watch({ key: 'jobs', isFromState: true }));
  await cluster.pass(50);
  await cluster.until(kv.delete('jobs'));
  await cluster.until(kv.put('jobs', 'x'));
  await cluster.pass(50);
  expect(seen.map(({ type }) => type)).toEqual(['reset', 'synced', 'put']);
});

it.each([
  ['outgrows a native value', [`SETRANGE jobs:count ${2 ** 20} x`]],
  ['is overwritten by a collection', ['RENAME jobs jobs:count']],
  ['is deleted and created as a collection at once', ['DEL jobs:count', 'SADD jobs:count a']],
])('W11: a watch fails if a string %s, and can continue without a gap', async (_, commands) => {
  const { cluster, kv, run } = await opened();
  const watches = [false, true].map((isFromState) =>
    follow(kv.watch({ prefix: 'jobs:', isFromState })),
  );
  const other = follow(kv.watch({ key: 'jobs:after' }));
  await cluster.pass(50);
  const index = await run(['SET jobs:before 1', ...commands, 'SET jobs:after 1']);
  await cluster.until(kv.delete('jobs:after'));
  await cluster.pass(50);
  for (const { seen, end } of watches) {
    expect(seen.slice(-2)).toMatchObject([
      { key: 'jobs:before' },
      { key: 'jobs:after', next: index },
    ]);
    expect(seen.map(({ type }) => type)).not.toContain('delete');
    expect(end).toMatchObject({
      error: {
        code: 'OMNIKV_INVALID_KEY',
        message: expect.stringContaining('"jobs:count"') as string,
        suggestions: [expect.stringContaining(`since index ${index + 1}.`)],
      },
    });
  }
  const repeated = follow(kv.watch({ prefix: 'jobs:', since: index }));
  const resumed = follow(kv.watch({ prefix: 'jobs:', since: index + 1 }));
  await cluster.pass(50);
  expect(repeated.end).toMatchObject({ error: { code: 'OMNIKV_INVALID_KEY' } });
  expect(resumed.seen).toMatchObject([{ type: 'delete', key: 'jobs:after' }]);
  expect(other.seen.map(({ type }) => type)).toEqual(['put', 'delete']);
});
