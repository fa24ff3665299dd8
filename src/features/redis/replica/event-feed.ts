/**
 * Tells gateways of published messages and key-space notifications, of changes that may wake their
 * blocked clients (G16), and of all changes if they have clients that cache (G35).
 *
 * Every node records the recent events, and a request carries its own cursor, so any node can answer
 * the next one, as for a watch (W3). A gateway that has missed changes of keys is told that all keys
 * may have changed. One that has missed messages gets an error, and disconnects its subscribers.
 */

import { assertRule } from '../../../core/base/assert.ts';
import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import {
  UNLISTED_CHANGES,
  writeEvent,
  type MoreMessages,
  type Notification,
  type RedisEvent,
} from '../engine/batch/events.ts';
import {
  REDIS_DATABASES,
  SUBSCRIPTIONS_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { covers, type Prefixes } from '../../../core/store/kv/model/prefixes.ts';
import type { Effect, KeyEffect } from '../../../core/store/kv/redis/model/effect.ts';
import { mayWakeReaders } from '../../../core/store/kv/redis/stream/edit.ts';
import {
  LARGE_MESSAGE_HISTORY_MS,
  MAX_LONG_POLL_MS,
  MAX_REDIS_CHANGE_BYTES,
  MAX_REDIS_UNIT_BYTES,
  MAX_VALUE_BYTES,
  REDIS_KEY_HISTORY_BYTES,
  REDIS_MESSAGE_HISTORY_BYTES,
  REDIS_WRITE_HISTORY_BYTES,
  WATCH_RESPONSE_BYTES,
} from '../../../core/base/limits.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import {
  hasWaitEnded,
  refuse,
  type LongPoll,
  type Refusal,
  type ReplySink,
  type Waiter,
} from '../../../core/node/replica/requests/request.ts';
import { EventLog, sizeOf } from './event-log.ts';

export interface EventFeedOptions {
  readonly stateMachine: { readonly appliedIdx: number; readonly isReadable: boolean };
  /** The memory that the history may use beyond its usual size, for large messages. */
  readonly maxLargeBytes: () => number;
  /** The prefixes of the credential, or undefined if it was revoked. */
  readonly prefixesOf: (serial: number | undefined) => Prefixes | undefined;
}

interface Poll extends LongPoll {
  readonly body: RequestOf<'redisEvents' | 'redisMessages'>;
  readonly serial: number | undefined;
  /** No event for this request is in an entry below this index. */
  since: number;
  endsAtMs: number;
}

type MessageEvent = Extract<RedisEvent, { kind: 'message' | 'notification' }>;

