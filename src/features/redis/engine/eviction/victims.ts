/**
 * Chooses the keys to evict, and changes nothing. As in Redis, a victim is the best of a few random
 * keys. Only the databases that have a policy offer any, so the hidden ones never do (G36).
 */

import { bytesOfText, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  isVolatile,
  type EvictionPolicy,
  type SpaceUse,
  type KeyPool,
} from '../../../../core/store/kv/model/eviction.ts';
import { NO_EXPIRY, timeLeftMs, type Expiry } from '../../../../core/store/kv/model/expiry.ts';
import type { Policies } from '../../../../core/store/kv/redis/eviction.ts';
import { isNative, type RedisOverlay } from '../execution/redis-overlay.ts';
import type { UnitContext } from '../execution/unit-context.ts';
import { sizesIn } from '../execution/key-memory.ts';
import type { Recency } from './recency.ts';

export interface Victim extends SpaceUse {
  readonly db: number;
  readonly key: ByteString;
  readonly expiry: Expiry;
}

/** The keys of the applied state that one table offers under its database's policy. */
export interface Source {
  readonly db: number;
  readonly policy: EvictionPolicy;
  readonly pool: KeyPool;
  /** Whether the pool has native keys, which are text. */
  readonly isNative: boolean;
}

export interface VictimsOptions {
  readonly context: Pick<UnitContext, 'overlay' | 'logMs' | 'random' | 'charge' | 'earn'>;
  readonly policies: Policies;
  readonly recency: Pick<Recency, 'lastUseOf'> | undefined;
  /** The keys of the write that needs the space. They are kept in every database. */
  readonly keptKeys: ReadonlySet<ByteString>;
}

/** Redis takes 5 samples, but also remembers the best ones of earlier choices. */
const SAMPLE_COUNT = 16;
const SAMPLE_WORK = 25;
const LOOKUP_WORK = 40;
const BYTES_PER_WORK = 32;
/** A search for keys on the heap ends after this many that are not. */
const MAX_OFF_HEAP_KEYS = 4_096;

export function sourcesOf(overlay: RedisOverlay, policies: Policies): Source[] {
  const sources: Source[] = [];
  for (const [db, policy] of policies) {
    const { redis, native } = overlay.poolsOf(db, isVolatile(policy));
    if (redis !== undefined) sources.push({ db, policy, pool: redis, isNative: false });
    if (native !== undefined) sources.push({ db, policy, pool: native, isNative: true });
  }
  return sources;
}

export class Victims {
  readonly #options: VictimsOptions;
  readonly #sources: readonly Source[];
  readonly #chosen: Set<ByteString>[] = [];
  /** The listings that take over when a sample finds nothing, for any key and for those on the heap. */
  readonly #listings = new Map<boolean, Iterator<Victim, void>>();

  constructor(options: VictimsOptions, sources: readonly Source[]) {
    this.#options = options;
    this.#sources = sources;
  }

