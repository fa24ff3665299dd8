/** The archiver's slow work: it adds snapshots, merges and deletes objects, and reads them back. */

import { assertRule } from '../../../../core/base/assert.ts';
import { endOf, objectsOf, sizeOf, type Contents } from '../model/contents.ts';
import { nameOf, type ArchiveObject, type LogObject, type SnapshotObject } from '../model/names.ts';
import { damaged } from '../model/plan-restore.ts';
import {
  findReplaced,
  isSnapshotDue,
  planMerge,
  planPrune,
  type Pruning,
} from '../model/plan-upkeep.ts';
import type { Sink, Task } from '../model/ports.ts';
import { isSameLog, pass, type Position } from '../model/position.ts';
import { encodeBlock, encodeFirst, LOG_HEAD } from '../model/records.ts';
import { countParts, runOf } from '../model/runs.ts';
import type { Context } from './context.ts';
import type { ArchiveHistory } from './log-copier.ts';

const MAX_MERGED_BYTES = 256 * 2 ** 20;
const MIN_MERGED_COUNT = 8;
const MAX_VERIFIED_COUNT = 500;

export class Upkeep {
  readonly #context: Context;
  /** When each merged object whose parts still exist was first seen, by the monotonic clock. */
  #mergedAtMs = new Map<string, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reads everything that the latest state needs. The catalog leaves out what is damaged. */
  *verifyLatest(): Task {
    const { catalog } = this.#context;
    const verified = new Set<string>();
    for (let isIntact = false; !isIntact;) {
      isIntact = true;
      for (const object of neededForLatest(catalog.contents)) {
        if (!verified.has(object.name) && !(yield* catalog.verify(object))) isIntact = false;
        verified.add(object.name);
      }
    }
  }

