/**
 * The store as a program sees it: plain values, and one promise a call. Types only.
 *
 * A call ends in one of three ways: a result; an error that says that nothing was changed; or an
 * `UnknownOutcomeError`, the only "maybe": the change was sent, and no answer came.
 */

import type { OmnikvError } from '../../errors.js';
import type {
  CallOptions,
  Change,
  DeleteOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  StateChange,
  Written,
} from '../options.js';
import type { InputOf, OutputOf, StandardSchema } from './standard-schema.js';

declare global {
  /** A program may be compiled without the types of `await using`. */
  interface AsyncDisposable {}
}

/**
 * A text, a whole number from 0n to 2n ** 64n - 1n, or bytes. The text '5' and the number 5n are two
 * values. A call copies the bytes, so the caller may reuse its buffer at once.
 */
export type KvValue = string | bigint | Uint8Array;

/** A key, its value, and the version that conditions are made of. */
export interface Entry<V> {
  readonly key: string;
  readonly value: V;
  /** Grows with each change of the key; `ifVersion` takes it. */
  readonly version: number;
}

/** The options that `Kv` accepts for a read. */
export type KvReadOptions = Omit<ReadOptions, 'node'>;
/** The options that `Kv` accepts for a scan. */
export type KvScanOptions = Omit<ScanOptions, 'node' | 'isKeysOnly'>;

/** One entry for each key that was read, in the order of the keys; undefined if the key has no value. */
export type Entries<V = KvValue> = ReadonlyMap<string, Entry<V> | undefined>;

/** The writes of an update: pairs of a key and its new value, or undefined to delete the key. */
export type Writes<V = KvValue> = Iterable<readonly [key: string, value: V | undefined]>;

/** Which changes a watch reports. Without `key` and `prefix` it covers all keys. */
export interface WatchOptions {
  /** Only this key. */
  readonly key?: string;
  /** Only keys that begin with this string. */
  readonly prefix?: string;
  /** The first log index to report: the `next` of a change, or a version plus 1. Default: from now on. */
  readonly since?: number;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal;
}

/** The changes of some keys in log order, without gaps or repeats. Leaving the loop ends the watch. */
export interface Watch<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  /**
   * Resolves when the watch has its starting point: it reports every write that any client starts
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
  /** How long to wait before OMNIKV_LOCK_TIMEOUT. 0 asks once. Default: no limit. */
  readonly waitMs?: number;
  /** Identifies the holder in `omnikv lock list`. Default: the process id and the host name. */
  readonly label?: string;
  /** Ends the wait. It does not release a lock that is already held. */
  readonly signal?: AbortSignal;
}

/** A held lock. The handle renews it, and keeps the process alive, until it is released or lost. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** Grows from one holder to the next. Give it to the resource, which must reject smaller ones. */
  readonly fence: number;
  /** Identifies this holder in `omnikv lock list`. */
  readonly ticket: number;
  /** Aborts when the lock is released, or before it can expire. A paused process learns of it late. */
  readonly signal: AbortSignal;
  /** Checks the clock, so it is already false when a paused process continues. */
  readonly isHeld: boolean;
  /** Never rejects: if the cluster cannot be reached, the lock expires by its TTL. */
  release(): Promise<void>;
}

/** The result of a transaction. Every key that it wrote has this `version`. */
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

