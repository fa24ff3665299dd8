/**
 * Holds each outgoing message until the writes that it depends on are durable (P1, P2, P3).
 *
 * A message is tagged with a storage position when it is created, and its content is never
 * recomputed. It is released once that position is durable. A held message does not delay others.
 * `WAITS_FOR` determines the position for each kind.
 */

import {
  compareBallots,
  type ConfigurationId,
  type Pid,
  type StoragePosition,
} from '../model/ballot.ts';
import type { LogSummary, Message, MessageBody } from '../model/messages.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { WAITS_FOR, type Wait } from '../model/waits-for.ts';

interface Held<T> {
  readonly after: StoragePosition;
  readonly message: Message<T>;
}

interface OutboxOptions<T> {
  readonly pid: Pid;
  readonly log: Pick<
    ReplicatedLog<T>,
    'lastPosition' | 'ownBallotPosition' | 'fetchedPosition' | 'durablePosition'
  >;
  readonly summaryFor?: ((to: Pid, body: MessageBody<T>) => LogSummary | undefined) | undefined;
  readonly isFoundedFor?: ((body: MessageBody<T>) => boolean | undefined) | undefined;
}

/** The messages that are repeated until they are answered, and that carry or fetch entries. */
type Retried<T> = Extract<
  MessageBody<T>,
  { kind: 'prepare' | 'promise' | 'prepareRequest' | 'decidedRequest' }
>;

function isRetried<T>(body: MessageBody<T>): body is Retried<T> {
  const { kind } = body;
  return (
    kind === 'prepare' ||
    kind === 'promise' ||
    kind === 'prepareRequest' ||
    kind === 'decidedRequest'
  );
}

export class Outbox<T> {
  readonly #options: OutboxOptions<T>;
  /**
   * The configuration id for new messages. Held messages keep the id that they were created with,
   * because one of them may be the Accepted that decides the old configuration's stop sign.
   */
  configurationId: ConfigurationId = 0;
  #held: Held<T>[] = [];
  /** No held message waits for a lower position, so that a slow disk does not slow down `take`. */
  #minAfter: StoragePosition = Infinity;

  constructor(options: OutboxOptions<T>) {
    this.#options = options;
  }

  send(to: Pid, body: MessageBody<T>): void {
    const { configurationId } = this;
    const { pid, summaryFor, isFoundedFor } = this.#options;
    const after = this.#positionOf(WAITS_FOR[body.kind]);
    if (isRetried(body)) this.#dropSuperseded(to, body, after);
    let message: Message<T> = { configurationId, from: pid, to, body };
    const summary = summaryFor?.(to, body);
    if (summary !== undefined) message = { ...message, summary };
    const isFounded = isFoundedFor?.(body);
    if (isFounded !== undefined) message = { ...message, isFounded };
    this.#held.push({ after, message });
    this.#minAfter = Math.min(this.#minAfter, after);
  }

  take(durablePosition: StoragePosition): Message<T>[] {
    if (durablePosition < this.#minAfter) return [];
    const queue = this.#held;
    let releasedCount = 0;
    this.#minAfter = Infinity;
    for (const { after } of queue) {
      if (after <= durablePosition) releasedCount++;
      else this.#minAfter = Math.min(this.#minAfter, after);
    }
    // This runs several times per entry, so it allocates only the result, at its exact size.
    const released = new Array<Message<T>>(releasedCount);
    let waitingCount = 0;
    for (let at = 0; at < queue.length; at++) {
      const held = queue[at]!;
      if (held.after <= durablePosition) released[at - waitingCount] = held.message;
      else queue[waitingCount++] = held;
    }
    while (queue.length > waitingCount) queue.pop();
    return released;
  }

  /**
   * Drops the held messages that `next` makes needless, which is as safe as losing them on the
   * network. Retries would otherwise pile up while the disk stalls, and each would move the same
   * entries (L8, X12).
   */
  #dropSuperseded(to: Pid, next: Retried<T>, nextAfter: StoragePosition): void {
    const { durablePosition } = this.#options.log;
    this.#held = this.#held.filter(({ after, message }) => {
      const { body } = message;
      if (after <= durablePosition || message.to !== to || body.kind !== next.kind) return true;
      if (body.kind === 'decidedRequest' || next.kind === 'decidedRequest') return false;
      // Within one ballot, keep a message that can leave earlier. On a slow disk with steady writes,
      // each retry would otherwise postpone it again.
      return after < nextAfter && compareBallots(body.ballot, next.ballot) >= 0;
    });
  }

  #positionOf(wait: Wait): StoragePosition {
    const { log } = this.#options;
    switch (wait) {
      case 'allWritten':
        return log.lastPosition;
      case 'ownBallot':
        return log.ownBallotPosition;
      case 'mostFetched':
        return log.fetchedPosition;
      case 'nothing':
        return 0;
    }
  }
}
