/** A trimmed log: replicas take snapshots, start from them, and serve them to lagging nodes. */

import { warningOf } from '../../../../src/core/store/wire/node-conditions.ts';
import { describe, expect, it, vi } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { SCAN_SLICE, SERVED_SNAPSHOT_HOLD_MS, TICK_MS } from '../../../../src/core/base/limits.ts';
import { FetchBackoff } from '../../../../src/core/node/replica/snapshot/fetch-backoff.ts';
import { PEER_SILENCE_MS } from '../../../../src/core/node/replica/snapshot/peer-responses.ts';
import { MIN_SCRUB_INTERVAL_MS } from '../../../../src/core/node/replica/snapshot/snapshot-scrubber.ts';
import { RECLAIM_DELAY_MS } from '../../../../src/core/node/replica/snapshot/snapshotter.ts';
import { SERVE } from '../../../../src/core/node/replica/requests/leadership.ts';
import {
  DEFAULT_TABLE_LIMITS,
  Proposer,
} from '../../../../src/core/node/replica/requests/proposer.ts';
import type { ClientCommand } from '../../../../src/core/store/wire/client-messages.ts';
import type { ServerReplyBody } from '../../../../src/core/store/wire/client-messages.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import type { ReplicaNode } from '../../../support/replica-world.ts';
import { ReplicaWorld } from '../../../support/replica-world.ts';

/** A snapshot after every 40 puts or so, with 20 of them left in the log. */
const DISTANCES = { pointBytes: 4_000, keptBytes: 2_000 };

const put = (key: string, value: string): Operation => ({
  kind: 'put',
  key,
  value: { kind: 'text', value },
  condition: undefined,
});

let seed = 0;

/** Runs operations one by one, and returns the id of each response. */
function session(world: ReplicaWorld, at = world.elect()): (operation: Operation) => number {
  const register = at.register((seed += 1) % 256);
  world.until(() => at.replies.has(register));
  const reply = at.replies.get(register);
  if (reply?.kind !== 'executed' || reply.reply.kind !== 'registered') throw new Error('refused');
  const { sessionId } = reply.reply;
  let sequence = 0;
  return (operation) => at.request(sessionId, (sequence += 1), operation);
}

/** Runs `count` puts through one session, and waits for each response. */
function fill(world: ReplicaWorld, count: number): void {
  const at = world.elect();
  const run = session(world, at);
  for (let i = 0; i < count; i++) {
    const id = run(put(`key ${i % 7}`, `${'x'.repeat(60)}${(seed += 1)}`));
    world.until(() => at.replies.has(id));
    world.tick();
  }
}

function oneShotOf(seed: number): ClientCommand {
  const nonce = new Uint8Array(16).fill(seed);
  return { kind: 'oneShot', nonce, floorIdx: 0, operation: put('a', 'b') };
}

function states(world: ReplicaWorld): readonly string[] {
  return world.nodes.map(({ stateMachine }) => stateMachine.digest());
}

function expectOneState(world: ReplicaWorld): void {
  const { appliedIdx } = world.elect().replica;
  world.until(() => world.nodes.every(({ replica }) => replica.appliedIdx >= appliedIdx));
  expect(new Set(states(world)).size).toBe(1);
}

/** Flips a bit in the middle of each snapshot of the node. */
function damage({ snapshots }: ReplicaNode): void {
  for (const file of snapshots.files.values()) file[Math.floor(file.length / 2)]! ^= 1;
}

const stateOf = (node: ReplicaNode): ReturnType<ReplicaNode['disk']['state']> => node.disk.state();

const SILENCE_TICKS = PEER_SILENCE_MS / TICK_MS;

