/**
 * The `watch` requests on one node, and its history of recent changes.
 *
 * A new request is "due" until it joins a pass over the history. If the pass finds changes for it,
 * the request is "ready" until they are sent. Otherwise it is "parked" until one of its keys changes,
 * which makes it due again.
 */

import { WATCH_RESPONSE_BYTES } from '../../../base/limits.ts';
import type { Removal } from '../../../store/kv/model/change.ts';
import type { StoredValue } from '../../../store/kv/model/paged-string.ts';
import type { TableDifference } from '../../../store/kv/table/table-difference.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import { hasWaitEnded, refuse, type LongPoll, type Refusal } from '../requests/request.ts';
import { ChangeBacklog } from './change-backlog.ts';
import { ChangeHistory, type ChangeRecord, type ChangeHistorySizes } from './change-history.ts';
import { ChangeHistoryPass, type Cursor, type PassHandlers } from './history-pass.ts';
import { SelectorIndex } from './selector-index.ts';

/** One call of `answer` sends about this much before the event loop gets control back (R8). */
const TURN_BYTES = 1_024 * 1_024;
/** The fixed cost of one response, which counts towards TURN_BYTES. */
const RESPONSE_COST_BYTES = 512;
const NO_CHANGES = new Uint8Array(0);

export interface WatchPoll extends LongPoll, Cursor {
  /** The cursor that the client has. `since` advances on this node without the client's knowledge. */
  readonly clientIdx: number;
}

interface Ready {
  readonly poll: WatchPoll;
  readonly records: readonly ChangeRecord[];
  readonly next: number;
}

interface WatchedState {
  readonly appliedIdx: number;
  readonly store: Pick<StateMachine['store'], 'wrongTypeOf'>;
}

