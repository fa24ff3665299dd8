import { describe, expect, it } from 'vitest';

import { entryDigest } from '../../../../src/core/log/library/named/entry-digest.ts';
import { CrashingStorage } from './crashing-storage.ts';
import { Network, THREE, withHeader } from './network.ts';
import { collectWarnings, Programs, TIMEOUT, type Settings } from './programs.ts';

const warnings = collectWarnings();
const warningsOf = (pid: number) =>
  warnings.filter((text) => text.startsWith(`omnikv: server ${pid}:`));
const once = (text: string) => [expect.stringContaining(text)];
const UNNAMED = { clusterName: undefined };

describe('a server without a name warns once', () => {
  it.each<[string, Settings, number, string]>([
    ['other members', { config: { peers: [2] } }, 1, 'server 3 acts as a member'],
    ['a later configuration', { config: { configurationId: 2 } }, 2, 'has not entered'],
  ])(
    'of a peer with %s, even if its header names no configuration',
    async (_, settings, pid, text) => {
      const cluster = new Programs(UNNAMED);
      cluster.serialise = (message) => withHeader(message, { configuration: undefined });
      for (const each of [1, 2, 3]) cluster.start(each, each === 1 ? settings : {});
      await cluster.run(50 * TIMEOUT);
      expect(warningsOf(pid).filter((warning) => warning.includes(text))).toHaveLength(1);
    },
  );

  it("of another server's messages", async () => {
    const cluster = await Programs.three(UNNAMED);
    cluster.route = (message) => {
      if (message.to !== 1) return [0];
      cluster.at(2).server.handleIncoming(message);
      return [];
    };
    await cluster.run(50 * TIMEOUT);
    expect(warnings).toEqual(once('message.to'));
  });

  it('of a newcomer without isJoining, but not of an ordinary change of members', async () => {
    const cluster = await Programs.three(UNNAMED);
    await cluster.settle(3);
    cluster.kill(1);
    cluster.start(4);
    await cluster.reconfigure([2, 3, 4]);
    cluster.restart(1);
    await cluster.run(100 * TIMEOUT);
    expect(warnings).toEqual([]);
    cluster.route = ({ to }) => (to === 5 ? [] : [0]);
    cluster.start(5, { isJoining: false });
    await cluster.run(50 * TIMEOUT);
    expect(warningsOf(2)).toEqual(once('needs isJoining'));
  });
});

it.each<[string, Settings]>([
  ['the clusterName "other"', { clusterName: 'other' }],
  ['members 1, 2 ', { config: { peers: [2] } }],
  ['configuration_id 7', { config: { configurationId: 7 } }],
  [
    'flexible_quorum 3 to lead',
    { config: { flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 } } },
  ],
])('a server with %s gets no vote and no entry, until it is corrected', async (text, settings) => {
  const cluster = await Programs.three();
  await cluster.settle(0);
  const { storage } = cluster.at(1);
  cluster.restart(1, settings);
  cluster.at(1).server.tryBecomeLeader();
  await cluster.settle(3);
  cluster.route = ({ from, to }) => (from === 1 || to === 1 ? [] : [0]);
  await cluster.run(30 * TIMEOUT);
  cluster.route = () => [0];
  await cluster.settle(3);
  expect([1, 2].map((pid) => cluster.at(pid).server.getAcceptedIdx())).toEqual([0, 6]);
  expect(warningsOf(2)).toEqual(once(`ignores server 1, which has ${text}`));
  cluster.kill(1);
  cluster.start(1, { storage });
  await cluster.caughtUp(1);
});

it.each([
  [{ limit: Infinity }, true],
  [{ at: new Date(0) }, true],
  [{ bytes: Uint8Array.of(1) }, true],
  [{ name: 'ada', note: undefined, list: [1, { b: null }] }, false],
])('servers notice whether their network alters the entry %o', async (entry, isAltered) => {
  const cluster = await Programs.three();
  cluster.serialise = (message) =>
    JSON.parse(JSON.stringify({ ...message, body: { ...message.body, wireForms: undefined } }));
  cluster.leader!.server.append(entry);
  await cluster.settle(0);
  expect(warnings.some((text) => text.includes('entry differs'))).toBe(isAltered);
});

