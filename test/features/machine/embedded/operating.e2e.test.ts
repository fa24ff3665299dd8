/** Membership, directories of other clusters, waiting, status and hand-overs of `replicate`. */

import { existsSync } from 'node:fs';
import { describe, expect, expectTypeOf, it } from 'vitest';

import {
  defineCommandMachine,
  OmnikvError,
  replicate,
  type CommandOf,
  type ReplicatedNode,
} from '../../../../src/index.ts';
import { pace, until } from '../../../support/until.ts';
import { all, closeAll, testNodes, withCode } from './nodes.ts';

describe('a node that is not a member (F14)', () => {
  it('serves no call, names reconfigure, and lets its calls wait for that', async () => {
    const { path, start, startThree } = testNodes();
    const first = await start('a', 1, { ids: [1] });
    await first.submit('old');
    await first.close();
    const [, two, three] = await startThree('a');
    const short = { deadlineMs: 50 };
    const calls = [
      two.submit('never', short),
      two.read(all, short),
      two.waitFor(all, short),
      two.backup(path('backup'), short),
    ];
    const refusal = withCode('OMNIKV_NOT_A_MEMBER', 'reconfigure([1, 2, 3])');
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject(refusal)));
    await expect(two.read(all, { signal: AbortSignal.abort() })).rejects.toMatchObject(
      withCode('OMNIKV_ABORTED'),
    );
    const waiting = three.submit('new');
    await two.reconfigure([1, 2, 3]);
    await waiting;
    expect(await two.read(all)).toEqual(['old', 'new']);
  });
});

describe('the directory of another shard (F12)', () => {
  async function shards() {
    const nodes = testNodes();
    const other = await nodes.startThree('b', { network: 'other' });
    await Promise.all(Array.from({ length: 50 }, (_, n) => other[0].submit(`b${n}`)));
    await closeAll(other);
    const own = await nodes.startThree('a');
    await own[0].submit('a');
    return { ...nodes, own };
  }
  const refusal = withCode('OMNIKV_WRONG_CLUSTER', 'belongs to another cluster of machine list/1');

  it('is refused on one node, and on a majority of them', async () => {
    const { start, own } = await shards();
    await own[2].close();
    await expect(start('b', 3)).rejects.toMatchObject(refusal);
    await own[1].close();
    await Promise.all([2, 3].map((id) => expect(start('b', id)).rejects.toMatchObject(refusal)));
    const back = await start('a', 2);
    expect([await own[0].read(all), await back.read(all)]).toEqual([['a'], ['a']]);
  });

  it('is refused if it starts before the healthy nodes, which then serve', async () => {
    const { path, start, own } = await shards();
    await closeAll(own);
    const stray = start('b', 3).catch((error: unknown) => error);
    await until(() => existsSync(path('run/3.sock')), 'the stray node listens');
    const [one] = await Promise.all([start('a', 1), start('a', 2)]);
    expect(await stray).toMatchObject(refusal);
    expect(await one.read(all)).toEqual(['a']);
  });

  it('is not suspected if only the log has the address of a running member', async () => {
    const { start, startThree } = testNodes();
    const [one, two, three] = await startThree('a');
    const four = await start('a', 4, { ids: [1, 4] });
    await two.reconfigure([1, 2, 4]);
    await two.submit('a');
    await closeAll([one, two, three]);
    await start('a', 2);
    expect(await four.read(all)).toEqual(['a']);
  });
});

/** Stops node 3, and then replaces the members twice, so that the last ones have never met nodes 1 and 2. Node 9 only begins to join. */
async function turnOver(kept: readonly number[]) {
  const { start, startThree } = testNodes();
  const first = await startThree('a');
  await first[2].submit('before');
  await closeAll([first[2], await start('a', 9, { ids: [1, 9] })]);
  const second = await Promise.all([4, 5].map((id) => start('a', id, { ids: [1, id] })));
  await first[0].reconfigure([...kept, 4, 5]);
  await closeAll(first);
  const last = await Promise.all([6, 7].map((id) => start('a', id, { ids: [4, id] })));
  await second[0]!.reconfigure([...kept, 6, 7]);
  await closeAll(second);
  await last[0]!.handOver(7);
  await last[0]!.submit('after');
  return { start, last };
}

