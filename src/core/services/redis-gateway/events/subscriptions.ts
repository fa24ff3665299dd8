/**
 * The subscriptions of one gateway. A published message is an entry of the log, so following the log
 * delivers each message once and in order, also across a change of leader.
 *
 * Invariant: a subscriber gets every message from the entry that counted it up to the entry that
 * stopped counting it, or is disconnected (G18). The feed therefore delivers nothing while the counts
 * are being written, because the index of that entry is not known yet.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { OmnikvError } from '../../../base/errors.js';
import type { Notification, RedisEvent } from '../../../logic/redis-commands/batch/events.js';
import { shardChannelOf, type TopicKind } from '../../../logic/redis-commands/commands/pubsub.js';
import { isSentinelChannel } from '../../../logic/redis-commands/commands/sentinel-channels.js';
import { CommandError } from '../../../logic/redis-commands/model/errors.js';
import { Glob } from '../../../logic/redis-commands/model/glob.js';
import {
  keyeventChannel,
  keyspaceChannel,
  mayGetNotifications,
} from '../../../logic/redis-commands/model/notification-channels.js';
import { MAX_REDIS_SUBSCRIPTION_BYTES, REDIS_SUBSCRIBERS_TTL_MS } from '../../../base/limits.js';
import type { Scheduler, Timer } from '../../../io/platform/ports/index.js';
import { copyOf } from '../model/units.js';
import { memoryAdvice, type MemoryLimits } from '../model/memory-limits.js';
import { Push } from '../model/push.js';
import { RESUBMIT_MS, type Batcher } from '../requests/batcher.js';
import type { Cluster } from '../requests/cluster.js';
import { EventPoller } from './event-poller.js';
import { PatternBudgets } from './pattern-budgets.js';
import { SubscriberCounts } from './subscriber-counts.js';
import { mayWatch, type ConnectedUser, type Users } from './users.js';

export interface Subscriber {
  /** The serial number of the client's user. */
  readonly user: number;
  readonly login: ConnectedUser | undefined;
  /** The names to which the client is subscribed. Only `Subscriptions` changes them. */
  readonly topics: Readonly<Record<TopicKind, Set<ByteString>>>;
  /** Writes a push message, which `flush` sends. */
  push(message: Push): void;
  flush(): void;
  /** The subscriber would miss a message, so its connection must close. */
  abort(reason: string): void;
}

class Topic {
  /** The index from which each subscriber gets messages. It is infinite until the confirmation. */
  readonly subscribers = new Map<Subscriber, number>();
  /** The subscribers that no longer count, and the last entry whose messages each still gets. */
  readonly leaving = new Map<Subscriber, number>();
  /** The subscribers whose prefix the topic exceeds, and which therefore get only some of its messages. */
  readonly filtered = new Set<Subscriber>();
  readonly glob: Glob | undefined;
  readonly mayGetNotifications: boolean;

  constructor(
    readonly kind: TopicKind,
    readonly name: ByteString,
  ) {
    this.glob = kind === 'pattern' ? new Glob(name) : undefined;
    this.mayGetNotifications = mayGetNotifications(kind, name);
  }

  /** PUBLISH must not count a pattern's subscriber that might not get the message (G18). */
  get count(): number {
    let count = this.subscribers.size - this.leaving.size;
    if (this.kind !== 'pattern') return count;
    for (const subscriber of this.filtered) if (!this.leaving.has(subscriber)) count--;
    return count;
  }

  /** Pushes the items to the subscribers that get this message, and adds those to `receivers`. */
  send(
    items: readonly ByteString[],
    { index, isAllowed }: Delivery,
    receivers: Set<Subscriber>,
  ): void {
    const push = new Push(items);
    for (const [subscriber, fromIdx] of this.subscribers) {
      if (index < fromIdx || index > (this.leaving.get(subscriber) ?? index)) continue;
      if (!isAllowed(subscriber.login, this.filtered.has(subscriber))) continue;
      receivers.add(subscriber);
      subscriber.push(push);
    }
  }
}

/** A message on its way to the subscribers. */
interface Delivery {
  readonly index: number;
  readonly channel: ByteString;
  readonly message: ByteString;
  readonly isAllowed: (login: ConnectedUser | undefined, isFiltered: boolean) => boolean;
}

