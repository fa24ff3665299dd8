/**
 * Holds each outgoing message until the writes that it depends on are durable (P1, P2, P3).
 *
 * A message is tagged with a storage position when it is created, and its content is never
 * recomputed. It is released once that position is durable. A held message does not delay others.
 * `WAITS_FOR` determines the position for each kind.
 */

import type { ConfigurationId, Pid, StoragePosition } from '../model/ballot.js';
import type { Message, MessageBody } from '../model/messages.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import { WAITS_FOR, type Wait } from '../model/waits-for.js';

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
}

export class Outbox<T> {
  readonly #options: OutboxOptions<T>;
  /**
   * The configuration id for new messages. Held messages keep the id that they were created with,
   * because one of them may be the Accepted that decides the old configuration's stop sign.
   */
  configurationId: ConfigurationId = 0;
  #held: Held<T>[] = [];

  constructor(options: OutboxOptions<T>) {
    this.#options = options;
  }

  send(to: Pid, body: MessageBody<T>): void {
    const { configurationId } = this;
    const { pid } = this.#options;
    const after = this.#positionOf(WAITS_FOR[body.kind]);
    if (body.kind === 'decidedRequest') this.#dropWaitingRequest(to);
    this.#held.push({ after, message: { configurationId, from: pid, to, body } });
  }

  take(durablePosition: StoragePosition): Message<T>[] {
    const queue = this.#held;
    let releasedCount = 0;
    for (const { after } of queue) if (after <= durablePosition) releasedCount++;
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
   * Drops a held DecidedRequest before another is queued. Retries would otherwise pile up while the
   * disk stalls, and each would fetch the same decided entries (X12).
   */
  #dropWaitingRequest(to: Pid): void {
    const { durablePosition } = this.#options.log;
    this.#held = this.#held.filter(({ after, message }) => {
      return (
        after <= durablePosition || message.to !== to || message.body.kind !== 'decidedRequest'
      );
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
