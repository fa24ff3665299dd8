/** Which peers a node asks for the chunks of a snapshot (X9). */

import { describe, expect, it } from 'vitest';

import { errorIdOf } from '../../../../src/core/base/errors.ts';
import { CHUNK_TIMEOUT_MS, CHUNKS_PER_SOURCE } from '../../../../src/core/base/limits.ts';
import { ZERO_BALLOT } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import type { SnapshotOffer } from '../../../../src/core/log/omnipaxos/model/messages.ts';
import type { Consensus } from '../../../../src/core/node/replica/ports/consensus.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { SnapshotFetcher } from '../../../../src/core/node/replica/snapshot/snapshot-fetcher.ts';
import { Snapshots } from '../../../../src/core/node/replica/snapshot/snapshots.ts';
import {
  SNAPSHOT_LAYOUT,
  SnapshotEncoder,
} from '../../../../src/core/store/wire/snapshot-codec.ts';
import type { SnapshotStore } from '../../../../src/core/log/storage/snapshot/snapshot-store.ts';

const STORE: SnapshotStore = {
  create: () => ({ write: () => undefined, finish: () => undefined, abandon: () => undefined }),
  open: () => expect.unreachable(),
  removeCovered: () => undefined,
  reserve: () => undefined,
  hasRoomFor: () => true,
};

const leader = 3;

const HEAD = {
  kind: 'head',
  ...{ clusterId: '0'.repeat(32), loggedBytes: 0, configuration: undefined },
  ...{ sessionLimit: 1, oneShotLimit: 1, evictedIdx: -1, rowCount: 0, firstFreeRow: -1 },
} as const;

function offerOf(digest: number): SnapshotOffer {
  return {
    kind: 'snapshotOffer',
    snapshot: { snapshotIdx: 9, layout: 1, digest, chunkCount: 20, sizeBytes: 1_000 },
    isAnswer: true,
    decidedIdx: 9,
    decidedRound: ZERO_BALLOT,
  };
}

function fetcherOf(send: (to: number) => void, unresponsive = new Set<number>()): SnapshotFetcher {
  return new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    ...{
      store: STORE,
      offer: offerOf(7),
      isFirst: true,
      connected: new Set([2, leader]),
      offeredBy: 2,
      send,
    },
    leader: () => leader,
    isResponsive: (pid) => !unresponsive.has(pid),
    onDone: () => expect.unreachable(),
    onGone: () => expect.unreachable(),
  });
}

it('a fetch is superseded by another snapshot once no peer responds, but never by the same one', () => {
  const fetcher = fetcherOf(() => undefined);
  fetcher.poll(0);
  expect(fetcher.isSupersededBy(offerOf(8))).toBe(false);
  fetcher.poll(CHUNK_TIMEOUT_MS + 1);
  expect(fetcher.isSupersededBy(offerOf(8))).toBe(false);
  fetcher.poll(2 * CHUNK_TIMEOUT_MS + 2);
  expect(fetcher.isSupersededBy(offerOf(8))).toBe(true);
  expect(fetcher.isSupersededBy(offerOf(7))).toBe(false);
});

it.each([
  { isFirst: true, loaded: 0, isTaken: true },
  { isFirst: true, loaded: 1, isTaken: false },
  { isFirst: false, loaded: 0, isTaken: false },
])(
  'a fetch is superseded early, and only once, by a snapshot with much less log after it: $isTaken',
  (example) => {
    const bytes = new SnapshotEncoder(9).encode(HEAD).slice();
    const snapshot = { ...offerOf(7).snapshot, sizeBytes: 2 * bytes.length };
    const fetcher = new SnapshotFetcher({
      isOccupied: () => false,
      receivedBytes: () => 0,
      ...{ store: STORE, offer: { ...offerOf(7), snapshot, decidedIdx: 109 }, offeredBy: 2 },
      ...{ isFirst: example.isFirst, connected: new Set([2, leader]), send: () => undefined },
      leader: () => leader,
      isResponsive: () => true,
      onDone: () => expect.unreachable(),
      onGone: () => expect.unreachable(),
    });
    fetcher.poll(0);
    const chunk = { kind: 'chunk', snapshotIdx: 9, digest: 7, number: 0, bytes } as const;
    if (example.loaded > 0) fetcher.handle(2, chunk, 1);
    const newer = (snapshotIdx: number): SnapshotOffer => {
      return { ...offerOf(8), snapshot: { ...offerOf(8).snapshot, snapshotIdx }, decidedIdx: 110 };
    };
    expect(fetcher.isSupersededBy(newer(60))).toBe(false);
    expect(fetcher.isSupersededBy(newer(61))).toBe(example.isTaken);
    // This offer comes from a lagging node, so its short log after the snapshot is misleading.
    expect(fetcher.isSupersededBy({ ...newer(8), decidedIdx: 10 })).toBe(false);
  },
);

