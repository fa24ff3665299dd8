/**
 * Resolves host names without starving the log. A lookup blocks a thread of the pool that also
 * syncs the log, for many seconds if a name server does not answer (N29).
 *
 * Lookups therefore run one at a time. One that hangs must not delay the names of other peers, so a
 * second may run concurrently, for a name that was not slow the last time. A result is used until a
 * dial fails for any cause, and even then until a new result has arrived.
 */

import type { Clock, Scheduler } from '../../../core/base/platform/ports/index.ts';

/** A lookup that has run for this long counts as hanging. */
const SLOW_LOOKUP_MS = 250;
/** A name is looked up at most this often, however often it is dialled. */
const MIN_LOOKUP_INTERVAL_MS = 1_000;
const MAX_RUNNING_LOOKUPS = 2;

/** The IP addresses of a host, of which there is at least one, or the reason why there are none. */
export type Resolution = readonly string[] | Error;

export type Lookup = (host: string, done: (result: Resolution) => void) => void;

export interface HostResolverOptions {
  readonly lookup: Lookup;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

interface Name {
  readonly host: string;
  result: Resolution | undefined;
  resolvedAtMs: number;
  /** Whether the running lookup, or else the previous one, was slow. */
  isSlow: boolean;
  /** The addresses that accepted a connection whose dial then failed, most recent last. */
  wrong: readonly string[];
  readonly waiting: Set<(result: Resolution) => void>;
}

export class HostResolver {
  readonly #options: HostResolverOptions;
  readonly #names = new Map<string, Name>();
  readonly #queued = new Set<Name>();
  readonly #running = new Set<Name>();

  constructor(options: HostResolverOptions) {
    this.#options = options;
  }

  /** Calls `done` once, and never synchronously. Returns a function that cancels the call. */
  resolve(host: string, done: (result: Resolution) => void): () => void {
    const name = this.#names.getOrInsertComputed(host, newName);
    const { result } = name;
    if (result !== undefined && (!(result instanceof Error) || this.#isRecent(name))) {
      let isCancelled = false;
      this.#options.scheduler.defer(() => {
        if (!isCancelled) done(inDialOrder(result, name));
      });
      return () => {
        isCancelled = true;
      };
    }
    name.waiting.add(done);
    this.#enqueue(name);
    return () => void name.waiting.delete(done);
  }

  /**
   * Looks the name up again in the background, because a dial failed. `wrongAddress` is the address
   * that accepted the connection, if any did. The name's other addresses are tried before it.
   */
  refresh(host: string, wrongAddress?: string): void {
    const name = this.#names.get(host);
    if (name === undefined) return;
    if (wrongAddress !== undefined) {
      const listed = name.result instanceof Error ? [] : (name.result ?? []);
      const others = name.wrong.filter((each) => each !== wrongAddress && listed.includes(each));
      name.wrong = [...others, wrongAddress];
    }
    if (!this.#isRecent(name)) this.#enqueue(name);
  }

  #isRecent(name: Name): boolean {
    return this.#options.clock.nowMs() - name.resolvedAtMs < MIN_LOOKUP_INTERVAL_MS;
  }

  #enqueue(name: Name): void {
    if (!this.#running.has(name)) this.#queued.add(name);
    this.#startNext();
  }

  #startNext(): void {
    const running = [...this.#running];
    if (running.length >= MAX_RUNNING_LOOKUPS || running.some(({ isSlow }) => !isSlow)) return;
    const queued = [...this.#queued];
    const next =
      queued.find(({ isSlow }) => !isSlow) ?? (running.length === 0 ? queued[0] : undefined);
    if (next !== undefined) this.#run(next);
  }

  #run(name: Name): void {
    const { lookup, clock, scheduler } = this.#options;
    this.#queued.delete(name);
    this.#running.add(name);
    let isSlow = false;
    const timer = scheduler.after(SLOW_LOOKUP_MS, () => {
      name.isSlow = isSlow = true;
      this.#startNext();
    });
    lookup(name.host, (result) => {
      timer.cancel();
      this.#running.delete(name);
      name.isSlow = isSlow;
      name.resolvedAtMs = clock.nowMs();
      // The old addresses may still work while the name server is down.
      if (!(result instanceof Error) || !Array.isArray(name.result)) name.result = result;
      const waiting = [...name.waiting];
      name.waiting.clear();
      this.#startNext();
      for (const done of waiting) done(inDialOrder(result, name));
    });
  }
}

function inDialOrder(result: Resolution, { wrong }: Name): Resolution {
  if (result instanceof Error) return result;
  return result.toSorted((a, b) => wrong.indexOf(a) - wrong.indexOf(b));
}

function newName(host: string): Name {
  return {
    host,
    result: undefined,
    resolvedAtMs: -Infinity,
    isSlow: false,
    wrong: [],
    waiting: new Set(),
  };
}
