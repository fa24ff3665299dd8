/** The text in the filter is a prefix, unless it has one of the wildcards of a Redis pattern. */

import type { KeyQuery } from '../../dashboard/key-listing.ts';

const WILDCARD = /[*?[]/;

export function queryOfFilter(filter: string, redisDb: number | undefined): KeyQuery {
  return WILDCARD.test(filter)
    ? { prefix: '', pattern: filter, redisDb }
    : { prefix: filter, redisDb };
}

/** Returns the filter for the keys that begin with a prefix, which may itself contain wildcards. */
export function filterOfPrefix(prefix: string): string {
  return WILDCARD.test(prefix) ? `${prefix.replaceAll(/[\\*?[\]]/g, '\\$&')}*` : prefix;
}
