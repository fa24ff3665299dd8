import { describe, expect, it } from 'vitest';

import { MAX_LEADERLESS_TIMEOUTS } from '../../../../src/core/base/limits.ts';
import * as library from '../../../../src/index.ts';
import { MemoryStorage, OmnikvError, UnknownOutcomeError } from '../../../../src/index.ts';
import { asJson, Network, THREE } from './network.ts';
import { collectWarnings, Programs, TIMEOUT, type Sent } from './programs.ts';
import { forgetsAReplacedEntry, ignoresALateEntry } from './returning-leader.ts';

collectWarnings();

const UNKNOWN = 'OMNIKV_UNKNOWN_OUTCOME';
const LONG = (MAX_LEADERLESS_TIMEOUTS + 5) * TIMEOUT;
const isForward = ({ body }: Sent) => body.kind === 'proposalForward';
const deliverAll = (message: Sent) => [message];

/** Returns a function that gives each call's index or error code, or 'waiting'. */
function watch(...calls: Promise<number>[]) {
  const outcomes: (number | string)[] = calls.map(() => 'waiting');
  for (const [at, call] of calls.entries())
    call.then(
      (idx) => (outcomes[at] = idx),
      (error: OmnikvError) => (outcomes[at] = error.code),
    );
  return async () => {
    await new Promise(setImmediate);
    return [...outcomes];
  };
}

function roles(network: Network) {
  const { leader, follower } = network;
  return { leader, follower, third: THREE.find((pid) => pid !== leader && pid !== follower)! };
}

