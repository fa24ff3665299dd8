/**
 * Keeps the messages for a client whose SUBSCRIBE has arrived, but is not confirmed yet (G66). Only the
 * confirmation shows whether the client may see a message, and whether that message precedes the
 * subscription. The client's other messages queue behind it, so that they keep the order of the log.
 */

import type { Push } from '../model/push.ts';
import type { Delivery, Subscriber, Topic } from './topic.ts';

interface Held {
  readonly push: Push;
  readonly sizeBytes: number;
  /** Undefined for an invalidation, which needs only some confirmed subscription. */
  readonly source: { readonly topic: Topic; readonly delivery: Delivery } | undefined;
  isDue: boolean;
}

interface Queue {
  readonly items: Held[];
  sizeBytes: number;
}

/** The memory of a place in a queue. The receivers of a message share its bytes. */
const ITEM_BYTES = 128;

export class HeldMessages {
  /** The memory of all queues. */
  sizeBytes = 0;
  readonly #queues = new Map<Subscriber, Queue>();
  readonly #holderCounts = new Map<Push, number>();

  has(subscriber: Subscriber): boolean {
    return this.#queues.size > 0 && this.#queues.has(subscriber);
  }

  /** The client with the most bytes in its queue. */
  get largest(): Subscriber | undefined {
    let [largest, maxBytes]: [Subscriber | undefined, number] = [undefined, 0];
    for (const [subscriber, { sizeBytes }] of this.#queues) {
      if (sizeBytes > maxBytes) [largest, maxBytes] = [subscriber, sizeBytes];
    }
    return largest;
  }

  add(subscriber: Subscriber, held: Held): void {
    const queue = this.#queues.getOrInsert(subscriber, { items: [], sizeBytes: 0 });
    queue.items.push(held);
    this.#account(queue, held, 1);
  }

  /**
   * Call this when a SUBSCRIBE has been answered. It sends the messages that are due now, and drops
   * those that no unanswered SUBSCRIBE can still claim. `isJoining` says whether there is one.
   */
  settle(subscriber: Subscriber, isJoining: boolean, isSubscribed: boolean): void {
    let isWaiting = false;
    this.#keep(subscriber, (held) => {
      const { source } = held;
      held.isDue ||= source?.topic.reaches(subscriber, source.delivery) ?? isSubscribed;
      if (!held.isDue) {
        const isClaimed = source?.topic.joining.has(subscriber) ?? isJoining;
        isWaiting ||= isClaimed;
        return isClaimed;
      }
      return isWaiting;
    });
  }

  /** Sends the due messages of these topics ahead of the others, because an UNSUBSCRIBE ends them (G18). */
  sendEarly(subscriber: Subscriber, topics: readonly Topic[]): void {
    if (!this.has(subscriber)) return;
    const ending = new Set(topics);
    this.#keep(
      subscriber,
      ({ source, isDue }) => !isDue || (source !== undefined && !ending.has(source.topic)),
    );
  }

  drop(subscriber: Subscriber): void {
    const queue = this.#queues.get(subscriber);
    if (queue === undefined) return;
    this.#queues.delete(subscriber);
    for (const held of queue.items) this.#account(queue, held, -1);
  }

  /** Takes the other messages out of the queue, and sends those of them that are due. */
  #keep(subscriber: Subscriber, isKept: (held: Held) => boolean): void {
    const queue = this.#queues.get(subscriber);
    if (queue === undefined) return;
    const taken: Held[] = [];
    for (const held of queue.items.splice(0)) (isKept(held) ? queue.items : taken).push(held);
    for (const held of taken) this.#account(queue, held, -1);
    if (queue.items.length === 0) this.#queues.delete(subscriber);
    for (const { push, isDue } of taken) if (isDue) subscriber.push(push);
  }

  #account(queue: Queue, { push, sizeBytes }: Held, change: 1 | -1): void {
    const before = this.#holderCounts.get(push) ?? 0;
    const after = before + change;
    if (after === 0) this.#holderCounts.delete(push);
    else this.#holderCounts.set(push, after);
    queue.sizeBytes += change * (ITEM_BYTES + sizeBytes);
    this.sizeBytes += change * (ITEM_BYTES + (before === 0 || after === 0 ? sizeBytes : 0));
  }
}