it('reports progress as a share of the decided log, not of the snapshot', () => {
  const bytes = new SnapshotEncoder(9).encode(HEAD).slice();
  const snapshot = { ...offerOf(7).snapshot, sizeBytes: bytes.length };
  const fetcher = new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    ...{ store: STORE, offer: { ...offerOf(7), snapshot, decidedIdx: 90 }, isFirst: true },
    ...{ offeredBy: 2, connected: new Set([2]), send: () => undefined, leader: () => 0 },
    isResponsive: () => true,
    onDone: () => expect.unreachable(),
    onGone: () => expect.unreachable(),
  });
  fetcher.handle(2, { kind: 'chunk', snapshotIdx: 9, digest: 7, number: 0, bytes }, 1);
  expect(fetcher.learned).toBe(0.1);
});

it('asks a node that did not have the snapshot again once that one offers it', () => {
  const asked: number[] = [];
  const fetcher = fetcherOf((to) => asked.push(to));
  const askedAt = (nowMs: number): readonly number[] => {
    fetcher.poll(nowMs);
    return asked.splice(0);
  };
  askedAt(0);
  fetcher.handle(2, { kind: 'chunk', snapshotIdx: 9, digest: 7, number: 0, bytes: undefined }, 1);
  expect(asked.splice(0)).toEqual(Array(CHUNKS_PER_SOURCE).fill(leader));
  fetcher.offered(2, offerOf(8));
  expect(askedAt(2 * CHUNK_TIMEOUT_MS)).not.toContain(2);
  fetcher.offered(2, offerOf(7));
  expect(askedAt(4 * CHUNK_TIMEOUT_MS)).toContain(2);
});

it('skips an unresponsive node while another one may have the snapshot', () => {
  const asked: number[] = [];
  const fetcher = fetcherOf((to) => asked.push(to));
  const askedAt = (nowMs: number): readonly number[] => {
    fetcher.poll(nowMs);
    return asked.splice(0);
  };
  expect(askedAt(0)).toEqual(Array(CHUNKS_PER_SOURCE).fill(2));
  expect(askedAt(CHUNK_TIMEOUT_MS)).toEqual([]);
  expect(askedAt(CHUNK_TIMEOUT_MS + 1)).toEqual(Array(CHUNKS_PER_SOURCE).fill(leader));
  // If no peer responds, they are retried in turn.
  expect(askedAt(2 * CHUNK_TIMEOUT_MS + 2)).toEqual(Array(CHUNKS_PER_SOURCE).fill(2));
  // Each peer gets a longer timeout than before.
  expect(askedAt(3 * CHUNK_TIMEOUT_MS + 3)).toEqual([]);
  expect(askedAt(4 * CHUNK_TIMEOUT_MS + 4)).toEqual(Array(CHUNKS_PER_SOURCE).fill(leader));
});

it('requests no chunk from a peer that has stopped answering heartbeats, unless all have', () => {
  const askedWithout = (...pids: number[]): readonly number[] => {
    const asked = new Set<number>();
    fetcherOf((to) => asked.add(to), new Set(pids)).poll(0);
    return [...asked];
  };
  expect(askedWithout(2)).toEqual([leader]);
  expect(askedWithout(2, leader)).toEqual([2]);
});

