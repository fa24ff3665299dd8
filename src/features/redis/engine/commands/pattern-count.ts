/**
 * Counts the subscribers whose patterns match a published channel (G32).
 *
 * Any reader can record patterns, so the publisher pays only for the first few. The rest are matched
 * from an allowance of the node, which refills with time. When that is used up, the remaining subscribers
 * are not counted. They still get the message, because their gateway matches it again.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Hash, HashField } from '../../../../core/store/kv/redis/collections/collection.ts';
import { MAX_GATEWAY_MATCH_WORK } from '../../../../core/base/limits.ts';
import type { Context } from '../model/command.ts';
import { Glob } from '../model/glob.ts';

const PUBLISHER_WORK = 512;
const VISIT_WORK = 10;
/** About a third of the leader's time. */
const WORK_PER_MS = 20_000;
/** Longer patterns are matched last, so that they cannot keep the ordinary ones from counting. */
const SHORT_PATTERN_BYTES = 128;

const EXHAUSTED = new Error('matching channel patterns has used up its allowance of work');

interface Allowance {
  work: number;
  refilledAtMs: number;
}

const ALLOWANCES = new WeakMap<object, Allowance>();
/** Decoding a pattern costs more than matching it, so the messages of a round share that work. */
const DECODED = new WeakMap<readonly Hash[], readonly HashField[]>();

/** The caller must pass a new array of records after any of them has changed. */
export function countPatternSubscribers(
  records: readonly Hash[],
  channel: ByteString,
  context: Context,
): number {
  if (records.length === 0) return 0;
  const allowance = allowanceOf(context);
  const maxWork = PUBLISHER_WORK + allowance.work;
  let usedWork = 0;
  const meter = {
    charge(work: number): void {
      if ((usedWork += work) > maxWork) throw EXHAUSTED;
    },
  };
  let count = 0;
  const add = ([pattern, subscribers]: HashField): void => {
    if (new Glob(pattern).matches(channel, meter)) count += Number(subscribers);
  };
  try {
    const long: HashField[] = [];
    for (const entry of DECODED.get(records) ?? decode(records)) {
      meter.charge(VISIT_WORK);
      if (entry[0].length > SHORT_PATTERN_BYTES) long.push(entry);
      else add(entry);
    }
    for (const entry of long) {
      // A match charges only after it has passed a whole class of characters.
      meter.charge(entry[0].length);
      add(entry);
    }
  } catch (error) {
    if (error !== EXHAUSTED) throw error;
  }
  allowance.work = Math.max(0, Math.min(allowance.work, maxWork - usedWork));
  context.charge(Math.min(usedWork, PUBLISHER_WORK));
  return count;
}

/** Decodes only as many patterns as the caller can afford, and keeps them if those were all. */
function* decode(records: readonly Hash[]): Generator<HashField> {
  const entries: HashField[] = [];
  for (const record of records) {
    for (const entry of record.entries()) {
      entries.push(entry);
      yield entry;
    }
  }
  DECODED.set(records, entries);
}

function allowanceOf({ node, wallMs }: Context): Allowance {
  const allowance = ALLOWANCES.get(node) ?? { work: MAX_GATEWAY_MATCH_WORK, refilledAtMs: wallMs };
  const refilled = allowance.work + WORK_PER_MS * Math.max(0, wallMs - allowance.refilledAtMs);
  allowance.work = Math.min(refilled, MAX_GATEWAY_MATCH_WORK);
  allowance.refilledAtMs = wallMs;
  ALLOWANCES.set(node, allowance);
  return allowance;
}
