/**
 * Tells gateways of published messages, and of changes that may wake their blocked clients (G16).
 *
 * Every node records the recent events, and a request carries its own cursor, so any node can answer
 * the next one, as for a watch (W3). A gateway that has missed changes of keys is told that all keys
 * may have changed. One that has missed messages gets an error, and disconnects its subscribers.
 */

import type { ByteString } from '../../codec/byte-string.js';
import { ByteWriter } from '../../codec/byte-writer.js';
import { writeEvent, type MoreMessages, type RedisEvent } from '../../keyspace/batch/events.js';
import { REDIS_DATABASES } from '../../kv/model/format-constants.js';
import type { Edit, Effect } from '../../kv/redis/effect.js';
import { mayWakeReaders } from '../../kv/redis/stream/edit.js';
import {
  LARGE_MESSAGE_HISTORY_MS,
  MAX_LONG_POLL_MS,
  MAX_REDIS_CHANGE_BYTES,
  MAX_REDIS_UNIT_BYTES,
  MAX_VALUE_BYTES,
  REDIS_KEY_HISTORY_BYTES,
  REDIS_MESSAGE_HISTORY_BYTES,
  WATCH_RESPONSE_BYTES,
} from '../../limits.js';
import type { RequestOf } from '../../wire/requests.js';
import {
  hasWaitEnded,
  refuse,
  type LongPoll,
  type Refusal,
  type Waiter,
} from '../requests/request.js';

export interface EventFeedOptions {
  readonly stateMachine: { readonly appliedIdx: number };
  /** The memory that the history may use beyond its usual size, for large messages. */
  readonly maxLargeBytes: () => number;
  /** The prefix of the credential, or undefined if it was revoked. */
  readonly prefixOf: (serial: number | undefined) => ByteString | undefined;
}

interface Poll extends LongPoll {
  readonly body: RequestOf<'redisEvents' | 'redisMessages'>;
  readonly serial: number | undefined;
  /** No event for this request is in an entry below this index. */
  since: number;
}

type MessageEvent = Extract<RedisEvent, { kind: 'message' }>;

/** The messages of any entry of feature level 4 fit one response, which older gateways need. */
const MAX_RESPONSE_BYTES = MAX_REDIS_UNIT_BYTES + 3 * WATCH_RESPONSE_BYTES;
const MAX_POLLS = 4_096;
/** The memory of an event besides its strings. */
const EVENT_BYTES = 96;

const TOO_MANY: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: `this node already serves ${MAX_POLLS} Redis gateways`,
  leader: 0,
};
const NOT_APPLIED: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'this node has not applied the entry with these messages yet',
  leader: 0,
};
const REVOKED: Refusal = {
  code: 'OMNIKV_NOT_ALLOWED',
  message: 'this credential was revoked',
  leader: 0,
};

export class EventFeed {
  readonly #options: EventFeedOptions;
  #keys!: EventLog<RedisEvent>;
  #messages!: EventLog<MessageEvent>;
  /** The last entry with messages, and their memory. */
  readonly #last = { index: -1, sizeBytes: 0 };
  /** Until when the history of messages stays larger than usual. Undefined until the next check. */
  #largeUntilMs: number | undefined;
  #polls: Poll[] = [];

  constructor(options: EventFeedOptions) {
    this.#options = options;
    this.restartAt(options.stateMachine.appliedIdx);
  }

  get count(): number {
    return this.#polls.length;
  }

  /** Forgets the events, because this node never applies the entries in a snapshot (W6). */
  restartAt(index: number): void {
    this.#keys = new EventLog(index, REDIS_KEY_HISTORY_BYTES);
    this.#messages = new EventLog(index, REDIS_MESSAGE_HISTORY_BYTES);
  }

  record(index: number, effect: Effect): void {
    if (effect.kind === 'publish') {
      const { channel, message } = effect;
      this.#addMessage({ kind: 'message', index, channel, message });
    } else if (effect.db >= REDIS_DATABASES) return;
    else if (effect.kind === 'clear' || effect.kind === 'swap') {
      this.#keys.add({ kind: 'database', index, db: effect.db });
      if (effect.kind === 'swap') this.#keys.add({ kind: 'database', index, db: effect.otherDb });
    } else if (effect.kind === 'edit' ? mayWake(effect.edit) : WAKING_EFFECTS.has(effect.kind)) {
      const { db, key } = effect;
      const { last } = this.#keys;
      const isRepeated =
        last?.kind === 'key' && last.index === index && last.key === key && last.db === db;
      if (!isRepeated) this.#keys.add({ kind: 'key', index, db, key });
    }
  }

