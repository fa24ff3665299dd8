/** C10: a client that knows only seed addresses finds the members, and keeps following them. */

import { describe, expect, it } from 'vitest';

import { AddressBook, type MemberList } from '../../../src/core/client/dispatch/address-book.ts';
import { MEMBERS_PERIOD_MS } from '../../../src/core/client/dispatch/member-follower.ts';
import { openHandle, type Client, type Connector } from '../../../src/core/client/index.ts';
import { Claims } from '../../../src/core/client/coordination/claims.ts';
import { CLUSTER_REPLACED_AFTER_MS } from '../../../src/core/base/limits.ts';
import { formatEndpoint, tcpEndpoint } from '../../../src/core/base/endpoint.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { always, answerOf, FakeCluster, refused } from './fake-cluster.ts';
import { CountingRandom } from './virtual-time.ts';

const GET = { kind: 'get', key: 'k', consistency: 'linearizable' } as const;

/** Six fake nodes, of which the first three are members. Node N listens at `dbN:1`. */
class World {
  readonly cluster = new FakeCluster([1, 2, 3, 4, 5, 6]);
  readonly time = this.cluster.time;
  readonly listeners = new Map([1, 2, 3, 4, 5, 6].map((pid) => [`db${pid}:1`, pid]));
  list: MemberList = { idx: 0, members: [] };
  /** Added to every response, and three times to a handshake. */
  roundTripMs = 0;

  constructor() {
    this.setMembers(1, 2, 3);
    for (const node of this.cluster.nodes.values()) {
      node.script = ({ body }) => {
        if (body.kind !== 'members') return { kind: 'serve' };
        return answerOf({ kind: 'members', leader: this.cluster.leader, ...this.list });
      };
    }
  }

  setMembers(...pids: readonly number[]): void {
    const addressOf = (pid: number) => [...this.listeners].find(([, at]) => at === pid)?.[0];
    const members = pids.map((pid) => ({ pid, address: addressOf(pid), isJoining: false }));
    this.list = { idx: this.list.idx + 1, members };
    this.cluster.lead(pids[0]!);
  }

  connect(seeds: readonly string[], known?: MemberList): { client: Client; book: AddressBook } {
    const book = new AddressBook({
      seeds: seeds.map((host) => tcpEndpoint(host, 1)),
      known,
      isNetworked: () => true,
      credentials: () => expect.unreachable('the fake connector needs no credentials'),
    });
    const ports = { clock: this.time, scheduler: this.time, random: new CountingRandom() };
    const connector = this.#connector(book);
    return {
      book,
      client: openHandle({ clusterId: '0'.repeat(32), nodes: book, ports, connector }),
    };
  }

  #connector(book: AddressBook): Connector {
    return (id, handlers) => {
      const pid = this.listeners.get(formatEndpoint(book.get(id)()))!;
      if (id > 0 && id !== pid) {
        this.time.defer(() =>
          handlers.closed(new OmnikvError('OMNIKV_WRONG_CLUSTER', 'another node')),
        );
        return { send: () => false, close: () => undefined };
      }
      return this.cluster.connector(pid, {
        ...handlers,
        opened: (hello) =>
          this.time.after(3 * this.roundTripMs, () => handlers.opened({ ...hello, pid })),
        closed: (cause) => this.time.after(this.roundTripMs, () => handlers.closed(cause)),
        replied: (reply) => this.time.after(this.roundTripMs, () => handlers.replied(reply)),
      });
    };
  }

  async get(client: Client, node?: number): Promise<string> {
    return (await this.time.until(client.send(GET, { node, deadlineMs: 10_000 }))).kind;
  }
}

