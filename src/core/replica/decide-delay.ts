/**
 * Holds a bare Decide back until the next AcceptDecide, which says the same, but never longer than
 * a tick.
 *
 * Under load, every Decide would otherwise wake each follower once more for every batch. Delay is
 * safe, as messages may be late or reordered anyway (N9). It only makes the followers apply a
 * little later. No other message is ever held back.
 */

import type { Message } from '../omnipaxos/model/messages.js';

export class DecideDelay {
  /** The latest for each peer. */
  readonly #held = new Map<number, Message<Uint8Array>>();

  /** Returns the messages that may leave now. */
  pass(messages: readonly Message<Uint8Array>[]): readonly Message<Uint8Array>[] {
    const passing: Message<Uint8Array>[] = [];
    for (const message of messages) {
      if (message.body.kind === 'decide') {
        this.#held.set(message.to, message);
        continue;
      }
      const held = this.#held.get(message.to);
      // The next ballot may be of the next configuration, which a follower enters by this Decide (M4).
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

  /** At every tick. */
  takeHeld(): readonly Message<Uint8Array>[] {
    if (this.#held.size === 0) return [];
    const held = [...this.#held.values()];
    this.#held.clear();
    return held;
  }
}
