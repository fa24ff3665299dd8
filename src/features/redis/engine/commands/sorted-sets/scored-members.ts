/** Replies with the members of a sorted set, and stores and removes them. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  ScoredMember,
  SortedSet,
  SortedSetEdit,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { Context, Meter } from '../../model/command.ts';
import { doubleReply, SCORE_WORK } from '../../model/double.ts';
import type { Reply } from '../../model/reply.ts';
import { lookupWork, seekWork } from '../common/costs.ts';
import { mapped, pairsReply, type Span } from '../common/elements.ts';
import { MemberMap } from '../common/member-map.ts';
import { MAX_TAKEN_ONE_BY_ONE } from '../../space/footprint.ts';
import { notifyRemoval, storeResult } from '../common/events.ts';

export function pairOf({ member, score }: ScoredMember): readonly [Reply, Reply] {
  return [member, doubleReply(score)];
}

export function membersReply(
  context: Context,
  count: number,
  members: Iterable<ScoredMember>,
  hasScores: boolean,
): Reply {
  if (hasScores) {
    const reply = pairsReply(context, count, mapped(members, pairOf));
    // A reply that is sent in parts prints its scores later, outside the budget.
    if (Array.isArray(reply)) context.charge(count * SCORE_WORK);
    return reply;
  }
  const names = mapped(members, ({ member }) => member);
  return context.items('array', count, names);
}

/** Stores -0 as 0, as Redis does in a small sorted set. */
export function scoreEditOf({ member, score }: ScoredMember): SortedSetEdit {
  return { kind: 'zsetPut', member, score: score === 0 ? 0 : score };
}

/**
 * Stores the score that `decide` derives for each member from its old and its given one, unless that is
 * undefined. A member may occur several times. Reports `event` if a score has changed.
 */
export function putScores(
  context: Context,
  event: string,
  key: ByteString,
  members: readonly ScoredMember[],
  decide: (old: number | undefined, given: number) => number | undefined,
): { readonly addedCount: number; readonly changedCount: number } {
  const zset = context.db.collection(key, 'zset');
  const oldSize = zset?.size ?? 0;
  const earlier = members.length > 1 ? new MemberMap<number>(context) : undefined;
  const edits: SortedSetEdit[] = [];
  for (const { member, score: given } of members) {
    const change = (earlierScore?: number): number | undefined => {
      const old = earlierScore ?? (zset && scoreOf(context, zset, member));
      const score = decide(old, given);
      if (score === undefined || score === old) return undefined;
      edits.push(scoreEditOf({ member, score }));
      return score;
    };
    if (earlier === undefined) change();
    else earlier.update(member, change);
  }
  if (edits.length === 0) return { addedCount: 0, changedCount: 0 };
  const size = context.db.editAll(key, 'zset', edits);
  context.notify('zset', event, key);
  return { addedCount: size - oldSize, changedCount: edits.length };
}

export function scoreOf(
  meter: Meter,
  zset: SortedSet | undefined,
  member: ByteString,
): number | undefined {
  meter.charge(lookupWork(member, zset?.size));
  return zset?.scoreOf(member);
}

/** Replaces whatever the key holds, reports `event`, and returns the number of members. */
export function storeMembers(
  context: Context,
  event: string,
  key: ByteString,
  members: readonly ScoredMember[],
): Reply {
  return storeResult(context, 'zset', event, key, members.map(scoreEditOf));
}

/**
 * Each member must leave the index too. If a large sorted set is emptied, only
 * `visibleCount` members do, and the rest is dropped with the key. See `MAX_TAKEN_ONE_BY_ONE`.
 */
export function removeRanks(
  context: Context,
  event: string,
  key: ByteString,
  zset: SortedSet,
  { from, to }: Span,
  visibleCount = MAX_TAKEN_ONE_BY_ONE,
): void {
  const { size } = zset;
  const count = to - from;
  if (count === 0) return;
  const dropsRest = count === size && size > MAX_TAKEN_ONE_BY_ONE;
  const removedCount = dropsRest ? visibleCount : count;
  const hashedBytes = zset.bytesBetween(from, from + removedCount);
  context.charge(removedCount * seekWork(size) + Math.floor(hashedBytes / 16));
  context.db.edit(key, 'zset', { kind: 'zsetRemoveRange', rank: from, count: removedCount });
  if (dropsRest) context.db.delete(key);
  notifyRemoval(context, 'zset', event, key, size - count);
}
