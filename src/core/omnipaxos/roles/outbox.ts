/**
 * Outgoing messages, each held back until what it says is durable (P1, P2, P3).
 *
 * A message is stamped when its content is fixed, and its content is never computed again. It
 * leaves when the position of its stamp is durable; those that wait do not hold up the others.
 * `WAITS_FOR` says which position that is.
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
  /** Of the messages that are made from now on. Those that wait keep theirs: one may be the vote that ends it. */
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
    const released = this.#held.filter((held) => held.after <= durablePosition);
    this.#held = this.#held.filter((held) => held.after > durablePosition);
    return released.map((held) => held.message);
  }

  /** While the disk stalls it is repeated, and each copy would bring a chunk (X12). */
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