describe('with one leader', () => {
  it('calls with equal values, on all servers and before any election, get their own indices in order', async () => {
    const network = new Network();
    network.carry = asJson;
    const calls = THREE.map((pid) => network.start(pid)).map((server) =>
      watch(...[1, 2, 3].map(() => server.appendNotify(5n))),
    );
    network.run();
    const indices = await Promise.all(calls.map((outcomes) => outcomes()));
    for (const own of indices) expect(own).toEqual(own.toSorted());
    expect(indices.flat().toSorted()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
    expect(network.logOf(1)).toEqual(Array(9).fill(5n));
  });

  it('a call resolves only when its own server has decided the entry', async () => {
    const network = Network.of(THREE);
    const { follower } = network;
    network.carry = (message) =>
      message.to === follower && message.body.kind === 'acceptDecide' ? [] : [message];
    const outcomes = watch(network.at(follower).appendNotify('a'));
    expect(network.run(3).logOf(network.leader)).toEqual(['a']);
    expect(await outcomes()).toEqual(['waiting']);
    network.carry = deliverAll;
    network.run();
    expect(await outcomes()).toEqual([0]);
  });

  it('a single server needs only ticks, and keeps a copy of the entry', async () => {
    const server = new Network().start(1, { members: [1] });
    const entry = { value: 1 };
    const outcomes = watch(server.appendNotify(entry));
    entry.value = 2;
    for (let tick = 0; tick < 3; tick++) server.tick();
    expect([await outcomes(), server.readDecided(0)]).toEqual([[0], [{ value: 1 }]]);
  });

  it('a call outlasts any number of lost receipts', async () => {
    const network = Network.of(THREE);
    const { follower } = network;
    network.carry = (message) => (isForward(message) && message.to === follower ? [] : [message]);
    const outcomes = watch(network.at(follower).appendNotify('a'));
    network.run(2 * LONG).carry = deliverAll;
    expect([network.run().logOf(follower), await outcomes()]).toEqual([['a'], [0]]);
  });

  it('a burst is refused at the limit, and every other call resolves', async () => {
    const network = Network.of(THREE);
    const entry = 'x'.repeat(1_000_000);
    const calls = THREE.map((pid) =>
      watch(...Array.from({ length: 9 }, () => network.at(pid).appendNotify(entry))),
    );
    network.run();
    for (const outcomes of calls)
      expect(await outcomes()).toEqual([...Array(8).fill(expect.any(Number)), 'OMNIKV_OVERLOADED']);
    expect(network.at(1).getDecidedIdx()).toBe(24);
  });

  it('a wrong entry, and a server that is no member, reject without a tick', async () => {
    const network = Network.of(THREE).write(1, 'first');
    network.at(network.leader).reconfigure({ members: THREE });
    const server = network.run().at(1);
    const outcomes = watch(
      server.appendNotify('x'.repeat(9_000_000)),
      server.appendNotify(server.read(1)!.entry),
      network.start(4, { isJoining: true }).appendNotify('a'),
    );
    expect(await outcomes()).toEqual([
      'OMNIKV_INVALID_ENTRY',
      'OMNIKV_INVALID_INPUT',
      'OMNIKV_NOT_LEADER',
    ]);
  });
});

describe('when the leader changes', () => {
  it('entries that were sent to a dead leader are proposed again, from all servers', async () => {
    const network = Network.of(THREE).write(1, 'first');
    const { leader, follower, third } = roles(network);
    network.running.delete(leader);
    const outcomes = watch(
      network.at(follower).appendNotify('a'),
      network.at(third).appendNotify('b'),
    );
    const log = network.run().logOf(follower);
    expect(await outcomes()).toEqual([log.indexOf('a'), log.indexOf('b')]);
    expect(log).toHaveLength(3);
  });

  it('a call resolves if the next leader decides its entry', async () => {
    const network = Network.of(THREE);
    const { leader, follower } = network;
    network.carry = (message) => (message.body.kind === 'accepted' ? [] : [message]);
    const outcomes = watch(network.at(follower).appendNotify('a'));
    network.run(3).running.delete(leader);
    network.carry = deliverAll;
    expect([network.run().logOf(follower), await outcomes()]).toEqual([['a'], [0]]);
  });

  it("an old leader does not take another server's equal entry for its own", async () => {
    const network = Network.of(THREE).write(1, 'first');
    const { leader, follower } = network;
    const outcomes = watch(network.cut(leader).at(leader).appendNotify('a'));
    network.run(8 * TIMEOUT).write(follower, 'a');
    network.cut().run();
    expect(await outcomes()).toEqual([UNKNOWN]);
  });

  it('an old leader that returns in time proposes its lost entry again', async () => {
    const network = Network.of(THREE).write(1, 'first');
    const { leader, follower } = network;
    const outcomes = watch(network.cut(leader).at(leader).appendNotify('a'));
    network
      .run(8 * TIMEOUT)
      .at(follower)
      .append('a');
    network.run(5).cut().run();
    expect([await outcomes(), network.logOf(1)]).toEqual([[2], ['first', 'a', 'a']]);
  });

  it('a late message cannot add an entry that was proposed again', async () => {
    await expect(ignoresALateEntry(library)).resolves.toBeUndefined();
  });

  it("a leader that returns with another leader's log does not confirm its earlier index", async () => {
    await expect(forgetsAReplacedEntry(library)).resolves.toBeUndefined();
  });

  it('the outcome is unknown if the receipt is lost together with the leader', async () => {
    const network = Network.of(THREE);
    const { leader, follower } = network;
    network.carry = (message) => (isForward(message) && message.from === leader ? [] : [message]);
    const call = network.at(follower).appendNotify('a');
    network.run(3).running.delete(leader);
    expect(network.run().logOf(follower)).toEqual(['a']);
    await expect(call).rejects.toBeInstanceOf(UnknownOutcomeError);
  });
});

describe('without a leader', () => {
  it.each(['leader', 'follower'] as const)(
    'a %s that is cut off fails its calls, and those that never left it for certain',
    async (role) => {
      const network = Network.of(THREE);
      const pid = network[role];
      const early = network.cut(pid).at(pid).appendNotify('a');
      const outcomes = watch(
        early,
        network
          .run(4 * TIMEOUT)
          .at(pid)
          .appendNotify('b'),
      );
      network.run(10 * TIMEOUT);
      expect(await outcomes()).toEqual(['waiting', 'waiting']);
      network.run(LONG);
      expect(await outcomes()).toEqual([UNKNOWN, 'OMNIKV_NO_QUORUM']);
      expect(network.cut().run().logOf(pid)).not.toContain('b');
    },
  );

  it("a call fails on a follower that gets other servers' entries only through a peer", async () => {
    const network = Network.of(THREE);
    const { leader, follower } = network;
    const isCut = ({ from, to }: Sent) =>
      [from, to].includes(leader) && [from, to].includes(follower);
    network.carry = (message) => (isCut(message) ? [] : [message]);
    const outcomes = watch(network.at(follower).appendNotify('a'));
    for (let round = 0; round < 3; round++) network.write(network.leader, round);
    expect(await outcomes()).toEqual([UNKNOWN]);
  });

  it('a failed storage rejects the waiting calls and all later ones', async () => {
    const network = Network.of(THREE);
    const server = network.at(network.follower);
    const waiting = server.appendNotify('a');
    const failure = new OmnikvError('OMNIKV_IO', 'the disk is gone');
    Object.defineProperty(network.storages.get(network.follower), 'failure', { value: failure });
    expect(() => server.tick()).toThrow('the disk is gone');
    expect(await watch(waiting, server.appendNotify('b'))()).toEqual([UNKNOWN, 'OMNIKV_IO']);
  });
});

describe('when the members change', () => {
  it.each(['stays', 'leaves'])('every call of a member resolves if the leader %s', async (fate) => {
    const network = Network.of(THREE).write(1, 'first');
    const { leader, follower, third } = roles(network);
    const members = [fate === 'stays' ? leader : third, follower];
    const calls = [network.at(follower).appendNotify(0)];
    network.at(leader).reconfigure({ members });
    for (let entry = 1; entry < 20; entry++) {
      calls.push(network.at(members[entry % 2]!).appendNotify(entry));
      if (entry % 3 === 0) network.run(1);
    }
    const outcomes = watch(...calls);
    const log = network.run().at(follower).readDecided(0);
    expect(await outcomes()).toEqual(calls.map((_, entry) => log.indexOf(entry)));
    expect(log).toHaveLength(22);
  });

  it.each(['leader', 'follower'] as const)(
    'a removed %s resolves the calls before the stop sign, and fails the others for certain',
    async (role) => {
      const network = Network.of(THREE).write(1, 'first');
      const { leader } = network;
      const removed = network[role];
      const before = network.at(removed).appendNotify('a');
      network
        .run(1)
        .at(leader)
        .reconfigure({ members: THREE.filter((pid) => pid !== removed) });
      const outcomes = watch(before, network.at(removed).appendNotify('b'));
      expect(network.run().logOf(network.leader)).toEqual(['first', 'a']);
      expect(await outcomes()).toEqual([1, 'OMNIKV_NOT_LEADER']);
    },
  );
});

it.each([false, true])(
  'a call resolves although a slow snapshot replaces its entry (the members change: %s)',
  async (isChanged) => {
    const cluster = await Programs.three({ everyEntries: 5 });
    await cluster.settle(1);
    const leader = cluster.leader!;
    const follower = cluster.at((leader.pid % 3) + 1);
    const outcomes = watch(follower.server.appendNotify('a'));
    cluster.route = ({ to }) => (to === follower.pid ? [] : [0]);
    await cluster.run(2);
    cluster.running.delete(follower);
    if (isChanged) cluster.start(4);
    if (isChanged) await cluster.reconfigure([1, 2, 3, 4]);
    await cluster.until(
      () => leader.server.getCompactedIdx() > 5,
      () => cluster.settle(10),
    );
    cluster.running.add(follower);
    // A server that is still in an earlier configuration cannot tell that its leader works.
    cluster.route = ({ body }) => (body.kind === 'snapshotChunk' ? [] : [0]);
    await cluster.run(isChanged ? 5 * TIMEOUT : 2 * LONG);
    cluster.route = () => [0];
    await cluster.caughtUp(follower.pid);
    await cluster.run(5 * TIMEOUT);
    expect([follower.installCount, await outcomes(), cluster.log[1]]).toEqual([1, [1], '"a"']);
  },
);

/** MessagePack has no undefined, and sends null in its place. */
const withNulls = (message: Sent): Sent =>
  JSON.parse(JSON.stringify(message, (_, value) => value ?? null));

it.each([
  ['directly', (message: Sent) => message],
  ['over MessagePack', withNulls],
])('a leader whose storage rejects an entry fails that call alone (%s)', async (_, transport) => {
  const network = new Network();
  const sizeOf = (entry: unknown) => {
    if (entry === 'bad') throw new OmnikvError('OMNIKV_INVALID_ENTRY', 'no such entry');
    return 10;
  };
  for (const pid of THREE)
    network.start(pid, { storage: new MemoryStorage(pid === 1 ? { sizeOf } : {}) });
  network.run().at(1).tryBecomeLeader();
  network.run().carry = (message) => {
    if (message.to !== 1 || !isForward(message)) return [transport(message)];
    try {
      network.at(1).handleIncoming(message);
    } catch {
      // A program logs this error, and goes on.
    }
    return [];
  };
  const outcomes = watch(...['a', 'bad', 'b'].map((entry) => network.at(2).appendNotify(entry)));
  network.run();
  expect(await outcomes()).toEqual([0, 'OMNIKV_INVALID_ENTRY', 1]);
});
