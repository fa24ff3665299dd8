/**
 * The types of the public key-value API.
 *
 * A call has one of three outcomes: a result, an error that guarantees that nothing changed, or an
 * `UnknownOutcomeError`. The last means that a write was sent but no response arrived, so the write
 * may or may not take effect.
 */

import type { OmnikvError } from '../../base/errors.ts';
import type {
  CallOptions,
  Change,
  DeleteOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  StateChange,
  Written,
} from '../options.ts';
import type { InputOf, OutputOf, StandardSchema } from './standard-schema.ts';

declare global {
  /** Declared here so that programs compile without TypeScript's library for `await using`. */
  interface AsyncDisposable {}
}

/**
 * A string, an integer from 0n to 2n ** 64n - 1n, or bytes. The string '5' and the bigint 5n are
 * different values. A call copies the bytes, so the caller may reuse its buffer at once.
 */
export type KvValue = string | bigint | Uint8Array;

/** A key with its value and version. */
export interface Entry<V> {
  readonly key: string;
  readonly value: V;
  /** Increases with each write of the value. Pass it as `ifVersion` for a conditional write. */
  readonly version: number;
}

/** The options that `Kv` accepts for a read. */
export type KvReadOptions = Omit<ReadOptions, 'node'>;
/** The options that `Kv` accepts for a scan. */
export type KvScanOptions = Omit<ScanOptions, 'node' | 'isKeysOnly'>;

/** Maps each requested key, in request order, to its entry, or to undefined if it has no value. */
export type Entries<V = KvValue> = ReadonlyMap<string, Entry<V> | undefined>;

/** The writes of an update: pairs of a key and its new value, or undefined to delete the key. */
export type Writes<V = KvValue> = Iterable<readonly [key: string, value: V | undefined]>;

/** Which changes a watch reports. Without `key` and `prefix` it covers all keys. */
export interface WatchOptions {
  /** Watches only this key. */
  readonly key?: string;
  /** Watches only keys that begin with this string. */
  readonly prefix?: string;
  /**
   * The first log index to report: the `next` of a change, or a version plus 1. By default, the
   * watch reports changes from now on.
   */
  readonly since?: number;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal;
}

/**
 * The changes of some keys in log order, without gaps or repeats, except that a `reset` event
 * starts over. Leaving the loop ends the watch.
 */
export interface Watch<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  /**
   * Resolves when the watch is established: it reports every write that any client starts
   * afterwards. Writes through the same handle need not wait for this.
   */
  readonly ready: Promise<void>;
  /** Ends the watch at once, even while a `next()` is pending. */
  return(): Promise<IteratorResult<T, undefined>>;
}

/** How a lock is acquired and kept. */
export interface LockOptions {
  /** How long the lock outlives a holder that stops renewing it. Default: 10,000; at least 100. */
  readonly ttlMs?: number;
  /** How long to wait before failing with OMNIKV_LOCK_TIMEOUT. 0 tries once. Default: no limit. */
  readonly waitMs?: number;
  /** Identifies the holder in `omnikv lock list`. Default: the process id and the host name. */
  readonly label?: string;
  /**
   * Aborts the wait. This does not release a lock that is already held, but with `lead` it also
   * aborts `term.signal`.
   */
  readonly signal?: AbortSignal;
}

/** A held lock. The handle renews it, and keeps the process alive, until it is released or lost. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /**
   * A fencing token, which increases from one holder to the next. Pass it to the protected
   * resource, which must reject tokens below the highest that it has seen.
   */
  readonly fence: number;
  /** Identifies this holder in `omnikv lock list`. */
  readonly ticket: number;
  /**
   * Aborts when the lock is released or lost, before it can expire. If the process is paused, the
   * signal fires late; see `isHeld`.
   */
  readonly signal: AbortSignal;
  /**
   * Whether the lock is still held. This reads the clock, so it is right even just after a pause. A
   * release by another client is noticed only at the next renewal.
   */
  readonly isHeld: boolean;
  /**
   * Releases the lock. If the cluster is unreachable, the lock expires by its TTL. Rejects with
   * OMNIKV_LOCK_LOST if the lock was lost and the holder has used none of `ifHeld`, `fence`, `signal`
   * and `isHeld`. It never rejects in `lead`, or after the handle was closed.
   */
  release(): Promise<void>;
}

