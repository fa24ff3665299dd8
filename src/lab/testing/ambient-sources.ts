/**
 * Replaces the global sources of time, randomness and asynchrony while a machine's code runs.
 *
 * Inside `watch`, the values of `Math.random()`, `Date.now()`, `new Date()`, `performance.now()` and
 * `process.hrtime.bigint()` are drawn from the seed, so that a run can be repeated. Outside `watch`,
 * and for all other code, the globals behave as usual.
 */

import type { Prng } from '../simulator/index.ts';

type Callable = (...items: unknown[]) => unknown;

const FIRST_TIME_MS = 1_700_000_000_000;
const MAX_STEP_MS = 20;
const TIMERS = ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'] as const;

export class AmbientSources {
  /** The first call of a timer, such as `setTimeout() at apply (bank.js:12:20)`. */
  firstTimer: string | undefined;
  readonly #prng: Prng;
  readonly #undo: (() => void)[] = [];
  #isWatching = false;
  #nowMs = FIRST_TIME_MS;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** Replaces the globals for the duration of `run`, which must be synchronous. */
  during<Result>(run: () => Result): Result {
    try {
      this.#install();
      return run();
    } finally {
      for (const undo of this.#undo.splice(0).reverse()) undo();
    }
  }

  watch<Result>(run: () => Result): Result {
    this.#isWatching = true;
    try {
      return run();
    } finally {
      this.#isWatching = false;
    }
  }

  #install(): void {
    const time = (): number => (this.#nowMs += this.#prng.int(0, MAX_STEP_MS));
    this.#trap(Math, 'random', () => this.#prng.fraction());
    this.#trap(Date, 'now', time);
    this.#trap(performance, 'now', time);
    this.#trap(process.hrtime, 'bigint', () => BigInt(time()) * 1_000_000n);
    // The work is dropped, because it would run after the simulation has ended.
    for (const name of TIMERS) this.#trap(globalThis, name, (trap) => this.#noteTimer(name, trap));
    const construct = (
      real: DateConstructor,
      items: unknown[],
      target: DateConstructor,
    ): object => {
      const readsClock = this.#isWatching && items.length === 0;
      return Reflect.construct(real, readsClock ? [time()] : items, target) as object;
    };
    this.#replace(globalThis, 'Date', new Proxy(Date, { construct }));
  }

  #trap(owner: object, name: string, standIn: (trap: Callable) => unknown): void {
    const real = Reflect.get(owner, name) as Callable | undefined;
    // Jest's jsdom environment has no `setImmediate`.
    if (real === undefined) return;
    const trap: Callable = (...items) =>
      this.#isWatching ? standIn(trap) : real.apply(owner, items);
    this.#replace(owner, name, trap);
  }

  #replace(owner: object, name: string, value: unknown): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { value, configurable: true, writable: true });
    this.#undo.push(() => {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, before);
    });
  }

  #noteTimer(name: string, trap: Callable): void {
    const site = { stack: '' };
    Error.captureStackTrace(site, trap);
    this.firstTimer ??= `${name}() ${site.stack.split('\n')[1]?.trim() ?? ''}`.trim();
  }
}