  isSlowToVerify(): boolean {
    return countParts(neededForLatest(this.#context.catalog.contents)) > MAX_VERIFIED_COUNT;
  }

  /** Adds a snapshot if one is due or wanted. `isFollowing` says whether the history's log is being stored. */
  *snapshot(history: ArchiveHistory, isFollowing: () => boolean, isWanted: boolean): Task {
    const { catalog, cluster, host, pace } = this.#context;
    const freeBytes = yield* catalog.store.freeBytes();
    const { contents } = catalog;
    if (history.hasHadSnapshot) {
      if (!isWanted && !isSnapshotDue(contents, history.id, { ...this.#context, freeBytes }))
        return;
    } else if (reachesEnd(contents, history)) {
      // An earlier attempt failed after the store had accepted its snapshot. That snapshot counts
      // only if `dropUnfounded` has not deleted the log after it meanwhile.
      yield* this.#confirm(history, contents.snapshots.at(-1)!);
      return;
    }
    history.interruptedIdx = undefined;
    const source = yield* cluster.openSnapshot();
    try {
      const { snapshotIdx: idx } = source;
      // The snapshot is of this history only if the log reaches it without an interruption (Y6).
      do {
        history.isCloseWanted = true;
        while (isFollowing() && isClosing(history)) yield* host.sleep(pace.pollMs / 4);
        if (!isFollowing() || wasInterruptedBelow(history, idx)) return;
      } while (history.stored!.idx < idx);
      const isReached = history.stored!.idx >= idx && !wasInterruptedBelow(history, idx);
      assertRule(isReached, 'Y6', 'a snapshot may belong to another log than its timeline');
      const name = nameOf({
        kind: 'snapshot',
        history: history.id,
        idx,
        timeMs: history.stored!.timeMs,
      });
      const object = yield* catalog.put(name, function* (write) {
        for (let chunk; (chunk = yield* source.next()) !== undefined;) yield* write(chunk);
      });
      yield* this.#confirm(history, object);
    } finally {
      source.close();
    }
  }

  *merge(): Task {
    const { catalog, pace, intervalMs, maxBytes } = this.#context;
    const parts = planMerge(catalog.contents, {
      count: Math.max(MIN_MERGED_COUNT, pace.mergeMs / intervalMs),
      sizeBytes: Math.min(MAX_MERGED_BYTES, maxBytes / 16),
    });
    if (parts === undefined || (yield* catalog.store.freeBytes()) < 2 * sizeOf(parts)) return;
    assertRule(parts.every(continuesPrevious), 'Y3', 'the parts of a merged object have a gap');
    const { endIdx, toMs } = parts.at(-1)!;
    const name = nameOf({ ...parts[0]!, endIdx, toMs, form: 'merged' });
    yield* catalog.put(name, (write) => this.#join(parts, write));
  }

  /**
   * Deletes the parts of merged objects, once a copy in progress has had time to read them (Y3).
   * Returns true if a lack of space has hastened that.
   */
  *dropReplaced(isFull: boolean): Task<boolean> {
    const { catalog, host, pace, maxBytes } = this.#context;
    const { contents } = catalog;
    const { replaced } = findReplaced(contents);
    const nextBytes = contents.snapshots.at(-1)?.sizeBytes ?? 0;
    const isShort = isFull || sizeOf(objectsOf(contents)) + nextBytes > maxBytes;
    const seen = this.#mergedAtMs;
    this.#mergedAtMs = new Map(
      [...replaced.keys()].map(({ name }) => [name, seen.get(name) ?? host.nowMs()]),
    );
    for (const [merged, parts] of replaced) {
      if (!isShort && host.nowMs() - this.#mergedAtMs.get(merged.name)! < pace.mergeMs) continue;
      const isReplaced = parts.every((part) => contains(merged, part));
      assertRule(isReplaced, 'Y3', 'an object would be deleted that no merged one contains');
      yield* this.#readBack(merged);
      for (const part of parts) yield* catalog.delete(part);
    }
    return isShort && replaced.size > 0;
  }

  /** Returns what was deleted. */
  *prune(nowMs: number, isFull: boolean): Task<Pruning | undefined> {
    const { catalog, keepMs, maxBytes } = this.#context;
    const { contents } = catalog;
    // A store that is full below --max-size sets the limit itself.
    const fullBytes = isFull && maxBytes < Infinity ? sizeOf(objectsOf(contents)) : Infinity;
    const pruning = planPrune(contents, { keepMs, maxBytes: Math.min(maxBytes, fullBytes), nowMs });
    if (pruning === undefined || !(yield* catalog.verify(pruning.base))) return undefined;
    const isCovered = pruning.objects.every((object) => covers(pruning.base, object));
    assertRule(isCovered, 'Y5', 'an object would be deleted that no verified snapshot covers');
    for (const object of pruning.objects) yield* catalog.delete(object);
    return pruning;
  }

  /** Deletes the log of histories that never got a snapshot, because any future one is after it. */
  *dropUnfounded(): Task {
    const { catalog } = this.#context;
    const isEarly = (object: ArchiveObject): boolean =>
      object.kind === 'log' && object.form === 'early';
    const objects = objectsOf(catalog.contents);
    const founded = new Set(
      objects.filter((object) => !isEarly(object)).map(({ history }) => history),
    );
    for (const log of catalog.contents.logs.slice(0, -1)) {
      if (!founded.has(log.history)) yield* catalog.delete(log);
    }
  }

  *#confirm(history: ArchiveHistory, snapshot: ArchiveObject): Task {
    yield* this.#readBack(snapshot);
    // The next object shows a reader that the history has had a snapshot.
    history.isCloseWanted = !history.hasHadSnapshot;
    history.hasHadSnapshot = true;
    const { sizeBytes } = snapshot;
    this.#context.onEvent({ kind: 'snapshot', idx: endOf(snapshot), sizeBytes });
  }

  *#readBack(object: ArchiveObject): Task {
    const { catalog } = this.#context;
    if (yield* catalog.verify(object)) return;
    // The other parts of a run are intact.
    if (this.#context.isAppendOnly !== true && runOf(object) === undefined)
      yield* catalog.delete(object);
    throw damaged(`${catalog.store.location}/${object.name} was damaged when it was read back`);
  }

  *#join(parts: readonly LogObject[], write: Sink): Task {
    const { catalog, cluster } = this.#context;
    let end: Position | undefined;
    for (const part of parts) {
      const isIntact = yield* catalog.read(part, function* (reader) {
        const start = yield* reader.logHead(part);
        if (end === undefined)
          yield* write(encodeFirst(LOG_HEAD, { clusterId: cluster.clusterId, start }));
        else if (!isSameLog(end, start)) throw damaged(`${reader.path} continues another log`);
        end = start;
        for (let block; (block = yield* reader.block(part)) !== undefined;) {
          for (const entry of block.unpacked) pass(end, entry);
          yield* write(encodeBlock(block));
        }
      });
      if (!isIntact) throw damaged(`${part.name} is missing or damaged`);
    }
  }
}

/** Whether the newest snapshot and the log after it lead to the end of what was put. */
export function reachesEnd({ ranges }: Contents, { id, stored }: ArchiveHistory): boolean {
  const range = ranges.at(-1);
  return range?.history === id && range.toIdx >= stored!.idx;
}

/** The latest snapshot comes first. */
export function neededForLatest(contents: Contents): ArchiveObject[] {
  const snapshot = contents.snapshots.at(-1);
  if (snapshot === undefined) return [];
  const logs = findReplaced(contents).rest.filter(({ history, endIdx }) => {
    return history === snapshot.history && endIdx > snapshot.idx;
  });
  return [snapshot, ...logs];
}

function continuesPrevious(log: LogObject, at: number, logs: readonly LogObject[]): boolean {
  const previous = logs[at - 1];
  return (
    previous === undefined || (previous.history === log.history && previous.endIdx === log.firstIdx)
  );
}

function contains({ history, firstIdx, endIdx }: LogObject, part: LogObject): boolean {
  return part.history === history && part.firstIdx >= firstIdx && part.endIdx <= endIdx;
}

/** Whether the snapshot and everything after it can be restored without the object. */
function covers(snapshot: SnapshotObject, object: ArchiveObject): boolean {
  if (object.history !== snapshot.history) return object.history < snapshot.history;
  return object.name !== snapshot.name && endOf(object) <= snapshot.idx;
}

function isClosing({ isCloseWanted, buffer }: ArchiveHistory): boolean {
  return isCloseWanted === true || buffer.closed.length > 0;
}

function wasInterruptedBelow({ interruptedIdx = Infinity }: ArchiveHistory, idx: number): boolean {
  return interruptedIdx < idx;
}
