/** The sets and sorted sets of the Redis model. A function returns the new members only if they changed. */

import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { array, blocked, bulk, integer, NULL, textOfBulk } from './redis-replies.ts';

export type ScoredMember = readonly [member: string, score: number];

/** The members are sorted. `actual` is the real reply, from which SPOP takes its random choice. */
export function onSet(
  [name, , member = '']: Arguments,
  members: readonly string[],
  actual: string,
): [reply: string, members?: readonly string[]] {
  const without = (removed: string) => members.filter((each) => each !== removed);
  const isMember = members.includes(member);
  switch (name) {
    case 'SCARD':
      return [integer(members.length)];
    case 'SADD':
      return isMember ? [integer(0)] : [integer(1), [...members, member].sort()];
    case 'SREM':
      return isMember ? [integer(1), without(member)] : [integer(0)];
    default: {
      const popped = members.find((each) => each === textOfBulk(actual)) ?? members[0];
      return popped === undefined ? [NULL] : [bulk(popped), without(popped)];
    }
  }
}

/** The members are sorted by score, and then by name. */
export function onSortedSet(
  [name, key = '', ...rest]: Arguments,
  members: readonly ScoredMember[],
): [reply: string, members?: readonly ScoredMember[]] {
  if (name === 'ZRANGE') return [array(members.flat().map(String))];
  if (name === 'ZADD') {
    const [score, member] = [Number(rest.at(-2)), rest.at(-1)!];
    const old = members.find(([each]) => each === member)?.[1];
    const isKept = old !== undefined && (rest[0] === 'GT' ? score <= old : score === old);
    if (isKept) return [integer(0)];
    const added = [...members.filter(([each]) => each !== member), [member, score] as const];
    added.sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
    return [integer(Number(old === undefined)), added];
  }
  const isBlocking = name === 'BZPOPMIN';
  if (members.length === 0) return [isBlocking ? blocked(key) : array([])];
  const popped = members[0]!.map(String);
  return [array(isBlocking ? [key, ...popped] : popped), members.slice(1)];
}
