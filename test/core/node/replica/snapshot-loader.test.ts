/** A snapshot is loaded on a machine so slow that each step takes a whole slice. */

import { crc32 } from 'node:zlib';
import { expect, it, vi } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { SLICE_MS } from '../../../../src/core/base/limits.ts';
import { SnapshotLoader } from '../../../../src/core/node/replica/snapshot/snapshot-loader.ts';
import { largeState, snapshotOf } from '../../../support/large-state.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { MemorySnapshots } from '../../../support/memory-snapshots.ts';
import { HEAD } from '../../../support/snapshot-chunks.ts';

const source = largeState();

function beginLoading(file = snapshotOf(source).file) {
  const snapshotIdx = source.appliedIdx;
  const scheduler = new ManualScheduler();
  const store = new MemorySnapshots(scheduler, () => snapshotIdx);
  store.files.set(snapshotIdx, file);
  let nowMs = 0;
  const ports = { scheduler, clock: { nowMs: () => (nowMs += SLICE_MS) } };
  const given = { stateMachine: new KvStateMachine(), done: vi.fn(), onFailure: vi.fn() };
  const loader = new SnapshotLoader({ ...HEAD, ...given, store, ports, snapshotIdx });
  return { ...given, loader, scheduler };
}

it('loads few keys per turn, and produces a byte-identical state (R8)', () => {
  const { stateMachine, scheduler, done } = beginLoading();
  while (scheduler.hasDeferred) {
    const before = stateMachine.store.keyCount;
    scheduler.runDeferred();
    expect(stateMachine.store.keyCount - before).toBeLessThanOrEqual(128);
  }
  expect(done).toHaveBeenCalledOnce();
  expect(stateMachine.digest()).toBe(source.digest());
  expect(snapshotOf(stateMachine).digest).toBe(snapshotOf(source).digest);
});

it('loads nothing more after it is cancelled in the middle of a chunk', () => {
  const { stateMachine, scheduler, loader, done } = beginLoading();
  while (stateMachine.store.keyCount === 0) scheduler.runDeferred();
  const { keyCount } = stateMachine.store;
  loader.end();
  while (scheduler.hasDeferred) scheduler.runDeferred();
  expect([stateMachine.store.keyCount, done.mock.calls]).toEqual([keyCount, []]);
});

it('reports a failure in the middle of a chunk once (D17)', () => {
  const { stateMachine, scheduler, onFailure, done } = beginLoading();
  while (stateMachine.store.keyCount === 0) scheduler.runDeferred();
  const error = new RangeError('Array buffer allocation failed');
  vi.spyOn(stateMachine, 'load').mockImplementation(() => {
    throw error;
  });
  while (scheduler.hasDeferred) scheduler.runDeferred();
  expect([onFailure.mock.calls, done.mock.calls]).toEqual([[[error]], []]);
});

it('calls a snapshot of a later version unsupported, and one with a wrong checksum corrupt', () => {
  const codeOf = (file: Uint8Array): unknown => {
    const { scheduler, onFailure } = beginLoading(file);
    while (scheduler.hasDeferred) scheduler.runDeferred();
    return onFailure.mock.calls[0]![0].code;
  };
  const file = Buffer.from(snapshotOf(source).file);
  file[file.indexOf('OMNIKVSN') + 'OMNIKVSN'.length] = 99;
  expect(codeOf(file)).toBe('OMNIKV_CORRUPT_DATA');
  file.writeUInt32LE(crc32(file.subarray(32, 32 + file.readUInt32LE(0))), 24);
  file.writeUInt32LE(crc32(file.subarray(0, 28)), 28);
  expect(codeOf(file)).toBe('OMNIKV_UNSUPPORTED_FORMAT');
});