describe('a client with seeds', () => {
  it('finds the leader through a follower, and skips a dead and a silent seed', async () => {
    const world = new World();
    world.cluster.kill(4);
    world.cluster.node(5).state = 'deaf';
    const { client, book } = world.connect(['db4', 'db5', 'db3']);
    expect(await world.get(client)).toBe('value');
    expect(book.members.map(({ pid }) => pid)).toEqual([1, 2, 3]);
  });

  it('learns the members before it rejects a node as unknown', async () => {
    const world = new World();
    const { client } = world.connect(['db1']);
    expect(await world.get(client, 3)).toBe('value');
    await expect(world.get(client, 6)).rejects.toMatchObject({ code: 'OMNIKV_UNKNOWN_NODE' });
  });

  it('follows a redirect to a member that it has never heard of', async () => {
    const world = new World();
    const { client } = world.connect(['db1']);
    await world.get(client);
    world.setMembers(4, 5, 6);
    expect(await world.get(client)).toBe('value');
  });

  it('outlives all of its seeds and first members while it is idle', async () => {
    const world = new World();
    const { client } = world.connect(['db1']);
    await world.get(client);
    for (const [gone, ...members] of [
      [1, 2, 3, 4],
      [2, 3, 4, 5],
      [3, 4, 5, 6],
    ]) {
      world.setMembers(...members);
      world.cluster.kill(gone!);
      await world.time.pass(1_000);
    }
    expect(await world.get(client)).toBe('value');
  });

  it('asks once a minute, and no longer after it is closed', async () => {
    const world = new World();
    const { client, book } = world.connect(['db1']);
    await world.get(client);
    world.setMembers(1, 5, 6);
    await world.time.pass(MEMBERS_PERIOD_MS + 100);
    expect(book.members.map(({ pid }) => pid)).toEqual([1, 5, 6]);
    client.close();
    expect(world.time.pendingCount).toBe(0);
  });

  it('returns to a seed when every member that it remembers is gone', async () => {
    const world = new World();
    const { client } = world.connect(['db4'], world.list);
    for (const pid of [1, 2, 3]) world.cluster.node(pid).state = 'deaf';
    world.setMembers(4, 5, 6);
    expect(await world.get(client)).toBe('value');
  });

  it("finds a replacement that has taken its predecessor's address", async () => {
    const world = new World();
    const { client } = world.connect(['db1'], world.list);
    for (const pid of [1, 2, 3]) world.listeners.set(`db${pid}:1`, pid + 3);
    world.setMembers(4, 5, 6);
    expect(await world.get(client)).toBe('value');
  });

  it('ignores the older list of a node that lags', () => {
    const world = new World();
    const old = world.list;
    world.setMembers(4, 5, 6);
    const { book } = world.connect(['db4'], world.list);
    book.learn(old);
    expect([...book.keys()]).toEqual([4, 5, 6]);
  });

  it('works over round trips of 400 ms, and keeps its connection', async () => {
    const world = new World();
    world.roundTripMs = 400;
    const { client } = world.connect(['db1']);
    for (let call = 0; call < 5; call++) expect(await world.get(client)).toBe('value');
    expect(world.cluster.node(1).connectCount).toBe(1);
  });

  it('ends even a persistent call once most nodes reject its certificate', async () => {
    const world = new World();
    for (const pid of [1, 2, 3]) world.cluster.kill(pid);
    world.cluster.node(1).connectError = 'OMNIKV_CERTIFICATE';
    const { client } = world.connect(['db1'], world.list);
    let outcome: unknown = 'pending';
    client
      .send(GET, { deadlineMs: Infinity, isPersistent: true })
      .catch((error: unknown) => (outcome = error));
    await world.time.pass(5_000);
    expect(outcome).toBe('pending');
    world.cluster.node(2).connectError = 'OMNIKV_CERTIFICATE';
    await world.time.pass(5_000);
    expect(outcome).toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
  });

  it.each([0, 210, 300, 400])(
    'fails early if a node %i ms away refuses connections',
    async (ms) => {
      const world = new World();
      world.roundTripMs = ms;
      world.cluster.kill(2);
      const { client } = world.connect(['db1'], world.list);
      const call = client.send({ kind: 'status' }, { node: 2, deadlineMs: 60_000 });
      await expect(world.time.until(call)).rejects.toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
      expect(world.cluster.node(2).connectCount).toBe(2);
    },
  );

  it('reports a silent node as unreachable, and names its address', async () => {
    const world = new World();
    world.cluster.node(2).state = 'deaf';
    const { client } = world.connect(['db1'], world.list);
    await expect(
      world.time.until(client.send({ kind: 'status' }, { node: 2 })),
    ).rejects.toMatchObject({
      code: 'OMNIKV_UNREACHABLE',
      message: expect.stringContaining('node 2 at db2:1 does not answer') as string,
    });
  });
});

