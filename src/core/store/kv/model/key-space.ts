import type { Expiry, TtlChange } from './expiry.ts';
import type { Value, VersionedValue } from './value.ts';

/**
 * The keys as an operation sees them: the store itself, or an overlay that adds a transaction's
 * uncommitted changes to it.
 */
export interface KeySpace {
  get(key: string): VersionedValue | undefined;
  expiryOf(key: string): Expiry;
  set(key: string, value: Value, version: number, ttl: TtlChange): void;
  /** Changes only the expiry. Returns false if the key does not exist. */
  touch(key: string, ttlMs: number | undefined): boolean;
  /** Returns false if the key does not exist. `index` is that of the entry being applied. */
  remove(key: string, index: number): boolean;
}
