/** A channel, pattern or sharded channel, and the clients of this gateway that want its messages. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { TopicKind } from '../../engine/commands/pubsub.ts';
import { Glob } from '../../engine/model/glob.ts';
import { mayGetNotifications } from '../../engine/model/notification-channels.ts';
import type { Push } from '../model/push.ts';
import type { ConnectedUser } from './users.ts';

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
  abort(reason?: string): void;
}

/** A message on its way to the subscribers. */
export interface Delivery {
  readonly index: number;
  readonly channel: ByteString;
  readonly message: ByteString;
  readonly isAllowed: (login: ConnectedUser | undefined, isFiltered: boolean) => boolean;
}

export class Topic {
  readonly kind: TopicKind;
  readonly name: ByteString;
  /** The index from which each subscriber gets messages. It is infinite until the confirmation. */
  readonly subscribers = new Map<Subscriber, number>();
  /** How many unanswered SUBSCRIBE commands of each client name the topic. Its rights may be unchecked. */
  readonly joining = new Map<Subscriber, number>();
  /** The subscribers that no longer count, and the last entry whose messages each still gets. */
  readonly leaving = new Map<Subscriber, number>();
  /** The subscribers whose prefix the topic exceeds, and which therefore get only some of its messages. */
  readonly filtered = new Set<Subscriber>();
  readonly glob: Glob | undefined;
  readonly mayGetNotifications: boolean;

  constructor(kind: TopicKind, name: ByteString) {
    this.kind = kind;
    this.name = name;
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

  get isUnused(): boolean {
    return this.subscribers.size === 0 && this.joining.size === 0;
  }

  /** Whether the client has a confirmed subscription for the messages of this entry. */
  covers(subscriber: Subscriber, index: number): boolean {
    const fromIdx = this.subscribers.get(subscriber) ?? Infinity;
    return index >= fromIdx && index <= (this.leaving.get(subscriber) ?? index);
  }

  /** Whether the client is subscribed to this message, and has the right to see it. */
  reaches(subscriber: Subscriber, { index, isAllowed }: Delivery): boolean {
    return (
      this.covers(subscriber, index) && isAllowed(subscriber.login, this.filtered.has(subscriber))
    );
  }
}
