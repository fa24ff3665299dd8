/**
 * Reconstructs the final entries of a node's replicated log from the records in its segment files.
 *
 * An `appendOnPrefix` operation replaces all entries from its `fromIdx` onwards, exactly as in
 * recovery (D23).
 */

import type { InspectedItem, LogProblem } from '../../core/log/storage/index.ts';
import { compareBallots, parseBallot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { LogEntry } from './log-entry.ts';

type Inspected<Kind extends InspectedItem['kind']> = Extract<InspectedItem, { kind: Kind }>;

export interface LogContents {
  readonly entries: readonly LogEntry[];
  readonly segmentCount: number;
  readonly recordCount: number;
  readonly state: Inspected<'record'>['state'] | undefined;
  readonly tornBytes: number;
  readonly problem: LogProblem | undefined;
}

export interface LogRange {
  readonly fromIdx: number;
  /** Exclusive. */
  readonly toIdx: number;
}

export function gatherLog(items: Iterable<InspectedItem>, range: LogRange): LogContents {
  const entries: LogEntry[] = [];
  let segmentCount = 0;
  let recordCount = 0;
  let state: LogContents['state'];
  let tornBytes = 0;
  let problem: LogProblem | undefined;
  for (const item of items) {
    if (item.kind === 'segment') segmentCount += 1;
    if (item.kind === 'record') {
      recordCount += 1;
      state = item.state;
      applyRecord(entries, item.record, range);
    }
    if (item.kind === 'end' && item.verdict === 'tornTail') tornBytes = item.tornBytes;
    if (item.kind === 'problem') problem = item;
  }
  // Segments may still have entries that a snapshot has replaced, and some of them were never
  // chosen.
  const compactedIdx = state?.compactedIdx ?? 0;
  return {
    entries: entries.filter(({ index }) => index >= compactedIdx),
    segmentCount,
    recordCount,
    state,
    tornBytes,
    problem,
  };
}

/**
 * Returns how many entries in the files are decided. A node stores its decided index only with its
 * next entry, so a running node knows more. Its answer counts if the files hold the log of the
 * ballot that it has promised, or of a later one. Otherwise they may hold entries that it replaced.
 */
export function decidedIdxOf(
  state: LogContents['state'],
  running: { readonly promise: string; readonly decidedIdx: number } | undefined,
): number {
  if (state === undefined) return 0;
  const promise = parseBallot(running?.promise);
  if (!running || !promise || compareBallots(state.acceptedRound, promise) < 0)
    return state.decidedIdx;
  return Math.max(state.decidedIdx, Math.min(running.decidedIdx, state.acceptedIdx));
}

function applyRecord(
  entries: LogEntry[],
  record: Inspected<'record'>['record'],
  range: LogRange,
): void {
  if (record.kind !== 'batch') return;
  for (const operation of record.operations) {
    if (operation.kind !== 'appendOnPrefix') continue;
    while ((entries.at(-1)?.index ?? -1) >= operation.fromIdx) entries.pop();
    operation.entries.forEach((bytes, at) => {
      const index = operation.fromIdx + at;
      if (index < range.fromIdx || index >= range.toIdx) return;
      // Copy the bytes, which are a view that would keep the whole segment in memory.
      entries.push({ index, bytes: Uint8Array.from(bytes) });
    });
  }
}
