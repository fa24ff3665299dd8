/**
 * One watch, as a sequence of long polls. Each poll continues at the cursor that the last one
 * returned, which is the next log index to report (W1, W3).
 *
 * A watch with `isFromState` first reports the existing keys. It alternates pages of the state with
 * changes. Invariant: the events so far describe the keys up to `#boundary` exactly as they were at
 * `#cursor`. Each page is read at some index. Before it is delivered, the keys of earlier pages are
 * brought up to that index.
 */

import { jittered } from '../../base/backoff.ts';
import { compareKeys } from '../../base/codec/utf8.ts';
import { OmnikvError } from '../../base/errors.ts';
import { decodeChanges, type KeyChange, type KeySelector } from '../../store/kv/model/change.ts';
import type { Value } from '../../store/kv/model/value.ts';
import { MAX_LONG_POLL_MS } from '../../base/limits.ts';
import type { ScanItem } from '../../store/wire/client-messages.ts';
import type { AnswerTo } from '../../store/wire/requests.ts';
import type { Sender } from '../client.ts';
import { Cancellation } from '../dispatch/cancellation.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import type { Settle } from '../exchanges/exchange.ts';
import type { Change, StateChange } from '../options.ts';
import { Alarm } from './alarm.ts';
import { persistent, persistentPoll } from './persistent.ts';
import type { ReadIndex } from './read-index.ts';
import type { SharedPoll, SharedPolls } from './shared-polls.ts';

const PAGE_KEYS = 2_000;
/**
 * Without this limit, a consumer that is slower than the history's retention would restart forever.
 */
const MAX_RESETS = 3;
/** The pause before a node that has not reached an index yet is asked again. */
const LAG_PAUSE_MS = 10;
/**
 * The `next` of an event before `synced`. An `isFromState` watch that resumes there starts over.
 */
const NO_CURSOR = 0;

export interface WatchRequest {
  readonly selector: KeySelector;
  readonly since: number | undefined;
  readonly isFromState: boolean;
}

export type WatchEvent = StateChange<Value>;

export interface WatchHandlers {
  /** The starting point is fixed: the watch will report every write that begins from now on. */
  started(): void;
  /** Delivers at least one event. The stream sends no further request until `resume` is called. */
  events(events: readonly WatchEvent[]): void;
  /** The last callback. `error` is undefined if the stream was stopped on purpose. */
  ended(error: OmnikvError | undefined): void;
}

export interface WatchContext {
  readonly sender: Sender;
  readonly ports: ClientPorts;
  readonly readIndex: ReadIndex;
  readonly sharedPolls: SharedPolls;
}

interface Page {
  readonly items: readonly ScanItem[];
  readonly appliedIdx: number;
  readonly hasMore: boolean;
}

export class WatchStream {
  readonly #context: WatchContext;
  readonly #request: WatchRequest;
  readonly #handlers: WatchHandlers;
  readonly #cancellation = new Cancellation();
  readonly #lagPause: Alarm;
  #cursor = 0;
  #isSynced = true;
  /**
   * The last key of the state that was delivered. Undefined if the consumer has all keys or none.
   */
  #boundary: string | undefined;
  /** The page that waits for the cursor to reach its index. */
  #page: Page | undefined;
  /** The last shared poll, which may have been answered. */
  #sharedPoll: SharedPoll | undefined;
  /** Ends the stream once the consumer has taken the events that precede this error. */
  #failure: OmnikvError | undefined;
  #resetCount = 0;
  #isPaused = false;
  #isEnded = false;

  constructor(context: WatchContext, request: WatchRequest, handlers: WatchHandlers) {
    this.#context = context;
    this.#request = request;
    this.#handlers = handlers;
    this.#lagPause = new Alarm(context.ports, () => this.#step());
  }

  start(): void {
    this.#context.readIndex.read(this.#indexReader);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#step();
  }

  stop(error?: OmnikvError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#lagPause.clear();
    this.#context.readIndex.cancel(this.#indexReader);
    this.#sharedPoll?.leave(this.#changesReader);
    this.#cancellation.abort();
    this.#handlers.ended(error);
  }