/** A cluster in which node `pid` has just loaded a snapshot that it fetched from node `giver`. */
function afterFetch({ readMs = 0 } = {}) {
  const world = new ReplicaWorld(3, DISTANCES);
  const [behind] = world.followers(world.elect());
  const { pid } = behind!;
  world.crash(pid);
  fill(world, 100);
  behind!.snapshots.readMs = readMs;
  world.restart(pid);
  world.until(() => world.node(pid).stateMachine.appliedIdx > 0, 3_000);
  const giver = world.relayed.findLast(({ message }) => message.kind === 'chunk')!.from;
  const offer = world.posted.findLast(({ body }) => body.kind === 'snapshotOffer')!;
  if (offer.body.kind !== 'snapshotOffer') expect.unreachable();
  const [snapshotIdx, from] = [10_000, 6 - pid - giver];
  const newer = { ...offer.body, snapshot: { ...offer.body.snapshot, snapshotIdx } };
  /** The third node offers a newer snapshot, and has decided `decidedCount` entries after it. */
  const acceptsOffer = (decidedCount = 0): boolean => {
    const body = { ...newer, isAnswer: true, decidedIdx: snapshotIdx + decidedCount };
    world.node(pid).replica.handleIncoming({ ...offer, to: pid, from, body });
    world.settle();
    return world.relayed.some(({ message }) => {
      return message.kind === 'chunkRequest' && message.snapshotIdx === snapshotIdx;
    });
  };
  return { world, pid, giver, acceptsOffer };
}