it('a message that has lost its header is rejected, with the two causes (Z19)', () => {
  const network = Network.of(THREE);
  const { leader, follower } = network;
  network.at(follower).append('once');
  for (let tick = 0; tick < TIMEOUT; tick++) network.at(follower).tick();
  const messages = network.at(follower).takeOutgoingMessages();
  const kinds = new Set<string>();
  for (const message of messages.filter(({ to }) => to === leader)) {
    kinds.add(message.body.kind);
    expect(() => network.at(leader).handleIncoming({ ...message, header: undefined })).toThrow(
      expect.objectContaining({
        code: 'OMNIKV_INVALID_INPUT',
        suggestions: [expect.stringContaining('serialiser'), expect.stringContaining('0.10.0')],
      }),
    );
  }
  expect(kinds).toEqual(new Set(['heartbeatRequest', 'proposalForward']));
  expect(network.run().logOf(leader)).toEqual(['once']);
});

it('a network may turn undefined into null, as MessagePack does, and entries keep their nulls', async () => {
  const cluster = new Programs({ everyEntries: 10 });
  cluster.serialise = (message) => JSON.parse(JSON.stringify(message, (_, value) => value ?? null));
  for (const pid of [1, 2, 3]) cluster.start(pid);
  await cluster.settle(30);
  cluster.start(4);
  await cluster.reconfigure([1, 2, 4]);
  cluster.leader!.server.appendAll([null, { note: null }]);
  await cluster.settle(0);
  expect(cluster.log.slice(-2)).toEqual(['null', '{"note":null}']);
  expect([cluster.at(4).state.idx, cluster.at(4).installCount, warnings]).toEqual([33, 1, []]);
});

describe('a fromIdx beyond the log', () => {
  it('causes no error while the server is cut off or catches up', async () => {
    const cluster = await Programs.three();
    cluster.kill(1);
    await cluster.settle(20);
    cluster.route = ({ from, to }) => (from === 1 || to === 1 ? [] : [0]);
    const { server } = cluster.restart(1);
    Array.from(server.takeDecided({ fromIdx: 20 }));
    await cluster.run(20 * TIMEOUT);
    cluster.route = ({ body }) => ['entries' in body ? 5 * TIMEOUT : 0];
    await cluster.until(() => server.getDecidedIdx() === 20);
    await cluster.run(5 * TIMEOUT);
    expect(warnings).toEqual([]);
  });

  it("causes no error if it follows a state that the leader's program writes", async () => {
    const cluster = await Programs.three();
    const leader = cluster.leader!;
    const follower = cluster.at((leader.pid % 3) + 1);
    follower.isReading = false;
    cluster.route = ({ to }) => [to === follower.pid ? 4 : 0];
    for (let tick = 0; tick < 10 * TIMEOUT; tick++) {
      await cluster.write(1);
      Array.from(follower.server.takeDecided({ fromIdx: leader.state.idx }));
    }
    expect(leader.state.idx).toBeGreaterThan(follower.server.getAcceptedIdx());
    expect(warnings).toEqual([]);
  });
});

it('the digest of an entry ignores the order of keys, survives cycles, and never changes', () => {
  const cycle: Record<string, unknown> = {
    b: [2n, new Date(3)],
    a: new Map([['k', Uint8Array.of(1)]]),
  };
  expect(entryDigest(cycle)).toBe(entryDigest({ a: cycle.a, b: cycle.b }));
  cycle.self = cycle;
  expect(entryDigest(cycle)).toMatchInlineSnapshot(`2991926280`);
});

