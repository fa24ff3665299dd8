import { describe, expect, it } from 'vitest';

import type { Header } from '../../../../src/core/log/library/message-header.ts';
import { CrashingStorage } from './crashing-storage.ts';
import { Network, THREE, UNGUARDED, withHeader } from './network.ts';
import { collectWarnings, TIMEOUT, type Sent } from './programs.ts';

const warnings = collectWarnings();
const LOST = { code: 'OMNIKV_DATA_MISSING' };

describe('a first member that has lost its storage (Z17)', () => {
  /** Server 3 misses an entry. Then server 2 is emptied, and server 1 is cut off. */
  function afterLoss(options = {}) {
    const network = Network.of(THREE, options).write(1, 'a').cut(3).run().write(1, 'paid');
    network.startEmpty(2, options).tryBecomeLeader();
    network.cut(1).run().at(3).append('cancelled');
    return network.run();
  }

  it.each([undefined, 'shop'])('stops before it votes (clusterName: %s)', (clusterName) => {
    const network = afterLoss({ clusterName });
    expect(network.errors.get(2)).toMatchObject(LOST);
    expect(network.errors.get(2)!.suggestions.join()).toMatch(/rescue: .*lost/);
    expect(network.cut().run().logOf(3).slice(0, 2)).toEqual(['a', 'paid']);
  });

  it('stops even with trustsEmptyStorage, which only warns', () => {
    const network = afterLoss({ trustsEmptyStorage: true });
    expect(network.errors.get(2)).toMatchObject(LOST);
    expect(network.cut().run().logOf(3).slice(0, 2)).toEqual(['a', 'paid']);
    expect(warnings).toContainEqual(expect.stringContaining('trustsEmptyStorage has no effect'));
  });

  it('replaces a decided entry in the bare protocol, which is the control', () => {
    expect(afterLoss({ library: UNGUARDED }).logOf(3)).toEqual(['a', 'cancelled']);
  });

  it('stops in an idle cluster, even one without entries', () => {
    const network = Network.of(THREE);
    const { follower } = network;
    network.startEmpty(follower, { config: { leaderPriority: 9 } });
    expect([...network.run().errors.keys()]).toEqual([follower]);
  });

  it('stops at the first message of a peer, if it was the only first member and has begun a new log', () => {
    const network = Network.of([1]).write(1, 'a');
    for (const pid of [2, 3]) network.start(pid, { members: [1], isJoining: true });
    network.run().at(1).reconfigure({ members: THREE });
    network.run().start(1, { members: [1] });
    expect(network.run().errors.size).toBe(0);
    network.cut(1).startEmpty(1, { members: [1] });
    expect(network.write(1, 'stray').cut().run().errors.get(1)).toMatchObject(LOST);
    expect(network.write(2, 'b').logOf(3)).toEqual(['a', 'b']);
  });

  it('founds no second cluster with other emptied servers', () => {
    const network = Network.of(THREE).write(1, 'paid').cut(1);
    for (const pid of [2, 3]) network.startEmpty(pid).append('cancelled');
    expect(network.run().logOf(2)).toEqual([]);
    expect([...network.cut().run().running.keys()]).toEqual([1]);
  });

  it('is not filled by the messages of the founding that arrive again (Z19)', () => {
    const network = new Network();
    const seen: Sent[] = [];
    network.carry = (message) => (seen.push(message), [message]);
    for (const pid of THREE) network.start(pid);
    const { follower } = network.run();
    network.write(1, 'paid');
    const replayed = seen.filter(
      ({ body, header }) =>
        (body.kind === 'prepare' && !(header as Header).isFounded) || body.kind === 'acceptSync',
    );
    const acceptedRoundAfter = (change: (runId: number) => object) => {
      const server = network.startEmpty(follower);
      for (let tick = 0; tick < TIMEOUT; tick++) server.tick();
      const { runId } = server.takeOutgoingMessages()[0]!.header as { runId: number };
      for (const message of replayed) server.handleIncoming(withHeader(message, change(runId)));
      return server.status().acceptedRound.n;
    };
    expect(acceptedRoundAfter(() => ({}))).toBe(0);
    expect(acceptedRoundAfter((toRunId) => ({ toRunId }))).toBeGreaterThan(0);
  });
});

describe('a new cluster', () => {
  it('names the first member that is missing, and decides the waiting entries once it starts', () => {
    const network = new Network();
    for (const pid of [1, 2]) network.start(pid);
    expect(network.write(1, 'a').run().logOf(1)).toEqual([]);
    const warning = expect.stringMatching(
      /no answer from server 3\..*create the cluster again.*lost/,
    );
    expect(warnings).toEqual([warning, warning]);
    network.start(3);
    expect(network.run().logOf(3)).toEqual(['a']);
  });

  it('starts without that member if it is created again as the warning says, and can add it later', () => {
    const members = [1, 2];
    const network = Network.of(members).write(1, 'a');
    network.start(3, { members, isJoining: true });
    network.run().at(network.leader).reconfigure({ members: THREE });
    expect(network.run().write(3, 'b').logOf(3)).toEqual(['a', 'b']);
  });

  it.each([
    ['members', { members: [1, 2, 3] }],
    ['quorums', { config: { flexibleQuorum: { readQuorumSize: 4, writeQuorumSize: 2 } } }],
  ])('is not founded while one server has other %s (Z19)', (_, mistake) => {
    const members = [1, 2, 3, 4, 5];
    const network = new Network();
    for (const pid of members) network.start(pid, { members, ...(pid === 1 && mistake) });
    network.at(3).tryBecomeLeader();
    network.write(3, 'a').cut(1, 2).write(1, 'b');
    expect(members.flatMap((pid) => network.logOf(pid))).toEqual([]);
    expect(warnings).toContainEqual(expect.stringContaining('it ignores server 1'));
  });

  it('is not founded beside a single server that its members list', () => {
    const network = Network.of([1]).write(1, 'ann');
    for (const pid of [2, 3]) network.start(pid).append('bob');
    network.run();
    expect(THREE.map((pid) => network.logOf(pid))).toEqual([['ann'], [], []]);
  });
});