describe('a replica', () => {
  it('H1, L7: takes the same snapshot as the others, and trims the log well below it', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    fill(world, 200);
    world.ticks(5);
    const named = world.nodes.map((node) => stateOf(node).snapshotIdx);
    expect(named[0]).toBeGreaterThan(100);
    expect(new Set(named).size).toBe(1);
    const files = world.nodes.map(({ snapshots }) => [...snapshots.files.values()]);
    expect(files.map((each) => each.length)).toEqual([1, 1, 1]);
    for (const [file] of files) expect(Buffer.compare(file!, files[0]![0]!)).toBe(0);
    for (const node of world.nodes) {
      const { snapshotIdx, compactedIdx } = stateOf(node);
      expect(compactedIdx).toBeGreaterThan(0);
      const kept = node.disk.entries(compactedIdx, snapshotIdx);
      expect(kept.reduce((sum, entry) => sum + entry.length, 0)).toBeGreaterThanOrEqual(1_800);
    }
  });

  it('D38: has the same digests as the others, from a snapshot or on request, also after a restart', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    fill(world, 100);
    world.crash(2);
    world.restart(2);
    const atIdx = world.elect().replica.appliedIdx + 70;
    for (const { replica } of world.nodes) replica.snapshots!.digests.request(atIdx);
    fill(world, 130);
    world.ticks(10);
    const [first, ...others] = world.nodes.map(({ replica }) => replica.snapshots!.digests.status);
    expect(others).toEqual([first, first]);
    const indices = first!.made.map(({ snapshotIdx }) => snapshotIdx);
    expect(indices).toEqual(expect.arrayContaining([atIdx, stateOf(world.node(1)).snapshotIdx]));
  });

  it('X13: fetches no snapshot that does not fit, aborts a fetch that loses its space, and retries later', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const leader = world.elect();
    const { pid, snapshots: disk } = world.followers(leader)[0]!;
    world.crash(pid);
    fill(world, 200);
    world.ticks(10);
    const sizeBytes = leader.snapshots.files.get(stateOf(leader).snapshotIdx)!.length;
    disk.freeBytes = sizeBytes - 1;
    world.chunkMs = 100;
    world.restart(pid);
    const snapshots = world.node(pid).replica.snapshots!;
    world.ticks(300);
    expect([snapshots.noRoomForBytes, world.relayed]).toEqual([sizeBytes, []]);
    disk.freeBytes = sizeBytes;
    world.until(() => snapshots.fetched !== undefined);
    expect(snapshots.noRoomForBytes).toBeUndefined();
    disk.freeBytes = -1;
    world.ticks(300);
    expect([snapshots.noRoomForBytes, disk.files.size]).toEqual([sizeBytes, 0]);
    disk.freeBytes = sizeBytes;
    world.until(() => disk.files.size === 1);
    expectOneState(world);
  });

  it('restarts from its snapshot, alone or together with all others', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    fill(world, 150);
    expectOneState(world);
    for (const node of world.nodes) expect(stateOf(node).compactedIdx).toBeGreaterThan(0);
    const before = states(world);
    world.crash(2);
    world.restart(2);
    expectOneState(world);
    expect(states(world)).toEqual(before);
    for (const pid of [1, 2, 3]) world.crash(pid);
    for (const pid of [1, 2, 3]) world.restart(pid);
    expectOneState(world);
    expect(states(world)).toEqual(before);
    fill(world, 100);
    expectOneState(world);
    expect(states(world)).not.toEqual(before);
  });

  it('serves nothing while it loads its snapshot, and answers the waiting requests afterwards', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    fill(world, 150);
    const { value } = world.node(1).stateMachine.store.get('key 1')!;
    world.crash(1);
    world.restart(1);
    const node = world.node(1);
    const local = node.get('key 1', 'local');
    const change = node.oneShot(7, put('fresh', 'one'));
    const read = node.get('key 1');
    expect(node.replies.get(local)).toMatchObject({ code: 'OMNIKV_OVERLOADED' });
    world.until(() => node.replies.has(change) && node.replies.has(read));
    expect(node.replies.get(read)).toMatchObject({ kind: 'value', found: { value } });
    expect(node.replies.get(change)?.kind).toBe('executed');
  });

  it('does not spin on queued scans while it loads a snapshot, and answers them afterwards', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const { pid, snapshots } = world.followers(world.elect())[0]!;
    world.crash(pid);
    fill(world, 100);
    snapshots.readMs = 50;
    world.restart(pid);
    const node = world.node(pid);
    const bounds = { prefix: '', from: undefined, to: undefined };
    const range = { ...bounds, limit: 1, isReverse: false, isKeysOnly: true };
    const install = node.omniPaxos.installSnapshot.bind(node.omniPaxos);
    let lastScan = 0;
    vi.spyOn(node.omniPaxos, 'installSnapshot').mockImplementation((...args) => {
      // The last scan exceeds the slice of this turn, so it is queued when the load begins.
      for (let i = 0; i <= SCAN_SLICE; i++)
        lastScan = node.ask({ kind: 'scan', consistency: 'local', range });
      return install(...args);
    });
    // The world throws if a replica keeps scheduling turns.
    world.until(() => node.replica.isLoading);
    expect(node.replies.has(lastScan)).toBe(false);
    world.until(() => node.replies.has(lastScan));
    expect(node.replies.get(lastScan)).toMatchObject({ items: [{ key: 'key 0' }] });
  });

  it('drops the chunk requests of a peer that has disconnected, so that it can sleep', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    fill(world, 60);
    world.ticks(10);
    const leader = world.elect();
    const { pid } = world.followers(leader)[0]!;
    const { body } = world.posted.findLast((each) => each.body.kind === 'snapshotOffer')!;
    if (body.kind !== 'snapshotOffer') expect.unreachable();
    const { snapshotIdx, digest } = body.snapshot;
    // The second request is queued while the first chunk is read.
    for (const number of [0, 1])
      leader.replica.handleSideMessage(pid, { kind: 'chunkRequest', snapshotIdx, digest, number });
    world.crash(pid);
    world.until(() => leader.replica.quietTicks > 0, 100);
    expect(world.relayed.map(({ message }) => message)).toMatchObject([{ number: 0 }]);
  });

  it('serves its snapshot to a node behind the trimmed log, which prefers followers as sources', () => {
    const world = new ReplicaWorld(4, DISTANCES);
    const leader = world.elect();
    const [behind, helper] = world.followers(leader);
    world.crash(behind!.pid);
    fill(world, 300);
    const reads = leader.snapshots.readCount;
    world.restart(behind!.pid);
    expectOneState(world);
    expect(helper!.snapshots.readCount).toBeGreaterThan(0);
    // The leader serves at most the head, if it made the offer (X9).
    expect(leader.snapshots.readCount).toBeLessThanOrEqual(reads + 1);
    expect(stateOf(world.node(behind!.pid)).compactedIdx).toBeGreaterThan(100);
    fill(world, 50);
    expectOneState(world);
  });

  it.each([300, 900, 3_000])(
    'X9: serves one snapshot to a lagging node, although newer ones are taken and each chunk takes %i ms',
    (chunkMs) => {
      const world = new ReplicaWorld(3, DISTANCES);
      const [behind, helper] = world.followers(world.elect());
      const { pid } = behind!;
      world.crash(pid);
      fill(world, 200);
      world.chunkMs = chunkMs;
      // The offer comes from the leader, which is not asked for anything that other nodes have.
      world.silence(helper!.pid, pid);
      world.restart(pid);
      const asked = () =>
        world.relayed.flatMap(({ from, message }) => {
          return from === pid && message.kind === 'chunkRequest' ? [message.snapshotIdx] : [];
        });
      world.until(() => asked().length > 0);
      world.unsilence(helper!.pid, pid);
      const transferMs = 4 * chunkMs;
      fill(world, 100 + transferMs / 10);
      expectOneState(world);
      expect(new Set(asked()).size).toBe(1);
    },
  );

  it('X9: keeps the log while a node far behind requests it, and no longer', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const [asked, asking] = world.followers(world.elect());
    fill(world, 100);
    const { compactedIdx } = stateOf(asked!);
    const body = { kind: 'decidedRequest', fromIdx: compactedIdx } as const;
    const message = { from: asking!.pid, to: asked!.pid, configurationId: 1, body };
    for (let i = 0; i < 10; i++) {
      asked!.replica.handleIncoming(message);
      fill(world, 20);
    }
    expect(stateOf(asked!).compactedIdx).toBe(compactedIdx);
    expect(stateOf(asking!).compactedIdx).toBeGreaterThan(compactedIdx);
    // The log is trimmed without waiting for the next snapshot point, which is far away in a large
    // state.
    world.ticks(1.1 * (SERVED_SNAPSHOT_HOLD_MS / TICK_MS));
    expect(stateOf(asked!).compactedIdx).toBeGreaterThan(compactedIdx);
  });

  it('X9: takes a requested snapshot, although a node keeps fetching the previous one', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const leader = world.elect();
    const [behind] = world.followers(leader);
    world.crash(behind!.pid);
    fill(world, 100);
    world.chunkMs = 3_000;
    world.silence(world.followers(leader).at(-1)!.pid, behind!.pid);
    world.restart(behind!.pid);
    world.until(() => world.relayed.some(({ message }) => message.kind === 'chunk'));
    const kinds: string[] = [];
    leader.replica.submit(
      { reply: (_id, { kind }) => kinds.push(kind) },
      { id: 1, deadlineMs: 5_000, body: { kind: 'snapshot' }, commandBytes: undefined },
    );
    world.ticks(50);
    expect(kinds).toEqual(['snapshotMade']);
  });

  it('X9: fetches no other snapshot while its source sends the log, unless that source is gone', () => {
    // Loading the snapshot takes longer than the timeout for the log.
    const { world, pid, giver, acceptsOffer } = afterFetch({ readMs: 2_000 });
    expect(acceptsOffer()).toBe(false);
    world.ticks(2 * SILENCE_TICKS);
    expect(acceptsOffer()).toBe(false);
    world.cut(giver, pid);
    expect(acceptsOffer()).toBe(true);
  });

  it.each(['requests', 'responses'])(
    'X9: stops waiting for the log of a silent source while nothing is decided (lost %s)',
    (lost) => {
      const { world, pid, giver, acceptsOffer } = afterFetch();
      if (lost === 'requests') world.silence(pid, giver);
      else world.silence(giver, pid);
      expect(acceptsOffer()).toBe(false);
      world.ticks(SILENCE_TICKS + 1);
      expect(acceptsOffer()).toBe(true);
    },
  );

  it('X9: keeps waiting for a source that may only be slow, while the others decide entries', () => {
    const { world, pid, giver, acceptsOffer } = afterFetch();
    world.silence(giver, pid);
    for (let decidedCount = 0; decidedCount < 3; decidedCount++) {
      expect(acceptsOffer(decidedCount)).toBe(false);
      world.ticks(SILENCE_TICKS + 1);
    }
  });

  it('D26: does not start from a damaged snapshot, and exposes none of its data', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    fill(world, 150);
    damage(world.node(1));
    world.crash(1);
    world.restart(1);
    const node = world.node(1);
    const read = node.get('key 1');
    world.ticks(20);
    expect(node.fatal).toEqual([expect.objectContaining({ code: 'OMNIKV_CORRUPT_DATA' })]);
    expect(node.replies.get(read)?.kind).not.toBe('value');
  });

  it('D27, X6: rejects a damaged chunk, and fetches it from another node', () => {
    const world = new ReplicaWorld(4, DISTANCES);
    const [behind, helper] = world.followers(world.elect());
    world.crash(behind!.pid);
    fill(world, 300);
    damage(helper!);
    world.restart(behind!.pid);
    expectOneState(world);
    expect(world.node(behind!.pid).fatal).toEqual([]);
  });

  it('fetches the snapshot from the leader if no other node has it', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const leader = world.elect();
    const [behind, other] = world.followers(leader);
    world.crash(behind!.pid);
    fill(world, 300);
    other!.snapshots.files.clear();
    world.crash(other!.pid);
    world.restart(behind!.pid);
    expect(world.elect().replica.appliedIdx).toBeGreaterThan(300);
    world.until(() => world.node(behind!.pid).replica.appliedIdx > 300);
  });

  it('K10: answers requests whose entries a snapshot replaced from its stored replies, or as unknown', () => {
    const world = new ReplicaWorld(1);
    const { omniPaxos: consensus } = world.elect();
    const stateMachine = new KvStateMachine();
    const proposer = new Proposer({
      ...{ consensus, stateMachine, tableLimits: DEFAULT_TABLE_LIMITS },
      sizeOf: (entry) => entry.length,
      diskRoom: () => 'enough',
      levels: { admit: () => 'admitted', entriesOfNewLog: () => [] },
    });
    const replies = new Map<number, ServerReplyBody>();
    const sink = { reply: (id: number, body: ServerReplyBody) => void replies.set(id, body) };
    const commands = [1, 2].map((seed) => oneShotOf(seed));
    commands.forEach((command, requestId) => {
      const waiter = { sink, requestId, arrivedAtMs: 0, deadlineAtMs: 1_000 };
      proposer.submit(waiter, command, encodeCommand(command));
    });
    proposer.admit(SERVE, 0);
    expect(replies.size).toBe(0);
    stateMachine.apply(0, { kind: 'configure', sessionLimit: 1, oneShotLimit: 1 });
    stateMachine.apply(1, commands[0]!);
    proposer.settleSkipped();
    expect(replies.get(0)).toMatchObject({ kind: 'executed' });
    expect(replies.get(1)).toMatchObject({ kind: 'unknown' });
  });
});

