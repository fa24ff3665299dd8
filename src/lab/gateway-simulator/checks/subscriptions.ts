/**
 * Invariant 51: a subscriber gets consecutive messages of the log, and they begin and end in time.
 *
 * From the arrival of its SUBSCRIBE on, a subscriber is owed every message that a later command of its
 * gateway publishes, and every message that follows the state which such a command reads. From the
 * confirmation on, the commands of all gateways count. It gets no message that was acknowledged before
 * the SUBSCRIBE arrived, and every owed one that was acknowledged before its UNSUBSCRIBE arrived.
 */

import type { MarkCounter } from '../../simulator/base/marks.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { describeCall, type Call } from '../process/connection.ts';
import type { DecidedLog } from './decided-log.ts';
import { outcomeOf } from './replies.ts';

export const CHANNELS = ['news1', 'news2'];
/** A counter that publishers increment, so that its value names a state. */
export const VERSION_KEY = 'version';

interface Subscription {
  readonly subscribe: Call;
  readonly channels: readonly string[];
  readonly received: string[];
  unsubscribe?: Call | undefined;
}

interface Publication {
  readonly channel: string;
  readonly call: Call;
}

interface LoggedMessage extends Publication {
  readonly message: string;
  /** The counter after the message's entry. */
  readonly version: number;
}

export class SubscriptionCheck {
  readonly marks: MarkCounter;
  readonly publications = new Map<string, Publication>();
  /** The reads of `VERSION_KEY`. */
  readonly reads: Call[] = [];
  readonly #subscriptions: Subscription[] = [];

  constructor(marks: MarkCounter) {
    this.marks = marks;
  }

  add(subscribe: Call, channels: readonly string[]): Subscription {
    const subscription = { subscribe, channels, received: [] };
    this.#subscriptions.push(subscription);
    return subscription;
  }

  /** The cluster must have been healthy and idle for long enough to deliver every message. */
  check(log: DecidedLog): void {
    const logged = new Map<string, LoggedMessage>();
    for (const { published, counters } of log.entries) {
      for (const { message } of published) {
        const publication = this.publications.get(message);
        if (publication === undefined) continue;
        if (logged.has(message)) fail(publication.call, 'has published twice');
        logged.set(message, { ...publication, message, version: counters.get(VERSION_KEY)! });
      }
    }
    for (const [message, { call }] of this.publications) {
      if (outcomeOf(call) === (logged.has(message) ? 'rejected' : 'done'))
        fail(call, `got a reply that contradicts the log about ${message}`);
    }
    for (const subscription of this.#subscriptions) {
      const { channels } = subscription;
      const messages = [...logged.values()].filter(({ channel }) => channels.includes(channel));
      this.#checkSubscription(subscription, messages);
    }
  }

  #checkSubscription(subscription: Subscription, messages: readonly LoggedMessage[]): void {
    const { subscribe, received, unsubscribe } = subscription;
    const from = messages.findIndex(({ message }) => message === received[0]);
    received.forEach((message, at) => {
      const expected = from < 0 ? undefined : messages[from + at];
      if (message !== expected?.message)
        fail(subscribe, `got ${message} instead of ${expected?.message ?? 'nothing'}`);
      if (expected.call.answeredUs < subscribe.arrivedUs)
        fail(subscribe, `got ${message}, which had been acknowledged before`);
    });
    if (outcomeOf(subscribe) !== 'done') return;
    const first = this.#firstOwed(subscribe, messages);
    // A subscriber whose connection has ended knows that it may have missed the last messages.
    const hasUnsubscribed = unsubscribe !== undefined && outcomeOf(unsubscribe) === 'done';
    const isListening = unsubscribe === undefined && subscribe.connection.isOpen;
    const last = messages.findLastIndex(
      ({ call }, at) =>
        isListening ||
        at < from + received.length ||
        (hasUnsubscribed && outcomeOf(call) === 'done' && call.answeredUs < unsubscribe.arrivedUs),
    );
    for (const { message, call } of first < 0 ? [] : messages.slice(first, last + 1)) {
      if (!received.includes(message))
        fail(subscribe, `missed ${message} of ${describeCall(call)}`);
      if (call.arrivedUs < subscribe.answeredUs)
        this.marks.hit('message owed to an unconfirmed subscriber');
    }
  }

  #firstOwed(subscribe: Call, messages: readonly LoggedMessage[]): number {
    const isLater = ({ connection, arrivedUs }: Call): boolean => {
      const isSameGateway = connection.process === subscribe.connection.process;
      return arrivedUs > (isSameGateway ? subscribe.arrivedUs : subscribe.answeredUs);
    };
    const versions = this.reads
      .filter((read) => isLater(read) && (read.reply === null || outcomeOf(read) === 'done'))
      .map(({ reply }) => Number(reply));
    const readVersion = Math.min(...versions);
    return messages.findIndex(({ call, version }) => isLater(call) || version > readVersion);
  }
}

function fail(call: Call, what: string): never {
  throw new InvariantViolation(51, `${describeCall(call)} ${what}`);
}
