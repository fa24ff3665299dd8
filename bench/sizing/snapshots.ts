/** What the snapshots cost that the nodes take by themselves under full load. */

import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../harness/figures.ts';
import { isWritingSnapshot, snapshotFiles } from '../snapshot-files.ts';
import { nowMs, whileWriting, type Span } from './writes.ts';

const POLL_MS = 20;
/** After a snapshot is written, the node reads it back and trims its log. */
const AFTERMATH_MS = 1_000;
/** The writers' code is still being compiled during this time. */
const WARM_UP_MS = 3_000;
const TIMEOUT_MS = 180_000;

export interface SnapshotCost {
  /** The median time during which at least one node writes a snapshot. */
  readonly durationMs: number;
  readonly sizeMb: number;
  readonly during: Service;
  readonly between: Service;
}

interface Service {
  readonly putsPerSecond: number;
  /** The longest time without an acknowledged put. */
  readonly gapMs: number;
}

interface Cycles {
  readonly snapshots: readonly Span[];
  /** The quiet time before each snapshot. */
  readonly pauses: readonly Span[];
}

export async function measureSnapshots(
  directory: string,
  keys: number,
  count: number,
): Promise<SnapshotCost> {
  const { result, writes } = await whileWriting({ directory, keys }, () => watch(directory, count));
  const serviceIn = (spans: readonly Span[]): Service => ({
    putsPerSecond: writes.perSecond(...spans),
    gapMs: Math.max(...spans.map((span) => writes.silenceMs(span))),
  });
  // A node may replace a snapshot between the listing and the `stat`.
  const sizeOf = (path: string) =>
    stat(path).then(
      ({ size }) => size,
      () => 0,
    );
  const sizes = await Promise.all((await snapshotFiles(directory)).map(sizeOf));
  return {
    durationMs: median(result.snapshots.map(({ fromMs, toMs }) => toMs - fromMs)),
    sizeMb: Math.max(...sizes) / 1e6,
    during: serviceIn(result.snapshots),
    between: serviceIn(result.pauses),
  };
}

async function watch(directory: string, count: number): Promise<Cycles> {
  const deadlineMs = nowMs() + TIMEOUT_MS;
  const whenWritingIs = async (isWriting: boolean): Promise<number> => {
    while ((await isWritingSnapshot(directory)) !== isWriting) {
      if (nowMs() > deadlineMs) throw new Error(`the nodes took fewer than ${count} snapshots`);
      await sleep(POLL_MS);
    }
    return nowMs();
  };
  await sleep(WARM_UP_MS);
  const snapshots: Span[] = [];
  const pauses: Span[] = [];
  let endedMs = await whenWritingIs(false);
  while (pauses.length < count) {
    const beganMs = await whenWritingIs(true);
    const pause = { fromMs: endedMs + AFTERMATH_MS, toMs: beganMs };
    endedMs = await whenWritingIs(false);
    if (pause.fromMs < pause.toMs) {
      pauses.push(pause);
      snapshots.push({ fromMs: beganMs, toMs: endedMs });
    } else if (snapshots.length > 0) {
      // One node began just after the others had finished, so this is still the same snapshot.
      snapshots.push({ fromMs: snapshots.pop()!.fromMs, toMs: endedMs });
    }
  }
  return { snapshots, pauses };
}