describe('a server that has joined, and then lost its storage (Z18)', () => {
  const JOINING = { members: [1, 2], isJoining: true };

  /** Server 2 accepts the stop sign, but never learns that it was decided. */
  function afterLoss(options = {}) {
    const network = Network.of([1, 2], options);
    network.at(1).tryBecomeLeader();
    network
      .run()
      .write(1, 'a')
      .start(3, { ...JOINING, ...options });
    network.run().at(1).reconfigure({ members: THREE });
    network.run(1).cut(2).run().write(1, 'paid');
    expect(network.at(2).getConfiguration()!.members).toEqual([1, 2]);
    network.startEmpty(3, { ...JOINING, ...options });
    return network.cut(1).run(50 * TIMEOUT);
  }

  it.each([
    ['without a name', {}],
    ['with a name', { clusterName: 'shop' }],
  ])('gets nothing from a member that has missed the change, and then stops (%s)', (_, options) => {
    const network = afterLoss(options);
    expect(network.at(3).getAcceptedIdx()).toBe(0);
    expect(network.cut().run().errors.get(3)).toMatchObject(LOST);
    expect(network.logOf(2)).toEqual(['a', 'paid']);
  });

  it('fetches the log again in the bare protocol, which is the control', () => {
    expect(afterLoss({ library: UNGUARDED }).logOf(3)).toEqual(['a']);
  });

  it('stops even if it has been removed since', () => {
    const network = Network.of(THREE).write(1, 'a');
    network.at(1).tryBecomeLeader();
    network
      .run()
      .at(1)
      .reconfigure({ members: [1, 2] });
    network.run().startEmpty(3, JOINING);
    expect(network.run().errors.get(3)).toMatchObject(LOST);
  });

  it('is not mistaken for a joiner whose first entries are not durable yet', () => {
    const network = Network.of([1]).write(1, 'a');
    const storage = new CrashingStorage();
    network.start(2, { members: [1], isJoining: true, storage });
    const change = () =>
      network
        .run()
        .at(1)
        .reconfigure({ members: [1, 2] });
    expect(change).toThrow('have not caught up: 2');
    network.at(2).durable(storage.sync());
    change();
  });

  it('does not keep a new server from joining a leader that has only an accept quorum', () => {
    const config = { flexibleQuorum: { readQuorumSize: 4, writeQuorumSize: 2 } };
    const members = [1, 2, 3, 4, 5];
    const network = Network.of(members, { config }).write(1, 'a');
    network.cut(network.leader, network.follower, 6).start(6, { members, isJoining: true });
    expect(network.run(40 * TIMEOUT).logOf(6)).toEqual(['a']);
  });
});

describe("a server on another cluster's storage (Z20)", () => {
  function withStray(carry: Network['carry']) {
    const [bank, shop] = [Network.of(THREE), Network.of(THREE)];
    for (let count = 0; count < 3; count++) bank.write(1, 'bank');
    const { follower, leader } = shop.write(1, 'shop');
    const own = shop.storages.get(follower)!;
    shop.carry = carry;
    shop.start(follower, { storage: bank.storages.get(follower)! });
    shop.at(leader).append('more');
    return { shop: shop.run(), follower, leader, own };
  }

  it('is ignored, with a warning, until it has its own storage again', () => {
    const { shop, follower, leader, own } = withStray((message) => [message]);
    expect([shop.errors.size, shop.logOf(leader)]).toEqual([0, ['shop', 'more']]);
    expect(new Set(shop.logOf(follower))).toEqual(new Set(['bank']));
    expect(warnings).toContainEqual(
      expect.stringContaining(`ignores server ${follower}, which has another cluster's log`),
    );
    shop.start(follower, { storage: own });
    expect(shop.run().logOf(follower)).toEqual(['shop', 'more']);
  });

  it('stops a healthy server if the network drops the identities, which is the control', () => {
    expect(
      withStray((message) => [withHeader(message, { logId: undefined })]).shop.errors.size,
    ).toBeGreaterThan(0);
  });

  it('can be told because all servers store one identity, also joiners, and keep it when they get a name', () => {
    const network = Network.of(THREE).write(1, 'a');
    network.start(4, { isJoining: true });
    network.run();
    for (const pid of THREE) network.start(pid, { clusterName: 'shop' });
    expect(network.run().write(1, 'b').logOf(3)).toEqual(['a', 'b']);
    const logIds = new Set([...network.storages.values()].map(({ logId }) => logId));
    expect([...logIds]).toEqual([expect.stringMatching(/^[0-9a-f]{32}$/)]);
  });
});