describe('a full disk (D35)', () => {
  it('aborts the snapshot but not the node, and the next snapshot succeeds', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    const node = world.elect();
    node.snapshots.failure = new OmnikvError('OMNIKV_DISK_FULL', 'no space');
    fill(world, 100);
    expect([node.fatal, stateOf(node).snapshotIdx]).toEqual([[], 0]);
    node.snapshots.failure = undefined;
    fill(world, 100);
    expect(stateOf(node).snapshotIdx).toBeGreaterThan(100);
  });

  it('triggers a snapshot at once, because no new entry will reach the next snapshot point', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    const node = world.elect();
    node.snapshots.failure = new OmnikvError('OMNIKV_DISK_FULL', 'no space');
    fill(world, 100);
    node.diskRoom = 'none';
    node.snapshots.failure = undefined;
    world.until(() => stateOf(node).snapshotIdx > 100);
    expect(node.snapshots.removals).toBe(1);
    world.ticks(2_000);
    expect(node.snapshots.removals).toBe(1);
  });

  it('triggers one snapshot that frees the deleted data, and then no more', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    const node = world.elect();
    const run = session(world, node);
    const text = 'x'.repeat(3_000);
    const change = (operation: Operation): void => {
      const id = run(operation);
      world.until(() => node.replies.get(id)?.kind === 'executed');
    };
    for (const key of ['a', 'b', 'c']) change(put(key, text));
    world.until(() => stateOf(node).snapshotIdx > 0);
    node.diskRoom = 'forDeletes';
    world.ticks(1_000);
    const { snapshotIdx } = stateOf(node);
    change({ kind: 'delete', keys: ['a', 'b'] });
    world.until(() => stateOf(node).snapshotIdx > snapshotIdx);
    const last = stateOf(node).snapshotIdx;
    world.ticks(1_000);
    expect(stateOf(node).snapshotIdx).toBe(last);
  });

  it('also aborts a transfer, which is retried when there may be space', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const [behind] = world.followers(world.elect());
    world.crash(behind!.pid);
    fill(world, 300);
    behind!.snapshots.failure = new OmnikvError('OMNIKV_DISK_FULL', 'no space');
    world.restart(behind!.pid);
    const node = world.node(behind!.pid);
    world.ticks(300);
    expect([node.fatal, node.replica.appliedIdx < 300]).toEqual([[], true]);
    node.snapshots.failure = undefined;
    world.until(() => node.replica.appliedIdx > 300);
  });

  it('any other disk failure stops the node (D17)', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    const node = world.elect();
    node.snapshots.failure = new OmnikvError('OMNIKV_IO', 'broken');
    expect(() => fill(world, 100)).toThrow(/not reached/);
    expect(node.fatal).toHaveLength(1);
  });
});

