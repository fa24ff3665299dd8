/**
 * Copies the decided log into the store. It begins a new history if it cannot prove that the cluster's
 * log continues the archived one (Y6), and fails if it can prove the opposite (Y71).
 */

import { assertRule } from '../../../../core/base/assert.ts';
import type { Reading } from '../model/clocks.ts';
import { byEnd, endOf, historiesOf } from '../model/contents.ts';
import { FORMAT_1_HISTORY, historyAfter, nameOf, numberOf } from '../model/names.ts';
import { logFor } from '../model/plan-restore.ts';
import type { LogPage, Task } from '../model/ports.ts';
import {
  CLOCK_TOLERANCE_MS,
  isSameLog,
  pass,
  passReading,
  positionAt,
  type Position,
  type Tail,
} from '../model/position.ts';
import { encodeFirst, LOG_HEAD } from '../model/records.ts';
import { partsOf } from '../model/runs.ts';
import { scanLog } from '../read/read-entries.ts';
import type { Context, GapCause } from './context.ts';
import { archiveDiffers, measureDivergence } from './divergence.ts';
import { HostClock } from './host-clock.ts';
import { LogBuffer } from './log-buffer.ts';

/** An object is closed at this size before compression, which bounds the archiver's memory. */
const MAX_OBJECT_BYTES = 8 * 2 ** 20;

export interface ArchiveHistory {
  readonly id: string;
  readonly buffer: LogBuffer;
  /** The end of the objects that were put. */
  stored: Position | undefined;
  hasHadSnapshot: boolean;
  /** When the store last had every write, by the monotonic clock. */
  completeAtMs?: number | undefined;
  /** The end of the log at the first interruption since this was last cleared. */
  interruptedIdx?: number | undefined;
  /** Set to have the open object closed after the next request to the leader, which clears it. */
  isCloseWanted?: boolean;
  /** Set to end the history. */
  endCause?: GapCause | undefined;
}

export class LogCopier {
  history: ArchiveHistory | undefined;
  /** Both clocks at the leader's last answer. */
  reading: Reading | undefined;
  fetchedBytes = 0;
  /** Every write that was acknowledged before this time of the monotonic clock has been fetched. */
  caughtUpAtMs: number | undefined;
  /** Whether the cluster has been found to lack no archived entry, as far as that can be known. */
  isChecked = false;
  readonly #context: Context;
  readonly #clock: HostClock;
  /** The `connectionCount` at which the cluster's log was last known to continue the history. */
  #provenCount: number | undefined;
  /** These three are readings of the monotonic clock. */
  #leaderAskedAtMs: number | undefined;
  #closedAtMs = -Infinity;
  #writtenAtMs: number;

  constructor(context: Context) {
    this.#context = context;
    this.#clock = new HostClock(context.host);
    this.#writtenAtMs = context.host.nowMs();
  }

  /** Continues the store's last history if its last entries are intact. */
  *resume(): Task {
    const { catalog } = this.#context;
    const id = historiesOf(catalog.contents).at(-1);
    if (id === undefined) return;
    const logs = catalog.contents.logs.filter(({ history }) => history === id).sort(byEnd);
    const snapshot = catalog.contents.snapshots.findLast(({ history }) => history === id);
    let end = positionAt(0);
    // Only format 1 needs more than one file to find an entry with a time.
    const maxCount = id === FORMAT_1_HISTORY ? logs.length : Math.min(1, logs.length);
    for (let count = 1; count <= maxCount && end.anchorIdx === 0; count++) {
      for (const log of logs.slice(-count)) {
        const reached = yield* scanLog(catalog, log, () => false, end);
        if (reached === undefined) {
          yield* this.resume();
          return;
        }
        end = reached;
      }
    }
    // The last entry may be a held stamp, and be followed by objects without entries.
    const last = logFor(catalog.contents, { history: id, idx: end.idx - 1 });
    if (last !== undefined && end.anchorIdx === end.idx - 1)
      end.beforeHeld ??= (yield* scanLog(catalog, last, () => false))?.beforeHeld;
    const isComparable = end.idx >= (snapshot?.idx ?? 1);
    if (!isComparable) end = positionAt(snapshot?.idx ?? 0, snapshot?.timeMs);
    this.history = {
      id,
      buffer: new LogBuffer(end),
      stored: end,
      hasHadSnapshot: snapshot !== undefined || logs.some(({ form }) => form !== 'early'),
      endCause: isComparable ? undefined : 'incomparable',
    };
    // The entries of a damaged object cannot be compared, and the cluster may have others by now.
    if (catalog.contents.unusable.some((lost) => lost.history === id && endOf(lost) > end.idx))
      this.history.endCause ??= 'damaged';
  }