describe('another cluster at the address of a member', () => {
  const PERSISTENT = { deadlineMs: Infinity, isPersistent: true };
  const SHORT_MS = CLUSTER_REPLACED_AFTER_MS - 1_000;
  const LOCK = { name: 'l', limit: 1, ttlMs: 120_000, label: '', waits: true, timeoutMs: Infinity };

  function stopMembers({ cluster }: World, others: 'down' | 'deaf' = 'down'): void {
    for (const pid of [1, 2, 3]) cluster.kill(pid);
    for (const pid of [2, 3]) cluster.node(pid).state = others;
    cluster.node(1).isOtherCluster = true;
  }

  function track(call: Promise<unknown>): () => unknown {
    let outcome: unknown = 'pending';
    const settle = (result: unknown) => (outcome = result);
    call.then(settle, settle);
    return () => outcome;
  }

  function claimIn(world: World, request: { readonly outageMs?: number } = {}) {
    const { time, cluster } = world;
    cluster.machine.apply(cluster.machine.appliedIdx, { kind: 'level', level: 2 });
    const { client } = world.connect(['db1'], world.list);
    const ports = { clock: time, scheduler: time, random: new CountingRandom() };
    const events: unknown[] = [];
    new Claims(client.sender, ports).open(
      { ...LOCK, isPersistent: false, ...request },
      {
        held: () => events.push('held'),
        busy: () => events.push('busy'),
        failed: ({ code }) => events.push(code),
        lost: ({ code }) => events.push(code),
      },
    );
    return events;
  }

  it.each(['down', 'deaf'] as const)(
    'ends a persistent call if the other members stay %s, and then every later one',
    async (others) => {
      const world = new World();
      stopMembers(world, others);
      const { client } = world.connect(['db1'], world.list);
      const first = track(client.send(GET, PERSISTENT));
      await world.time.pass(SHORT_MS);
      expect(first()).toBe('pending');
      await world.time.pass(3_000);
      expect(first()).toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
      const second = track(client.send(GET, PERSISTENT));
      await world.time.pass(2_000);
      expect(second()).toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
    },
  );

  it('ends no call in any number of shorter outages', async () => {
    const world = new World();
    const { client } = world.connect(['db1'], world.list);
    for (let round = 0; round < 3; round++) {
      stopMembers(world);
      const call = client.send(GET, PERSISTENT);
      await world.time.pass(SHORT_MS);
      world.cluster.lead(2);
      world.cluster.node(2).state = 'up';
      expect(await world.time.until(call)).toMatchObject({ kind: 'value' });
    }
  });

  it('does not count the time in which the client had no call', async () => {
    const world = new World();
    stopMembers(world);
    const { client } = world.connect(['db1'], world.list);
    await expect(world.get(client)).rejects.toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
    await world.time.pass(10 * CLUSTER_REPLACED_AFTER_MS);
    const call = track(client.send(GET, PERSISTENT));
    await world.time.pass(SHORT_MS);
    expect(call()).toBe('pending');
  });

  it.each<[string, (cluster: FakeCluster) => void]>([
    ['a member without a quorum answers', (cluster) => (cluster.node(2).state = 'up')],
    ['a member is full', (cluster) => (cluster.node(2).connectError = 'OMNIKV_TOO_MANY_CLIENTS')],
    [
      'the server is no omnikv node',
      (cluster) => {
        cluster.node(1).isOtherCluster = false;
        cluster.node(1).connectError = 'OMNIKV_CERTIFICATE';
      },
    ],
  ])('never ends a persistent call while %s', async (_name, change) => {
    const world = new World();
    stopMembers(world);
    world.cluster.node(2).script = always(answerOf(refused('OMNIKV_NO_QUORUM')));
    change(world.cluster);
    const call = track(world.connect(['db1'], world.list).client.send(GET, PERSISTENT));
    await world.time.pass(4 * CLUSTER_REPLACED_AFTER_MS);
    expect(call()).toBe('pending');
  });

  it.each([[[1]], [[1, 2, 3]]])(
    'is reported instead of the last answer of a stopping node, if it has the addresses %j',
    async (pids) => {
      const world = new World();
      world.cluster.node(1).script = always(answerOf(refused('OMNIKV_SHUTTING_DOWN')));
      const call = track(world.connect(['db1'], world.list).client.send(GET, PERSISTENT));
      await world.time.pass(100);
      stopMembers(world);
      for (const pid of pids) world.cluster.node(pid).isOtherCluster = true;
      await world.time.pass(CLUSTER_REPLACED_AFTER_MS + 2_000);
      expect(call()).toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
    },
  );

  it('tells the holder of a lock before its TTL has passed', async () => {
    const world = new World();
    const events = claimIn(world);
    await world.time.pass(1_000);
    stopMembers(world);
    await world.time.pass(LOCK.ttlMs / 4 + SHORT_MS - 1_000);
    expect(events).toEqual(['held']);
    await world.time.pass(5_000);
    expect(events).toEqual(['held', 'OMNIKV_LOCK_LOST']);
  });

  it.each([
    [10_000, 'held'],
    [2 * CLUSTER_REPLACED_AFTER_MS, 'OMNIKV_CERTIFICATE'],
  ])('lets a lock that waits for an outage of %i ms end as %s', async (outageMs, event) => {
    const world = new World();
    stopMembers(world);
    const events = claimIn(world, { outageMs: 600_000 });
    await world.time.pass(outageMs);
    world.cluster.node(1).state = 'up';
    await world.time.pass(2_000);
    expect(events).toEqual([event]);
  });
});