  readonly #indexReader = this.#settle((readIdx: number) => {
    const { since, isFromState } = this.#request;
    const hasState = since !== undefined && since !== NO_CURSOR && since <= readIdx;
    if (!isFromState && since !== undefined && since > readIdx) {
      // Such a cursor comes from another cluster. Waiting for it would skip changes silently.
      const message = `index ${since} is beyond the end of this cluster's log, which is at ${readIdx}`;
      this.stop(new OmnikvError('OMNIKV_HISTORY_GONE', message));
      return;
    }
    this.#cursor = since ?? readIdx;
    this.#isSynced = !isFromState;
    this.#handlers.started();
    if (isFromState && !hasState) this.#reset();
    else {
      // A consumer that has the state at `since` only needs the changes up to the present.
      if (isFromState) this.#page = { items: [], appliedIdx: readIdx, hasMore: false };
      this.#step();
    }
  });

  readonly #changesReader = this.#settle((response: AnswerTo<'watch'>) =>
    this.#onChanges(response),
  );

  #step(): void {
    if (this.#isEnded) return;
    const page = this.#page;
    if (this.#failure !== undefined) this.stop(this.#failure);
    else if (this.#isSynced) {
      // The jitter keeps the polls of many quiet watches from returning at the same moment.
      this.#poll(Math.floor(jittered(MAX_LONG_POLL_MS, this.#context.ports.random)));
    } else if (page === undefined) this.#readPage();
    else if (this.#cursor < page.appliedIdx) this.#poll(0);
    else this.#deliverPage(page);
  }

  #poll(waitMs: number): void {
    const { selector } = this.#request;
    const { sender, sharedPolls } = this.#context;
    const request = { kind: 'watch', selector, since: this.#cursor, waitMs } as const;
    const settle = this.#changesReader;
    // A poll that must not wait cannot join one that does.
    if (waitMs === 0) sender.send(request, persistentPoll(this.#cancellation, 0), settle);
    else this.#sharedPoll = sharedPolls.join(request, settle);
  }

  #onChanges({ changes, next }: AnswerTo<'watch'>): void {
    const decoded = decodeChanges(changes);
    if (!decoded.ok) {
      const message = `cannot decode the changes of a watch: ${decoded.error.reason}`;
      this.stop(new OmnikvError('OMNIKV_PROTOCOL', message));
      return;
    }
    const page = this.#page;
    if (page === undefined) {
      this.#cursor = next;
      this.#context.readIndex.findLeader();
      this.#deliverChanges(decoded.value);
    } else if (next === this.#cursor) this.#lagPause.setAfter(LAG_PAUSE_MS);
    else {
      this.#cursor = Math.min(next, page.appliedIdx);
      const boundary = this.#boundary;
      const due = decoded.value.filter(
        ({ index, key }) =>
          index < page.appliedIdx && (boundary === undefined || compareKeys(key, boundary) <= 0),
      );
      this.#deliverChanges(due);
    }
  }

  /** No event can express a displaced key, so the stream fails after the other changes of its entry (W11). */
  #deliverChanges(all: readonly KeyChange[]): void {
    const hasCursor = this.#boundary === undefined;
    const displaced = all.find(isDisplaced);
    let changes = all;
    if (displaced !== undefined) {
      const entry = all.filter(({ index }) => index === displaced.index);
      this.#failure = displacementError(entry.filter(isDisplaced), hasCursor);
      changes = all.filter((change) => change.index <= displaced.index && !isDisplaced(change));
    }
    // The displacement counts as the last change, so a watch that resumes before it fails too.
    const ordered = displaced === undefined ? changes : [...changes, displaced];
    this.#deliver(
      changes.map((change, at) =>
        eventOf(change, hasCursor ? cursorAfter(ordered, at) : NO_CURSOR),
      ),
    );
  }

  #readPage(scans = this.#request.selector.isPrefix): void {
    const { sender } = this.#context;
    const { key, isPrefix } = this.#request.selector;
    const options = persistent(this.#cancellation);
    const consistency = 'linearizable';
    const onPage = (page: Page): void => {
      if (this.#boundary === undefined) this.#cursor = page.appliedIdx;
      this.#page = page;
      this.#step();
    };
    if (scans) {
      const from = this.#boundary === undefined ? undefined : `${this.#boundary}\0`;
      const range = {
        prefix: key,
        from,
        to: isPrefix ? undefined : `${key}\0`,
        limit: PAGE_KEYS,
        isReverse: false,
        isKeysOnly: false,
      };
      sender.send({ kind: 'scan', range, consistency }, options, this.#settle(onPage));
      return;
    }
    const settle = this.#settle(({ found: [found], appliedIdx }: AnswerTo<'getMany'>) => {
      onPage({ items: found === undefined ? [] : [{ ...found, key }], appliedIdx, hasMore: false });
    });
    sender.send({ kind: 'getMany', keys: [key], consistency, omitsValues: false }, options, {
      resolve: (found) => settle.resolve(found),
      reject: (error) => {
        // The key holds a Redis collection, which a scan skips, as a watch must.
        if (error.code === 'OMNIKV_INVALID_KEY' && !this.#isEnded) this.#readPage(true);
        else settle.reject(error);
      },
    });
  }

  #deliverPage({ items, hasMore }: Page): void {
    const events = items.map(({ key, value, version }): WatchEvent => {
      return { type: 'put', key, value, version, next: NO_CURSOR };
    });
    this.#page = undefined;
    if (hasMore) this.#boundary = items.at(-1)?.key ?? this.#boundary;
    else {
      this.#boundary = undefined;
      this.#isSynced = true;
      this.#resetCount = 0;
      events.push({ type: 'synced', next: this.#cursor });
    }
    this.#deliver(events);
  }

  #reset(): void {
    this.#resetCount += 1;
    this.#isSynced = false;
    this.#boundary = undefined;
    this.#page = undefined;
    this.#deliver([{ type: 'reset' }]);
  }

  #deliver(events: readonly WatchEvent[]): void {
    if (events.length === 0) this.#step();
    else if (!this.#isEnded) {
      this.#isPaused = true;
      this.#handlers.events(events);
    }
  }

  #onError(error: OmnikvError): void {
    const { code } = error;
    if (code !== 'OMNIKV_HISTORY_GONE') this.stop(error);
    else if (!this.#request.isFromState) {
      this.stop(
        new OmnikvError(code, `no node has the changes since index ${this.#cursor} any more`),
      );
    } else if (this.#resetCount < MAX_RESETS) this.#reset();
    else {
      const message = `the keys changed faster than this watch read their state, ${MAX_RESETS} times in a row`;
      this.stop(new OmnikvError(code, message));
    }
  }

  #settle<T>(resolve: (result: T) => void): Settle<T> {
    return {
      resolve: (result) => {
        if (!this.#isEnded) resolve(result);
      },
      reject: (error) => {
        if (!this.#isEnded) this.#onError(error);
      },
    };
  }
}

function isDisplaced(change: KeyChange): boolean {
  return change.kind === 'delete' && change.isDisplaced === true;
}

function displacementError(displaced: readonly KeyChange[], hasCursor: boolean): OmnikvError {
  const { key, index } = displaced[0]!;
  const others = displaced.length > 1 ? ` (and ${displaced.length - 1} more)` : '';
  const message = `key ${JSON.stringify(key)}${others} became a Redis collection or a string above 1 MiB at index ${index}, which a watch cannot report`;
  const next = hasCursor
    ? `To continue without it, watch since index ${index + 1}. No other change is lost.`
    : 'To continue without it, start the watch again.';
  return new OmnikvError('OMNIKV_INVALID_KEY', message, { suggestions: [next] });
}

/** Only the last change of an entry moves the cursor past it, so that resuming loses none (W2). */
function cursorAfter(changes: readonly KeyChange[], at: number): number {
  const { index } = changes[at]!;
  return changes[at + 1]?.index === index ? index : index + 1;
}

function eventOf(change: KeyChange, next: number): Change<Value> {
  const { key, index: version } = change;
  return change.kind === 'put'
    ? { type: 'put', key, value: change.value, version, next }
    : { type: 'delete', key, isExpired: change.isExpired, version, next };
}