/** The messages of a unit that fits one entry also fit one response. */
const MAX_RESPONSE_BYTES = MAX_REDIS_UNIT_BYTES + 3 * WATCH_RESPONSE_BYTES;
const MAX_POLLS = 4_096;
/** A gateway counts as a reader for this long after its latest request. */
const READER_MS = 30_000;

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
  /** Every change of a key. Undefined unless a gateway has asked for these lately. */
  #writes: EventLog<RedisEvent> | undefined;
  #writesUntilMs = 0;
  /** The cursors of the gateways that read notifications from this node, and the lowest of them. */
  readonly #readers = new Map<ReplySink, { readonly since: number; readonly untilMs: number }>();
  #readersIdx = Infinity;
  /** The last entry with messages, their memory, and `maxLargeBytes` once that was needed. */
  readonly #last = { index: -1, sizeBytes: 0, spareBytes: 0 };
  /** Until when the history of messages stays larger than usual. Undefined until the next check. */
  #largeUntilMs: number | undefined;
  #polls: Poll[] = [];
  /** The last entry in which a gateway has given up a topic. Its UNSUBSCRIBE waits for a cursor after it. */
  #leftIdx = -1;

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
    this.#writes &&= new EventLog(index, REDIS_WRITE_HISTORY_BYTES);
  }

  record(index: number, effect: Effect): void {
    if (effect.kind === 'publish') {
      const { channel, message } = effect;
      this.#addMessage({ kind: 'message', index, channel, message });
    } else if (effect.db === SUBSCRIPTIONS_DATABASE) {
      if (effect.kind === 'edit' && effect.edit.kind === 'hashRemove') this.#leftIdx = index;
    } else if (effect.db >= REDIS_DATABASES || effect.kind === 'notify') return;
    else if (effect.kind === 'clear' || effect.kind === 'swap' || effect.kind === 'exchange') {
      for (const db of effect.kind === 'swap' ? [effect.db, effect.otherDb] : [effect.db]) {
        this.#keys.add({ kind: 'database', index, db });
        this.#writes?.add({ kind: 'database', index, db });
      }
    } else {
      if (this.#writes !== undefined) addWrite(this.#writes, index, effect);
      if (mayWake(effect)) addKey(this.#keys, index, effect.db, effect.key);
    }
  }

  get recordsWrites(): boolean {
    return this.#writes !== undefined;
  }

  recordNativeWrite(index: number, key: ByteString): void {
    if (this.#writes !== undefined) addKey(this.#writes, index, 0, key);
  }

  recordNotification(notification: Notification): void {
    this.#addMessage(notification);
  }

  /** Forgets absent readers, and shrinks the history when the others have had the time to read it. */
  expire(nowMs: number): void {
    if (nowMs >= this.#writesUntilMs) this.#writes = undefined;
    if (this.#readers.size > 0) this.#updateReaders(nowMs);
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
    if (body.kind === 'redisEvents' && body.isExtended) {
      const untilMs = arrivedAtMs + READER_MS;
      if (body.wantsKeys) {
        const { appliedIdx, isReadable } = this.#options.stateMachine;
        // The changes of an entry that is partly applied are no longer all available.
        const firstIdx = isReadable ? appliedIdx : appliedIdx + 1;
        this.#writes ??= new EventLog(firstIdx, REDIS_WRITE_HISTORY_BYTES);
        this.#writesUntilMs = untilMs;
      }
      if (body.wantsMessages) {
        this.#readers.set(sink, { since, untilMs });
        this.#updateReaders(arrivedAtMs);
      }
    }
    // A gateway that asks for messages at once has abandoned its poll, which every turn would examine.
    if (waitMs === 0 && pollsMessages(body)) {
      for (const poll of this.#polls)
        if (poll.sink === sink && pollsMessages(poll.body)) poll.endsAtMs = 0;
    }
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
    const { isReadable } = this.#options.stateMachine;
    assertRule(isReadable, 'G21', 'a gateway gets the events of an entry that is partly applied');
    this.#polls = this.#polls.filter((poll) => {
      const { body } = poll;
      const minIdx = Math.max(snapshotIdx, pollsMessages(body) ? this.#leftIdx + 1 : 0);
      const isStale = body.kind === 'redisEvents' && body.since < minIdx;
      return !this.#answer(poll, hasWaitEnded(poll, nowMs) || isStale);
    });
  }

  rejectAll(refusal: Refusal): void {
    for (const poll of this.#polls.splice(0)) refuse(poll, refusal);
  }

  #updateReaders(nowMs: number): void {
    this.#readersIdx = Infinity;
    for (const [sink, { since, untilMs }] of this.#readers) {
      if (nowMs >= untilMs || since < this.#messages.firstIdx) this.#readers.delete(sink);
      else this.#readersIdx = Math.min(this.#readersIdx, since);
    }
  }

  /**
   * The messages of a large command enlarge the history, so that they push out no others (G16). So
   * do notifications that come faster than a gateway reads them, as when many keys expire together.
   */
  #addMessage(event: MessageEvent): void {
    const last = this.#last;
    if (last.index !== event.index)
      Object.assign(last, { index: event.index, sizeBytes: 0, spareBytes: 0 });
    last.sizeBytes += sizeOf(event);
    const isAwaited =
      event.kind === 'notification' && this.#messages.wouldDrop(event, this.#readersIdx);
    if (isAwaited || last.sizeBytes > MAX_VALUE_BYTES) {
      // The gateways must be able to read this entry, however many messages it has.
      last.spareBytes ||= Math.min(MAX_REDIS_CHANGE_BYTES, this.#options.maxLargeBytes());
      const largeBytes = Math.max(last.sizeBytes, last.spareBytes);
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
    const prefixes = this.#options.prefixesOf(poll.serial);
    const { body } = poll;
    const wantsMessages = body.kind === 'redisMessages' || body.wantsMessages;
    const skipsNotifications = body.kind === 'redisEvents' && !body.isExtended;
    const firstIdx = skipsNotifications ? this.#messages.firstMessageIdx : this.#messages.firstIdx;
    if (prefixes === undefined) refuse(poll, REVOKED);
    else if (wantsMessages && poll.since < firstIdx) {
      const message = `this node no longer has the messages since index ${poll.since}`;
      refuse(poll, { code: 'OMNIKV_HISTORY_GONE', message, leader: 0 });
    } else if (body.kind === 'redisMessages') {
      if (body.index >= appliedIdx) refuse(poll, NOT_APPLIED);
      else {
        const changes = this.#collectMore(body, prefixes);
        poll.sink.reply(poll.requestId, { kind: 'changes', changes, next: body.index + 1 });
      }
    } else {
      const { changes, next } = this.#collect({ ...body, since: poll.since }, prefixes, appliedIdx);
      poll.since = next;
      if (changes.length === 0 && !hasEnded) return false;
      poll.sink.reply(poll.requestId, { kind: 'changes', changes, next });
    }
    return true;
  }

  /** Encodes the events of whole entries, up to about the size of one response to a watch. */
  #collect(
    body: RequestOf<'redisEvents'>,
    prefixes: Prefixes,
    appliedIdx: number,
  ): { readonly changes: Uint8Array; readonly next: number } {
    const writer = new ByteWriter(new Uint8Array(64));
    const { since } = body;
    let next = Math.max(since, appliedIdx);
    const firstIdx = body.isExtended ? this.#messages.firstIdx : this.#messages.firstMessageIdx;
    assertRule(
      !body.wantsMessages || since >= firstIdx,
      'G16',
      'a response has a gap in its messages',
    );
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
      if (!isVisible(event, prefixes) || (event.kind === 'notification' && !body.isExtended))
        continue;
      if (lengthOf(event) > MAX_VALUE_BYTES || writer.sizeBytes > MAX_RESPONSE_BYTES) {
        more = { kind: 'more', index, number: number - 1, offset: 0 };
        next = index + 1;
        break;
      }
      writeEvent(writer, event);
    }
    const keys = body.isExtended ? this.#writes : this.#keys;
    const keyEvents = body.wantsKeys ? keyEventsOf(keys, body, next, prefixes) : [];
    for (const event of keyEvents) writeEvent(writer, event);
    if (more !== undefined) writeEvent(writer, more);
    return { changes: writer.finish(), next };
  }

  /** Encodes the next piece of one entry's messages. */
  #collectMore(
    { index, number, offset }: RequestOf<'redisMessages'>,
    prefixes: Prefixes,
  ): Uint8Array {
    const writer = new ByteWriter(new Uint8Array(64));
    const cursor = { kind: 'more' as const, index, number, offset };
    for (const event of this.#messages.from(index, number)) {
      if (event.index > index) break;
      if (writer.sizeBytes < MAX_VALUE_BYTES && isVisible(event, prefixes)) {
        const [from, to] = [cursor.offset, (cursor.offset += MAX_VALUE_BYTES)];
        if (event.kind === 'notification') writeEvent(writer, event);
        else writeEvent(writer, { ...event, message: event.message.slice(from, to) });
      }
      if (isVisible(event, prefixes) && cursor.offset < Math.max(1, lengthOf(event))) {
        writeEvent(writer, cursor);
        break;
      }
      cursor.number += 1;
      cursor.offset = 0;
    }
    return writer.finish();
  }
}

function pollsMessages(body: Poll['body']): boolean {
  return body.kind === 'redisEvents' && body.wantsMessages;
}

/** Returns the events of the entries from `since` up to `next`, or fewer that imply them. */
function keyEventsOf(
  log: EventLog<RedisEvent> | undefined,
  { since, isExtended }: RequestOf<'redisEvents'>,
  next: number,
  prefixes: Prefixes,
): readonly RedisEvent[] {
  if (next <= since) return [];
  const events: RedisEvent[] = [];
  let sizeBytes = 0;
  for (const event of log?.from(since) ?? []) {
    if (event.index >= next) break;
    if (!isVisible(event, prefixes)) continue;
    events.push(event);
    sizeBytes += event.kind === 'key' ? event.key.length + 16 : 16;
  }
  if (since >= (log?.firstIdx ?? Infinity) && sizeBytes <= 2 * WATCH_RESPONSE_BYTES) return events;
  const index = next - 1;
  const dbs = Array.from({ length: REDIS_DATABASES }, (_, db) => db);
  if (isExtended) dbs.unshift(UNLISTED_CHANGES);
  return dbs.map((db) => ({ kind: 'database', index, db }));
}

function addWrite(log: EventLog<RedisEvent>, index: number, effect: KeyEffect): void {
  const { db, key } = effect;
  const isLost =
    effect.kind === 'drop'
      ? effect.isExpired || effect.isEvicted === true
      : effect.kind === 'edit' && effect.edit.kind === 'hashEnd';
  if (isLost) log.add({ kind: 'key', index, db, key, isLost });
  else addKey(log, index, db, key);
}

function addKey(log: EventLog<RedisEvent>, index: number, db: number, key: ByteString): void {
  const { last } = log;
  if (last?.kind === 'key' && last.index === index && last.key === key && last.db === db) return;
  log.add({ kind: 'key', index, db, key });
}

/** The bytes of an event that may need several responses. */
function lengthOf(event: MessageEvent): number {
  return event.kind === 'message' ? event.message.length : 0;
}

/** A drop ends the wait for a stream's group with an error. */
const WAKING_EFFECTS: ReadonlySet<Effect['kind']> = new Set(['drop', 'copy']);

function mayWake(effect: KeyEffect): boolean {
  if (effect.kind === 'content')
    return effect.content.size > 0 && (effect.type === 'list' || effect.type === 'zset');
  if (effect.kind !== 'edit') return WAKING_EFFECTS.has(effect.kind);
  const { edit } = effect;
  if (edit.kind === 'listAppend') return true;
  return edit.kind === 'listInsert' || edit.kind === 'zsetPut' || mayWakeReaders(edit);
}

function isVisible(event: RedisEvent, prefixes: Prefixes): boolean {
  if (event.kind === 'database') return true;
  return covers(prefixes, event.kind === 'message' ? event.channel : event.key);
}