/** What a subscription occupies in memory, besides its name. */
export const OVERHEAD_BYTES = 512;
const KINDS = ['channel', 'pattern', 'shard'] as const;
const PREFIXES = { channel: '', pattern: 'p', shard: 's' } as const;
/** How long a poll waits at a node that has not yet applied the entry of an UNSUBSCRIBE. */
const LAG_POLL_MS = 5;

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

  constructor(cluster: Cluster, batcher: Batcher, users: Users, limits: MemoryLimits) {
    this.#maxBytes = limits.subscriptionBytes;
    this.#scheduler = cluster.ports.scheduler;
    this.#patternBudgets = new PatternBudgets(cluster.ports.clock);
    this.#counts = new SubscriberCounts(cluster, batcher, () => this.#allTopics());
    this.#feed = new EventPoller(cluster, 'messages', {
      // No user gets a message that was published after its revocation (G19).
      beforeEvents: () => users.checkSubscribers(),
      onEvents: (events, nextIdx) => this.#unlessWriting(() => this.#onEvents(events, nextIdx)),
      isExtended: () => this.#notifiedTopicCount > 0,
      onGap: () => this.#unlessWriting(() => this.#onGap()),
    });
  }

  /** Whether the record of the counts is so old that the subscribers may have stopped counting. */
  get mayHaveExpired(): boolean {
    return !this.#isEmpty && this.#counts.isStale;
  }

  /** Calls `done` when the subscribers count again, or with the error that prevents it. */
  recount(done: (error: OmnikvError | undefined) => void): void {
    this.#afterRecount.push(done);
    if (this.#writing === undefined) this.#write(() => undefined);
  }

  /**
   * Throws a `CommandError` if the gateway has no memory for these subscriptions. A user gets at most
   * half of what the other users leave, so that they can still subscribe.
   */
  checkCapacity({ user }: Subscriber, names: readonly ByteString[]): void {
    const ownBytes = this.#userBytes.get(user) ?? 0;
    const leftBytes = this.#maxBytes - (this.#sizeBytes - ownBytes);
    const limit = user === 0 ? leftBytes : Math.floor(leftBytes / 2);
    if (names.reduce((sum, name) => sum + memoryOf(name), ownBytes) <= limit) return;
    throw new CommandError(
      `ERR the subscriptions of this user may occupy at most ${limit} bytes` +
        (memoryAdvice(this.#maxBytes, MAX_REDIS_SUBSCRIPTION_BYTES) || '; start a further gateway'),
    );
  }

  /**
   * Subscribes, and confirms each name. If the subscriber cannot be counted, it gets the messages
   * from `readIdx` on, the index of a read that began after its command arrived. `prefix` is the
   * user's, if a name may exceed it.
   */
  subscribe(
    subscriber: Subscriber,
    kind: TopicKind,
    names: readonly ByteString[],
    readIdx: number,
    prefix: ByteString = '',
  ): Promise<void> {
    this.checkCapacity(subscriber, names);
    const topics = names.map((name) => this.#join(subscriber, kind, name));
    let count = countOf(subscriber, kind);
    for (const { name, glob, filtered } of topics) {
      subscriber.topics[kind].add(name);
      if (prefix !== '' && !(glob?.prefix ?? name).startsWith(prefix)) filtered.add(subscriber);
    }
    return new Promise((resolve) => {
      this.#write((sinceIdx = readIdx) => {
        for (const { name, subscribers } of topics) {
          if (subscribers.get(subscriber) === Infinity) {
            subscribers.set(subscriber, sinceIdx);
            count++;
          }
          subscriber.push(new Push([`${PREFIXES[kind]}subscribe`, name, count]));
        }
        this.#follow(sinceIdx);
        resolve();
      });
    });
  }

  /** Delivers the messages that were published so far, and then confirms each name. */
  async unsubscribe(
    subscriber: Subscriber,
    kind: TopicKind,
    names: readonly ByteString[],
  ): Promise<void> {
    const own = subscriber.topics[kind];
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
      // The entry may also hold messages of this gateway's clients that still counted the subscriber.
      if (sinceIdx !== undefined) await this.#deliverUpTo(sinceIdx + 1);
    }
    for (const name of names.length > 0 ? names : [null]) {
      if (name !== null) this.#leave(subscriber, kind, name);
      subscriber.push(new Push([`${PREFIXES[kind]}unsubscribe`, name, countOf(subscriber, kind)]));
    }
  }

  /** Ends all subscriptions at once, without confirmations. Resolves when they no longer count. */
  remove(subscriber: Subscriber): Promise<unknown> | undefined {
    if (KINDS.every((kind) => subscriber.topics[kind].size === 0)) return undefined;
    for (const kind of KINDS) {
      for (const name of subscriber.topics[kind]) this.#leave(subscriber, kind, name);
    }
    return new Promise((resolve) => this.#write(resolve));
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

  #join(subscriber: Subscriber, kind: TopicKind, name: ByteString): Topic {
    const topic = this.topics[kind].get(name) ?? this.#addTopic(kind, name);
    if (!topic.subscribers.has(subscriber)) {
      topic.subscribers.set(subscriber, Infinity);
      this.#account(subscriber, memoryOf(name));
    }
    this.#counts.noteChange(topic);
    return topic;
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
    topic.subscribers.delete(subscriber);
    topic.filtered.delete(subscriber);
    this.#account(subscriber, -memoryOf(name));
    if (!topic.leaving.delete(subscriber)) this.#counts.noteChange(topic);
    if (topic.subscribers.size > 0) return;
    this.topics[kind].delete(name);
    if (topic.mayGetNotifications) this.#notifiedTopicCount--;
  }

  #account(subscriber: Subscriber, addedBytes: number): void {
    const account = this.#accounts.get(subscriber) ?? { user: subscriber.user, sizeBytes: 0 };
    if ((account.sizeBytes += addedBytes) === 0) this.#accounts.delete(subscriber);
    else this.#accounts.set(subscriber, account);
    this.#userBytes.set(account.user, (this.#userBytes.get(account.user) ?? 0) + addedBytes);
    this.#sizeBytes += addedBytes;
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
      // only once, or a leader that is always slow would keep the publishers waiting for ever.
      if (outage === undefined && this.mayHaveExpired && !isRepeat) {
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
    this.#cursor = undefined;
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

  #onEvents(events: readonly RedisEvent[], nextIdx: number): void {
    const receivers = new Set<Subscriber>();
    for (const event of events) {
      if (event.kind === 'notification') this.#notify(event, receivers);
      // A leader of 0.3.0 lets clients publish on most of Sentinel's channels (G41).
      else if (event.kind === 'message' && !isSentinelChannel(event.channel)) {
        const { index, channel, message } = event;
        // A user may subscribe to topics beyond its prefix, such as those of notifications (G34).
        const isAllowed: Delivery['isAllowed'] = (login, isFiltered) =>
          !isFiltered ||
          login === undefined ||
          (login.prefix !== undefined && channel.startsWith(login.prefix));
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
      topic?.send(['smessage', shard, delivery.message], delivery, receivers);
    }
  }

  #deliverToTopics(delivery: Delivery, receivers: Set<Subscriber>): void {
    const { channel, message } = delivery;
    this.topics.channel.get(channel)?.send(['message', channel, message], delivery, receivers);
    this.#patternBudgets.nextMessage();
    for (const topic of this.topics.pattern.values()) {
      if (!this.#matches(topic, channel)) continue;
      topic.send(['pmessage', topic.name, channel, message], delivery, receivers);
    }
  }

  /** The user of the first subscriber that can afford the match pays. Those before it must leave. */
  #matches(topic: Topic, channel: ByteString): boolean {
    for (const [subscriber, fromIdx] of topic.subscribers) {
      if (fromIdx === Infinity) continue;
      const isMatch = this.#patternBudgets.matches(subscriber.user, topic.glob!, channel);
      if (isMatch !== undefined) return isMatch;
      this.#abort(subscriber, 'matching the patterns of this user takes too much work');
    }
    return false;
  }

  /** Subscribers that still wait for their confirmation have missed nothing, and restart the feed. */
  #onGap(): void {
    this.#stop();
    for (const { subscribers } of [...this.#allTopics()]) {
      for (const [subscriber, fromIdx] of subscribers) {
        if (fromIdx === Infinity) continue;
        this.#abort(subscriber, 'the gateway has fallen behind the published messages');
      }
    }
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

/** Redis counts sharded channels apart from the other subscriptions. */
function countOf({ topics }: Subscriber, kind: TopicKind): number {
  return kind === 'shard' ? topics.shard.size : topics.channel.size + topics.pattern.size;
}
