/**
 * The subscriptions of one gateway. A published message is an entry of the log, so following the log
 * delivers each message once and in order, also across a change of leader.
 *
 * Invariant: a subscriber gets every message from the arrival of its SUBSCRIBE (G66) up to the entry
 * that stopped counting it (G18), or is disconnected. Messages that come before the confirmation are
 * held for it. The feed delivers nothing while the counts are being written, because the index of that
 * entry is not known yet.
 */

import { AssertionError, assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { OmnikvError } from '../../../../core/base/errors.ts';
import type { Notification, RedisEvent } from '../../engine/batch/events.ts';
import { shardChannelOf, type TopicKind } from '../../engine/commands/pubsub.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import type { Glob } from '../../engine/model/glob.ts';
import { keyeventChannel, keyspaceChannel } from '../../engine/model/notification-channels.ts';
import {
  MAX_REDIS_SUBSCRIPTION_BYTES,
  REDIS_SUBSCRIBERS_TTL_MS,
} from '../../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import { copyOf } from '../model/units.ts';
import { memoryAdvice, type MemoryLimits } from '../model/memory-limits.ts';
import { Push } from '../model/push.ts';
import { RESUBMIT_MS, type Batcher } from '../requests/batcher.ts';
import type { Cluster } from '../requests/cluster.ts';
import type { LogMarks } from '../requests/log-marks.ts';
import { EventPoller } from './event-poller.ts';
import { HeldMessages } from './held-messages.ts';
import { PatternBudgets } from './pattern-budgets.ts';
import { subjectsOfTopics, type Precedence } from './precedence.ts';
import { SubscriberCounts } from './subscriber-counts.ts';
import { Topic, type Delivery, type Subscriber } from './topic.ts';
import { mayUse, mayWatch, type Users } from './users.ts';
import { ALL_NAMES, covers } from '../../../../core/store/kv/model/prefixes.ts';

/** A SUBSCRIBE or a variant of it that has arrived, and has no answer yet. */
export interface Join {
  readonly subscriber: Subscriber;
  readonly kind: TopicKind;
  readonly topics: readonly Topic[];
  /** The index from which the client gets messages, and a promise that resolves when it is known. */
  startIdx: number | undefined;
  readonly started: Promise<void>;
  /** See `Arrival.release`. */
  readonly release: () => void;
  /** The memory that is reserved until the subscriptions themselves count. */
  reservedBytes: number;
}

/** A subscription command that has arrived, and has no answer yet. */
interface Arrival {
  /** Lets the commands go that wait for this one to change the counts (G67). */
  readonly release: () => void;
  readonly join: Join | undefined;
}

/** What a subscription occupies in memory, besides its name. */
export const OVERHEAD_BYTES = 512;
const KINDS = ['channel', 'pattern', 'shard'] as const;
const PREFIXES = { channel: '', pattern: 'p', shard: 's' } as const;
/** How long a poll waits at a node that has not yet applied the entry of an UNSUBSCRIBE. */
const LAG_POLL_MS = 5;
/** An UNSUBSCRIBE without names lists all topics of its client, so only the first few in a queue may. */
const MAX_LISTING_ARRIVALS = 8;

export class Subscriptions {
  readonly topics: Readonly<Record<TopicKind, Map<ByteString, Topic>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };

  readonly #scheduler: Scheduler;
  readonly #counts: SubscriberCounts;
  readonly #feed: EventPoller;
  readonly #patternBudgets: PatternBudgets;
  readonly #marks: LogMarks;
  readonly #countChanges: Precedence;
  /** The unanswered subscription commands of each client, in order. */
  readonly #arrivals = new Map<Subscriber, Map<Arguments, Arrival>>();
  readonly #held = new HeldMessages();
  readonly #maxHeldBytes: number;
  /** The number of subscriptions that have been confirmed. */
  #confirmedCount = 0;
  /** Every message before this index has been delivered. Undefined while the feed is stopped. */
  #cursor: number | undefined;
  /** The feed includes key-space notifications only while a topic may get some. */
  #notifiedTopicCount = 0;
  /** The write of the counts that is in progress, and the response of the feed that waits for it. */
  #writing: Promise<void> | undefined;
  #heldResponse: (() => void) | undefined;
  /** The callers that wait for the next write of the counts. */
  readonly #afterWrite: ((sinceIdx: number | undefined) => void)[] = [];
  /** The callers that wait for the cursor to reach an index. */
  #afterDelivery: { readonly index: number; readonly resolve: () => void }[] = [];
  /** The callers of `recount`. */
  readonly #afterRecount: ((error: OmnikvError | undefined) => void)[] = [];
  #renewal: Timer | undefined;
  readonly #maxBytes: number;
  #sizeBytes = 0;
  readonly #userBytes = new Map<number, number>();
  /** The user and the memory of each subscriber. AUTH can change the user of a RESP3 subscriber. */
  readonly #accounts = new Map<Subscriber, { readonly user: number; sizeBytes: number }>();

  constructor(
    cluster: Cluster,
    batcher: Batcher,
    users: Users,
    countChanges: Precedence,
    limits: MemoryLimits,
  ) {
    this.#marks = batcher.marks;
    this.#countChanges = countChanges;
    this.#maxHeldBytes = limits.unreadBytes;
    this.#maxBytes = limits.subscriptionBytes;
    this.#scheduler = cluster.ports.scheduler;
    this.#patternBudgets = new PatternBudgets(cluster.ports.clock);
    this.#counts = new SubscriberCounts(cluster, batcher, () => this.#countedTopics());
    this.#feed = new EventPoller(cluster, 'messages', {
      // No user gets a message that was published after its revocation (G19).
      beforeEvents: () => users.checkSubscribers(),
      onEvents: (events, nextIdx, sinceIdx) =>
        this.#unlessWriting(() => this.#onResponse(events, nextIdx, sinceIdx)),
      isExtended: () => this.#notifiedTopicCount > 0,
      onGap: () => this.#unlessWriting(() => this.#onGap()),
    });
  }

  /** Whether the record of the counts is so old that the subscribers may have stopped counting. */
  get mayHaveExpired(): boolean {
    return this.#confirmedCount > 0 && this.#counts.isStale;
  }

  /** Calls `done` when the subscribers count again, or with the error that prevents it. */
  recount(done: (error: OmnikvError | undefined) => void): void {
    this.#afterRecount.push(done);
    if (this.#writing === undefined) this.#write(() => undefined);
  }

  /**
   * Notes the arrival of a SUBSCRIBE, unless it is known already, and holds its messages from now on.
   * Returns the error if the gateway has no memory for it. Otherwise `end` must follow.
   */
  beginJoin(subscriber: Subscriber, kind: TopicKind, command: Arguments): Join | CommandError {
    const known = this.#arrivals.get(subscriber)?.get(command)?.join;
    if (known !== undefined) return known;
    const names = command.slice(1);
    const reservedBytes = names.reduce((sum, name) => sum + memoryOf(name), 0);
    const error = this.#checkCapacity(subscriber, reservedBytes);
    if (error !== undefined) return error;
    this.#account(subscriber, reservedBytes);
    const topics = names.map((name) => this.topics[kind].get(name) ?? this.#addTopic(kind, name));
    for (const { joining } of topics) joining.set(subscriber, (joining.get(subscriber) ?? 0) + 1);
    const passedIdx = this.#cursor ?? 0;
    const started = new Promise<void>((resolve) => {
      this.#marks.mark((index) => {
        join.startIdx = index;
        if (index < passedIdx) this.#onGap("the cluster's log is shorter than it was");
        // Marks end in order, so no other SUBSCRIBE can need a feed that starts earlier.
        if (this.#arrivals.get(subscriber)?.has(command) === true) this.#follow(index);
        resolve();
      });
    });
    const release = this.#countChanges.enter(subjectsOfTopics(kind, names));
    const join: Join = {
      subscriber,
      kind,
      topics,
      startIdx: undefined,
      started,
      release,
      reservedBytes,
    };
    this.#noteArrival(subscriber, command, { release, join });
    return join;
  }

  /** Notes the arrival of an UNSUBSCRIBE, unless it is known already. `end` must follow. */
  beginLeave(subscriber: Subscriber, kind: TopicKind, command: Arguments): void {
    const arrivals = this.#arrivals.get(subscriber);
    if (arrivals?.has(command) === true) return;
    const isNear = (arrivals?.size ?? 0) < MAX_LISTING_ARRIVALS;
    const names = command.length === 1 && isNear ? subscriber.topics[kind] : command.slice(1);
    const release = this.#countChanges.enter(subjectsOfTopics(kind, names));
    this.#noteArrival(subscriber, command, { release, join: undefined });
  }

  /** Call this when a subscription command has been confirmed or has failed. */
  end(subscriber: Subscriber, command: Arguments): void {
    const arrivals = this.#arrivals.get(subscriber);
    const arrival = arrivals?.get(command);
    if (arrivals === undefined || arrival === undefined) return;
    arrivals.delete(command);
    if (arrivals.size === 0) this.#arrivals.delete(subscriber);
    this.#forget(arrival);
    if (arrival.join === undefined && arrivals.size > 0) return;
    this.#held.settle(subscriber, arrivals.size > 0, hasTopics(subscriber));
  }

  /**
   * Subscribes a client whose rights have been checked, and confirms each name. `prefixes` are the
   * user's, if a name may exceed them. A caller that needed no read for the check passes `readEndIdx`.
   */
  async subscribe(
    join: Join,
    prefixes = ALL_NAMES,
    readEndIdx?: () => Promise<number | undefined>,
  ): Promise<void> {
    const { subscriber, kind, topics } = join;
    let count = countOf(subscriber, kind);
    for (const topic of topics) {
      const { name, glob, filtered } = topic;
      this.#addSubscriber(subscriber, topic);
      if (!covers(prefixes, glob?.prefix ?? name)) filtered.add(subscriber);
    }
    this.#unreserve(join);
    await this.#count(subscriber, readEndIdx);
    join.release();
    await join.started;
    // The client was removed meanwhile.
    if (!this.#arrivals.has(subscriber)) return;
    assertRule(this.#cursor !== undefined, 'G66', 'a subscription is confirmed without a feed');
    for (const { name, subscribers } of topics) {
      if (subscribers.get(subscriber) === Infinity) {
        subscribers.set(subscriber, join.startIdx!);
        this.#confirmedCount++;
        count++;
      }
      subscriber.push(new Push([`${PREFIXES[kind]}subscribe`, name, count]));
    }
  }

  /**
   * Delivers the messages that were published so far, and then confirms each name. If the counts
   * cannot be written, `readEndIdx` finds where those messages end.
   */
  async unsubscribe(
    subscriber: Subscriber,
    kind: TopicKind,
    command: Arguments,
    readEndIdx: () => Promise<number | undefined>,
  ): Promise<void> {
    const own = subscriber.topics[kind];
    const names = command.length > 1 ? command.slice(1) : [...own];
    const topics = names.filter((name) => own.has(name)).map((n) => this.topics[kind].get(n)!);
    if (topics.length > 0) {
      for (const topic of topics) {
        topic.leaving.set(subscriber, Infinity);
        this.#counts.noteChange(topic);
      }
      const sinceIdx = await new Promise<number | undefined>((resolve) => {
        this.#write((index) => {
          for (const { leaving } of topics) {
            if (leaving.has(subscriber)) leaving.set(subscriber, index ?? Infinity);
          }
          resolve(index);
        });
      });
      this.#arrivals.get(subscriber)?.get(command)?.release();
      // The entry may also hold messages of this gateway's clients that still counted the subscriber.
      const endIdx = sinceIdx === undefined ? await readEndIdx() : sinceIdx + 1;
      if (endIdx === undefined) {
        this.#abort(subscriber, 'the last messages cannot be read');
        return;
      }
      await this.#deliverUpTo(endIdx);
      const isDelivered = (this.#cursor ?? Infinity) >= endIdx || !hasTopics(subscriber);
      assertRule(isDelivered, 'G18', 'an UNSUBSCRIBE overtakes a message that counted its client');
      this.#held.sendEarly(subscriber, topics);
    }
    for (const name of names.length > 0 ? names : [null]) {
      if (name !== null) this.#leave(subscriber, kind, name);
      subscriber.push(new Push([`${PREFIXES[kind]}unsubscribe`, name, countOf(subscriber, kind)]));
    }
  }

  /** Ends all subscriptions at once, without confirmations. Resolves when they no longer count. */
  remove(subscriber: Subscriber): Promise<unknown> | undefined {
    this.#held.drop(subscriber);
    for (const arrival of this.#arrivals.get(subscriber)?.values() ?? []) this.#forget(arrival);
    this.#arrivals.delete(subscriber);
    if (!hasTopics(subscriber)) return undefined;
    const subjects = KINDS.flatMap((kind) => subjectsOfTopics(kind, subscriber.topics[kind]));
    const release = this.#countChanges.enter(subjects);
    for (const kind of KINDS) {
      for (const name of subscriber.topics[kind]) this.#leave(subscriber, kind, name);
    }
    return new Promise((resolve) => this.#write(resolve)).then(release);
  }

  /**
   * Sends a message that a client can read in RESP2 only while it has some subscription. The message
   * waits for a first SUBSCRIBE that has arrived, and is dropped if there is none.
   */
  pushIfSubscribed(subscriber: Subscriber, push: Push, sizeBytes: number): void {
    if (this.#isConfirmed(subscriber)) subscriber.push(push);
    else if (this.#arrivals.has(subscriber)) {
      this.#held.add(subscriber, { push, sizeBytes, source: undefined, isDue: false });
      this.#limitHeld();
    }
  }

  /** Sends a message of the gateway itself to its own subscribers. */
  publishLocally(channel: ByteString, message: ByteString): void {
    const receivers = new Set<Subscriber>();
    const index = Number.MAX_SAFE_INTEGER;
    this.#deliver({ index, channel, message, isAllowed: () => true }, receivers);
    for (const subscriber of receivers) subscriber.flush();
  }

  /** Resolves when the counts have been written. The subscribers must have been removed. */
  async close(): Promise<void> {
    this.#renewal?.cancel();
    while (this.#writing !== undefined) await this.#writing;
    this.#stop();
  }

  get #isEmpty(): boolean {
    return KINDS.every((kind) => this.topics[kind].size === 0);
  }

  *#allTopics(): Generator<Topic> {
    for (const kind of KINDS) yield* this.topics[kind].values();
  }

  /** The leader would reject a record with a topic that a client has only asked for. */
  *#countedTopics(): Generator<Topic> {
    for (const topic of this.#allTopics()) if (topic.subscribers.size > 0) yield topic;
  }

  /** A client has at most one SUBSCRIBE whose names it holds without a confirmation. */
  #isConfirmed(subscriber: Subscriber): boolean {
    for (const kind of KINDS) {
      const [oldest] = subscriber.topics[kind];
      if (oldest === undefined) continue;
      if (this.topics[kind].get(oldest)!.subscribers.get(subscriber) !== Infinity) return true;
    }
    return false;
  }

  /** A user gets at most half of what the other users leave, so that they can still subscribe. */
  #checkCapacity({ user }: Subscriber, addedBytes: number): CommandError | undefined {
    const ownBytes = this.#userBytes.get(user) ?? 0;
    const leftBytes = this.#maxBytes - (this.#sizeBytes - ownBytes);
    const limit = user === 0 ? leftBytes : Math.floor(leftBytes / 2);
    if (ownBytes + addedBytes <= limit) return undefined;
    return new CommandError(
      `ERR the subscriptions of this user may occupy at most ${limit} bytes` +
        (memoryAdvice(this.#maxBytes, MAX_REDIS_SUBSCRIPTION_BYTES) || '; start a further gateway'),
    );
  }

  #noteArrival(subscriber: Subscriber, command: Arguments, arrival: Arrival): void {
    this.#arrivals.getOrInsertComputed(subscriber, () => new Map()).set(command, arrival);
  }

  #forget({ release, join }: Arrival): void {
    release();
    if (join === undefined) return;
    this.#unreserve(join);
    for (const topic of join.topics) {
      const count = topic.joining.get(join.subscriber)! - 1;
      if (count > 0) topic.joining.set(join.subscriber, count);
      else topic.joining.delete(join.subscriber);
      this.#removeIfUnused(topic);
    }
  }

  #unreserve(join: Join): void {
    if (join.reservedBytes > 0) this.#account(join.subscriber, -join.reservedBytes);
    join.reservedBytes = 0;
  }

  #addSubscriber(subscriber: Subscriber, topic: Topic): void {
    const isListed = this.topics[topic.kind].get(topic.name) === topic;
    assertRule(isListed, 'G18', 'a client is counted for a topic that gets no messages');
    if (!topic.subscribers.has(subscriber)) {
      topic.subscribers.set(subscriber, Infinity);
      subscriber.topics[topic.kind].add(topic.name);
      this.#account(subscriber, memoryOf(topic.name));
    }
    this.#counts.noteChange(topic);
  }

  #addTopic(kind: TopicKind, name: ByteString): Topic {
    const topic = new Topic(kind, copyOf(name));
    this.topics[kind].set(topic.name, topic);
    if (
      topic.mayGetNotifications &&
      ++this.#notifiedTopicCount === 1 &&
      this.#cursor !== undefined
    ) {
      // The response to the open poll would lack the notifications.
      this.#heldResponse = undefined;
      this.#feed.poll(this.#cursor, 0);
    }
    return topic;
  }

  #leave(subscriber: Subscriber, kind: TopicKind, name: ByteString): void {
    if (!subscriber.topics[kind].delete(name)) return;
    const topic = this.topics[kind].get(name)!;
    if (topic.subscribers.get(subscriber) !== Infinity) this.#confirmedCount--;
    topic.subscribers.delete(subscriber);
    topic.filtered.delete(subscriber);
    this.#account(subscriber, -memoryOf(name));
    if (!topic.leaving.delete(subscriber)) this.#counts.noteChange(topic);
    this.#removeIfUnused(topic);
  }

  #removeIfUnused(topic: Topic): void {
    if (!topic.isUnused) return;
    this.topics[topic.kind].delete(topic.name);
    if (topic.mayGetNotifications) this.#notifiedTopicCount--;
  }

  #account(subscriber: Subscriber, addedBytes: number): void {
    const account = this.#accounts.get(subscriber) ?? { user: subscriber.user, sizeBytes: 0 };
    if ((account.sizeBytes += addedBytes) === 0) this.#accounts.delete(subscriber);
    else this.#accounts.set(subscriber, account);
    this.#userBytes.set(account.user, (this.#userBytes.get(account.user) ?? 0) + addedBytes);
    this.#sizeBytes += addedBytes;
  }

  /**
   * Writes the counts for a SUBSCRIBE, whose first index comes from the answer to some batch (G66). If
   * there is none yet, a read provides it after any outage (G31).
   */
  async #count(subscriber: Subscriber, read?: () => Promise<number | undefined>): Promise<void> {
    const index = await new Promise<number | undefined>((resolve) => this.#write(resolve));
    if (index !== undefined || read === undefined) return;
    if ((await read()) !== undefined) await this.#count(subscriber);
    else this.#abort(subscriber, 'the start of the subscription cannot be read');
  }

  #write(done: (sinceIdx: number | undefined) => void): void {
    this.#afterWrite.push(done);
    this.#writing ??= this.#writeWhileAsked();
  }

  async #writeWhileAsked(): Promise<void> {
    let isRepeat = false;
    while (this.#afterWrite.length > 0) {
      const callers = this.#afterWrite.splice(0);
      const sinceIdx = await this.#counts.write();
      for (const done of callers) done(sinceIdx);
      const held = this.#heldResponse;
      this.#heldResponse = undefined;
      held?.();
      const { outage } = this.#counts;
      // A write that was in doubt may have taken effect long before it was answered. It is repeated
      // only once, or a leader that is always slow would keep the publishers waiting forever.
      if (outage === undefined && !this.#isEmpty && this.#counts.isStale && !isRepeat) {
        isRepeat = true;
        this.#afterWrite.push(() => undefined);
        continue;
      }
      isRepeat = false;
      for (const done of this.#afterRecount.splice(0)) this.#scheduler.defer(() => done(outage));
    }
    this.#writing = undefined;
    this.#renewal?.cancel();
    if (this.#isEmpty) return;
    const delayMs = this.#counts.outage === undefined ? REDIS_SUBSCRIBERS_TTL_MS / 3 : RESUBMIT_MS;
    this.#renewal = this.#scheduler.after(delayMs, () => {
      this.#write(() => undefined);
    });
  }

  #unlessWriting(respond: () => void): void {
    if (this.#writing === undefined) respond();
    else this.#heldResponse = respond;
  }

  #follow(sinceIdx: number): void {
    if (this.#cursor !== undefined) return;
    this.#cursor = sinceIdx;
    this.#feed.poll(sinceIdx);
  }

  #stop(): void {
    this.#cursor = this.#heldResponse = undefined;
    this.#feed.stop();
    for (const { resolve } of this.#afterDelivery.splice(0)) resolve();
  }

  #deliverUpTo(index: number): Promise<void> | undefined {
    const cursor = this.#cursor;
    if (cursor === undefined || cursor >= index) return undefined;
    // The poll in progress would return only with the next message.
    const isPolling = this.#afterDelivery.length === 0 && this.#heldResponse === undefined;
    return new Promise((resolve) => {
      this.#afterDelivery.push({ index, resolve });
      if (isPolling) this.#feed.poll(cursor, 0);
    });
  }

  /** A broken rule of the feed concerns all subscribers, but no other client (G76). */
  #onResponse(events: readonly RedisEvent[], nextIdx: number, sinceIdx: number): void {
    try {
      assertRule(sinceIdx === this.#cursor, 'G16', 'the feed skips or repeats messages');
      this.#onEvents(events, nextIdx);
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      this.#onGap(String(error));
    }
  }

  #onEvents(events: readonly RedisEvent[], nextIdx: number): void {
    const receivers = new Set<Subscriber>();
    for (const event of events) {
      if (event.kind === 'notification') this.#notify(event, receivers);
      else if (event.kind === 'message') {
        const { index, channel, message } = event;
        // A user may subscribe to topics beyond its prefix, such as those of notifications (G34).
        const isAllowed: Delivery['isAllowed'] = (login, isFiltered) =>
          !isFiltered || mayUse(login, channel);
        this.#deliver({ index, channel, message, isAllowed }, receivers);
      }
    }
    for (const subscriber of receivers) subscriber.flush();
    const hasMoved = nextIdx !== this.#cursor;
    this.#cursor = nextIdx;
    for (const { index, resolve } of this.#afterDelivery) if (index <= nextIdx) resolve();
    this.#afterDelivery = this.#afterDelivery.filter(({ index }) => index > nextIdx);
    if (this.#isEmpty) this.#stop();
    else if (this.#afterDelivery.length === 0) this.#feed.poll(nextIdx);
    else this.#feed.poll(nextIdx, hasMoved ? 0 : LAG_POLL_MS);
  }

  #notify(notification: Notification, receivers: Set<Subscriber>): void {
    const { index, db, key, event } = notification;
    const isAllowed: Delivery['isAllowed'] = (login) => mayWatch(login, db, key);
    if (notification.isForKeyspace) {
      const channel = keyspaceChannel(db, key);
      this.#deliverToTopics({ index, channel, message: event, isAllowed }, receivers);
    }
    if (notification.isForKeyevent) {
      const channel = keyeventChannel(db, event);
      this.#deliverToTopics({ index, channel, message: key, isAllowed }, receivers);
    }
  }

  #deliver(delivery: Delivery, receivers: Set<Subscriber>): void {
    const shard = shardChannelOf(delivery.channel);
    if (shard === undefined) this.#deliverToTopics(delivery, receivers);
    else {
      const topic = this.topics.shard.get(shard);
      if (topic !== undefined)
        this.#send(topic, ['smessage', shard, delivery.message], delivery, receivers);
    }
  }

  #deliverToTopics(delivery: Delivery, receivers: Set<Subscriber>): void {
    const { channel, message } = delivery;
    const named = this.topics.channel.get(channel);
    if (named !== undefined) this.#send(named, ['message', channel, message], delivery, receivers);
    if (this.topics.pattern.size === 0) return;
    this.#patternBudgets.nextMessage();
    for (const topic of this.topics.pattern.values()) {
      const isMatch =
        this.#match(topic.subscribers, topic.glob!, channel) ??
        this.#match(topic.joining, topic.glob!, channel);
      if (isMatch !== true) continue;
      this.#send(topic, ['pmessage', topic.name, channel, message], delivery, receivers);
    }
  }

  /** Pushes the items to the subscribers that get this message, and adds those to `receivers`. */
  #send(
    topic: Topic,
    items: readonly ByteString[],
    delivery: Delivery,
    receivers: Set<Subscriber>,
  ): void {
    const push = new Push(items);
    const hold = (subscriber: Subscriber, isDue: boolean): void => {
      const sizeBytes = delivery.channel.length + delivery.message.length;
      this.#held.add(subscriber, { push, sizeBytes, source: { topic, delivery }, isDue });
    };
    for (const subscriber of topic.subscribers.keys()) {
      if (!topic.reaches(subscriber, delivery)) continue;
      if (this.#held.has(subscriber)) hold(subscriber, true);
      else {
        receivers.add(subscriber);
        subscriber.push(push);
      }
    }
    for (const subscriber of topic.joining.keys()) {
      if (!topic.covers(subscriber, delivery.index)) hold(subscriber, false);
    }
    this.#limitHeld();
  }

  #limitHeld(): void {
    while (this.#held.sizeBytes > this.#maxHeldBytes) {
      this.#abort(
        this.#held.largest!,
        'too many messages wait for the confirmation of a subscription',
      );
    }
  }

  /**
   * The user of the first client that can afford the match pays. The clients before it must leave.
   * Returns undefined if none is left.
   */
  #match(clients: Map<Subscriber, number>, glob: Glob, channel: ByteString): boolean | undefined {
    for (const subscriber of clients.keys()) {
      const isMatch = this.#patternBudgets.matches(subscriber.user, glob, channel);
      if (isMatch !== undefined) return isMatch;
      this.#abort(subscriber, 'matching the patterns of this user takes too much work');
    }
    return undefined;
  }

  /** A SUBSCRIBE whose first index is still unknown has missed nothing, and restarts the feed there. */
  #onGap(reason = 'the gateway has fallen behind the published messages'): void {
    this.#stop();
    const behind = new Set<Subscriber>();
    for (const { subscribers } of this.#allTopics()) {
      for (const [subscriber, fromIdx] of subscribers)
        if (fromIdx !== Infinity) behind.add(subscriber);
    }
    for (const [subscriber, arrivals] of this.#arrivals) {
      const hasStarted = arrivals.values().some(({ join }) => join?.startIdx !== undefined);
      if (hasStarted || this.#held.has(subscriber)) behind.add(subscriber);
    }
    for (const subscriber of behind) this.#abort(subscriber, reason);
  }

  /** Disconnects a subscriber that may have missed a message. */
  #abort(subscriber: Subscriber, reason: string): void {
    void this.remove(subscriber);
    subscriber.abort(reason);
  }
}

function memoryOf(name: ByteString): number {
  return OVERHEAD_BYTES + name.length;
}

function hasTopics({ topics }: Subscriber): boolean {
  return KINDS.some((kind) => topics[kind].size > 0);
}

/** Redis counts sharded channels apart from the other subscriptions. */
function countOf({ topics }: Subscriber, kind: TopicKind): number {
  return kind === 'shard' ? topics.shard.size : topics.channel.size + topics.pattern.size;
}
