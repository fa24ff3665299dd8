/**
 * Watches the global sources of time, randomness and asynchrony while a machine's code runs.
 *
 * Inside `watch`, each of `Math.random()`, `Date.now()`, `new Date()`, `performance.now()` and
 * `process.hrtime.bigint()` has a different value at every call, drawn from the seed. A machine
 * that uses one therefore diverges at once and reproducibly, however fast the computer is. Outside
 * `watch`, and for all other code, the globals behave as usual.
 */

import type { Prng } from '../../tools/simulator/index.js';

type Callable = (...items: unknown[]) => unknown;

const FIRST_TIME_MS = 1_700_000_000_000;
const DAY_MS = 86_400_000;
const TIMERS = ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'] as const;

export class AmbientSources {
  /** The first use of a source, such as `Date.now() at apply (bank.js:12:20)`. */
  firstUse: string | undefined;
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
    const time = (): number => (this.#nowMs += this.#prng.int(1_000, DAY_MS));
    this.#trap('Math.random()', Math, 'random', () => this.#prng.fraction());
    this.#trap('Date.now()', Date, 'now', time);
    this.#trap('performance.now()', performance, 'now', time);
    this.#trap(
      'process.hrtime.bigint()',
      process.hrtime,
      'bigint',
      () => BigInt(time()) * 1_000_000n,
    );
    // The work is dropped, because it would run after the simulation has ended.
    for (const name of TIMERS) this.#trap(`${name}()`, globalThis, name, () => undefined);
    const construct = (
      real: DateConstructor,
      items: unknown[],
      target: DateConstructor,
    ): object => {
      const readsClock = this.#isWatching && items.length === 0;
      if (readsClock) this.#note('new Date()', construct);
      return Reflect.construct(real, readsClock ? [time()] : items, target) as object;
    };
    this.#replace(globalThis, 'Date', new Proxy(Date, { construct }));
  }

  #trap(call: string, owner: object, name: string, standIn: () => unknown): void {
    const real = Reflect.get(owner, name) as Callable | undefined;
    // Jest's jsdom environment has no `setImmediate`.
    if (real === undefined) return;
    const trap: Callable = (...items) => {
      if (!this.#isWatching) return real.apply(owner, items);
      this.#note(call, trap);
      return standIn();
    };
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

  #note(call: string, trap: (...items: never[]) => unknown): void {
    if (this.firstUse !== undefined) return;
    const site = { stack: '' };
    Error.captureStackTrace(site, trap);
    this.firstUse = `${call} ${site.stack.split('\n')[1]?.trim() ?? ''}`.trim();
  }
}