  /** Shrinks the history again when subscribers have had the time to read large messages. */
  expire(nowMs: number): void {
    if (this.#messages.maxBytes === REDIS_MESSAGE_HISTORY_BYTES) return;
    this.#largeUntilMs ??= nowMs + LARGE_MESSAGE_HISTORY_MS;
    if (nowMs >= this.#largeUntilMs) this.#messages.resize(REDIS_MESSAGE_HISTORY_BYTES);
  }

  submit(waiter: Waiter, body: Poll['body'], serial: number | undefined): void {
    if (this.#polls.length >= MAX_POLLS) {
      refuse(waiter, TOO_MANY);
      return;
    }
    const { sink, requestId, arrivedAtMs, deadlineAtMs } = waiter;
    const [since, waitMs] =
      body.kind === 'redisEvents' ? [body.since, body.waitMs] : [body.index, Infinity];
    const endsAtMs = Math.min(arrivedAtMs + Math.min(waitMs, MAX_LONG_POLL_MS), deadlineAtMs);
    this.#polls.push({ sink, requestId, arrivedAtMs, deadlineAtMs, endsAtMs, body, serial, since });
  }

  /**
   * Answers the requests that have events or have waited long enough. After a restart the events
   * begin at `snapshotIdx`, so a request with an older cursor gets a newer one at once. The state must
   * not be loading.
   */
  answer(nowMs: number, snapshotIdx: number): void {
    if (this.#polls.length === 0) return;
    this.#polls = this.#polls.filter((poll) => {
      const isStale = poll.body.kind === 'redisEvents' && poll.body.since < snapshotIdx;
      return !this.#answer(poll, hasWaitEnded(poll, nowMs) || isStale);
    });
  }

  rejectAll(refusal: Refusal): void {
    for (const poll of this.#polls.splice(0)) refuse(poll, refusal);
  }

  /** The messages of a large command enlarge the history, so that they push out no others (G16). */
  #addMessage(event: MessageEvent): void {
    const last = this.#last;
    if (last.index !== event.index) Object.assign(last, { index: event.index, sizeBytes: 0 });
    last.sizeBytes += sizeOf(event);
    if (last.sizeBytes > MAX_VALUE_BYTES) {
      // The gateways must be able to read this entry, however many messages it has.
      const largeBytes = Math.max(
        last.sizeBytes,
        Math.min(MAX_REDIS_CHANGE_BYTES, this.#options.maxLargeBytes()),
      );
      const { maxBytes } = this.#messages;
      this.#messages.resize(
        Math.min(maxBytes + sizeOf(event), REDIS_MESSAGE_HISTORY_BYTES + largeBytes),
      );
      this.#largeUntilMs = undefined;
    }
    this.#messages.add(event);
  }

  /** Returns false if the request keeps waiting. */
  #answer(poll: Poll, hasEnded: boolean): boolean {
    const { appliedIdx } = this.#options.stateMachine;
    if (poll.since >= appliedIdx && !hasEnded) return false;
    const prefix = this.#options.prefixOf(poll.serial);
    const { body } = poll;
    const wantsMessages = body.kind === 'redisMessages' || body.wantsMessages;
    if (prefix === undefined) refuse(poll, REVOKED);
    else if (wantsMessages && poll.since < this.#messages.firstIdx) {
      const message = `this node no longer has the messages since index ${poll.since}`;
      refuse(poll, { code: 'OMNIKV_HISTORY_GONE', message, leader: 0 });
    } else if (body.kind === 'redisMessages') {
      if (body.index >= appliedIdx) refuse(poll, NOT_APPLIED);
      else {
        const changes = this.#collectMore(body, prefix);
        poll.sink.reply(poll.requestId, { kind: 'changes', changes, next: body.index + 1 });
      }
    } else {
      const { changes, next } = this.#collect({ ...body, since: poll.since }, prefix, appliedIdx);
      poll.since = next;
      if (changes.length === 0 && !hasEnded) return false;
      poll.sink.reply(poll.requestId, { kind: 'changes', changes, next });
    }
    return true;
  }

