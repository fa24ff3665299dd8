/**
 * Runs a simulated cluster together with code that uses promises and streams.
 *
 * The simulator's events are synchronous, so the callbacks of a promise would run only after the
 * whole run. This loop returns to Node after each event of such code, which runs the callbacks before
 * virtual time moves on. Their order depends only on the code, so a run stays deterministic.
 */

import { setImmediate } from 'node:timers/promises';

import { Life } from '../../simulator/base/life.ts';
import type { World } from '../../simulator/world.ts';

/** The distance between two moments within one microsecond. */
const STEP_US = 2 ** -20;

export class EventLoop {
  readonly world: World;
  #hasWoken = false;
  #lastMomentUs = 0;

  constructor(world: World) {
    this.world = world;
  }

  /** Returns the true time, increased just enough to give all calls an order. */
  nextMomentUs(): number {
    return (this.#lastMomentUs = Math.max(this.#lastMomentUs + STEP_US, this.world.queue.nowUs));
  }

  /** Starts a process whose events may settle promises. */
  startLife(clockRate = 1): Life {
    return new Life({
      queue: this.world.queue,
      clockRate,
      handle: (event) => {
        this.#hasWoken = true;
        event();
      },
    });
  }

  /** Runs until `isReached`, a violation or the end of the duration. Returns true only in the first case. */
  async run(durationMs: number, isReached: () => boolean = () => false): Promise<boolean> {
    const untilUs = this.world.queue.nowUs + durationMs * 1_000;
    do {
      await setImmediate();
      if (isReached()) return true;
      this.#hasWoken = false;
    } while (this.world.run(untilUs, () => this.#hasWoken));
    return false;
  }
}