describe('lost data and twins (Z14)', () => {
  async function withOldCopy() {
    const cluster = await Programs.three();
    await cluster.settle(3);
    const copy = cluster.at(1).disk.afterCrash();
    await cluster.settle(3);
    return { cluster, copy };
  }

  it.each(['empty', 'older'])(
    'a server with an %s storage stops at every start, before it votes',
    async (kind) => {
      const { cluster, copy } = await withOldCopy();
      const storage = kind === 'empty' ? new CrashingStorage() : copy;
      const before = storage.state();
      cluster.route = ({ body }) => [body.kind === 'helloReply' ? 2 * TIMEOUT : 0];
      for (let start = 0; start < 3; start++) {
        const { server } = cluster.restart(1, { storage });
        cluster.at(2).server.tryBecomeLeader();
        await expect(cluster.run(5 * TIMEOUT)).rejects.toMatchObject({
          code: 'OMNIKV_DATA_MISSING',
        });
        for (const input of [
          () => server.tick(),
          () => server.append(1),
          () => server.takeOutgoingMessages(),
        ])
          expect(input).toThrow('had stored 6');
      }
      expect(storage.state()).toEqual(before);
    },
  );

  it('a copy stops itself, and the original only warns, even at the first answer of a new member', async () => {
    const { cluster, copy } = await withOldCopy();
    const original = cluster.at(1);
    cluster.route = ({ to }, sender) => (sender === original && to === 4 ? [] : [0]);
    cluster.start(4);
    await cluster.reconfigure([1, 2, 3, 4]);
    cluster.start(1, { storage: copy });
    await expect(cluster.run(TIMEOUT)).rejects.toThrow('started with 3');
    cluster.kill(1);
    cluster.start(1, { storage: original.disk.afterCrash() });
    await cluster.run(3 * TIMEOUT);
    cluster.kill(1);
    cluster.route = () => [0];
    await cluster.settle(3);
    expect([original.state.idx, warnings]).toEqual([10, once('two servers have this pid')]);
  });

  it('twins that start together both warn', async () => {
    const cluster = await Programs.three();
    cluster.start(1, { storage: cluster.at(1).disk.afterCrash() });
    await cluster.settle(0);
    await cluster.settle(3);
    expect(warningsOf(1)).toEqual([...once('two servers'), ...once('two servers')]);
  });

  it('a removed server cannot stop a member', async () => {
    const { cluster, copy } = await withOldCopy();
    await cluster.reconfigure([1, 3]);
    cluster.kill(3);
    cluster.restart(1, { storage: copy });
    await cluster.run(5 * TIMEOUT);
    expect(warnings).toEqual(once('has lost data'));
  });

  it('a joiner that has never voted may start again without its data', async () => {
    const { cluster } = await withOldCopy();
    cluster.start(4);
    await cluster.settle(0);
    cluster.restart(4, { storage: new CrashingStorage() });
    await cluster.caughtUp(4);
    expect(warnings).toEqual([]);
  });
});

it('servers work, but warn, if their network drops the control messages', async () => {
  const cluster = new Programs();
  cluster.route = ({ body }) => (body.kind === 'hello' ? [] : [0]);
  for (const pid of [1, 2]) cluster.start(pid, { config: { peers: [3 - pid] } });
  await cluster.write(1);
  await cluster.run(300 * TIMEOUT);
  expect([cluster.at(1).state.idx, warningsOf(1)]).toEqual([1, once('every kind of message')]);
});

it('a named server sends nothing during its quiet ticks', async () => {
  const cluster = await Programs.three();
  for (let round = 0; round < 30; round++) {
    await cluster.run(3);
    const program = cluster.at(1);
    cluster.send(program);
    for (let left = program.server.quietTicks; left > 0; left--) program.server.tick();
    expect(program.server.takeOutgoingMessages()).toEqual([]);
  }
});

describe('a joiner whose peers lack the leader', () => {
  async function withJoiner(settings: Settings) {
    const cluster = await Programs.three(settings);
    await cluster.write(25);
    const peer = (cluster.leader!.pid % 3) + 1;
    cluster.start(4, { config: { peers: [peer] } });
    await cluster.run(20 * TIMEOUT);
    return { cluster, peer };
  }

  it.each([undefined, 10])('becomes a member with a name (everyEntries: %s)', async (every) => {
    const { cluster } = await withJoiner({ everyEntries: every });
    cluster.leader!.server.reconfigure({ members: [1, 2, 3, 4] });
    await cluster.settle(5);
    expect(cluster.at(4).server.getConfiguration()?.members).toEqual([1, 2, 3, 4]);
    expect([cluster.at(4).state.idx, warnings]).toEqual([31, []]);
  });

  it('is rejected without a name, with advice that works', async () => {
    const { cluster, peer } = await withJoiner(UNNAMED);
    const change = () => cluster.leader!.server.reconfigure({ members: [1, 2, 3, 4] });
    const suggestions = expect.arrayContaining([expect.stringContaining('handOver')]);
    expect(change).toThrow(expect.objectContaining({ code: 'OMNIKV_MEMBERS_BEHIND', suggestions }));
    cluster.leader!.server.handOver(peer);
    await cluster.run(10 * TIMEOUT);
    change();
    await cluster.until(() => cluster.at(4).server.getConfiguration()?.members.includes(4));
  });
});

it('a rejected append gives advice that a program without the command line can follow', async () => {
  const cluster = await Programs.three();
  const { pid, server } = cluster.leader!;
  const advising = (code: string, text: string) =>
    expect.objectContaining({ code, suggestions: once(text) });
  expect(() => cluster.start(4).server.append({})).toThrow(
    advising('OMNIKV_NOT_LEADER', 'on a member'),
  );
  for (const other of [1, 2, 3]) if (other !== pid) cluster.kill(other);
  await cluster.run(10 * TIMEOUT);
  expect(() => server.append({})).toThrow(advising('OMNIKV_NO_QUORUM', 'the missing members'));
});
