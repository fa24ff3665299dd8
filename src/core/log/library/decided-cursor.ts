/** Hands each decided entry to the program once, and keeps its snapshots in step with them. */

import { OmnikvError } from '../../base/errors.ts';
import type { LogIndex } from '../omnipaxos/model/ballot.ts';
import type { StopSign, StopSigns } from '../omnipaxos/model/stop-sign.ts';
import type { AutoSnapshots } from './named/auto-snapshots.ts';
import type { ServerContext } from './named/server-context.ts';

/** An item of `takeDecided`. Once you have applied it, your state covers the log below `nextIdx`. */
export type Decided<T> = { readonly nextIdx: LogIndex } & (
  | { readonly kind: 'entry'; readonly idx: LogIndex; readonly entry: T }
  /** A change of members. A superseded one has no effect, so ask `getConfiguration()` for the members. */
  | { readonly kind: 'stopSign'; readonly idx: LogIndex; readonly stopSign: StopSign }
  /** Your `restore` has just replaced your state. */
  | { readonly kind: 'snapshot' }
  /** Entries are gone, and nothing replaces them. Only `acceptsGaps` yields this item. */
  | { readonly kind: 'trimmed' }
);

/** The options of `takeDecided`. */
export interface TakeOptions {
  /**
   * Skips the entries below this index, because your state has them already. It never goes back.
   * If it proves to be beyond the log, `takeDecided` throws OMNIKV_DATA_MISSING.
   */
  readonly fromIdx?: LogIndex | undefined;
  /** Yields a `trimmed` item for entries that are gone, instead of throwing. */
  readonly acceptsGaps?: boolean | undefined;
}

const PAGE_BYTES = 64 * 1024;
/** This is short, because the evidence ends once new entries have filled the gap. */
const AHEAD_TIMEOUTS = 2;

export class DecidedCursor<T> {
  readonly #context: ServerContext<T>;
  readonly #server: ServerContext<T>['server'];
  readonly #stopSigns: StopSigns<T>;
  readonly #snapshots: AutoSnapshots<T> | undefined;
  #idx: LogIndex = 0;
  /** The index after the last entry that was yielded. */
  #yieldedIdx: LogIndex = 0;
  /** The index before `fromIdx` moved it beyond the log. */
  #idxInLog: LogIndex = 0;
  #ahead: { readonly idx: LogIndex; readonly sinceTick: number } | undefined;
  /** A `fromIdx` that has proved to be beyond the log. New entries do not make it right. */
  #rejectedIdx: LogIndex | undefined;
  #isUsed = false;
  #isOpen = false;
  /** Whether the next call throws, even without that `fromIdx`. */
  #isRejectionDue = false;

  constructor(context: ServerContext<T>, snapshots?: AutoSnapshots<T>) {
    this.#context = context;
    this.#server = context.server;
    this.#stopSigns = context.stopSigns;
    this.#snapshots = snapshots;
  }

