/** What the leader reports about a key in which jobs can wait: a list, a sorted set or a stream. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { QueueType } from '../../../../core/store/kv/redis/directory/record.ts';
import { fieldsOf, flag, integer, listOf, text } from './hidden-command.ts';

export interface QueueKey {
  readonly key: ByteString;
  readonly type: QueueType;
  readonly length: number;
  /** No program uses this field, but 0.11.0 expects one at its position. */
  readonly unused: boolean;
  /** The consumer groups of a stream that lag most, in that order. */
  readonly groups: readonly GroupFigures[];
}

export interface GroupFigures {
  readonly name: ByteString;
  /** The entries that the group has not read yet. */
  readonly lag: number;
  /** The entries that the group has read, but not acknowledged. */
  readonly pendingCount: number;
}

export const queueKeys = listOf(
  fieldsOf<QueueKey>({
    key: text,
    type: (answer) => text(answer) as QueueType,
    length: integer,
    unused: flag,
    groups: listOf(fieldsOf({ name: text, lag: integer, pendingCount: integer })),
  }),
);

const MAX_KEYS_PER_SHAPE = 100;
/** A match begins only at the start of a word, so its time is linear in the length of a key. */
const WORD_WITH_DIGIT = /(?<![A-Za-z\d-])[A-Za-z-]*\d[A-Za-z\d-]*/g;

/** Replaces each word that has a digit by a star, so `chat:17` and `chat:4f-2a` have one shape. */
export function shapeOf(key: ByteString): ByteString {
  return key.replace(WORD_WITH_DIGIT, '*');
}

/**
 * Returns at most `maxCount` keys. If there are more, it takes the longest key of each type and shape,
 * then the second longest, and so on. A million lists of one shape thus cannot hide a short queue.
 */
export function thinOut<Key extends Pick<QueueKey, 'key' | 'type' | 'length' | 'groups'>>(
  keys: readonly Key[],
  maxCount: number,
): readonly Key[] {
  if (keys.length <= maxCount) return keys;
  const weightOf = ({ groups, length }: Key) => groups[0]?.lag ?? length;
  const counts = new Map<ByteString, number>();
  const byRank = Array.from({ length: MAX_KEYS_PER_SHAPE }, (): Key[] => []);
  for (const found of keys.toSorted((a, b) => weightOf(b) - weightOf(a))) {
    const shape = found.type + shapeOf(found.key);
    const rank = counts.get(shape) ?? 0;
    counts.set(shape, rank + 1);
    byRank[rank]?.push(found);
  }
  return byRank.flat().slice(0, maxCount);
}
