/**
 * Counts the subscribers whose patterns match a published channel (G32).
 *
 * Any reader can record patterns, so the publisher pays only for the first few. The rest are matched
 * from a reserve of the node, which refills with time. When that is used up, the remaining subscribers
 * are not counted. They still get the message, because their gateway matches it again.
 */

import type { ByteString } from '../../codec/byte-string.js';
import type { Hash } from '../../kv/redis/collections/collection.js';
import { MAX_GATEWAY_MATCH_WORK } from '../../limits.js';
import type { Context } from '../model/command.js';
import { Glob } from '../model/glob.js';

const PUBLISHER_UNITS = 512;
const VISIT_UNITS = 10;
/** About a third of the leader's time. */
const UNITS_PER_MS = 20_000;
/** Longer patterns are matched last, so that they cannot keep the ordinary ones from counting. */
const SHORT_PATTERN_BYTES = 128;

const EXHAUSTED = new Error('the reserve of work is used up');

interface Reserve {
  units: number;
  refilledAtMs: number;
}

const RESERVES = new WeakMap<object, Reserve>();

export function countPatternSubscribers(
  records: readonly Hash[],
  channel: ByteString,
  context: Context,
): number {
  if (records.length === 0) return 0;
  const reserve = reserveOf(context);
  const maxUnits = PUBLISHER_UNITS + reserve.units;
  let usedUnits = 0;
  const meter = {
    charge(units: number): void {
      if ((usedUnits += units) > maxUnits) throw EXHAUSTED;
    },
  };
  let count = 0;
  const add = ([pattern, subscribers]: readonly [ByteString, ByteString]): void => {
    if (new Glob(pattern).matches(channel, meter)) count += Number(subscribers);
  };
  try {
    const long: (readonly [ByteString, ByteString])[] = [];
    for (const record of records) {
      for (const entry of record.entries()) {
        meter.charge(VISIT_UNITS);
        if (entry[0].length > SHORT_PATTERN_BYTES) long.push(entry);
        else add(entry);
      }
    }
    for (const entry of long) {
      // A match charges only after it has passed a whole class of characters.
      meter.charge(entry[0].length);
      add(entry);
    }
  } catch (error) {
    if (error !== EXHAUSTED) throw error;
  }
  reserve.units = Math.max(0, Math.min(reserve.units, maxUnits - usedUnits));
  context.charge(Math.min(usedUnits, PUBLISHER_UNITS));
  return count;
}

function reserveOf({ node, wallMs }: Context): Reserve {
  const reserve = RESERVES.get(node) ?? { units: MAX_GATEWAY_MATCH_WORK, refilledAtMs: wallMs };
  const refilled = reserve.units + UNITS_PER_MS * Math.max(0, wallMs - reserve.refilledAtMs);
  reserve.units = Math.min(refilled, MAX_GATEWAY_MATCH_WORK);
  reserve.refilledAtMs = wallMs;
  RESERVES.set(node, reserve);
  return reserve;
}