it('ends a long wait for an unresponsive peer when another peer responds again', () => {
  const asked: number[] = [];
  const unresponsive = new Set([2, leader]);
  const fetcher = fetcherOf((to) => asked.push(to), unresponsive);
  // Both peers time out, so node 2 is asked again with a doubled timeout.
  for (const count of [0, 1, 2]) fetcher.poll(count * (CHUNK_TIMEOUT_MS + 1));
  expect(asked.splice(0).at(-1)).toBe(2);
  fetcher.poll(3 * (CHUNK_TIMEOUT_MS + 1));
  expect(asked).toEqual([]);
  unresponsive.delete(leader);
  fetcher.poll(3 * (CHUNK_TIMEOUT_MS + 1));
  expect(asked).toEqual(Array(CHUNKS_PER_SOURCE).fill(leader));
});

describe('a source whose timeout has grown', () => {
  /** Only node 2 has the snapshot. It stalled until its timeout was 8 s, and then recovered. */
  function afterStalls() {
    const asked: number[] = [];
    const unresponsive = new Set<number>();
    const fetcher = fetcherOf((to) => asked.push(to), unresponsive);
    const chunk = { kind: 'chunk', snapshotIdx: 9, digest: 7 } as const;
    fetcher.handle(leader, { ...chunk, number: 0, bytes: undefined }, 0);
    for (const nowMs of [1_001, 3_002, 7_003]) fetcher.poll(nowMs);
    const encoder = new SnapshotEncoder(9);
    const sessions = { kind: 'sessions', sessions: [] } as const;
    for (const [number, part] of [HEAD, sessions].entries()) {
      fetcher.handle(2, { ...chunk, number, bytes: encoder.encode(part).slice() }, 7_100 + number);
    }
    asked.length = 0;
    return { fetcher, asked, unresponsive };
  }

  it('is not waited for once it has died, if another node has another snapshot', () => {
    const { fetcher, unresponsive } = afterStalls();
    fetcher.poll(7_200 + CHUNK_TIMEOUT_MS);
    expect(fetcher.isSupersededBy(offerOf(8))).toBe(false);
    unresponsive.add(2);
    fetcher.poll(7_210 + CHUNK_TIMEOUT_MS);
    expect(fetcher.isSupersededBy(offerOf(8))).toBe(true);
  });

  it('is asked again at once if its connection was replaced between two ticks', () => {
    const { fetcher, asked } = afterStalls();
    fetcher.linkDown(2);
    fetcher.poll(7_200);
    expect(asked).toContain(2);
  });
});

it('asks the leader only for the head of its offer, which makes it keep the snapshot (X9)', () => {
  const asked: string[] = [];
  const fetcher = new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    ...{
      store: STORE,
      offer: offerOf(7),
      isFirst: true,
      offeredBy: leader,
      connected: new Set([2, leader]),
    },
    send: (to, { number }) => asked.push(`${number} of ${to}`),
    leader: () => leader,
    isResponsive: () => true,
    onDone: () => expect.unreachable(),
    onGone: () => expect.unreachable(),
  });
  fetcher.poll(0);
  const others = Array.from({ length: CHUNKS_PER_SOURCE }, (_, i) => `${i + 1} of 2`);
  expect(asked).toEqual([`0 of ${leader}`, ...others]);
});

it("requests a dead node's outstanding chunks from another node at once", () => {
  const asked: number[] = [];
  const connected = new Set([2, leader]);
  const fetcher = new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    ...{ store: STORE, offer: offerOf(7), isFirst: true, offeredBy: 2, connected },
    send: (to) => asked.push(to),
    leader: () => leader,
    isResponsive: () => true,
    onDone: () => expect.unreachable(),
    onGone: () => expect.unreachable(),
  });
  fetcher.poll(0);
  expect(asked.splice(0)).toEqual(Array(CHUNKS_PER_SOURCE).fill(2));
  connected.delete(2);
  fetcher.poll(1);
  expect(asked).toEqual(Array(CHUNKS_PER_SOURCE).fill(leader));
});