describe('a node that was down while all members that it knows were replaced (F15)', () => {
  it('serves again if it is still a member, with the address of one follower', async () => {
    const { start, last } = await turnOver([3]);
    const three = await start('a', 3, { ids: [3, 6] });
    await last[1]!.close();
    await three.submit('with its vote');
    expect(await three.read(all)).toEqual(['before', 'after', 'with its vote']);
  });

  it('is told of its removal even by a follower that lacks its address, or can be added if it was joining', async () => {
    const { start } = await turnOver([]);
    await expect(start('a', 3, { ids: [3, 6] })).rejects.toMatchObject(
      withCode('OMNIKV_NODE_REMOVED', 'the members are 6, 7'),
    );
    const nine = await start('a', 9, { ids: [6, 9] });
    await nine.reconfigure([6, 7, 9]);
    expect(await nine.read(all)).toEqual(['before', 'after']);
  });
});

it('a removed node that restarts passes the change on to a next member that has missed it (F15)', async () => {
  const { start } = testNodes();
  // The leader counts a learner as present for two election timeouts after its last request.
  const one = await start('a', 1, { ids: [1], electionTimeoutMs: 60_000 });
  await one.submit('before');
  const two = await start('a', 2, { ids: [1, 2] });
  await two.close();
  const change = one.reconfigure([2]).catch(() => undefined);
  await until(() => one.members.join() === '2', 'the change is decided');
  await Promise.all([one.close(), change]);

  const removed = withCode('OMNIKV_NODE_REMOVED', 'the members are 2');
  await expect(start('a', 1, { ids: [1, 2], deadlineMs: 50 })).rejects.toMatchObject(removed);
  const [next] = await Promise.all([
    start('a', 2, { ids: [1, 2] }),
    expect(start('a', 1, { ids: [1, 2] })).rejects.toMatchObject(removed),
  ]);
  expect(await next.read(all)).toEqual(['before']);
});

describe('waitFor', () => {
  it('resolves to a copy of the first truthy value, also after an outage', async () => {
    const { start, startThree } = testNodes();
    const [one, two, three] = await startThree('a');
    await one.submit('first');
    expect(await three.waitFor((items) => items[0])).toBe('first');
    const waiting = three.waitFor((items) => items.length > 1 && items);
    expectTypeOf(waiting).resolves.toEqualTypeOf<string[]>();
    await closeAll([one, two]);
    const begunWithoutQuorum = three.waitFor((items) => items[1]);
    await (await start('a', 1)).submit('second');
    expect([await waiting, await begunWithoutQuorum]).toEqual([['first', 'second'], 'second']);
  });

  it('adds no entry to the log, and ends at its deadline', async () => {
    const node = await testNodes().start('a', 1, { ids: [1] });
    const appliedIdx = await node.submit('first');
    const before = await until(async () => {
      const status = await node.status();
      return status.appliedIdx > appliedIdx + 1 && status;
    }, 'the command and its outcome are applied');
    await expect(node.waitFor(() => false, { deadlineMs: 300 })).rejects.toMatchObject(
      withCode('OMNIKV_TIMEOUT'),
    );
    expect(await node.status()).toEqual(before);
  });

  it('ends at its signal, an error of its query, the removal of its node, or close', async () => {
    const { startThree } = testNodes();
    const [one, , three] = await startThree('a');
    const controller = new AbortController();
    let callCount = 0;
    const never = (): boolean => ++callCount < 0;
    const ends = [
      one.waitFor(never, { signal: controller.signal }),
      one.waitFor((items) => never() || (items.length > 0 && items.pop())),
      three.waitFor(never),
      one.waitFor(never),
    ].map((call) => call.catch((error: unknown) => error));
    await until(() => callCount >= 4, 'all calls wait');
    controller.abort();
    expect(await ends[0]).toMatchObject(withCode('OMNIKV_ABORTED'));
    await one.submit('a');
    expect(await ends[1]).toBeInstanceOf(TypeError);
    await one.reconfigure([1, 2]);
    expect(await ends[2]).toMatchObject(withCode('OMNIKV_NODE_REMOVED'));
    expect(await one.read(all)).toEqual(['a']);
    await one.close();
    expect(await ends[3]).toMatchObject(withCode('OMNIKV_SHUTTING_DOWN'));
  });
});