  /**
   * Notices a `fromIdx` beyond the log (Z23). The program's state may be ahead of a server that is catching
   * up. It may also stay just ahead if other servers write to it too, but its index then moves.
   */
  tick(): void {
    const { server, nowTicks, timeoutTicks } = this.#context;
    const idx = this.#idx;
    if (
      idx <= server.getAcceptedIdx() ||
      !server.isSynchronised ||
      !server.status().election.isHappy
    ) {
      this.#ahead = undefined;
      return;
    }
    if (this.#ahead?.idx !== idx) this.#ahead = { idx, sinceTick: nowTicks() };
    const waitedTicks = nowTicks() - this.#ahead.sinceTick;
    if (waitedTicks < AHEAD_TIMEOUTS * timeoutTicks + server.roundTripTicks) return;
    this.#rejectedIdx = idx;
    this.#idx = this.#idxInLog;
    this.#isRejectionDue = true;
  }

  /** The number of entries that the program has read. Without `take`, it may have read all. */
  get readIdx(): LogIndex {
    return Math.min(this.#isUsed ? this.#idx : Infinity, this.#server.getDecidedIdx());
  }

  *take({ fromIdx = 0, acceptsGaps = false }: TakeOptions): Generator<Decided<T>, void, undefined> {
    if (this.#isOpen)
      throw new OmnikvError('OMNIKV_INVALID_INPUT', 'another loop over takeDecided has not ended');
    this.#isUsed = true;
    this.#isOpen = true;
    try {
      this.#skipTo(fromIdx);
      // A program may collect all items before it applies them, so its state is known to match the
      // cursor only before the first item (Z11).
      this.#snapshots?.saveIfDue(this.#snapshots.appliedIdx(this.#idx));
      // The program may also await in its loop, so the log can change at every yield.
      const endIdx = this.#server.getDecidedIdx();
      while (this.#idx < endIdx) {
        const compactedIdx = this.#server.getCompactedIdx();
        if (this.#snapshots?.isAheadOf(this.#idx) === true) {
          // The entries in the program's queue would otherwise be applied to the restored state.
          if (this.#snapshots.appliedIdx(this.#idx) < this.#yieldedIdx) return;
          const nextIdx = this.#snapshots.restore();
          if (nextIdx === undefined) return;
          this.#idx = nextIdx;
          yield { kind: 'snapshot', nextIdx };
        } else if (this.#idx < compactedIdx) {
          if (!acceptsGaps) throw gapError(this.#idx, compactedIdx);
          this.#idx = compactedIdx;
          yield { kind: 'trimmed', nextIdx: compactedIdx };
        } else {
          for (const entry of this.#server.readDecided(this.#idx, PAGE_BYTES))
            yield this.#advance(entry);
        }
      }
    } finally {
      this.#isOpen = false;
    }
  }

  #skipTo(fromIdx: LogIndex): void {
    const isBeyond = fromIdx > this.#server.getAcceptedIdx();
    if (isBeyond && this.#hasWholeLog()) this.#rejectedIdx = fromIdx;
    if (
      this.#rejectedIdx !== undefined &&
      (this.#isRejectionDue || fromIdx === this.#rejectedIdx)
    ) {
      this.#isRejectionDue = false;
      throw beyondLogError(this.#rejectedIdx);
    }
    if (this.#idx <= this.#server.getDecidedIdx()) this.#idxInLog = this.#idx;
    this.#idx = Math.max(this.#idx, fromIdx);
  }

  /** No other server can have decided more than the only member has, or than a blank first member (Z17). */
  #hasWholeLog(): boolean {
    const { server, pid } = this.#context;
    const members = server.getConfiguration()?.members;
    if (members?.includes(pid) !== true) return false;
    return members.length === 1 || server.isBlank;
  }

  #advance(entry: T): Decided<T> {
    const stopSign = this.#stopSigns.of(entry);
    const idx = this.#idx;
    const nextIdx = idx + 1;
    this.#idx = nextIdx;
    if (stopSign !== undefined) return { kind: 'stopSign', idx, nextIdx, stopSign };
    this.#yieldedIdx = nextIdx;
    return { kind: 'entry', idx, nextIdx, entry };
  }
}

function beyondLogError(fromIdx: LogIndex): OmnikvError {
  const message = `the fromIdx ${fromIdx} is beyond the end of the log, so takeDecided would skip all new entries below that index`;
  return new OmnikvError('OMNIKV_DATA_MISSING', message, {
    suggestions: [
      'Your state may belong to another log, or to one that was created anew. Start the server on the matching storage.',
      'If that log is lost, reset your state and its index.',
    ],
  });
}

function gapError(fromIdx: LogIndex, toIdx: LogIndex): OmnikvError {
  const message = `the entries ${fromIdx} to ${toIdx - 1} were trimmed or compacted, so takeDecided cannot yield them`;
  return new OmnikvError('OMNIKV_HISTORY_GONE', message, {
    suggestions: [
      'If your state has them already, pass its index: takeDecided({ fromIdx }).',
      'If you do not need them, call takeDecided({ acceptsGaps: true }).',
      'If a snapshot has replaced them, build the server with the option snapshots.',
    ],
  });
}
