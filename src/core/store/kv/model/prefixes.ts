/**
 * The rule by which prefixes limit a credential or a Redis user. Keys, locks, channels, scans, watches
 * and events are all checked with `covers` (N57).
 *
 * The functions work on text and on byte strings alike, unless their types say otherwise.
 */

import type { ByteString } from '../../../base/codec/byte-string.ts';

/** At least one prefix, of which none begins with another. The empty prefix covers every name. */
export type Prefixes = readonly string[];

export const ALL_NAMES: Prefixes = [''];

/** This byte never occurs in UTF-8, so a single prefix is stored as it was before there were several. */
const SEPARATOR = '\xff';

/**
 * Whether the name may be used. For the prefix of a scan, a watch or a pattern, this says whether all
 * names that begin with it may be used.
 */
export function covers(prefixes: Prefixes, name: string): boolean {
  for (const prefix of prefixes) if (name.startsWith(prefix)) return true;
  return false;
}

export function coversAll(prefixes: Prefixes): boolean {
  return prefixes[0] === '';
}

/** Whether `outer` covers every name that `inner` covers. */
export function includesPrefixes(outer: Prefixes, inner: Prefixes): boolean {
  return inner.every((prefix) => covers(outer, prefix));
}

/** Returns the prefixes of the names that both cover, or undefined if there is no such name. */
export function commonPrefixes(a: Prefixes, b: Prefixes): Prefixes | undefined {
  if (coversAll(b)) return a;
  const common = a.flatMap((prefix) => {
    return covers(b, prefix) ? [prefix] : b.filter((longer) => longer.startsWith(prefix));
  });
  return common.length > 0 ? common : undefined;
}

/** Drops the prefixes that are repeated or that another one covers, and keeps the order. */
export function withoutOverlaps(given: readonly string[]): readonly string[] {
  const distinct = [...new Set(given)];
  return distinct.filter((each) => !distinct.some((by) => by !== each && each.startsWith(by)));
}

export function joinPrefixes(prefixes: readonly ByteString[]): ByteString {
  return prefixes.join(SEPARATOR);
}

/** Like `joinPrefixes`, for the name of an owner, which must not depend on the order. */
export function keyOfPrefixes(prefixes: readonly ByteString[]): ByteString {
  return prefixes.length === 1 ? prefixes[0]! : joinPrefixes(prefixes.toSorted());
}

export function splitPrefixes(joined: ByteString): readonly ByteString[] {
  return joined.split(SEPARATOR);
}