/** The result of a transaction. Every key whose value it wrote has this `version`. */
export interface Committed extends Written {
  /**
   * One result for each statement: the new number for `increment` and `decrement`, whether the key
   * existed for `delete` and `touch`, and undefined for `put`.
   */
  readonly results: readonly (bigint | boolean | undefined)[];
}

/** The part of a transaction that failed. */
export interface FailedStep {
  readonly kind: 'check' | 'statement';
  /** The position among the checks, or among the statements, from 0. */
  readonly index: number;
  /** The key, or for `ifHeld` the name of the lock. */
  readonly key: string;
}

/** An error of `commit`. It has `step` if a check or a statement failed. */
export interface TransactionError extends OmnikvError {
  readonly step?: FailedStep;
}

/**
 * Checks and writes that take effect together or not at all. All checks see the state before the
 * transaction; the statements then run in order. An invalid argument is reported by `commit`.
 */
export interface Transaction {
  /** Requires that the key has this version. */
  ifVersion(key: string, version: number): this;
  /** Requires that the key has no value. */
  ifAbsent(key: string): this;
  /** Requires that the key holds this value. */
  ifValue(key: string, value: KvValue): this;
  /** Requires that the lock is still held; otherwise OMNIKV_LOCK_LOST. */
  ifHeld(lock: Lock): this;
  /** Stores a value. */
  put(key: string, value: KvValue, options?: Pick<PutOptions, 'ttlMs'>): this;
  /** Removes a key if it exists. */
  delete(key: string): this;
  /** Adds to a number. */
  increment(key: string, by?: bigint): this;
  /** Subtracts from a number, and fails the transaction if that would go below 0n. */
  decrement(key: string, by?: bigint): this;
  /** Sets the TTL of a key if it exists; null removes the expiry. */
  touch(key: string, ttlMs: number | null): this;
  /** Sends the transaction as one log entry. It rejects with a `TransactionError`. */
  commit(options?: CallOptions): Promise<Committed>;
}

/** The keys under a common prefix. The prefix is added to arguments and removed from results. */
export interface Space<In, Out = In> {
  /** Returns the value of a key, or undefined if it has none. */
  get(key: string, options?: KvReadOptions): Promise<Out | undefined>;
  /** Returns the value of a key with its version, or undefined if the key has no value. */
  entry(key: string, options?: KvReadOptions): Promise<Entry<Out> | undefined>;
  /** Reads up to 1,024 keys from one consistent state. */
  getMany(keys: readonly string[], options?: KvReadOptions): Promise<Entries<Out>>;
  /**
   * Returns the milliseconds until a key expires, null if it is permanent, or undefined if it has
   * no value.
   */
  ttl(key: string, options?: KvReadOptions): Promise<number | null | undefined>;
  /**
   * Stores a value. Rejects with OMNIKV_CONDITION_FAILED if `ifAbsent` or `ifVersion` does not
   * hold.
   */
  put(key: string, value: In, options?: PutOptions): Promise<Written>;
  /** Removes one key, or up to 1,024 keys atomically. Returns how many of them had a value. */
  delete(keys: string | readonly string[], options?: DeleteOptions): Promise<number>;
  /**
   * Sets the TTL of a key without changing its version; null makes the key permanent. Returns
   * whether the key exists.
   */
  touch(key: string, ttlMs: number | null, options?: CallOptions): Promise<boolean>;
  /**
   * Reads the keys, calls `change`, and commits its writes if none of the keys has changed
   * meanwhile. Otherwise it retries until the deadline, so `change` may run several times. Written
   * keys keep their TTL. If `change` returns undefined, nothing is written and the result is
   * undefined. `entries.get` throws for a key that is not in `keys`, and a write is rejected if it
   * would drop stored data that the space's decoding has lost.
   */
  update(
    keys: readonly string[],
    change: (entries: Entries<Out>) => Writes<In> | undefined | Promise<Writes<In> | undefined>,
    options?: CallOptions,
  ): Promise<Written | undefined>;
  /**
   * Reports the current entries and then their changes. A watch that falls too far behind starts
   * over with a `reset` event.
   */
  watch(options: WatchOptions & { readonly isFromState: true }): Watch<StateChange<Out>>;
  /**
   * Reports changes. The watch survives any outage, but fails with OMNIKV_HISTORY_GONE if it falls
   * too far behind. It also fails if the cluster rejects the credentials.
   */
  watch(options?: WatchOptions & { readonly isFromState?: false }): Watch<Change<Out>>;
  /** The overload for an `isFromState` that is known only at run time. */
  watch(options: WatchOptions & { readonly isFromState?: boolean }): Watch<StateChange<Out>>;
  /**
   * Iterates over entries in key order, fetching them in pages. Each page is one consistent read
   * with its own deadline; the scan as a whole is not a snapshot.
   */
  scan(options?: KvScanOptions): AsyncIterableIterator<Entry<Out>>;
}

