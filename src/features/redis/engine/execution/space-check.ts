/** Checks the effects of a unit against the quota, the memory and the disk (G12). */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { SMALL_OVERWRITE_BYTES } from '../../../../core/base/limits.ts';
import type { SpaceUse } from '../../../../core/store/kv/model/eviction.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import { belongsToReplacement } from '../../../../core/store/kv/redis/replacement.ts';
import type { UnitResult } from '../batch/results.ts';
import { DiscardError } from '../model/errors.ts';
import type { KeyFacts } from '../space/footprint.ts';
import { memoryGrowthOf, type MemoryKind } from './key-memory.ts';
import type { WorkerReserve } from '../space/reserve.ts';
import { creditOf } from '../space/takes.ts';
import type { Draft, DraftMark } from './draft.ts';
import { RedisOverlay } from './redis-overlay.ts';
import { Postponed, type Scope, type UnitContext } from './unit-context.ts';
import {
  collectionOfContent,
  isCollection,
  smallFormatOf,
} from '../../../../core/store/kv/redis/model/values.ts';

/** Frees space in the databases that have an eviction policy. One instance serves one round. */
export interface Evictor {
  /** Replaces `FreeSpace.sizeBytes`, because not every victim frees the scarcest kind of memory. */
  readonly freeBytes: number;
  /** Whether further writes should wait for the next round. */
  readonly isSpent: boolean;
  /** What the victims of this round take. */
  readonly evicted: SpaceUse;
  /** What `freeBytes` would be if the round evicted all that it still can. */
  attainableBytes(overlay: RedisOverlay): number;
  /** Makes space for the last `growthBytes` of the round, or returns false and evicts nothing. */
  evictFor(context: UnitContext, growthBytes: number, keptKeys: ReadonlySet<ByteString>): boolean;
  /**
   * Makes space in memory for the last `stagedBytes` of the staging area. Returns false and evicts
   * nothing unless `marginBytes` then remain for clients, either free or evictable.
   */
  evictForStaged(context: UnitContext, stagedBytes: number, marginBytes: number): boolean;
}

/** The limit for the staging area of a replacement, which the quota does not count. */
interface StagingSpace {
  readonly sizeBytes: number;
  readonly error: ByteString;
  /** The part of `sizeBytes` that is left to clients. */
  readonly marginBytes: number;
}

/** How far the state may grow. `error` is the reply of a unit that does not fit. */
export interface FreeSpace {
  /** Negative if the state is already too large, so that a delete frees no space for other units. */
  readonly sizeBytes: number;
  /** The disk has space only for the entries of commands that delete or pop (D19). */
  readonly isOnlyForDeletes: boolean;
  /** A text with figures is built only for a unit that is rejected. */
  readonly error: ByteString | (() => ByteString);
  /** Without it, only a unit that does not grow the state is accepted beyond the limit. */
  readonly reserve?: WorkerReserve;
  readonly evictor?: Evictor | undefined;
  /** The kinds of memory of which a unit must take no more, even if it adds nothing under the quota. */
  readonly exhausted?: readonly MemoryKind[] | undefined;
  /** A value that is overwritten keeps its memory for now, and none is spare. */
  readonly isStrained?: boolean;
  /** A snapshot will release memory, so a unit that does not fit waits instead of failing (G73). */
  readonly awaitsSnapshot?: boolean;
  readonly onRejected?: (() => void) | undefined;
  readonly staging?: StagingSpace | undefined;
}

/** A reply that is sent in parts belongs to a read, which has no effects. */
type Outcome = UnitResult | { readonly kind: 'rest' };

/** The record of an element of this size could cross the disk guard and the hard floor at once. */
const LARGE_REPLY_BYTES = 1_024 * 1_024;

