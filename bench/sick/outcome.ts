/** What a client saw during a fault, and how that compares with etcd. */

import { format, formatRatio } from '../harness/comparison.ts';
import { median } from '../harness/figures.ts';
import type { Row } from '../harness/rows.ts';
import type { ClientReport } from './clients.ts';

/** A single run cannot tell gaps apart that differ by less than this factor. */
const MAX_GAP_RATIO = 1.5;

export interface Outcome {
  readonly gapMs: number;
  /** Infinity if at least half of the writes were not acknowledged. */
  readonly medianMs: number;
  readonly isLockKept: boolean;
}

export interface Timeline {
  readonly faultMs: number;
  readonly healedMs: number;
  /** When the client stopped starting writes. */
  readonly endMs: number;
}

/** The gap includes the recovery after the fault. The median counts the writes that started during it. */
export function outcomeOf(
  { writes, isLockKept }: ClientReport,
  { faultMs, healedMs, endMs }: Timeline,
): Outcome {
  const timesMs = writes.flatMap(({ acknowledgedMs }) => acknowledgedMs ?? []);
  let [gapMs, lastMs] = [0, faultMs];
  for (const atMs of timesMs.filter((atMs) => atMs > faultMs).sort((a, b) => a - b)) {
    if (lastMs >= endMs) break;
    gapMs = Math.max(gapMs, atMs - lastMs);
    lastMs = atMs;
  }
  const durationsMs = writes
    .filter(({ startedMs }) => startedMs >= faultMs && startedMs < healedMs)
    .map(({ startedMs, acknowledgedMs = Infinity }) => acknowledgedMs - startedMs);
  return { gapMs: Math.max(gapMs, endMs - lastMs), medianMs: median(durationsMs), isLockKept };
}

export function describe({ gapMs, medianMs, isLockKept }: Outcome): string {
  const typical = medianMs === Infinity ? 'timed out' : format(medianMs, 'ms');
  return `gap ${format(gapMs, 'ms')}; median ${typical}; lock ${isLockKept ? 'kept' : 'lost'}`;
}

export function compareOutcomes(what: string, own: Outcome, etcd: Outcome): Row {
  const ratio = formatRatio(own.gapMs, etcd.gapMs);
  const losesLock = etcd.isLockKept && !own.isLockKept;
  return {
    cells: [what, describe(own), `etcd: ${describe(etcd)}`, ratio],
    target: {
      what,
      measured: `gap ${ratio} etcd's${losesLock ? ', and only etcd kept its lock' : ''}`,
      target: `≤ ${MAX_GAP_RATIO} ×`,
      holds: own.gapMs <= MAX_GAP_RATIO * etcd.gapMs && !losesLock,
    },
  };
}
