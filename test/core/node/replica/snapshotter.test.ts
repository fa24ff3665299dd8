/** How much time taking a snapshot leaves to clients. */

import { describe, expect, it } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { MAX_FROZEN_BYTES, SNAPSHOT_PAUSE_MS } from '../../../../src/core/base/limits.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import type { Consensus } from '../../../../src/core/node/replica/ports/consensus.ts';
import { Snapshotter } from '../../../../src/core/node/replica/snapshot/snapshotter.ts';
import type { SnapshotStore } from '../../../../src/core/log/storage/snapshot/snapshot-store.ts';

const POINT_BYTES = 1_000;
const TEXT = 'x'.repeat(100_000);

/**
 * A state of twenty chunks, and a snapshot that advances when `next` is called. `next` returns the
 * pause.
 */
function begun(
  isOnHold = (): boolean => false,
  isShortOfMemory = () => false,
): {
  readonly snapshotter: Snapshotter;
  readonly next: () => number;
  /** The indices of the snapshots that have begun. */
  readonly created: readonly number[];
  readonly disk: { freeBytes: number; writeCount: number; abandonedCount: number };
  /** Each disk write takes `writeMs`, during which `requestsPerWrite` requests arrive. */
  readonly load: { writeMs: number; requestsPerWrite: number };
  readonly pauseCount: () => number;
  /** Applies one more entry, and returns the applied index. */
  readonly apply: () => number;
} {
  const stateMachine = new KvStateMachine();
  stateMachine.apply(0, { kind: 'configure', sessionLimit: 1, oneShotLimit: 1 });
  for (let i = 1; i <= 20; i++) {
    const nonce = new Uint8Array(16).fill(i);
    const value = { kind: 'text', value: TEXT } as const;
    const operation = { kind: 'put', key: `k${i}`, value, condition: undefined } as const;
    stateMachine.apply(i, { kind: 'oneShot', nonce, floorIdx: i, operation });
  }
  const pauses: { readonly ms: number; readonly run: () => void }[] = [];
  const created: number[] = [];
  const disk = { freeBytes: Infinity, writeCount: 0, abandonedCount: 0 };
  const load = { writeMs: 0, requestsPerWrite: 0 };
  const store: Pick<SnapshotStore, 'create' | 'reserve' | 'hasRoomFor'> = {
    reserve: () => undefined,
    hasRoomFor: (sizeBytes) => sizeBytes <= disk.freeBytes,
    create: (snapshotIdx) => {
      created.push(snapshotIdx);
      return {
        write: (_chunks, done) => {
          disk.writeCount += 1;
          done(undefined);
        },
        finish: (done) => done(undefined),
        abandon: () => (disk.abandonedCount += 1),
      };
    },
  };
  const snapshotter = new Snapshotter({
    pid: 1,
    clusterId: '0'.repeat(32),
    consensus: { getDecidedIdx: () => stateMachine.appliedIdx } as Consensus,
    stateMachine,
    store: store as SnapshotStore,
    distances: { pointBytes: POINT_BYTES, keptBytes: POINT_BYTES },
    ports: {
      clock: { nowMs: () => disk.writeCount * load.writeMs },
      scheduler: {
        defer: (run) => run(),
        after: (ms, run) => {
          pauses.push({ ms, run });
          return { cancel: () => undefined };
        },
      },
      logger: silentLogger,
    },
    isOnHold,
    isFetched: isOnHold,
    isShortOfMemory,
    requestCount: () => disk.writeCount * load.requestsPerWrite,
    onFinished: () => undefined,
    onFailure: (error) => {
      throw error;
    },
  });
  snapshotter.applied(POINT_BYTES);
  const next = (): number => {
    const { ms, run } = pauses.shift()!;
    run();
    return ms;
  };
  const apply = (): number => {
    stateMachine.apply(stateMachine.appliedIdx, {
      kind: 'configure',
      sessionLimit: 1,
      oneShotLimit: 1,
    });
    snapshotter.applied(1);
    return stateMachine.appliedIdx;
  };
  return { snapshotter, next, created, disk, load, pauseCount: () => pauses.length, apply };
}

