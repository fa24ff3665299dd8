/** Samples and parses the elements of a queue's keys. Any application can have written them. */

import {
  bytesOfText,
  textOfBytes,
  type ByteString,
} from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, Outcomes } from './declaration.ts';
import type { KeyReader } from './key-reader.ts';

export type Payload = Readonly<Record<string, unknown>>;

/** Returns the first and the last element. On a busy queue, one of them may have gone a moment later. */
export async function endsOf({ key, type }: Candidate, keys: KeyReader): Promise<ByteString[]> {
  if (type === 'stream') return [];
  const ends = await Promise.all([0, -1].map((at) => keys.range(key, type, at, at)));
  return [...new Set(ends.flat().map(({ value }) => value))];
}

/** Counts the members whose score, a Unix time in seconds, has passed. A negative one never does. */
export async function countExpired(
  { key, type }: Candidate,
  nowMs: number,
  keys: KeyReader,
): Promise<number> {
  if (type !== 'zset') return 0;
  const [ended, endless] = await Promise.all([
    keys.countUpTo(key, nowMs / 1_000),
    keys.countUpTo(key, -1),
  ]);
  return Math.max(0, ended - endless);
}

/** Whether a sorted set has a member that `countExpired` does not count. */
export async function hasLease(key: ByteString, nowMs: number, keys: KeyReader): Promise<boolean> {
  return (
    (await keys.length(key, 'zset')) > (await countExpired({ key, type: 'zset' }, nowMs, keys))
  );
}

/**
 * Reads the outcomes from the sorted sets of the jobs that have succeeded and failed. `keepsSuccess`
 * says whether the failed job with this id would have been kept if it had succeeded.
 */
export async function outcomesIn(
  sets: { readonly succeeded: ByteString; readonly failed: ByteString },
  keys: KeyReader,
  keepsSuccess: (id: ByteString) => Promise<boolean>,
): Promise<Outcomes | undefined> {
  const [failed] = await keys.range(sets.failed, 'zset', -1, -1);
  if (failed !== undefined && !(await keepsSuccess(failed.value))) return undefined;
  const [succeeded] = await keys.range(sets.succeeded, 'zset', -1, -1);
  // If the set is ordered by expiry, a new job need not be its last, but changes its length.
  const count = await keys.length(sets.succeeded, 'zset');
  return {
    success: succeeded && `${count} ${succeeded.score} ${succeeded.value}`,
    failure: failed && `${failed.score} ${failed.value}`,
  };
}

/** Returns an empty object for anything but a JSON object or array. */
export function parsePayload(bytes: ByteString | undefined): Payload {
  if (bytes === undefined || !/^[[{]/.test(bytes)) return {};
  try {
    return objectOf(JSON.parse(textOfBytes(bytes) ?? bytes));
  } catch {
    return {};
  }
}

export function objectOf(value: unknown): Payload {
  return typeof value === 'object' && value !== null ? (value as Payload) : {};
}

/** Converts a string of a payload, so that it can be compared with the name of a key. */
export function bytesIn(value: unknown): ByteString | undefined {
  return typeof value === 'string' ? bytesOfText(value) : undefined;
}

/** Accepts a positive number, also as a string. */
export function numberIn(value: unknown): number | undefined {
  const number = typeof value === 'string' || typeof value === 'number' ? Number(value) : 0;
  return number > 0 && number < Infinity ? number : undefined;
}