describe.each([
  ['has a flipped bit', damage],
  [
    'is truncated',
    ({ snapshots: { files } }: ReplicaNode): void => {
      for (const [idx, file] of files) files.set(idx, file.subarray(0, 100));
    },
  ],
  ['is deleted', ({ snapshots }: ReplicaNode): void => snapshots.files.clear()],
])('D42: if the snapshot of a running node %s', (_, spoil) => {
  function expectRepaired(world: ReplicaWorld, node: ReplicaNode): void {
    expect(node.replica.conditions.map(warningOf)).toEqual([
      expect.stringContaining('has been replaced'),
    ]);
    world.crash(node.pid);
    world.restart(node.pid);
    world.until(() => world.node(node.pid).stateMachine.appliedIdx >= node.replica.appliedIdx);
    expect(world.node(node.pid).stateMachine.digest()).toBe(node.stateMachine.digest());
    expect(world.nodes.flatMap(({ fatal }) => fatal)).toEqual([]);
  }

  it('a lagging node still catches up from it, and the two form a majority', () => {
    const world = new ReplicaWorld(3, DISTANCES);
    const leader = world.elect();
    const [behind, other] = world.followers(leader);
    world.crash(behind!.pid);
    fill(world, 100);
    world.ticks(10);
    world.crash(other!.pid);
    spoil(leader);
    world.restart(behind!.pid);
    world.until(() => world.node(behind!.pid).replica.appliedIdx > 100);
    fill(world, 1);
    expectRepaired(world, leader);
  });

  it('a backup gets an intact file, although nothing was written since the last one', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    fill(world, 10);
    const node = world.elect();
    const backUp = (): Buffer => {
      const id = node.ask({ kind: 'snapshot' });
      world.until(() => node.replies.has(id));
      return Buffer.from(node.snapshots.files.get(node.replica.appliedIdx)!);
    };
    const first = backUp();
    spoil(node);
    expect(backUp()).toEqual(first);
    expectRepaired(world, node);
  });

  it('an idle node notices by itself', () => {
    const world = new ReplicaWorld(1, DISTANCES);
    fill(world, 60);
    world.ticks(10);
    spoil(world.node(1));
    world.scheduler.advance(MIN_SCRUB_INTERVAL_MS);
    world.ticks(30);
    expectRepaired(world, world.node(1));
  });
});

