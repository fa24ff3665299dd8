/**
 * Makes space for the writes of one round. It chooses all victims of a write first, and deletes them
 * only if they free enough, so a write that cannot fit evicts nothing (G37).
 *
 * The round's own count of bytes decides when enough is free. The memory guard's estimate changes
 * only when the entries are applied, and the process's real memory much later.
 */

import { assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { isVolatile, type SpaceUse } from '../../../../core/store/kv/model/eviction.ts';
import { isDue, NO_EXPIRY } from '../../../../core/store/kv/model/expiry.ts';
import type { Policies } from '../../../../core/store/kv/redis/eviction.ts';
import type { RedisOverlay } from '../execution/redis-overlay.ts';
import type { Evictor } from '../execution/space-check.ts';
import type { UnitContext } from '../execution/unit-context.ts';
import type { Recency } from './recency.ts';
import { sourcesOf, Victims, type Source, type Victim } from './victims.ts';
import { countOf } from '../../../../core/node/replica/requests/overdue-keys.ts';

/** How far the applied state may grow. A number is negative if the state exceeds that limit. */
export type Headroom = SpaceUse;

/** Growth counts under every limit as it does under the quota. A victim frees what it really takes. */
const LIMITS = ['sizeBytes', 'memoryBytes', 'heapBytes'] as const;
type Limit = (typeof LIMITS)[number];
/** The staging area of a replacement is outside the quota. */
const STAGING_LIMITS = ['memoryBytes', 'heapBytes'] as const;

/**
 * A write to a store that is already beyond a limit frees twice its growth and this much. The excess
 * thus shrinks, but a passing one, such as a held reply at the memory guard, costs only a few keys.
 */
const CATCH_UP_BYTES = 512;
/** Samples come from the applied state, so they are a poor choice once a round has replaced more of it. */
const MAX_EVICTED_SHARE = 1 / 8;
/** No further write starts in a round with this many victims, because all clients wait for it (R8). */
const MAX_ROUND_VICTIMS = 128;
/** One round works off this much of an excess over the quota (R8). A long key counts as several. */
const MAX_SHRINK_KEYS = 256;
const MAX_SHRINK_BYTES = 8 * 1_024 * 1_024;

export class RoundEvictor implements Evictor {
  readonly #policies: Policies;
  readonly #recency: Recency | undefined;
  readonly #headroom: Headroom;
  /** What the round's victims take, less the memory of the keys that it has staged. */
  readonly evicted = { sizeBytes: 0, memoryBytes: 0, heapBytes: 0 };
  /** All victims that the overlay shows, including those of the round in flight (G57). */
  readonly #unapplied: Record<Limit, number>;
  #reservedBytes = 0;
  #isSpent = false;
  #victimCount = 0;

  constructor(
    policies: Policies,
    recency: Recency | undefined,
    headroom: Headroom,
    earlier?: SpaceUse,
  ) {
    this.#unapplied = { ...(earlier ?? this.evicted) };
    this.#policies = policies;
    this.#recency = recency;
    this.#headroom = headroom;
  }

  get freeBytes(): number {
    return Math.min(...LIMITS.map((limit) => this.#freeUnder(limit)));
  }

  get isSpent(): boolean {
    return this.#isSpent || this.#victimCount >= MAX_ROUND_VICTIMS;
  }

  /** The space that is set aside for the native writes that follow the round. */
  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  attainableBytes(overlay: RedisOverlay): number {
    return this.#attainableFrom(sourcesOf(overlay, this.#policies)) - this.#unapplied.sizeBytes;
  }

  evictFor(context: UnitContext, growthBytes: number, keptKeys: ReadonlySet<ByteString>): boolean {
    const roundGrowthBytes = context.overlay.growthBytes;
    const sources = sourcesOf(context.overlay, this.#policies);
    // This saves the search for a write that is far too large.
    if (
      Math.min(growthBytes, roundGrowthBytes + this.#reservedBytes) > this.#attainableFrom(sources)
    )
      return false;
    const missingUnder = (limit: Limit): number =>
      Math.min(roundGrowthBytes - this.#freeUnder(limit), 2 * growthBytes + CATCH_UP_BYTES);
    const missing = {
      sizeBytes: missingUnder('sizeBytes'),
      memoryBytes: missingUnder('memoryBytes'),
      heapBytes: missingUnder('heapBytes'),
    };
    const candidates = this.#victimsOf(context, sources, keptKeys);
    const victims: Victim[] = [];
    while (LIMITS.some((limit) => missing[limit] > 0)) {
      const victim = candidates.next(missing.heapBytes > 0);
      if (victim === undefined) return false;
      assertRule(!keptKeys.has(victim.key), 'G37', 'a write evicts its own key');
      victims.push(victim);
      for (const limit of LIMITS) missing[limit] -= victim[limit];
    }
    this.#evict(context, victims);
    this.#victimCount += victims.length;
    this.#isSpent = this.#unapplied.sizeBytes > MAX_EVICTED_SHARE * sumOf(sources, 'sizeBytes');
    return true;
  }

  evictForStaged(context: UnitContext, stagedBytes: number, marginBytes: number): boolean {
    const { overlay } = context;
    const sources = sourcesOf(overlay, this.#policies);
    const writtenBytes = Math.max(0, overlay.growthBytes + this.#unapplied.sizeBytes);
    const neededBytes = writtenBytes + overlay.stagedBytes + marginBytes;
    if (neededBytes > this.#attainableFrom(sources, STAGING_LIMITS)) return false;
    this.#countStaged(stagedBytes);
    let fits = false;
    try {
      return (fits =
        STAGING_LIMITS.every((limit) => overlay.growthBytes <= this.#freeUnder(limit)) ||
        this.evictFor(context, stagedBytes, new Set()));
    } finally {
      if (!fits) this.#countStaged(-stagedBytes);
    }
  }

  /** The overlay's growth lacks staged keys, so later writes would otherwise use their memory again. */
  #countStaged(sizeBytes: number): void {
    for (const limit of STAGING_LIMITS) {
      this.evicted[limit] -= sizeBytes;
      this.#unapplied[limit] -= sizeBytes;
    }
  }

  /** Sets space aside for a native write, and evicts for it if necessary. */
  reserve(context: UnitContext, growthBytes: number, keptKeys: ReadonlySet<ByteString>): boolean {
    this.#reservedBytes += growthBytes;
    let isReserved = false;
    try {
      const fits = context.overlay.growthBytes <= this.freeBytes;
      return (isReserved = fits || this.evictFor(context, growthBytes, keptKeys));
    } finally {
      if (!isReserved) this.#reservedBytes -= growthBytes;
    }
  }

  /** Whether the state exceeds the quota after the round, and whether eviction can end that. */
  excessOf(overlay: RedisOverlay): 'none' | 'evictable' | 'permanent' {
    const excessBytes = overlay.growthBytes - this.#headroom.sizeBytes;
    if (excessBytes <= 0) return 'none';
    const evictableBytes = sumOf(sourcesOf(overlay, this.#policies), 'sizeBytes');
    return excessBytes + this.#unapplied.sizeBytes <= evictableBytes ? 'evictable' : 'permanent';
  }

  /** Evicts a part of the excess over the quota. */
  shrink(context: UnitContext): void {
    const { overlay } = context;
    const candidates = this.#victimsOf(context, sourcesOf(overlay, this.#policies), new Set());
    const victims: Victim[] = [];
    let missingBytes = Math.min(overlay.growthBytes - this.#headroom.sizeBytes, MAX_SHRINK_BYTES);
    for (let count = 0; missingBytes > 0 && count < MAX_SHRINK_KEYS;) {
      const victim = candidates.next(false);
      if (victim === undefined) break;
      victims.push(victim);
      missingBytes -= victim.sizeBytes;
      count += countOf(victim.key);
    }
    this.#evict(context, victims);
  }

  #attainableFrom(sources: readonly Source[], limits: readonly Limit[] = LIMITS): number {
    return Math.min(...limits.map((limit) => this.#headroom[limit] + sumOf(sources, limit)));
  }

  /** The overlay's growth has each victim's size under the quota subtracted, which this corrects. */
  #freeUnder(limit: Limit): number {
    const unfreedBytes = this.#unapplied.sizeBytes - this.#unapplied[limit];
    return this.#headroom[limit] - unfreedBytes - this.#reservedBytes;
  }

  #victimsOf(
    context: UnitContext,
    sources: readonly Source[],
    keptKeys: ReadonlySet<ByteString>,
  ): Victims {
    const options = { context, keptKeys, policies: this.#policies, recency: this.#recency };
    return new Victims(options, sources);
  }

  /** The leader evicts, so the rights of the user whose write needs the space do not apply. */
  #evict(context: UnitContext, victims: readonly Victim[]): void {
    for (const { db, key, expiry } of victims) {
      const policy = this.#policies.get(db);
      const isAllowed = policy !== undefined && (expiry !== NO_EXPIRY || !isVolatile(policy));
      assertRule(isAllowed, 'G36', 'no policy allows the eviction of a key');
      if (isDue(expiry, context.logMs)) context.removeOverdue(db, key, expiry);
      else {
        context.emit({ kind: 'drop', db, key, isExpired: false, isEvicted: true });
        context.notify('evicted', 'evicted', key, context.database(db));
      }
    }
    for (const victim of victims) {
      for (const limit of LIMITS) {
        this.evicted[limit] += victim[limit];
        this.#unapplied[limit] += victim[limit];
      }
    }
  }
}

function sumOf(sources: readonly Source[], limit: Limit): number {
  return sources.reduce((sum, { pool }) => sum + pool[limit], 0);
}