describe('taking a snapshot', () => {
  it('pauses after each piece, so that the log can use the disk (R8)', () => {
    const { next } = begun();
    expect([next(), next(), next()]).toEqual(Array(3).fill(SNAPSHOT_PAUSE_MS));
  });

  it('stops pausing once much was logged since it began, because the log cannot be trimmed until it ends', () => {
    const { snapshotter, next } = begun();
    next();
    snapshotter.applied(MAX_FROZEN_BYTES + 1);
    next();
    expect([next(), next()]).toEqual([0, 0]);
  });

  it('stops pausing while its old values take memory that writes are waiting for (G73)', () => {
    const { next } = begun(undefined, () => true);
    expect([next(), next()]).toEqual([0, 0]);
  });

  it('stops pausing if a request waits for it', () => {
    const { snapshotter, next } = begun();
    next();
    snapshotter.request({ atLeastIdx: 1, done: () => undefined });
    next();
    expect([next(), next()]).toEqual([0, 0]);
  });

  it('writes many chunks at once when it hurries, or it would be slower than the log', () => {
    const { snapshotter, next, disk } = begun();
    snapshotter.request({ atLeastIdx: 1, done: () => undefined });
    while (snapshotter.isWaiting) next();
    expect(disk.writeCount).toBe(4);
  });

  it.each([
    ['stops pausing for a request once the node has no clients', 0, 2],
    ['keeps pausing for a request while clients are active', 1, 3],
  ])('%s', (_name, requestsPerWrite, expected) => {
    const { snapshotter, next, load } = begun();
    Object.assign(load, { writeMs: 50, requestsPerWrite });
    snapshotter.request({ atLeastIdx: 1, done: () => undefined });
    let count = 0;
    for (; snapshotter.isWaiting; count++) next();
    expect(count).toBe(expected);
  });

  it('is replaced for a request that it is too old for', () => {
    const { snapshotter, created, disk, apply } = begun();
    snapshotter.request({ atLeastIdx: apply(), done: () => undefined });
    expect([created, disk.abandonedCount]).toEqual([[21, 22], 1]);
  });

  it('finishes although newer requests keep arriving, so that the log is compacted', () => {
    const { snapshotter, next, disk, apply, pauseCount } = begun();
    const answers: (number | undefined)[] = [];
    for (let step = 0; step < 20 && pauseCount() > 0; step++) {
      snapshotter.request({ atLeastIdx: apply(), done: (idx) => answers.push(idx) });
      next();
    }
    expect(disk.abandonedCount).toBe(1);
    expect(new Set(answers).size).toBeGreaterThan(3);
  });

  it('is aborted if a peer starts to fetch the previous one, and restarts afterwards (X9)', () => {
    let isFetched = false;
    const { snapshotter, created, disk } = begun(() => isFetched);
    snapshotter.onTick(0, true);
    expect(disk.abandonedCount).toBe(0);
    isFetched = true;
    snapshotter.onTick(10, true);
    expect([disk.abandonedCount, created.length]).toEqual([1, 1]);
    isFetched = false;
    snapshotter.onTick(20, true);
    expect(created).toHaveLength(2);
  });

  it('continues despite a fetch if the disk is nearly full or a request waits for it (X9)', () => {
    let isFetched = false;
    const { snapshotter, disk } = begun(() => isFetched);
    isFetched = true;
    snapshotter.onTick(0, false);
    snapshotter.request({ atLeastIdx: 1, done: () => undefined });
    snapshotter.onTick(10, true);
    expect(disk.abandonedCount).toBe(0);
  });

  it('leaves space for the log only if the disk can also hold the rest of the snapshot (D35)', () => {
    const { snapshotter, next, disk } = begun();
    disk.freeBytes = 1_500_000;
    expect(snapshotter.leavesSpaceForLog).toBe(false);
    for (let i = 0; i < 10; i++) next();
    expect(snapshotter.leavesSpaceForLog).toBe(true);
  });

  it('is not repeated for the same entries, however full the disk is', () => {
    const { snapshotter, created } = begun();
    snapshotter.end();
    const info = { snapshotIdx: 21, layout: 1, digest: 0, chunkCount: 2, sizeBytes: 100 };
    snapshotter.continueFrom({ info, loggedBytes: 9 * POINT_BYTES, positions: [0] }, true);
    snapshotter.onTick(0, false);
    expect(created).toEqual([21]);
  });

  it('is skipped if an equivalent snapshot from another node arrives first', () => {
    const { snapshotter, created } = begun();
    const answers: (number | undefined)[] = [];
    snapshotter.request({ atLeastIdx: 9, done: (snapshotIdx) => answers.push(snapshotIdx) });
    snapshotter.end();
    const info = { snapshotIdx: 21, layout: 1, digest: 7, chunkCount: 1, sizeBytes: 1 };
    snapshotter.continueFrom({ info, loggedBytes: POINT_BYTES, positions: [0] }, true);
    snapshotter.answerRequests();
    snapshotter.onTick(0, true);
    expect([answers, created]).toEqual([[21], [21]]);
  });
});
