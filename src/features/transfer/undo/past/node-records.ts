/** Merges what the nodes have recorded about recent flushes. Each knows only the entries that it has applied itself. */

import { formatDuration } from '../../../../core/base/text.ts';
import {
  omittedIdxOf,
  type FlushDropReason,
  type KeptFlushes,
  type RecordedChange,
} from '../../../../core/store/wire/kept-flushes.ts';
import { flushesOf, type DatabaseChange, type Flush } from '../../../backup/archive/index.ts';
import { LIVE_HISTORY } from './past.ts';

/** `older` is a release that keeps nothing, and `silent` a node that has not answered. */
export type NodeAnswer = KeptFlushes | 'silent';

const LOSSES: Readonly<Record<FlushDropReason, string>> = {
  disk: 'the nodes have dropped its keys for lack of disk space',
  limit:
    'the nodes have dropped its keys to stay within keep_for_archive_bytes or keep_for_undo_bytes',
  missing: 'the files with its keys were deleted or damaged',
  olderLeader: 'the leader at that time was older than 0.8.0',
};

export class NodeRecords {
  /** By node. */
  readonly records = new Map<number, KeptFlushes>();
  /** Both lists are oldest first. */
  readonly changes: readonly DatabaseChange[];
  readonly flushes: readonly Flush[];
  readonly answers: ReadonlyMap<number, NodeAnswer>;
  readonly #all: readonly KeptFlushes[];
  readonly appliedIdx: number;
  readonly #forgottenIdx: number;

  /** `appliedIdx` is the result of a linearizable read that began before the nodes were asked. */
  constructor(answers: ReadonlyMap<number, NodeAnswer>, appliedIdx: number) {
    for (const [node, answer] of answers)
      if (typeof answer !== 'string') this.records.set(node, answer);
    this.answers = new Map(answers);
    this.#all = [...this.records.values()];
    this.appliedIdx = appliedIdx;
    // A node that lags still lists what the others have forgotten.
    this.#forgottenIdx = Math.max(0, ...this.#all.map(({ forgottenIdx }) => forgottenIdx));
    const recorded = this.#all
      .flatMap(({ changes }) => changes)
      .filter(({ index }) => index >= this.#forgottenIdx);
    const distinct = new Map(recorded.map((each) => [`${each.index} ${each.change}`, each]));
    this.changes = [...distinct.values()].sort((a, b) => a.index - b.index).flatMap(changesOf);
    this.flushes = flushesOf(this.changes).map((flush) => {
      const { keyCount, sizeBytes } = distinct.get(`${flush.index} flushed`)!;
      return { ...flush, keyCount, sizeBytes };
    });
  }

  /** Whether no undo or swap after this entry can have been missed (Y58). */
  isKnownAfter(index: number): boolean {
    return this.#cover(
      index + 1,
      this.#all.flatMap(({ known }) => known),
    );
  }

  /** Whether the flushes of these databases after this entry are all listed too. */
  isCompleteAfter(index: number, databases: readonly number[]): boolean {
    return databases.every((db) => {
      const ranges = this.#all.flatMap((record) =>
        record.known.map(({ fromIdx, toIdx }) => ({
          fromIdx: Math.max(fromIdx, omittedIdxOf(record, db)),
          toIdx,
        })),
      );
      return this.#cover(index + 1, ranges);
    });
  }

  lossOf(index: number): string | undefined {
    if (this.#all.some(({ kept }) => kept.some((each) => each.index === index))) return undefined;
    const reason = this.#all
      .flatMap(({ changes }) => changes)
      .find((each) => each.index === index && each.dropped !== undefined)?.dropped;
    const loss = reason === undefined ? 'no node has its keys any more' : LOSSES[reason];
    return [loss, ...this.describeSilence()].join(', and ');
  }

  gapAfter(index: number, databases: readonly number[]): string | undefined {
    if (!this.isCompleteAfter(index, databases))
      return 'the nodes do not know all that has followed the flush';
    const hasLog = ({ kept, appliedIdx }: KeptFlushes): boolean =>
      appliedIdx >= this.appliedIdx && kept.some((each) => each.index <= index && each.hasLaterLog);
    return this.#all.some(hasLog)
      ? undefined
      : 'the nodes have dropped some of the writes after the flush';
  }

  /** The snapshots from which a replay may reach the entry, nearest first. */
  snapshotsBefore(index: number): { readonly node: number; readonly snapshotIdx: number }[] {
    return [...this.records]
      .flatMap(([node, record]) => {
        const indexes = new Set([record, ...record.kept].map(({ snapshotIdx }) => snapshotIdx));
        return Array.from(indexes, (snapshotIdx) => ({ node, snapshotIdx }));
      })
      .filter(({ snapshotIdx }) => snapshotIdx <= index)
      .sort((a, b) => b.snapshotIdx - a.snapshotIdx);
  }

  /** The reasons for which a flush may be absent from the records. */
  describeBounds(): string[] {
    const keepMs = Math.max(...this.#all.map((record) => record.keepMs));
    const bounds = [
      keepMs === 0 && 'keep_for_undo_ms is 0, so they keep none',
      keepMs > 0 && `a flush expires after ${formatDuration(keepMs)}`,
      this.#forgottenIdx > 0 && 'an admin has made them forget earlier flushes',
      this.#all.some(({ omittedIdx }) => omittedIdx > this.#forgottenIdx) &&
        'they have dropped some of many flushes',
    ];
    return [...bounds.filter((each) => each !== false), ...this.describeSilence()];
  }

  /** Returns one clause, or none if all nodes have answered. */
  describeSilence(): string[] {
    const nodes = [...this.answers].flatMap(([node, answer]) => (answer === 'silent' ? node : []));
    if (nodes.length === 0) return [];
    return [`${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')} did not answer`];
  }

  #cover(fromIdx: number, ranges: KeptFlushes['known']): boolean {
    let idx = fromIdx;
    for (const range of ranges.toSorted((a, b) => a.fromIdx - b.fromIdx))
      if (range.fromIdx <= idx) idx = Math.max(idx, range.toIdx);
    return idx >= this.appliedIdx;
  }
}

function changesOf(recorded: RecordedChange): DatabaseChange[] {
  const { index, timeMs, change, user, credential, replacement } = recorded;
  const facts = { history: LIVE_HISTORY, index, timeMs, change, user, credential, replacement };
  return recorded.databases.map((db) => ({ ...facts, db }));
}
