/** Parses and prints coordinates and distances as Redis does. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import type { Meter } from '../../model/command.ts';
import { doubleOf } from '../../model/double.ts';
import { CommandError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { isOnMap, type Point } from './geohash.ts';

/** Printing one coordinate or distance. */
export const PRINT_WORK = 40;

const METRES_BY_UNIT = new Map(Object.entries({ m: 1, km: 1_000, ft: 0.3048, mi: 1_609.34 }));
/** From here on, `toFixed` uses an exponent. */
const MAX_FIXED = 1e21;

export function readNumber(args: ArgumentCursor, meter: Meter, error?: string): number {
  const text = args.next();
  meter.charge(text.length);
  return doubleOf(text, error);
}

/** Reads `longitude latitude`. */
export function readPoint(args: ArgumentCursor, meter: Meter): Point {
  const point = { longitude: readNumber(args, meter), latitude: readNumber(args, meter) };
  if (isOnMap(point)) return point;
  const pair = [point.longitude, point.latitude].map(withSixDecimals).join(',');
  throw new CommandError(`ERR invalid longitude,latitude pair ${pair}`);
}

/** Reads `M|KM|FT|MI`, and returns its length in metres. */
export function readUnit(args: ArgumentCursor): number {
  const metres = METRES_BY_UNIT.get(args.option());
  if (metres !== undefined) return metres;
  throw new CommandError('ERR unsupported unit provided. please use M, KM, FT, MI');
}

export function pointReply({ longitude, latitude }: Point): Reply {
  return [longitude, latitude].map((degrees) => ({
    kind: 'double',
    text: degrees.toFixed(17).replace(/\.?0+$/, ''),
  }));
}

/** A distance is a bulk string in RESP3, too. */
export function distanceReply(distance: number): ByteString {
  return distance.toFixed(4);
}

/** Formats like C's `%f`. */
function withSixDecimals(number: number): string {
  if (number < 0 || Object.is(number, -0)) return `-${withSixDecimals(Math.abs(number))}`;
  if (number === Infinity) return 'inf';
  return number < MAX_FIXED ? number.toFixed(6) : `${BigInt(number)}.000000`;
}
