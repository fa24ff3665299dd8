/**
 * The digest of the state for a status answer, if it can be made without holding up clients (R8).
 *
 * It takes about 2 µs a key, and as much for every 200 bytes of value. `top`, `verify` and the dashboard
 * ask for it again and again. So a busy node computes it for a small state only, never twice for the
 * same one, and for a thousandth of its time at most: writes wait for a quorum.
 */

import type { KvStateMachine } from '../kv/kv-state-machine.js';
import type { Clock } from '../platform/ports/index.js';
import { DIGEST_VALUE_LENGTH, MAX_DIGEST_KEYS, MAX_DIGEST_KEYS_AT_WORK } from '../limits.js';

type State = Pick<
  KvStateMachine,
  'appliedIdx' | 'digest' | 'isLoading' | 'keyCount' | 'valueLength'
>;

/** After a digest at work, so many times as long is left to clients. */
const REST = 999;

export class CurrentDigest {
  readonly #stateMachine: State;
  readonly #clock: Clock;
  #restsUntilMs = 0;
  #last = { appliedIdx: -1, text: '' };

  constructor(stateMachine: State, clock: Clock) {
    this.#stateMachine = stateMachine;
    this.#clock = clock;
  }

  /** Undefined if the state is too large or not loaded yet, or the last digest was a moment ago. */
  read(isAtRest: boolean): string | undefined {
    if (this.#stateMachine.isLoading) return undefined;
    const { appliedIdx, keyCount, valueLength } = this.#stateMachine;
    if (this.#last.appliedIdx === appliedIdx) return this.#last.text;
    const maxKeys = isAtRest ? MAX_DIGEST_KEYS : MAX_DIGEST_KEYS_AT_WORK;
    if (keyCount > maxKeys || valueLength >= maxKeys * DIGEST_VALUE_LENGTH) return undefined;
    const fromMs = this.#clock.nowMs();
    if (!isAtRest && fromMs < this.#restsUntilMs) return undefined;
    this.#last = { appliedIdx, text: this.#stateMachine.digest() };
    const toMs = this.#clock.nowMs();
    this.#restsUntilMs = toMs + REST * (toMs - fromMs);
    return this.#last.text;
  }
}