  /** Encodes the events of whole entries, up to about the size of one response to a watch. */
  #collect(
    body: RequestOf<'redisEvents'>,
    prefix: ByteString,
    appliedIdx: number,
  ): { readonly changes: Uint8Array; readonly next: number } {
    const writer = new ByteWriter(new Uint8Array(64));
    const { since } = body;
    let next = Math.max(since, appliedIdx);
    let lastIdx = since;
    let number = 0;
    let more: MoreMessages | undefined;
    for (const event of body.wantsMessages ? this.#messages.from(since) : []) {
      const { index } = event;
      if (index > lastIdx && writer.sizeBytes >= WATCH_RESPONSE_BYTES) {
        next = index;
        break;
      }
      number = index > lastIdx ? 1 : number + 1;
      lastIdx = index;
      if (!isVisible(event, prefix)) continue;
      if (event.message.length > MAX_VALUE_BYTES || writer.sizeBytes > MAX_RESPONSE_BYTES) {
        more = { kind: 'more', index, number: number - 1, offset: 0 };
        next = index + 1;
        break;
      }
      writeEvent(writer, event);
    }
    const keyEvents = body.wantsKeys ? this.#keyEvents(since, next, prefix) : [];
    for (const event of keyEvents) writeEvent(writer, event);
    if (more !== undefined) writeEvent(writer, more);
    return { changes: writer.finish(), next };
  }

  /** Encodes the next piece of one entry's messages. */
  #collectMore(
    { index, number, offset }: RequestOf<'redisMessages'>,
    prefix: ByteString,
  ): Uint8Array {
    const writer = new ByteWriter(new Uint8Array(64));
    const cursor = { kind: 'more' as const, index, number, offset };
    for (const event of this.#messages.from(index, number)) {
      if (event.index > index) break;
      if (writer.sizeBytes < MAX_VALUE_BYTES && isVisible(event, prefix)) {
        const message = event.message.slice(cursor.offset, (cursor.offset += MAX_VALUE_BYTES));
        writeEvent(writer, { ...event, message });
      }
      if (isVisible(event, prefix) && cursor.offset < Math.max(1, event.message.length)) {
        writeEvent(writer, cursor);
        break;
      }
      cursor.number += 1;
      cursor.offset = 0;
    }
    return writer.finish();
  }

  /** Returns the events of the entries from `since` up to `next`, or fewer that imply them. */
  #keyEvents(since: number, next: number, prefix: ByteString): readonly RedisEvent[] {
    if (next <= since) return [];
    const events: RedisEvent[] = [];
    let sizeBytes = 0;
    for (const event of this.#keys.from(since)) {
      if (event.index >= next) break;
      if (!isVisible(event, prefix)) continue;
      events.push(event);
      sizeBytes += event.kind === 'key' ? event.key.length + 16 : 16;
    }
    if (since >= this.#keys.firstIdx && sizeBytes <= 2 * WATCH_RESPONSE_BYTES) return events;
    const index = next - 1;
    return Array.from({ length: REDIS_DATABASES }, (_, db) => ({ kind: 'database', index, db }));
  }
}

/** A drop ends the wait for a stream's group with an error. */
const WAKING_EFFECTS: ReadonlySet<Effect['kind']> = new Set(['drop', 'copy']);

function mayWake(edit: Edit): boolean {
  return edit.kind === 'listInsert' || edit.kind === 'zsetPut' || mayWakeReaders(edit);
}

function isVisible(event: RedisEvent, prefix: ByteString): boolean {
  if (event.kind === 'database') return true;
  return (event.kind === 'key' ? event.key : event.channel).startsWith(prefix);
}

/** The most recent events, in log order. */
class EventLog<Event extends RedisEvent> {
  /** The log is complete for all entries from this index on. */
  firstIdx: number;
  #maxBytes: number;
  #events: (Event | undefined)[] = [];
  #head = 0;
  #sizeBytes = 0;

  constructor(firstIdx: number, maxBytes: number) {
    this.firstIdx = firstIdx;
    this.#maxBytes = maxBytes;
  }

  get maxBytes(): number {
    return this.#maxBytes;
  }

  get last(): Event | undefined {
    return this.#events.at(-1);
  }

  add(event: Event): void {
    this.#events.push(event);
    this.#sizeBytes += sizeOf(event);
    this.resize(this.#maxBytes);
  }

  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    while (this.#sizeBytes > this.#maxBytes) {
      const oldest = this.#events[this.#head]!;
      this.#events[this.#head++] = undefined;
      this.#sizeBytes -= sizeOf(oldest);
      this.firstIdx = oldest.index + 1;
    }
    if (2 * this.#head <= this.#events.length) return;
    this.#events = this.#events.slice(this.#head);
    this.#head = 0;
  }

  *from(since: number, skipCount = 0): Generator<Event> {
    const events = this.#events;
    let [low, high] = [this.#head, events.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (events[middle]!.index < since) low = middle + 1;
      else high = middle;
    }
    for (let at = low + skipCount; at < events.length; at++) yield events[at]!;
  }
}

function sizeOf(event: RedisEvent): number {
  if (event.kind === 'message') return EVENT_BYTES + event.channel.length + event.message.length;
  return EVENT_BYTES + (event.kind === 'key' ? event.key.length : 0);
}