it('does not keep re-requesting chunks over a slow link', () => {
  const encoder = new SnapshotEncoder(9);
  const chunks = Array.from({ length: 20 }, (_, number) =>
    encoder.encode(number === 0 ? HEAD : { kind: 'sessions', sessions: [] }).slice(),
  );
  const link: number[] = [];
  let [askedCount, isOver] = [0, false];
  const fetcher = new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    store: {
      ...STORE,
      create: () => ({ ...STORE.create(0), write: (_chunk, done) => done(undefined) }),
    },
    ...{ offer: offerOf(7), isFirst: true, offeredBy: 2, connected: new Set([2]), leader: () => 0 },
    send: (_to, { number }) => {
      askedCount += 1;
      link.push(number);
    },
    isResponsive: () => true,
    onDone: () => expect.unreachable(),
    // These chunks have another digest than the offer.
    onGone: () => (isOver = true),
  });
  for (let nowMs = 0; !isOver; nowMs += 100) {
    expect(nowMs).toBeLessThan(120_000);
    fetcher.poll(nowMs);
    if (nowMs % 1_300 > 0) continue;
    const number = link.shift() ?? 0;
    const bytes = chunks[number];
    fetcher.handle(2, { kind: 'chunk', snapshotIdx: 9, digest: 7, number, bytes }, nowMs);
  }
  expect(askedCount).toBeLessThan(3 * chunks.length);
});

it('rejects a snapshot that it cannot read, because naming it in the log is irreversible (D27)', () => {
  const bytes = new SnapshotEncoder(9).encode({ kind: 'sessions', sessions: [] }).slice();
  const ends: unknown[] = [];
  const fetcher = new SnapshotFetcher({
    isOccupied: () => false,
    receivedBytes: () => 0,
    ...{ store: STORE, offer: offerOf(7), isFirst: true, offeredBy: 2, connected: new Set([2]) },
    send: () => undefined,
    leader: () => 0,
    isResponsive: () => true,
    onDone: () => expect.unreachable(),
    onGone: (error) => ends.push(errorIdOf(error)),
  });
  fetcher.poll(0);
  fetcher.handle(2, { kind: 'chunk', snapshotIdx: 9, digest: 7, number: 0, bytes }, 1);
  expect(ends).toEqual(['OMNIKV_UNSUPPORTED_FORMAT']);
});

describe('an offer', () => {
  const log = { decidedIdx: 3 };
  const begin = (layout: number, send: (to: number) => void = () => undefined): Snapshots => {
    const consensus = {
      getDecidedIdx: () => log.decidedIdx,
      getCurrentLeader: () => undefined,
      getConfiguration: () => undefined,
    } as unknown as Consensus;
    const snapshots = new Snapshots({
      isOccupied: () => false,
      receivedBytes: () => 0,
      ...{ pid: 1, consensus, stateMachine: new KvStateMachine(), connected: new Set([2, leader]) },
      settings: { store: STORE, clusterId: '0'.repeat(32) },
      requestCount: () => 0,
      roundTripMs: () => 0,
      ports: {
        clock: { nowMs: () => 0 },
        scheduler: { defer: (run) => run(), after: () => ({ cancel: () => undefined }) },
        logger: silentLogger,
      },
      ...{ canSendTo: () => true, send, input: (run) => run() },
      ...{ onFailure: () => expect.unreachable(), onSkipped: () => undefined },
    });
    const offer = offerOf(7);
    const snapshot = { ...offer.snapshot, layout };
    snapshots.handleEvent({
      ...{ kind: 'snapshotOffered', from: 2, isNeeded: true },
      offer: { ...offer, snapshot, decidedRound: { ...ZERO_BALLOT, pid: leader } },
    });
    return snapshots;
  };

  it('is fetched only until the log has caught up, because local snapshots wait for the fetch', () => {
    const snapshots = begin(SNAPSHOT_LAYOUT);
    snapshots.onTick(true);
    expect(snapshots.fetched).toBe(0);
    log.decidedIdx = 9;
    snapshots.onTick(true);
    expect(snapshots.fetched).toBeUndefined();
  });

  it('is not fetched from the leader, even by a joining node that follows no leader', () => {
    const asked = new Set<number>();
    begin(SNAPSHOT_LAYOUT, (to) => asked.add(to));
    expect([...asked]).toEqual([2]);
  });

  it('with the layout of a later version is ignored, because no start could load it (D4)', () => {
    log.decidedIdx = 3;
    expect(begin(SNAPSHOT_LAYOUT + 1).fetched).toBeUndefined();
  });
});
