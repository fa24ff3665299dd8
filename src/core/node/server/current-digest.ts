/**
 * Computes the digest of the state for `status`, if that is possible without delaying clients (R8).
 *
 * A digest takes about 2 µs per key and per 200 bytes of value, and `top`, `verify` and the
 * dashboard request it repeatedly. A blocked node delays the writes that need it for their quorum.
 * So a busy node computes it only for a small state, never twice for the same state, and in at most
 * a thousandth of its time.
 */

import type { KvStateMachine } from '../../store/kv/kv-state-machine.ts';
import type { Clock } from '../../base/platform/ports/index.ts';
import {
  DIGEST_VALUE_LENGTH,
  MAX_DIGEST_KEYS,
  MAX_DIGEST_KEYS_AT_WORK,
} from '../../base/limits.ts';

type State = Pick<KvStateMachine, 'appliedIdx' | 'digest' | 'isReadable'> & {
  readonly store: Pick<KvStateMachine['store'], 'keyCount' | 'valueLength'> & {
    readonly redis: Pick<KvStateMachine['store']['redis'], 'usedBytes' | 'memoryBytes'>;
    readonly staged: { readonly usedBytes: number };
  };
};

/** After a digest, a busy node waits this many times its duration before computing the next. */
const PAUSE_FACTOR = 999;
/** Redis data that takes this much memory is digested in about the time of one native key. */
const REDIS_BYTES_PER_KEY = 128;

export class CurrentDigest {
  readonly #stateMachine: State;
  readonly #clock: Clock;
  #pausedUntilMs = 0;
  #last = { appliedIdx: -1, text: '' };

  constructor(stateMachine: State, clock: Clock) {
    this.#stateMachine = stateMachine;
    this.#clock = clock;
  }

  /**
   * Undefined if the state is too large or cannot be read now, or if the node is busy (not `isAtRest`)
   * and the last digest is too recent.
   */
  read(isAtRest: boolean): string | undefined {
    if (!this.#stateMachine.isReadable) return undefined;
    const { appliedIdx, store } = this.#stateMachine;
    const { valueLength } = store;
    // The quota counts each element fully, but leaves out the hidden databases.
    const redisBytes = Math.max(store.redis.usedBytes, store.redis.memoryBytes);
    const keyCount = store.keyCount + (redisBytes + store.staged.usedBytes) / REDIS_BYTES_PER_KEY;
    if (this.#last.appliedIdx === appliedIdx) return this.#last.text;
    const maxKeys = isAtRest ? MAX_DIGEST_KEYS : MAX_DIGEST_KEYS_AT_WORK;
    if (keyCount > maxKeys || valueLength >= maxKeys * DIGEST_VALUE_LENGTH) return undefined;
    const fromMs = this.#clock.nowMs();
    if (!isAtRest && fromMs < this.#pausedUntilMs) return undefined;
    this.#last = { appliedIdx, text: this.#stateMachine.digest() };
    const toMs = this.#clock.nowMs();
    this.#pausedUntilMs = toMs + PAUSE_FACTOR * (toMs - fromMs);
    return this.#last.text;
  }
}