/** A handle on a cluster. An idle handle does not keep the process alive. */
export interface Kv extends Space<KvValue>, AsyncDisposable {
  /**
   * Adds `by` (default: 1n) to a number and returns the sum. A key without a value counts as 0n.
   * Rejects with OMNIKV_NOT_A_NUMBER or OMNIKV_OVERFLOW.
   */
  increment(key: string, by?: bigint, options?: CallOptions): Promise<bigint>;
  /**
   * Subtracts `by` (default: 1n) from a number and returns the difference. Rejects with
   * OMNIKV_UNDERFLOW if that would be below 0n.
   */
  decrement(key: string, by?: bigint, options?: CallOptions): Promise<bigint>;
  /** Stores `value` if the key holds `expected`. Otherwise rejects with OMNIKV_CONDITION_FAILED. */
  compareAndSet(
    key: string,
    expected: KvValue,
    value: KvValue,
    options?: CallOptions,
  ): Promise<Written>;
  /** Starts a transaction. Nothing is sent before `commit`. */
  transaction(): Transaction;
  /**
   * Waits for a lock. Callers acquire it in order of arrival. Locks are not reentrant. The call may
   * reject if the cluster is down when it starts; once queued, it waits through outages.
   */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Acquires a lock if it is free, and otherwise resolves to undefined. */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined>;
  /**
   * Waits for one of `limit` permits. Rejects with OMNIKV_LOCK_LIMIT if other callers use a
   * different limit.
   */
  semaphore(name: string, limit: number, options?: LockOptions): Promise<Lock>;
  /**
   * Runs `run` while this process holds the lock. If the lock is lost, `term.signal` aborts; once
   * `run` has ended, the process queues again. The call ends when `run` returns or throws by
   * itself, when `options.signal` aborts, or when the handle is closed.
   */
  lead(
    name: string,
    run: (term: Lock) => Promise<void> | void,
    options?: LockOptions,
  ): Promise<void>;
  /** Returns a view of the keys under `prefix`: `kv.space('user:').get('ada')` reads `user:ada`. */
  space(prefix: string): Space<KvValue>;
  /** Returns a view whose values are stored as JSON. Values are not validated against `T`. */
  space<T>(prefix: string, options: { readonly json: true }): Space<T>;
  /**
   * Returns a view whose JSON values are validated before each write and after each read. The
   * schema may come from zod, valibot, arktype or any other library that follows Standard Schema.
   */
  space<S extends StandardSchema>(
    prefix: string,
    options: { readonly schema: S },
  ): Space<InputOf<S>, OutputOf<S>>;
  /**
   * Stops the watches, releases the locks and closes the connections. Pending calls fail; a write
   * that was already sent fails with `UnknownOutcomeError`.
   */
  close(): Promise<void>;
}

/** The options of `connect`. `deadlineMs` and `signal` are the defaults for the handle's calls. */
export interface DirectoryOptions extends CallOptions {
  /**
   * The cluster directory. Default: `OMNIKV_DIR`, or else the nearest directory that holds a
   * cluster, searching upwards from the working directory.
   */
  readonly dir?: string;
  /**
   * A cluster on other hosts, in place of `dir`:
   * `omnikv://db1.example,db2.example?credentials=/path/client.pem`. Default: `OMNIKV_URL`.
   */
  readonly url?: string;
}