describe('status and handOver', () => {
  const patient = { deadlineMs: 60_000 };
  const steady = { electionTimeoutMs: 2_000 };

  it('move the leadership from any node to any member under writes, and show it', async () => {
    const { startThree } = testNodes();
    const nodes = await startThree('a', steady);
    const done = new AbortController();
    const writing = (async () => {
      let count = 0;
      for (; !done.signal.aborted; count++) await nodes[count % 3]!.submit('x').then(pace);
      return count;
    })();
    for (const [from, to] of [
      [1, 2],
      [2, 3],
      [1, 1],
      [3, 1],
    ] as const) {
      await nodes[from - 1]!.handOver(to);
      expect(nodes[to - 1]!.isLeader).toBe(true);
      expect(await nodes[from % 3]!.status(patient)).toMatchObject({ leader: to });
    }
    done.abort();
    const count = await writing;
    for (const node of nodes) expect(await node.read((items) => items.length)).toBe(count);
    const status = await until(async () => {
      const found = await nodes[1].status(patient);
      return found.members.every(({ lag }) => lag === 0) && found;
    }, 'no member lags');
    const members = [1, 2, 3].map((id) => ({ id, appliedIdx: status.appliedIdx, lag: 0 }));
    expect(status).toEqual({ ...members[1], leader: 1, newest: expect.any(Number), members });
  });

  it('reject a node that cannot lead, and answer without a quorum', async () => {
    const { start, startThree } = testNodes();
    const [one, two, three] = await startThree('a', steady);
    await start('a', 4, { ids: [1, 4], ...steady });
    await expect(one.handOver(4)).rejects.toMatchObject(withCode('OMNIKV_UNKNOWN_NODE'));
    await three.close();
    await until(async () => {
      const error = await one.handOver(3, { deadlineMs: 1_000 }).catch((caught: unknown) => caught);
      expect(error).toBeInstanceOf(OmnikvError);
      return (error as OmnikvError).code === 'OMNIKV_NOT_HANDED_OVER';
    }, 'the leader reports that node 3 cannot take over');
    await two.close();
    const status = await until(async () => {
      const found = await one.status();
      return found.leader === undefined && found;
    }, 'no leader');
    expect(status.members.map(({ lag }) => lag)).toEqual([0, undefined, undefined]);
    await expect(one.handOver(1, { deadlineMs: 200 })).rejects.toThrow();
    await one.close();
    await expect(one.status()).rejects.toMatchObject(withCode('OMNIKV_SHUTTING_DOWN'));
  });
});

it('submit has the result type of its command, and rejects an unknown type', async () => {
  const queue = defineCommandMachine({
    name: 'queue/1',
    initial: () => ({ jobs: [] as string[] }),
    commands: {
      add: (state, { job }: { job: string }) => state.jobs.push(job),
      take: (state) => state.jobs.shift(),
      stamp: (_state, _command, { wallMs }) => new Date(wallMs),
    },
  });
  const { path } = testNodes();
  const options = { dir: path('1'), node: 1, peers: { 1: path('1.sock') }, deadlineMs: 60_000 };
  await using node = await replicate(queue, options);
  const count = await node.submit({ type: 'add', job: 'ship' });
  const job = await node.submit({ type: 'take' });
  expectTypeOf(count).toEqualTypeOf<number>();
  expectTypeOf(job).toEqualTypeOf<string | undefined>();
  expectTypeOf(await node.submit({ type: 'stamp' })).toEqualTypeOf<Date>();
  type Command = CommandOf<typeof queue.commands>;
  expectTypeOf(node).toExtend<ReplicatedNode<{ jobs: string[] }, Command, unknown>>();
  expect([count, job]).toEqual([1, 'ship']);
  const failed = withCode('OMNIKV_COMMAND_FAILED', 'one of add, take, stamp');
  // @ts-expect-error The machine has no such command.
  await expect(node.submit({ type: 'toString' })).rejects.toMatchObject(failed);
  // @ts-expect-error The command lacks its job.
  await node.submit({ type: 'add' });
  expect(() =>
    defineCommandMachine({
      name: 'a',
      initial: () => ({}),
      commands: { add: async () => await pace() },
    }),
  ).toThrow('synchronous functions');
});

it('a leader without its followers does not confirm the members that it knows', async () => {
  const [one, ...others] = await testNodes().startThree('cut');
  await one.handOver(1);
  await one.reconfigure([1, 2, 3]);
  await closeAll(others);
  await expect(one.reconfigure([1, 2, 3], { deadlineMs: 300 })).rejects.toMatchObject(
    withCode('OMNIKV_NO_QUORUM'),
  );
});
