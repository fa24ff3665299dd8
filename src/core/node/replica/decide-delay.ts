/**
 * Delays a standalone Decide for at most one tick, because the next AcceptDecide carries the same
 * information.
 *
 * Under load, each Decide would otherwise wake every follower a second time per batch. The delay is
 * safe, because the protocol tolerates late and reordered messages (N9); followers only apply a
 * little later. No other message is delayed.
 */

import type { Message } from '../../log/omnipaxos/model/messages.ts';

export class DecideDelay {
  /** The latest delayed Decide for each peer. */
  readonly #held = new Map<number, Message<Uint8Array>>();

  /** Returns the messages that should be sent now. */
  pass(messages: readonly Message<Uint8Array>[]): readonly Message<Uint8Array>[] {
    const passing: Message<Uint8Array>[] = [];
    for (const message of messages) {
      if (message.body.kind === 'decide') {
        this.#held.set(message.to, message);
        continue;
      }
      const held = this.#held.get(message.to);
      // Send the Decide before a Prepare. The Prepare may belong to the next configuration, which
      // the follower enters only through this Decide (M4).
      if (held !== undefined && message.body.kind === 'prepare') passing.push(held);
      // An AcceptDecide carries the newest decided index itself.
      const isSaid = message.body.kind === 'prepare' || message.body.kind === 'acceptDecide';
      if (isSaid) this.#held.delete(message.to);
      passing.push(message);
    }
    return passing;
  }

  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** Returns the delayed messages for sending. Called at every tick. */
  takeHeld(): readonly Message<Uint8Array>[] {
    if (this.#held.size === 0) return [];
    const held = [...this.#held.values()];
    this.#held.clear();
    return held;
  }
}