  /**
   * Throws OMNIKV_ARCHIVE_DIFFERS if the cluster is proven to lack an archived entry, unless the user gives
   * those up. The next history would otherwise hide them from every restore of the latest state (Y71).
   */
  *requireContinuation(): Task {
    const { history } = this;
    if (history?.stored !== undefined) yield* this.#requireEntriesOf(history, history.stored);
    this.isChecked = true;
  }

  *#requireEntriesOf(history: ArchiveHistory, stored: Position): Task {
    const { catalog, onDivergence } = this.#context;
    // The name of a damaged or cold object still says how far the log had come.
    const lost = catalog.contents.unusable.filter((object) => object.history === history.id);
    const end = {
      history: history.id,
      idx: lost.reduce((max, object) => Math.max(max, endOf(object)), stored.idx),
      timeMs: stored.entryMs || stored.timeMs,
    };
    const { decidedIdx } = yield* this.#read(Number.MAX_SAFE_INTEGER);
    const lackedIdx =
      decidedIdx < end.idx ? decidedIdx + 1 : yield* this.#findLackedIdx(history.id, stored);
    if (lackedIdx === undefined) return;
    const divergence = yield* measureDivergence(catalog, end, decidedIdx, (tail) =>
      this.#isLacking(tail, lackedIdx),
    );
    if (onDivergence === undefined) throw archiveDiffers(catalog.store.location, divergence);
    history.endCause ??= 'differs';
    onDivergence(divergence);
  }

  /** Returns the index of an archived tail that differs from the cluster's log, if the nodes can show one. */
  *#findLackedIdx(id: string, stored: Position): Task<number | undefined> {
    const { catalog, cluster } = this.#context;
    const cause = yield* this.#compareTail(stored);
    if (cause !== 'compacted') return cause === 'differs' ? stored.idx : undefined;
    // At their bound, the nodes keep the entries after the last report that they know (Y2). The log of
    // an older copy parts from the archive soon after that index.
    const { keepFromIdx = stored.idx } = (cluster.recall && (yield* cluster.recall())) ?? {};
    const logs = catalog.contents.logs
      .filter(({ history, endIdx }) => history === id && endIdx > keepFromIdx)
      .flatMap((log) => partsOf(log))
      .filter(({ firstIdx, endIdx }) => firstIdx > keepFromIdx && firstIdx < endIdx);
    for (const log of logs) {
      const start = yield* scanLog(catalog, log, () => true);
      const found = start && (yield* this.#compareTail(start));
      if (found === 'differs') return log.firstIdx;
      if (found === 'compacted') break;
    }
    return undefined;
  }

  /** The cluster is known to lack every tail from `lackedIdx` on. */
  *#isLacking(tail: Tail, lackedIdx: number): Task<boolean> {
    return tail.idx >= lackedIdx || (yield* this.#compareTail(tail)) === 'differs';
  }

  /** Asks the cluster once. Returns true if more should be fetched without a pause. */
  *fetch(): Task<boolean> {
    const { history } = this;
    if (history === undefined || history.endCause !== undefined) {
      yield* this.#beginHistory();
      return true;
    }
    const { buffer, isCloseWanted = false } = history;
    // While the store accepts nothing, the nodes keep the entries, and pruning needs their time.
    if (buffer.closed.length > 0) {
      yield* this.#read(Number.MAX_SAFE_INTEGER);
      return false;
    }
    const askedAtMs = this.#context.host.nowMs();
    const fromIdx = buffer.end.idx;
    const page = yield* this.#read(fromIdx);
    if (page.connectionCount !== this.#provenCount || page.decidedIdx < buffer.end.idx) {
      history.interruptedIdx ??= buffer.end.idx;
      this.#end(history, yield* this.#compare(history, page));
      return true;
    }
    if (page.entries.length === 0 && buffer.end.idx < page.decidedIdx) {
      this.#end(history, 'compacted');
      return true;
    }
    const isNext = this.history === history && buffer.end.idx === fromIdx;
    assertRule(isNext, 'Y6', 'the timeline has changed while its next entries were fetched');
    this.#addSteps();
    buffer.add(page.entries, this.reading!);
    for (const entry of page.entries) this.fetchedBytes += entry.length;
    // The later pages of a backlog repeat the end that the leader named for its first page (Y65).
    if (buffer.end.idx >= page.decidedIdx) this.caughtUpAtMs = this.#leaderAskedAtMs;
    if (isCloseWanted || this.#isCloseDue(buffer, askedAtMs)) {
      if (buffer.hasWrites) this.#writtenAtMs = askedAtMs;
      this.#closedAtMs = askedAtMs;
      buffer.close();
    }
    if (isCloseWanted) history.isCloseWanted = false;
    return buffer.end.idx < page.decidedIdx;
  }

  /** Puts the closed objects. */
  *store(): Task {
    const { history } = this;
    if (history === undefined) return;
    const { catalog, cluster } = this.#context;
    const { closed } = history.buffer;
    while (closed.length > 0) {
      const { start, end, blocks } = closed[0]!;
      const isNext = start.idx === (history.stored ?? start).idx;
      assertRule(isNext, 'Y6', 'a log object does not continue the stored ones');
      const name = nameOf({
        kind: 'log',
        history: history.id,
        firstIdx: start.idx,
        endIdx: end.idx,
        era: start.era,
        fromMs: start.timeMs,
        toMs: end.timeMs,
        form: history.hasHadSnapshot ? 'plain' : 'early',
      });
      if (!catalog.has(name)) {
        yield* catalog.put(name, function* (write) {
          yield* write(encodeFirst(LOG_HEAD, { clusterId: cluster.clusterId, start }));
          for (const block of blocks) yield* write(block);
        });
      }
      history.stored = end;
      closed.shift();
    }
    if (!history.buffer.hasWrites) history.completeAtMs = this.caughtUpAtMs;
  }

  /** Closes the open object unless it adds nothing. */
  close(): void {
    this.#addSteps();
    if (this.history?.buffer.isEmpty === false) this.history.buffer.close();
  }

  #addSteps(): void {
    const { history } = this;
    if (history === undefined || history.endCause !== undefined) return;
    for (const step of this.#clock.steps.splice(0)) history.buffer.addStep(step);
  }

  /** After the last write the pauses double, so the times just after it can soon be restored. */
  #isCloseDue(buffer: LogBuffer, nowMs: number): boolean {
    const { intervalMs, pace, maxBytes } = this.#context;
    if (buffer.sizeBytes >= Math.min(MAX_OBJECT_BYTES, Math.max(maxBytes / 16, 2 ** 16)))
      return true;
    const quietMs = buffer.hasWrites
      ? 0
      : Math.min(this.#closedAtMs - this.#writtenAtMs, pace.quietMs);
    return !buffer.isEmpty && nowMs - this.#closedAtMs >= Math.max(intervalMs, quietMs);
  }

  #end(history: ArchiveHistory, cause: GapCause | undefined): void {
    history.endCause ??= cause;
    if (cause !== undefined) this.close();
  }

  /** Returns why the history cannot be continued, if that is certain. */
  *#compare({ id, buffer }: ArchiveHistory, page: LogPage): Task<GapCause | undefined> {
    const { end } = buffer;
    if (page.decidedIdx < end.idx) return 'differs';
    if (end.anchorIdx > 0) {
      const cause = yield* this.#compareTail(end);
      if (cause !== undefined) return cause;
    } else {
      // Format 1 stored nothing from before its first snapshot, which has the time of the last entry.
      const theirs = id === FORMAT_1_HISTORY ? yield* this.#findTail(end.idx) : undefined;
      const snapshot = this.#context.catalog.contents.snapshots.at(-1);
      if (theirs === undefined || theirs.timeMs !== snapshot?.timeMs) return 'incomparable';
    }
    // If the connection has changed again meanwhile, the next page causes another comparison.
    this.#provenCount = page.connectionCount;
    this.isChecked = true;
    return undefined;
  }

  /** The cluster must have decided the entries up to the tail. */
  *#compareTail(end: Tail & Pick<Position, 'beforeHeld'>): Task<GapCause | undefined> {
    if (end.anchorIdx === 0) return 'incomparable';
    for (const ours of end.beforeHeld === undefined ? [end] : [end.beforeHeld, end]) {
      const theirs = yield* this.#readTail(ours.anchorIdx, ours.idx);
      if (theirs === undefined) return 'compacted';
      if (!isSameLog(theirs, ours)) return 'differs';
    }
    return undefined;
  }

  *#beginHistory(): Task {
    const { catalog, host, onEvent } = this.#context;
    const { decidedIdx, wallMs, connectionCount } = yield* this.#read(Number.MAX_SAFE_INTEGER);
    const reading = this.reading!;
    // The earlier times of this log may have belonged to another history.
    const start = { ...(yield* this.#findTail(decidedIdx)), timeMs: wallMs, entryMs: 0 };
    passReading(start, reading);
    // This follows the reads above, because the nodes may get other disks between any two requests.
    yield* this.requireContinuation();
    const old = this.history;
    const { timeMs: lastMs = 0, peakMs = 0 } = old?.buffer.end ?? {};
    start.peakMs = lastMs > wallMs + CLOCK_TOLERANCE_MS ? lastMs : peakMs;
    const known = [
      ...historiesOf(catalog.contents),
      ...(old?.stored === undefined ? [] : [old.id]),
    ];
    const id = historyAfter(known.sort().at(-1), host.randomId());
    this.history = { id, buffer: new LogBuffer(start), stored: undefined, hasHadSnapshot: false };
    this.history.buffer.close();
    this.#provenCount = connectionCount;
    this.caughtUpAtMs = undefined;
    this.#writtenAtMs = host.nowMs();
    if (old?.stored === undefined) return;
    const { idx: fromIdx, timeMs: sinceMs } = old.stored;
    onEvent({
      kind: 'gap',
      fromIdx,
      toIdx: decidedIdx,
      sinceMs,
      history: numberOf(id),
      cause: old.endCause!,
    });
  }

  /** Reads back from `endIdx` to an entry with a time, as far as the cluster has its log. */
  *#findTail(endIdx: number): Task<Position> {
    for (let count = 1; ; count *= 2) {
      const fromIdx = Math.max(0, endIdx - count);
      const tail = yield* this.#readTail(fromIdx, endIdx);
      if (tail === undefined) {
        const { compactedIdx } = yield* this.#read(fromIdx);
        return (
          (yield* this.#readTail(Math.min(compactedIdx, endIdx), endIdx)) ?? positionAt(endIdx)
        );
      }
      if (tail.anchorIdx > 0 || fromIdx === 0) return tail;
    }
  }

  /** Returns the position after those entries of the cluster, or undefined if it lacks one. */
  *#readTail(fromIdx: number, endIdx: number): Task<Position | undefined> {
    const position = positionAt(fromIdx);
    while (position.idx < endIdx) {
      const { entries } = yield* this.#read(position.idx);
      if (entries.length === 0) return undefined;
      for (const entry of entries.slice(0, endIdx - position.idx)) pass(position, entry);
    }
    return position;
  }

  *#read(fromIdx: number): Task<LogPage> {
    const askedAtMs = this.#context.host.nowMs();
    const asked = this.#clock.read();
    const page = yield* this.#context.cluster.readLog(fromIdx);
    if (page.isContinued === true) return page;
    this.#leaderAskedAtMs = askedAtMs;
    const { wallMs: answeredMs, uptimeMs } = this.#clock.read();
    // A step of the wall clock during the request must not widen the interval.
    const askedMs = Math.max(0, answeredMs - (uptimeMs - asked.uptimeMs));
    this.reading = { idx: page.decidedIdx, leaderMs: page.wallMs, askedMs, answeredMs };
    return page;
  }
}
