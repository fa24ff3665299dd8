/** The commands that find the members within a circle or a box. */

import type {
  ScoredMember,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import type { Reply } from '../../model/reply.ts';
import { chargeForSort, ITEM_BYTES, seekWork } from '../common/costs.ts';
import { storeMembers } from '../sorted-sets/scored-members.ts';
import { cellsCovering } from './cover.ts';
import { pointOf, scoresOf } from './geohash.ts';
import { distanceReply, pointReply, PRINT_WORK } from './quantities.ts';
import { hasDetails, radiusQueryOf, searchQueryOf, type Query, type Source } from './query.ts';
import { distanceWithin } from './sphere.ts';

/** Decoding the score of one member, and computing its distance. */
const CANDIDATE_WORK = 20;
const COVER_WORK = 100;

interface Match extends ScoredMember {
  /** In the unit of the query. */
  readonly distance: number;
}

export const GEO_SEARCH_COMMANDS: readonly Command[] = [
  readCommand('geosearch', -7, search),
  writeCommand('geosearchstore', -8, searchAndStore, {
    keys: TWO_KEYS,
    hints: ['denyoom', 'OW update', 'RO access'],
  }),
  // GEORADIUS key longitude latitude radius M|KM|FT|MI [WITHCOORD] [WITHDIST] [WITHHASH]
  //   [COUNT count [ANY]] [ASC|DESC] [STORE key|STOREDIST key]
  writeCommand('georadius', -6, radiusSearch('point', true), {
    ...storesFrom(6),
    hints: ['denyoom', 'RO access', 'OW update'],
  }),
  // GEORADIUSBYMEMBER key member radius M|KM|FT|MI, with the options of GEORADIUS
  writeCommand('georadiusbymember', -5, radiusSearch('member', true), {
    ...storesFrom(5),
    hints: ['denyoom', 'RO access', 'OW update'],
  }),
  // These two have neither STORE nor STOREDIST.
  readCommand('georadius_ro', -6, radiusSearch('point', false)),
  readCommand('georadiusbymember_ro', -5, radiusSearch('member', false)),
];

function storesFrom(from: number): Partial<Command> {
  return { movableKeys: { kind: 'store', from, keywords: ['store', 'storedist'] } };
}

/**
 * GEOSEARCH key (FROMMEMBER member|FROMLONLAT longitude latitude)
 *   (BYRADIUS radius|BYBOX width height) M|KM|FT|MI
 *   [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
 */
function search(args: ArgumentCursor, context: Context): Reply {
  const source = sourceOf(args, context);
  const query = searchQueryOf(source);
  return replyOf(context, find(source, query), query);
}

/** GEOSEARCHSTORE destination source, the options of GEOSEARCH except WITH…, [STOREDIST] */
function searchAndStore(args: ArgumentCursor, context: Context): Reply {
  const destination = args.next();
  const source = sourceOf(args, context);
  const query = searchQueryOf(source, destination);
  return storeMembers(context, 'geosearchstore', destination, scored(find(source, query), query));
}

function radiusSearch(from: 'point' | 'member', mayStore: boolean): Command['run'] {
  return (args, context) => {
    const source = sourceOf(args, context);
    const query = radiusQueryOf(source, from, mayStore);
    const matches = find(source, query);
    if (query.destination === undefined) return replyOf(context, matches, query);
    return storeMembers(context, 'georadiusstore', query.destination, scored(matches, query));
  };
}

function sourceOf(args: ArgumentCursor, context: Context): Source {
  return { args, meter: context, zset: context.db.collection(args.next(), 'zset') };
}

function find({ meter, zset }: Source, query: Query): Match[] {
  const { count = Infinity, takesAny = false } = query;
  if (zset === undefined) return [];
  const matches = collect(meter, zset, query, takesAny ? count : Infinity);
  // Without ANY, COUNT asks for the nearest members.
  const order = query.order ?? (count === Infinity || takesAny ? undefined : 'asc');
  if (order !== undefined) {
    const sign = order === 'asc' ? 1 : -1;
    chargeForSort(meter, matches.length, 0);
    matches.sort((a, b) => sign * (a.distance - b.distance));
  }
  return matches.slice(0, count);
}

function collect(meter: Meter, zset: SortedSet, query: Query, maxCount: number): Match[] {
  const [centre, { shape, unit }] = [query.centre!, query.area!];
  const matches: Match[] = [];
  meter.charge(COVER_WORK);
  for (const cell of cellsCovering(shape, centre)) {
    const { min, max } = scoresOf(cell);
    meter.charge(3 * seekWork(zset.size));
    const from = zset.countBefore((score) => score < min);
    const to = zset.countBefore((score) => score < max);
    for (const { member, score } of from < to ? zset.range(from, to) : []) {
      meter.charge(CANDIDATE_WORK);
      const metres = distanceWithin(shape, centre, pointOf(score));
      if (metres === undefined) continue;
      meter.allocate(ITEM_BYTES);
      if (matches.push({ member, score, distance: metres / unit }) === maxCount) return matches;
    }
  }
  return matches;
}

function replyOf(context: Context, matches: readonly Match[], query: Query): Reply {
  const { withDistance = false, withHash = false, withPoint = false } = query;
  const isPlain = !hasDetails(query);
  const itemOf = ({ member, score, distance }: Match): Reply => {
    if (isPlain) return member;
    const item: Reply[] = [member];
    if (withDistance) item.push(distanceReply(distance));
    if (withHash) item.push(BigInt(Math.trunc(score)));
    if (withPoint) item.push(pointReply(pointOf(score)));
    return item;
  };
  const numberCount =
    matches.length * (Number(withDistance) + Number(withHash) + 2 * Number(withPoint));
  context.charge(numberCount * PRINT_WORK);
  context.allocate(numberCount * ITEM_BYTES);
  return matches.map(itemOf);
}

function scored(matches: readonly Match[], { storesDistance }: Query): readonly ScoredMember[] {
  if (storesDistance !== true) return matches;
  return matches.map(({ member, distance }) => ({ member, score: distance }));
}
