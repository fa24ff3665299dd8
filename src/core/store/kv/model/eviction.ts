/** The eviction policies of the Redis databases, and the keys from which a leader chooses victims. */

/** The position of a policy is its number in the log, so new ones are added at the end (O1). */
export const EVICTION_POLICIES = [
  'noeviction',
  'allkeys-lru',
  'allkeys-random',
  'volatile-lru',
  'volatile-random',
  'volatile-ttl',
] as const;

export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

export interface PolicyChange {
  readonly policy: EvictionPolicy;
  /** Undefined stands for all databases. */
  readonly db: number | undefined;
}

export function isEvictionPolicy(name: string): name is EvictionPolicy {
  return (EVICTION_POLICIES as readonly string[]).includes(name);
}

/** Whether the policy evicts only keys that have a TTL. */
export function isVolatile(policy: EvictionPolicy): boolean {
  return policy.startsWith('volatile');
}

/** An amount for each of the three limits on the state. */
export interface SpaceUse {
  /** What counts under the quota. */
  readonly sizeBytes: number;
  readonly memoryBytes: number;
  /** The part of `memoryBytes` that is on the JavaScript heap. */
  readonly heapBytes: number;
}

/**
 * All keys of a table, or those with a TTL. Its `heapBytes` may be too high. A pool is valid until the
 * next entry is applied.
 */
export interface KeyPool extends SpaceUse {
  readonly count: number;
  /** Returns the key for a number from 0 up to 1, or undefined if the attempt has found none. */
  sample(random: number): string | undefined;
  /** Like `sample`, among the keys that take most of the heap. They may have no TTL. */
  sampleOnHeap?(random: number): string | undefined;
  /** This and `sample` may return a key that has just lost its TTL. */
  keys(): Iterable<string>;
}