export class WatchPolls {
  readonly #stateMachine: WatchedState;
  readonly #sizes: ChangeHistorySizes;
  #history: ChangeHistory;
  #due: WatchPoll[] = [];
  #pass: ChangeHistoryPass<WatchPoll> | undefined;
  readonly #ready: Ready[] = [];
  readonly #parked = new SelectorIndex<WatchPoll[]>();
  readonly #backlog = new ChangeBacklog({
    put: (index, key, value) => this.#recordPut(index, key, value),
    delete: (index, key, removal) => this.#recordDelete(index, key, removal),
    removalOf: (key) => this.#removalOf(key),
    wake: (index, key) => this.#wakeMatches(index, key),
    needOf: (index) => {
      if (index >= this.#history.firstIdx) return 'changes';
      return this.#parked.isEmpty ? 'nothing' : 'keys';
    },
  });
  #count = 0;
  /** The index of the change that is being recorded. */
  #changeIdx = 0;
  /** The time of the current call of `answer`. */
  #nowMs = 0;
  #progressAtBytes = 0;
  #snapshotIdx = 0;

  constructor(stateMachine: WatchedState, sizes: ChangeHistorySizes) {
    this.#stateMachine = stateMachine;
    this.#sizes = sizes;
    this.#history = new ChangeHistory(stateMachine.appliedIdx, sizes);
  }

  get count(): number {
    return this.#count;
  }

  /** Whether `answer` has work left. */
  get hasDue(): boolean {
    if (!this.#backlog.isEmpty) return true;
    return this.#due.length + this.#ready.length > 0 || this.#pass !== undefined;
  }

  submit(poll: WatchPoll): void {
    this.#count += 1;
    this.#due.push(poll);
  }

  /** See `ChangeBacklog.heldBytes`. */
  get heldBytes(): number {
    return this.#backlog.heldBytes;
  }

  onPut(index: number, key: string, value: StoredValue): void {
    if (this.#backlog.isEmpty) this.#recordPut(index, key, value);
    else this.#backlog.addChange(index, key, value);
  }

  onDelete(index: number, key: string, isExpired: boolean): void {
    const removal = isExpired ? 'expiry' : this.#removalOf(key);
    if (this.#backlog.isEmpty) this.#recordDelete(index, key, removal);
    else this.#backlog.addChange(index, key, removal);
  }

  /** A key that has moved to the Redis data still exists, so no watch may report it as deleted (W11). */
  #removalOf(key: string): Removal {
    return this.#stateMachine.store.wrongTypeOf(key) === undefined ? 'delete' : 'displacement';
  }

  onTableReplaced(difference: TableDifference): void {
    this.#backlog.addTable(difference);
  }

  /** Records the whole backlog at once, if a request waits for it. */
  catchUp(): void {
    if (this.#count > 0) this.#backlog.record(Infinity);
  }

  #recordPut(index: number, key: string, value: StoredValue): void {
    this.#history.put(index, key, value);
    if (!this.#parked.isEmpty) this.#wakeMatches(index, key);
  }

  #recordDelete(index: number, key: string, removal: Removal): void {
    this.#history.delete(index, key, removal);
    if (!this.#parked.isEmpty) this.#wakeMatches(index, key);
  }

  /** The history begins anew at the snapshot, so every request is examined again (W6). */
  onLoaded(appliedIdx: number): void {
    this.#backlog.clear();
    this.#history = new ChangeHistory(appliedIdx, this.#sizes);
    this.#progressAtBytes = 0;
    this.#due = this.#takeAll();
  }

  /** Reads a slice of the history, and sends a slice of the responses. */
  answer(nowMs: number, snapshotIdx = 0): void {
    this.#backlog.record(this.#sizes.responseBytes ?? WATCH_RESPONSE_BYTES);
    // A cursor would pass the changes that the history still lacks (W10).
    if (!this.#backlog.isEmpty) return;
    // After a restart, the history begins at the snapshot. A quiet watch gets a cursor that is not
    // below it as soon as the snapshot is started, because the node may crash at any time (W5).
    if (snapshotIdx > this.#snapshotIdx) {
      this.#snapshotIdx = snapshotIdx;
      this.reportProgressBelow(snapshotIdx);
    }
    // A quiet watch gets a newer cursor (the `next` index of a response) long before its old one
    // drops out of the history (W5).
    if (this.#history.writtenBytes - this.#progressAtBytes >= this.#sizes.changeBytes / 4) {
      this.#progressAtBytes = this.#history.writtenBytes;
      this.reportProgress(Infinity);
    }
    if (!this.hasDue) return;
    this.#nowMs = nowMs;
    if (this.#ready.length === 0) {
      const pass =
        this.#pass ?? new ChangeHistoryPass(this.#history, this.#due.splice(0), this.#onPass);
      pass.advance(this.#stateMachine.appliedIdx);
      this.#pass = pass.isDone ? undefined : pass;
    }
    let done = 0;
    for (let costBytes = 0; done < this.#ready.length && costBytes < TURN_BYTES; done++) {
      costBytes += RESPONSE_COST_BYTES + this.#sendChanges(this.#ready[done]!);
    }
    this.#ready.splice(0, done);
  }

  /** Sends a newer cursor to the parked requests whose wait ends by `untilMs`. */
  reportProgress(untilMs: number): void {
    this.#reportProgressTo((poll) => hasWaitEnded(poll, untilMs));
  }

  /** Sends a newer cursor to the parked requests whose client has one below `index`. */
  reportProgressBelow(index: number): void {
    this.#reportProgressTo(({ clientIdx }) => clientIdx < index);
  }

  #reportProgressTo(isChosen: (poll: WatchPoll) => boolean): void {
    if (!this.#backlog.isEmpty) return;
    const { appliedIdx } = this.#stateMachine;
    for (const polls of this.#parked.values()) {
      if (!polls.some(isChosen)) continue;
      for (const poll of this.#unpark(polls, isChosen)) {
        this.#reply(poll, NO_CHANGES, Math.max(poll.since, appliedIdx));
      }
    }
  }

  rejectAll(refusal: Refusal): void {
    this.#count = 0;
    for (const poll of this.#takeAll()) refuse(poll, refusal);
  }

  #takeAll(): WatchPoll[] {
    const inPass = this.#pass?.remaining ?? [];
    this.#pass = undefined;
    const ready = this.#ready.splice(0).map(({ poll }) => poll);
    const parked = this.#parked.values().flatMap((polls) => this.#unpark(polls, () => true));
    return [...ready, ...inPass, ...this.#due.splice(0), ...parked];
  }

  #wakeMatches(index: number, key: string): void {
    this.#changeIdx = index;
    this.#parked.forEachMatch(key, this.#wake);
  }

  /**
   * A watch whose client last asked a node that is further ahead ignores changes that it has
   * already seen.
   */
  readonly #wake = (polls: WatchPoll[]): void => {
    const index = this.#changeIdx;
    for (const poll of this.#unpark(polls, ({ since }) => since <= index)) {
      poll.since = index;
      this.#due.push(poll);
    }
  };

  /** Removes and returns some of the parked requests of one selector. */
  #unpark(polls: WatchPoll[], isTaken: (poll: WatchPoll) => boolean): readonly WatchPoll[] {
    const { selector } = polls[0]!;
    const taken: WatchPoll[] = [];
    for (const poll of polls.splice(0)) (isTaken(poll) ? taken : polls).push(poll);
    if (polls.length === 0) this.#parked.delete(selector);
    return taken;
  }

  readonly #onPass: PassHandlers<WatchPoll> = {
    changed: (poll, records, next) => void this.#ready.push({ poll, records, next }),
    caughtUp: (poll) => {
      const parked = this.#parked.get(poll.selector);
      const isStale = poll.clientIdx < this.#snapshotIdx;
      if (isStale || hasWaitEnded(poll, this.#nowMs)) this.#reply(poll, NO_CHANGES, poll.since);
      else if (parked === undefined) this.#parked.add(poll.selector, [poll]);
      else parked.push(poll);
    },
    gone: (poll) => this.#rejectAsGone(poll),
  };

  /** Returns the size of the response. */
  #sendChanges({ poll, records, next }: Ready): number {
    const { since } = poll;
    const changes = this.#history.encode(records, since);
    if (changes !== undefined) {
      this.#reply(poll, changes, next);
      return changes.length;
    }
    // Only the last entry can be too large for a response (W2). The watch still gets the others.
    const lastIdx = records.at(-1)!.index;
    const earlier = records.filter(({ index }) => index >= since && index < lastIdx);
    const rest = earlier.length === 0 ? undefined : this.#history.encode(earlier, since);
    if (rest === undefined) this.#rejectAsGone(poll);
    else this.#reply(poll, rest, lastIdx);
    return rest?.length ?? 0;
  }

  #reply(poll: WatchPoll, changes: Uint8Array, next: number): void {
    this.#count -= 1;
    poll.sink.reply(poll.requestId, { kind: 'changes', changes, next });
  }

  #rejectAsGone(poll: WatchPoll): void {
    this.#count -= 1;
    const message = `this node no longer has the changes since index ${poll.since}`;
    refuse(poll, { code: 'OMNIKV_HISTORY_GONE', message, leader: 0 });
  }
}
