/** Helpers for the elements of any collection. */

import type { Context } from '../../model/command.ts';
import type { Reply } from '../../model/reply.ts';

/** The positions from `from` up to, but not including, `to`. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export const EMPTY_SPAN: Span = { from: 0, to: 0 };

/** Resolves inclusive indexes, of which a negative one counts from the end. */
export function spanOf(start: number, stop: number, size: number): Span {
  const from = Math.max(start < 0 ? size + start : start, 0);
  const to = Math.min((stop < 0 ? size + stop : stop) + 1, size);
  return from < to ? { from, to } : EMPTY_SPAN;
}

export function* mapped<From, To>(items: Iterable<From>, map: (item: From) => To): Iterable<To> {
  for (const item of items) yield map(item);
}

export function* flattened(pairs: Iterable<readonly [Reply, Reply]>): Iterable<Reply> {
  for (const pair of pairs) {
    yield pair[0];
    yield pair[1];
  }
}

/** RESP3 has an array for each pair, and RESP2 has one flat array. */
export function pairsReply(
  context: Context,
  count: number,
  pairs: Iterable<readonly [Reply, Reply]>,
): Reply {
  if (context.protocol === 3) return context.items('array', count, pairs);
  return context.items('array', 2 * count, flattened(pairs));
}