  /** Returns a key that it has not returned before, or undefined if none is left. */
  next(mustFreeHeap: boolean): Victim | undefined {
    const sources = mustFreeHeap
      ? this.#sources.filter(({ pool }) => pool.heapBytes > 0)
      : this.#sources;
    const victim = this.#sample(sources, mustFreeHeap) ?? this.#nextListed(sources, mustFreeHeap);
    if (victim !== undefined) (this.#chosen[victim.db] ??= new Set()).add(victim.key);
    return victim;
  }

  /** The policies share the evictions by their numbers of keys. */
  #sample(sources: readonly Source[], mustFreeHeap: boolean): Victim | undefined {
    if (sources.length === 0) return undefined;
    const { context } = this.#options;
    const order = orderOf(pick(sources, context.random()).policy);
    const rivals = sources.filter(({ policy }) => orderOf(policy) === order);
    const samples: { source: Source; key: ByteString; rank: number }[] = [];
    this.#chargeForVictim(SAMPLE_COUNT * SAMPLE_WORK);
    for (let count = 0; count < SAMPLE_COUNT; count++) {
      const source = rivals.length === 1 ? rivals[0]! : pick(rivals, context.random());
      const [{ pool }, random] = [source, context.random()];
      const name = (mustFreeHeap ? pool.sampleOnHeap?.(random) : undefined) ?? pool.sample(random);
      if (name === undefined) continue;
      const key = source.isNative ? bytesOfText(name) : name;
      samples.push({ source, key, rank: this.#rankOf(source, key) });
    }
    for (const { source, key } of samples.sort((a, b) => a.rank - b.rank)) {
      const victim = this.#examine(source.db, key);
      if (victim !== undefined && (!mustFreeHeap || victim.heapBytes > 0)) return victim;
    }
    return undefined;
  }

  /** The key with the lowest rank goes first. */
  #rankOf({ db, policy }: Source, key: ByteString): number {
    const { context, recency } = this.#options;
    switch (orderOf(policy)) {
      case 'lru':
        return recency?.lastUseOf(key) ?? 0;
      case 'ttl':
        return timeLeftMs(context.overlay.expiryOf(db, key), context.logMs) ?? Number.MAX_VALUE;
      case 'random':
        return 0;
    }
  }

  #nextListed(sources: readonly Source[], mustFreeHeap: boolean): Victim | undefined {
    const listing = this.#listings.get(mustFreeHeap) ?? this.#list(sources, mustFreeHeap);
    this.#listings.set(mustFreeHeap, listing);
    return listing.next().value ?? undefined;
  }

  *#list(sources: readonly Source[], mustFreeHeap: boolean): Generator<Victim, void> {
    const { context, policies } = this.#options;
    for (const { db, pool, isNative: isText } of sources) {
      let offHeapCount = 0;
      for (const name of pool.keys()) {
        const victim = this.#examine(db, isText ? bytesOfText(name) : name);
        if (victim === undefined) continue;
        if (!mustFreeHeap || victim.heapBytes > 0) yield victim;
        else if (++offHeapCount === MAX_OFF_HEAP_KEYS) break;
      }
    }
    // The keys that this round has written are the most recent, so they come last.
    for (const db of policies.keys()) {
      for (const key of context.overlay.changedKeys(db)) {
        const victim = this.#examine(db, key);
        if (victim !== undefined && (!mustFreeHeap || victim.heapBytes > 0)) yield victim;
      }
    }
  }

  /** A pool shows the applied state, so the key may have gone or lost its TTL in this round. */
  #examine(db: number, key: ByteString): Victim | undefined {
    const { context, policies, keptKeys } = this.#options;
    this.#chargeForVictim(LOOKUP_WORK);
    if (keptKeys.has(key) || this.#chosen[db]?.has(key) === true) return undefined;
    const entry = context.overlay.find(db, key);
    if (entry === undefined) return undefined;
    const { value, expiry } = entry;
    if (expiry === NO_EXPIRY && isVolatile(policies.get(db)!)) return undefined;
    const { sizeBytes, memoryBytes, heapBytes } = sizesIn(db, key, entry);
    // Reading a native value converts it.
    if (isNative(db, key, value)) this.#chargeForVictim(Math.floor(sizeBytes / BYTES_PER_WORK));
    return { db, key, expiry, sizeBytes, memoryBytes, heapBytes };
  }

  /** The search is bounded by the size of the write, so it must not use up the command's budget. */
  #chargeForVictim(work: number): void {
    this.#options.context.earn(work);
    this.#options.context.charge(work);
  }
}

function orderOf(policy: EvictionPolicy): 'lru' | 'ttl' | 'random' {
  if (policy === 'volatile-ttl') return 'ttl';
  return policy === 'allkeys-lru' || policy === 'volatile-lru' ? 'lru' : 'random';
}

function pick(sources: readonly Source[], random: number): Source {
  let rank = random * sources.reduce((sum, { pool }) => sum + pool.count, 0);
  return sources.find(({ pool }) => (rank -= pool.count) < 0) ?? sources[0]!;
}
