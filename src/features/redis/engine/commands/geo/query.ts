/** Parses the arguments of the geospatial searches, and reports their faults in Redis's order. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { SortedSet } from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import type { Meter } from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Point } from './geohash.ts';
import { locate } from './members.ts';
import { readNumber, readPoint, readUnit } from './quantities.ts';
import type { Shape } from './sphere.ts';

export interface Area {
  readonly shape: Shape;
  /** The length in metres of the unit that the command used, in which it also gets its distances. */
  readonly unit: number;
}

export interface Query {
  /** The centre and the area are undefined only if the key is missing. */
  centre?: Point | undefined;
  area?: Area | undefined;
  order?: 'asc' | 'desc';
  count?: number;
  /** The search ends when it has `count` members, even if others are nearer. */
  takesAny?: boolean;
  withDistance?: boolean;
  withHash?: boolean;
  withPoint?: boolean;
  destination?: ByteString | undefined;
  /** The destination gets distances as its scores, instead of geohashes. */
  storesDistance?: boolean;
}

/** The arguments that follow the key, and the key's sorted set. */
export interface Source {
  readonly args: ArgumentCursor;
  readonly meter: Meter;
  readonly zset: SortedSet | undefined;
}

/** Parses GEORADIUS and its variants. */
export function radiusQueryOf(source: Source, from: 'point' | 'member', mayStore: boolean): Query {
  const { args, meter, zset } = source;
  const query: Query = { centre: from === 'point' ? readPoint(args, meter) : readMember(source) };
  if (from === 'member' && zset === undefined) args.take(2);
  else query.area = readCircle(source);
  while (args.hasNext()) {
    const option = args.option();
    if (mayStore && (option === 'store' || option === 'storedist')) {
      query.destination = args.next();
      query.storesDistance = option === 'storedist';
    } else readCommonOption(option, args, query);
  }
  checkStore(query, 'STORE option in GEORADIUS');
  checkAny(query);
  return query;
}

/** Parses GEOSEARCH, or GEOSEARCHSTORE if there is a destination. */
export function searchQueryOf(source: Source, destination?: ByteString): Query {
  const { args, meter } = source;
  const query: Query = { destination };
  let from: 'frommember' | 'fromlonlat' | undefined;
  while (args.hasNext()) {
    const option = args.option();
    const kind = query.area?.shape.kind;
    if (option === 'storedist' && destination !== undefined) query.storesDistance = true;
    else if (option === 'frommember' && from !== 'fromlonlat') {
      from = option;
      query.centre = readMember(source);
    } else if (option === 'fromlonlat' && from !== 'frommember' && args.left >= 2) {
      from = option;
      query.centre = readPoint(args, meter);
    } else if (option === 'byradius' && kind !== 'box' && args.left >= 2) {
      query.area = readCircle(source);
    } else if (option === 'bybox' && kind !== 'circle' && args.left >= 3) {
      query.area = readBox(source);
    } else readCommonOption(option, args, query);
  }
  checkStore(query, 'GEOSEARCHSTORE');
  const needsOne = (options: string): CommandError =>
    new CommandError(`ERR exactly one of ${options} can be specified for ${args.all[0]!}`);
  if (from === undefined) throw needsOne('FROMMEMBER or FROMLONLAT');
  if (query.area === undefined) throw needsOne('BYRADIUS and BYBOX');
  checkAny(query);
  return query;
}

function readCommonOption(option: string, args: ArgumentCursor, query: Query): void {
  if (option === 'withdist') query.withDistance = true;
  else if (option === 'withhash') query.withHash = true;
  else if (option === 'withcoord') query.withPoint = true;
  else if (option === 'any') query.takesAny = true;
  else if (option === 'asc' || option === 'desc') query.order = option;
  else if (option === 'count') {
    query.count = args.integer();
    if (query.count <= 0) throw new CommandError('ERR COUNT must be > 0');
  } else throw syntaxError();
}

function readMember({ args, meter, zset }: Source): Point | undefined {
  const point = locate(meter, zset, args.next());
  if (point !== undefined || zset === undefined) return point;
  throw new CommandError('ERR could not decode requested zset member');
}

/** Reads `radius unit`. */
function readCircle({ args, meter }: Source): Area {
  const radius = readNumber(args, meter, 'ERR need numeric radius');
  if (radius < 0) throw new CommandError('ERR radius cannot be negative');
  const unit = readUnit(args);
  return { shape: { kind: 'circle', radius: radius * unit }, unit };
}

/** Reads `width height unit`. */
function readBox({ args, meter }: Source): Area {
  const width = readNumber(args, meter, 'ERR need numeric width');
  const height = readNumber(args, meter, 'ERR need numeric height');
  if (width < 0 || height < 0) throw new CommandError('ERR height or width cannot be negative');
  const unit = readUnit(args);
  return { shape: { kind: 'box', width: width * unit, height: height * unit }, unit };
}

export function hasDetails({ withDistance, withHash, withPoint }: Query): boolean {
  return withDistance === true || withHash === true || withPoint === true;
}

function checkStore(query: Query, subject: string): void {
  if (query.destination === undefined || !hasDetails(query)) return;
  throw new CommandError(
    `ERR ${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
  );
}

function checkAny({ takesAny, count }: Query): void {
  if (takesAny !== true || count !== undefined) return;
  throw new CommandError('ERR the ANY argument requires COUNT argument');
}