it('waits longer after each failed fetch of a snapshot, but fetches another one at once', () => {
  const backoff = new FetchBackoff();
  const failing = { snapshotIdx: 9, layout: 1, digest: 7, chunkCount: 2, sizeBytes: 64 };
  const delays = Array.from({ length: 7 }, () => backoff.unavailable(failing, 0));
  expect(delays).toEqual([100, 200, 400, 800, 1_600, 2_000, 2_000]);
  expect([1_999, 2_000].map((nowMs) => backoff.allows(failing, nowMs))).toEqual([false, true]);
  expect(backoff.allows({ ...failing, digest: 8 }, 0)).toBe(true);
});

it.each([
  ['keys are deleted', (key: string): Operation => ({ kind: 'delete', keys: [key] })],
  ['values shrink', (key: string): Operation => put(key, '')],
])('D43: all nodes replace a large snapshot by the same small one when %s', (_, shrink) => {
  const world = new ReplicaWorld(3, DISTANCES);
  const leader = world.elect();
  const run = session(world, leader);
  const forEachKey = (operationOn: (key: string) => Operation): void => {
    for (let i = 0; i < 10; i++) {
      const id = run(operationOn(`key ${i}`));
      world.until(() => leader.replies.has(id));
      world.ticks(5);
    }
  };
  const files = (): Uint8Array[] =>
    world.nodes.flatMap((node) => [...node.snapshots.files.values()]);
  forEachKey((key) => put(key, 'x'.repeat(3_300)));
  world.ticks(20);
  expect(files()[0]!.length).toBeGreaterThan(15_000);
  forEachKey(shrink);
  world.ticks(RECLAIM_DELAY_MS / TICK_MS + 20);
  const [first] = files();
  expect(first!.length).toBeLessThan(1_000);
  expect(files()).toEqual([first, first, first]);
});
