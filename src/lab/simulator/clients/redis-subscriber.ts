/** Follows the published messages with long polls, as a gateway does, and sometimes falls behind. */

import { pollEvents, type RedisActorOptions } from './redis-calls.ts';
import type { Actor } from './simulated-client.ts';

export class RedisSubscriber implements Actor {
  readonly #options: RedisActorOptions;
  readonly #meanPauseMs: number;
  /** The messages of all entries before this index were delivered, or reported as lost. */
  #cursor = 0;
  #isEnding = false;

  constructor(options: RedisActorOptions) {
    this.#options = options;
    this.#meanPauseMs = options.prng.pick([5, 50, 300]);
  }

  /** At the end of a run, the subscriber must have caught up. */
  get isIdle(): boolean {
    return this.#isEnding && this.#cursor > this.#options.invariants.redis.lastMessageIdx;
  }

  start(): void {
    this.#pollFrom(this.#options.invariants.coordination.appliedIdx);
  }

  stopNew(): void {
    this.#isEnding = true;
  }

  #pollFrom(cursor: number): void {
    const { process, prng, invariants, marks } = this.#options;
    this.#cursor = cursor;
    process.ports.scheduler.after(this.#isEnding ? 0 : prng.exponential(this.#meanPauseMs), () =>
      pollEvents(this.#options, 'messages', cursor, {
        onEvents: (events, nextIdx) => {
          invariants.redis.onMessages(events, cursor, nextIdx);
          // An older cursor tests the start of what a node retains, which a snapshot may have moved.
          const rewinds = !this.#isEnding && prng.chance(0.25);
          this.#pollFrom(rewinds ? prng.int(0, nextIdx) : nextIdx);
        },
        onGap: () => {
          marks.hit('gap in the messages reported');
          this.start();
        },
      }),
    );
  }
}
