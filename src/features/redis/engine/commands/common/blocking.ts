/** What the popping commands of lists and sorted sets share, with and without blocking. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { CollectionOf } from '../../../../../core/store/kv/redis/model/effect.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerFrom } from '../../model/arguments.ts';
import type { Command, Context } from '../../model/command.ts';
import { doubleOf } from '../../model/double.ts';
import { CommandError } from '../../model/errors.ts';

/** The declaration of a command whose keys are followed by a timeout. */
export const BLOCKS_ON_KEYS: Partial<Command> = {
  keys: [1, -2, 1],
  mayBlock: true,
};

/** Parses a timeout in seconds, and returns it in milliseconds. */
export function timeoutOf(bytes: ByteString, { wallMs }: Context): number {
  const timeoutMs = Math.ceil(
    1_000 * doubleOf(bytes, 'ERR timeout is not a float or out of range'),
  );
  // Redis's conversion to 64 bits turns a larger number into a negative one.
  if (timeoutMs < 0 || timeoutMs >= 2 ** 63) throw new CommandError('ERR timeout is negative');
  if (wallMs + timeoutMs >= 2 ** 63) throw new CommandError('ERR timeout is out of range');
  return Math.min(Math.abs(timeoutMs), Number.MAX_SAFE_INTEGER);
}

/**
 * Returns the first of the keys that exists, from which the caller must pop. Another type is an error,
 * except for a client that is blocked already, which keeps waiting.
 */
export function firstReady<Type extends 'list' | 'zset'>(
  context: Context,
  keys: readonly ByteString[],
  type: Type,
): { readonly key: ByteString; readonly collection: CollectionOf<Type> } | undefined {
  const { db, isRetry } = context;
  for (const key of keys) {
    if (isRetry) {
      const value = db.get(key);
      if (typeof value !== 'object' || value.type !== type) continue;
    }
    const collection = db.collection(key, type);
    if (collection === undefined) continue;
    context.notePop(key);
    return { key, collection };
  }
  return undefined;
}

export interface MultiPop<End> {
  readonly keys: readonly ByteString[];
  readonly end: End;
  readonly count: number;
}

/** Reads `numkeys key [key ...] end [COUNT count]`. */
export function multiPopOf<End extends string>(
  args: ArgumentCursor,
  ends: readonly End[],
): MultiPop<End> {
  const keys = args.take(keyCountOf(args.next()));
  const end = args.oneOf(ends);
  const count = args.accept('count')
    ? integerFrom(1, args.next(), 'ERR count should be greater than 0')
    : 1;
  args.end();
  return { keys, end, count };
}

export function keyCountOf(bytes: ByteString): number {
  return integerFrom(1, bytes, 'ERR numkeys should be greater than 0');
}
