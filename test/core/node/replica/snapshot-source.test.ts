/** How a node serves its snapshot, and how long it postpones a newer one for that (X9). */

import { expect, it } from 'vitest';

import {
  SERVED_SNAPSHOT_HOLD_MS,
  MAX_LOG_BEHIND_SERVED_BYTES,
} from '../../../../src/core/base/limits.ts';
import { SnapshotSource } from '../../../../src/core/node/replica/snapshot/snapshot-source.ts';
import type { ChunkMessage } from '../../../../src/core/store/wire/relay-codec.ts';
import { SnapshotEncoder } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { MemorySnapshots } from '../../../support/memory-snapshots.ts';

const encoder = new SnapshotEncoder(9);
const CHUNKS = [encoder.encode({ kind: 'sessions', sessions: [] }).slice(), encoder.end().slice()];
const FILE = Uint8Array.from(Buffer.concat(CHUNKS));
const SNAPSHOT = {
  info: { snapshotIdx: 9, layout: 1, digest: 7, chunkCount: 2, sizeBytes: FILE.length },
  loggedBytes: 1_000,
  positions: [0, CHUNKS[0]!.length],
};
const REQUEST = { kind: 'chunkRequest', snapshotIdx: 9, digest: 7, number: 1 } as const;

function newSource(canSendTo = (): boolean => true) {
  const scheduler = new ManualScheduler();
  const store = new MemorySnapshots(scheduler, () => 9);
  store.files.set(9, FILE.slice());
  const damages: string[] = [];
  const sent: ChunkMessage[] = [];
  const source = new SnapshotSource({
    ...{ store, canSendTo },
    send: (_to, message) => sent.push(message),
    onDamage: (reason) => damages.push(reason),
    onFailure: () => expect.unreachable(),
  });
  source.offer(SNAPSHOT);
  return { scheduler, sent, source, store, damages };
}

it('returns the requested chunk, or says that it has a different snapshot', () => {
  const { scheduler, sent, source } = newSource();
  source.handle(2, REQUEST, 0);
  source.handle(2, { ...REQUEST, digest: 8 }, 0);
  source.handle(2, { ...REQUEST, number: 2 }, 0);
  scheduler.runDeferred();
  expect(sent.map(({ number, bytes }) => [number, bytes])).toEqual([
    [1, undefined],
    [2, undefined],
    [1, CHUNKS[1]],
  ]);
});

it('D42: sends no chunk with a flipped bit, in its header, its body or its padding', () => {
  for (let at = SNAPSHOT.positions[1]!; at < FILE.length; at++) {
    const { scheduler, sent, source, store, damages } = newSource();
    store.files.get(9)![at]! ^= 1;
    source.handle(2, REQUEST, 0);
    scheduler.runDeferred();
    expect([sent.length, damages.length], `byte ${at}`).toEqual([0, 1]);
  }
});

it('waits while the link to the requester is congested, so that heartbeats are not delayed', () => {
  let hasRoom = false;
  const { scheduler, sent, source } = newSource(() => hasRoom);
  source.handle(2, REQUEST, 0);
  scheduler.runDeferred();
  expect(sent).toEqual([]);
  hasRoom = true;
  source.poll();
  scheduler.runDeferred();
  expect(sent).toHaveLength(1);
});

it('X9: postpones a newer snapshot while this one is fetched, unless the log after it grows too long', () => {
  const { source } = newSource();
  expect(source.isServing(0, 1_000, false)).toBe(false);
  source.handle(2, { ...REQUEST, digest: 8 }, 0);
  expect(source.isServing(0, 1_000, false)).toBe(false);
  source.handle(2, REQUEST, 50);
  expect(source.isServing(50 + SERVED_SNAPSHOT_HOLD_MS, 1_000, false)).toBe(true);
  expect(source.isServing(51 + SERVED_SNAPSHOT_HOLD_MS, 1_000, false)).toBe(false);
  expect(source.isServing(50, 1_000 + MAX_LOG_BEHIND_SERVED_BYTES, false)).toBe(false);
});

it('X9: keeps the snapshot for a node that was too late for the previous one', () => {
  const { source } = newSource();
  source.handle(2, { ...REQUEST, snapshotIdx: 12, number: 0 }, 0);
  expect(source.isServing(0, 1_000, true)).toBe(false);
  source.handle(2, { ...REQUEST, snapshotIdx: 5, number: 0 }, 0);
  expect(source.isServing(0, 1_000, true)).toBe(true);
  expect(source.isServing(0, 1_000 + MAX_LOG_BEHIND_SERVED_BYTES, true)).toBe(false);
});

it('X9: keeps the snapshot for a node that reads the log after it, although no node fetches it', () => {
  const { source } = newSource();
  source.followed(50);
  expect(source.isServing(50 + SERVED_SNAPSHOT_HOLD_MS, 1_000, true)).toBe(true);
  expect(source.isServing(50 + SERVED_SNAPSHOT_HOLD_MS, 1_000, false)).toBe(false);
  expect(source.isServing(51 + SERVED_SNAPSHOT_HOLD_MS, 1_000, true)).toBe(false);
});