/** Keys with a common prefix, which the program neither writes nor sees. */
export interface Space<In, Out = In> {
  /** The value of a key; undefined if it has none. */
  get(key: string, options?: KvReadOptions): Promise<Out | undefined>;
  /** The value with its version; undefined if the key has none. */
  entry(key: string, options?: KvReadOptions): Promise<Entry<Out> | undefined>;
  /** Reads up to 1,024 keys from one consistent state. */
  getMany(keys: readonly string[], options?: KvReadOptions): Promise<Entries<Out>>;
  /** The milliseconds until a key expires; null if it is permanent, undefined if it has no value. */
  ttl(key: string, options?: KvReadOptions): Promise<number | null | undefined>;
  /** Stores a value. OMNIKV_CONDITION_FAILED if `ifAbsent` or `ifVersion` does not hold. */
  put(key: string, value: In, options?: PutOptions): Promise<Written>;
  /** Removes one key or up to 1,024 at once, and says how many of them had a value. */
  delete(keys: string | readonly string[], options?: DeleteOptions): Promise<number>;
  /** Gives a key a new TTL, or with null makes it permanent. Says whether the key exists. Its version stays. */
  touch(key: string, ttlMs: number | null, options?: CallOptions): Promise<boolean>;
  /**
   * Reads the keys, calls `change`, and commits its writes if none of the keys has changed meanwhile.
   * Otherwise it tries again until the deadline, so `change` may run several times. Written keys keep
   * their TTL. If `change` returns undefined, nothing is written and the result is undefined.
   */
  update(
    keys: readonly string[],
    change: (entries: Entries<Out>) => Writes<In> | undefined | Promise<Writes<In> | undefined>,
    options?: CallOptions,
  ): Promise<Written | undefined>;
  /** Reports the current entries and then their changes. If it falls too far behind, it starts over. */
  watch(options: WatchOptions & { readonly isFromState: true }): Watch<StateChange<Out>>;
  /** Reports changes. It waits through any outage; OMNIKV_HISTORY_GONE if it falls too far behind. */
  watch(options?: WatchOptions & { readonly isFromState?: false }): Watch<Change<Out>>;
  /** The same for a program that decides at run time. */
  watch(options: WatchOptions & { readonly isFromState?: boolean }): Watch<StateChange<Out>>;
  /**
   * The entries in the order of their keys. They are read in pages while you iterate: each page is
   * one consistent read with a deadline of its own, all pages together are not.
   */
  scan(options?: KvScanOptions): AsyncIterableIterator<Entry<Out>>;
}

/** A handle on a cluster. An idle one does not keep the process alive. */
export interface Kv extends Space<KvValue>, AsyncDisposable {
  /**
   * Adds to a number and gives the sum; a key without a value counts from 0n. OMNIKV_NOT_A_NUMBER,
   * OMNIKV_OVERFLOW.
   */
  increment(key: string, by?: bigint, options?: CallOptions): Promise<bigint>;
  /** Subtracts from a number and returns the rest. OMNIKV_UNDERFLOW if that would go below 0n. */
  decrement(key: string, by?: bigint, options?: CallOptions): Promise<bigint>;
  /** Replaces `expected` by `value`. OMNIKV_CONDITION_FAILED if the key holds something else. */
  compareAndSet(
    key: string,
    expected: KvValue,
    value: KvValue,
    options?: CallOptions,
  ): Promise<Written>;
  /** Starts a transaction. Nothing is sent before `commit`. */
  transaction(): Transaction;
  /** Waits for a lock. Callers get it in order of arrival. It is not reentrant. */
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Acquires a lock if it is free, and otherwise resolves to undefined. */
  tryLock(name: string, options?: LockOptions): Promise<Lock | undefined>;
  /** Waits for one of `limit` places. OMNIKV_LOCK_LIMIT if other callers use another limit. */
  semaphore(name: string, limit: number, options?: LockOptions): Promise<Lock>;
  /**
   * Runs `run` while this process holds the lock. If the lock is lost, `term.signal` aborts; once
   * `run` has ended, the process queues again. The call ends when `run` returns or throws by itself,
   * when `options.signal` aborts, or when the handle is closed.
   */
  lead(
    name: string,
    run: (term: Lock) => Promise<void> | void,
    options?: LockOptions,
  ): Promise<void>;
  /** The keys that begin with `prefix`: `kv.space('user:').get('ada')` reads the key `user:ada`. */
  space(prefix: string): Space<KvValue>;
  /** The same with values that are stored as JSON. Nothing checks that what is read is a `T`. */
  space<T>(prefix: string, options: { readonly json: true }): Space<T>;
  /**
   * The same with JSON that a schema checks before it is sent and after it is read: one of zod,
   * valibot, arktype, or of any other library that follows Standard Schema.
   */
  space<S extends StandardSchema>(
    prefix: string,
    options: { readonly schema: S },
  ): Space<InputOf<S>, OutputOf<S>>;
  /** Ends the watches, releases the locks and closes the connections. A call under way fails, or is unknown if it was sent. */
  close(): Promise<void>;
}

/** `deadlineMs` and `signal` are for the calls that name none of their own. */
export interface DirectoryOptions extends CallOptions {
  /**
   * The directory of the cluster. Default: `OMNIKV_DIR`; without it the working directory, or the
   * nearest one above it that holds a cluster.
   */
  readonly dir?: string;
}
