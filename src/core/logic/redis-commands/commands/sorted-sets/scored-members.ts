/** Replies with the members of a sorted set, and stores and removes them. */

import type { ByteString } from '../../../../base/codec/byte-string.js';
import type { ScoredMember, SortedSet } from '../../../kv/redis/collections/collection.js';
import type { Context, Database } from '../../model/command.js';
import { doubleReply, SCORE_WORK } from '../../model/double.js';
import type { Reply } from '../../model/reply.js';
import { hashWork, seekWork } from '../common/costs.js';
import { mapped, pairsReply, type Span } from '../common/elements.js';
import { MAX_TAKEN_ONE_BY_ONE } from '../../space/footprint.js';
import { notifyRemoval, storeResult } from '../common/events.js';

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
export function putScore(
  db: Database,
  key: ByteString,
  member: ByteString,
  score: number,
): SortedSet {
  return db.edit(key, 'zset', { kind: 'zsetPut', member, score: score === 0 ? 0 : score });
}

/** Replaces whatever the key holds, reports `event`, and returns the number of members. */
export function storeMembers(
  context: Context,
  event: string,
  key: ByteString,
  members: readonly ScoredMember[],
): Reply {
  return storeResult(context, 'zset', event, key, members, ({ member, score }) =>
    putScore(context.db, key, member, score),
  );
}

/**
 * Each member leaves the index by a lookup of its own. If a large sorted set is emptied, only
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
  context.charge(removedCount * seekWork(size));
  for (const { member } of zset.range(from, from + removedCount)) context.charge(hashWork(member));
  context.db.edit(key, 'zset', { kind: 'zsetRemoveRange', rank: from, count: removedCount });
  if (dropsRest) context.db.delete(key);
  notifyRemoval(context, 'zset', event, key, size - count);
}