/** Discards or postpones the unit unless the effects since the mark may be kept. May add evictions. */
export function checkSpace(
  scope: Pick<Scope, 'draft' | 'state'> & { readonly freeSpace: FreeSpace | undefined },
  mark: DraftMark,
  result: Outcome,
  context: UnitContext,
): void {
  const { draft, state, freeSpace } = scope;
  if (freeSpace === undefined || draft.effects.length === mark.effectCount) return;
  if (belongsToReplacement(context.db.index)) {
    checkStaging(draft, mark, freeSpace, context);
    return;
  }
  const { isOnlyForDeletes, reserve, evictor, isStrained = false } = freeSpace;
  const sizeBytes = evictor?.freeBytes ?? freeSpace.sizeBytes;
  const { overlay } = draft;
  const replyBytes = replyBytesOf(result);
  const creditBytes = creditOf(replyBytes, 1);
  let isNearLimit = isOnlyForDeletes || isStrained || overlay.growthBytes + creditBytes > sizeBytes;
  if (!isNearLimit && replyBytes < LARGE_REPLY_BYTES) return;
  const effects = draft.effects.slice(mark.effectCount).flatMap(unpacked);
  const { exhausted = [] } = freeSpace;
  let growthBytes = overlay.growthBytes - mark.growthBytes;
  let isTooLarge = growthBytes > 0 && overlay.growthBytes > sizeBytes;
  if (growthBytes <= 0 && exhausted.length > 0) {
    const memoryBytes = memoryGrowthOf(effects, [new RedisOverlay(state), overlay], exhausted);
    if (memoryBytes > 0) [growthBytes, isTooLarge] = [memoryBytes, true];
  }
  isTooLarge ||= isStrained && effects.some(storesLargeValue);
  if (evictor !== undefined) {
    isTooLarge &&= !evictor.evictFor(context, growthBytes, keysOf(effects));
    // A worker's record can evict too, so a full cache does not make a queue depend on the reserve.
    isNearLimit &&=
      isTooLarge || overlay.growthBytes + creditBytes > evictor.attainableBytes(overlay);
    if (!isNearLimit && replyBytes < LARGE_REPLY_BYTES) return;
  }
  const fits = !isTooLarge && !(isOnlyForDeletes && effects.some(adds));
  const keys: KeyFacts = {
    collectionOf: (db, key) => {
      const value = state.redis.database(db).get(key)?.value;
      return isCollection(value) ? value : undefined;
    },
    expiryOf: (db, key) => overlay.expiryOf(db, key),
  };
  const replies = repliesOf(result);
  const claim = {
    effects,
    replies,
    replyBytes,
    keys,
    meter: context,
    growthBytes,
    roundGrowthBytes: overlay.growthBytes,
    fits,
    isNearLimit,
  };
  if (reserve?.admits(claim) ?? fits) return;
  if (freeSpace.awaitsSnapshot === true) throw new Postponed('needsMemory');
  freeSpace.onRejected?.();
  const { error } = freeSpace;
  throw new DiscardError(typeof error === 'string' ? error : error());
}

/** Staged keys may evict, but never use the reserve (G51). The renewal of their lease always fits. */
function checkStaging(
  { effects, overlay }: Draft,
  mark: DraftMark,
  { staging, evictor, awaitsSnapshot }: FreeSpace,
  context: UnitContext,
): void {
  if (staging === undefined) return;
  if (effects.slice(mark.effectCount).every(({ kind }) => kind === 'expire')) return;
  const { sizeBytes, marginBytes } = staging;
  const fits =
    evictor?.evictForStaged(context, overlay.stagedBytes - mark.stagedBytes, marginBytes) ??
    Math.max(0, overlay.growthBytes) + overlay.stagedBytes + marginBytes <= sizeBytes;
  if (fits) return;
  throw awaitsSnapshot === true ? new Postponed('needsMemory') : new DiscardError(staging.error);
}

/** The checks examine each field of a hash and each element of a list, also if one edit adds several. */
function unpacked(effect: Effect): Effect | Effect[] {
  if (effect.kind !== 'edit') return effect;
  const { edit: all } = effect;
  if (all.kind !== 'hashPutAll' && all.kind !== 'listAppend') return effect;
  const type = all.kind === 'hashPutAll' ? 'hash' : 'list';
  const collection = collectionOfContent(type, smallFormatOf(type).measure(all.value)!);
  return [...collection.rebuild()].map((edit) => ({ ...effect, edit }));
}

/** The keys that the effects write. */
function keysOf(effects: readonly Effect[]): Set<ByteString> {
  const keys = new Set<ByteString>();
  for (const effect of effects) if ('key' in effect) keys.add(effect.key);
  return keys;
}

function replyBytesOf(result: Outcome): number {
  if (result.kind === 'reply') return result.reply.length;
  return repliesOf(result).reduce((sum, reply) => sum + reply.length, 0);
}

function repliesOf(result: Outcome): readonly ByteString[] {
  if (result.kind === 'transaction') return result.replies;
  return result.kind === 'reply' ? [result.reply] : [];
}

function storesLargeValue(effect: Effect): boolean {
  const change = effect.kind === 'edit' ? effect.edit : effect;
  return 'value' in change && change.value.length >= SMALL_OVERWRITE_BYTES;
}

function adds(effect: Effect): boolean {
  if (effect.kind === 'publish') return true;
  return (effect.kind === 'set' || effect.kind === 'patch') && effect.db !== SUBSCRIPTIONS_DATABASE;
}
