/**
 * The store as a program sees it: plain values, and one promise a call. Types only.
 *
 * A call ends in one of three ways: a result; an error that says that nothing was changed; or an
 * `UnknownOutcomeError`, the only "maybe": the change was sent, and no answer came.
 */

import type { CallOptions, PutOptions, ReadOptions, ScanOptions, Written } from '../options.js';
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

/** Keys with a common prefix, which the program neither writes nor sees. */
export interface Space<In, Out = In> {
  /** The value of a key; undefined if it has none. */
  get(key: string, options?: KvReadOptions): Promise<Out | undefined>;
  /** The value with its version; undefined if the key has none. */
  entry(key: string, options?: KvReadOptions): Promise<Entry<Out> | undefined>;
  /** Stores a value. OMNIKV_CONDITION_FAILED if `ifAbsent` or `ifVersion` does not hold. */
  put(key: string, value: In, options?: PutOptions): Promise<Written>;
  /** Removes one key or up to 1,024 at once, and says how many of them had a value. */
  delete(keys: string | readonly string[], options?: CallOptions): Promise<number>;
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
  /** Replaces `expected` by `value`. OMNIKV_CONDITION_FAILED if the key holds something else. */
  compareAndSet(
    key: string,
    expected: KvValue,
    value: KvValue,
    options?: CallOptions,
  ): Promise<Written>;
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
  /** Ends the connections. A call under way fails, or is unknown if it was sent. */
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
