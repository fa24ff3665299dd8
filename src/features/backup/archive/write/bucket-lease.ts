/**
 * A lease of numbered objects that name their writer. The holder renews it by putting the next number
 * if that is absent, and another writer may do so after a pause. No two clocks are compared.
 */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { failureOf } from '../../object-store/store.ts';
import { leaseName, leaseNumbers } from '../model/names.ts';
import type { Lease, Task } from '../model/ports.ts';
import { isDamage, withReader } from '../read/object-reader.ts';
import type { Context } from './context.ts';

/** As long as a writer's id. */
const RELEASED = 'released';
const STALE_RENEWALS = 2.5;
/** Old numbers are deleted in batches of this size, because a copy may report each vanished file. */
const KEPT_COUNT = 30;

type LeaseContext = Pick<
  Context,
  'catalog' | 'host' | 'pace' | 'isAppendOnly' | 'onEvent' | 'onLeaseWait'
>;

export class BucketLease implements Lease {
  readonly #context: LeaseContext;
  readonly #id: string;
  /** The last number that this writer has put, or has waited out. */
  #number: number | undefined;
  #renewedAtMs = -Infinity;
  /** The next number to delete. */
  #oldest: number | undefined;

  constructor(context: LeaseContext) {
    this.#context = context;
    this.#id = context.host.randomId();
  }

  *hold(): Task {
    const { host, pace, catalog, isAppendOnly } = this.#context;
    if (host.nowMs() - this.#renewedAtMs < pace.leaseMs) return;
    this.#number ??= yield* this.#awaitEnd();
    if (this.#number === undefined) return;
    // A store may ignore the condition, so the writer also checks that its last number is still its own.
    const own = this.#renewedAtMs > -Infinity ? this.#number : 0;
    // A writer that was paused may find both that number and the next one deleted.
    const isDeleted = !(yield* this.#rejectOther(own)) && own > 0;
    const last = isDeleted ? yield* this.#listLast() : leaseNumbers(catalog.otherNames).at(-1);
    for (const number of new Set([this.#number + 1, Math.max(this.#number + 1, last ?? 0)]))
      yield* this.#rejectOther(number);
    yield* this.#putNext(this.#id);
    this.#renewedAtMs = host.nowMs();
    if (this.#number % KEPT_COUNT === 0 && isAppendOnly !== true) yield* this.#deleteOld();
  }

  *release(): Task {
    if (this.#renewedAtMs > -Infinity) yield* this.#putNext(RELEASED);
  }

  /** Returns the last number, or undefined if the archiver is stopped first. */
  *#awaitEnd(): Task<number | undefined> {
    const { host, pace, catalog, onEvent, onLeaseWait } = this.#context;
    const last = leaseNumbers(catalog.otherNames).at(-1) ?? 0;
    if (((yield* this.#holderOf(last)) ?? RELEASED) === RELEASED) return last;
    const waitMs = STALE_RENEWALS * pace.leaseMs;
    const message = `waiting up to ${waitMs / 1_000} s for the last writer's lease to end`;
    if (onLeaseWait === undefined) onEvent({ kind: 'problem', message });
    else onLeaseWait();
    for (const untilMs = host.nowMs() + waitMs; host.nowMs() < untilMs;) {
      yield* host.sleep(pace.leaseMs / 10);
      if (host.isStopping()) return undefined;
      const holder = yield* this.#holderOf(last + 1);
      if (holder === RELEASED) return last + 1;
      if (holder !== undefined) throw inUse(catalog.store.location);
    }
    return last;
  }

  *#listLast(): Task<number> {
    let last = 0;
    yield* this.#context.catalog.store.scan((object) => {
      last = Math.max(last, ...leaseNumbers([object]));
    });
    return last;
  }

  *#deleteOld(): Task {
    const { catalog } = this.#context;
    this.#oldest ??= leaseNumbers(catalog.otherNames)[0] ?? 1;
    // A long backlog must not delay the next renewal.
    const end = Math.min(this.#number! - KEPT_COUNT + 1, this.#oldest + 2 * KEPT_COUNT);
    for (; this.#oldest < end; this.#oldest += 1)
      yield* catalog.store.delete(leaseName(this.#oldest));
  }

  *#putNext(holder: string): Task {
    const next = this.#number! + 1;
    const bytes = new TextEncoder().encode(holder);
    try {
      yield* this.#context.catalog.store.put(leaseName(next), (write) => write(bytes), true);
    } catch (error) {
      if (failureOf(error) !== 'exists') throw error;
      // An earlier attempt of this writer may have succeeded.
      yield* this.#rejectOther(next);
    }
    this.#number = next;
  }

  /** Returns whether the number exists. */
  *#rejectOther(number: number): Task<boolean> {
    const holder = yield* this.#holderOf(number);
    if (holder === undefined || holder === this.#id) return holder !== undefined;
    this.#renewedAtMs = -Infinity;
    throw inUse(this.#context.catalog.store.location);
  }

  *#holderOf(number: number): Task<string | undefined> {
    if (number === 0) return undefined;
    try {
      const { catalog } = this.#context;
      const id = yield* withReader(catalog, leaseName(number), (reader) =>
        reader.take(RELEASED.length),
      );
      return String.fromCharCode(...id);
    } catch (error) {
      if (isDamage(error) || failureOf(error) === 'cold') return undefined;
      throw error;
    }
  }
}

export function inUse(location: string): OmnikvError {
  const message = `another omnikv backup --follow is writing to ${location}`;
  return new OmnikvError('OMNIKV_DATA_IN_USE', message, {
    suggestions: ['An archive has one writer. Stop the other one, or name another location.'],
  });
}
