/** Random choices for SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. */

import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { bigIntegerOf, signedCountOf } from '../../model/arguments.ts';
import type { Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { reserveItems, SEEK_WORK, seekWork } from './costs.ts';

interface Ranked<Item> {
  readonly size: number;
  at(rank: number): Item;
  /** All elements, if `at` does not have the order in which Redis lists them. */
  members?(): Iterable<Item>;
}

const MAX_PAIRS = 2n ** 62n - 1n;

export function pickOne<Item>(context: Context, collection: Ranked<Item>): Item {
  context.charge(seekWork(collection.size));
  return collection.at(Math.floor(context.random() * collection.size));
}

/**
 * Picks up to `count` distinct elements, or exactly `-count` elements that may repeat. Repeats can
 * make a reply far larger than the collection, so their bytes count as allocated.
 */
export function pickMany<Item>(
  context: Context,
  collection: Ranked<Item>,
  count: number,
  sizeOf: (item: Item) => number,
): Item[] {
  if (count >= 0) return pickDistinct(context, collection, count);
  reserveItems(context, -count);
  return Array.from({ length: -count }, () => {
    const item = pickOne(context, collection);
    context.allocate(sizeOf(item));
    return item;
  });
}

/** Runs the first steps of a Fisher-Yates shuffle, and stores only the ranks that it has moved. */
export function pickDistinct<Item>(
  context: Context,
  collection: Ranked<Item>,
  count: number,
): Item[] {
  const { size } = collection;
  if (count >= size) {
    reserveItems(context, size, SEEK_WORK);
    if (collection.members !== undefined) return [...collection.members()];
    return Array.from({ length: size }, (_, rank) => collection.at(rank));
  }
  reserveItems(context, 2 * count, seekWork(size));
  const moved = new Map<number, number>();
  return Array.from({ length: count }, (_, step) => {
    const chosen = step + Math.floor(context.random() * (size - step));
    const rank = moved.get(chosen) ?? chosen;
    moved.set(chosen, moved.get(step) ?? step);
    return collection.at(rank);
  });
}

/** Reads `[count [option]]`, in which the option asks for pairs. */
export function sampleOf(
  args: ArgumentCursor,
  option: 'withvalues' | 'withscores',
): { readonly count: number; readonly wantsPairs: boolean } | undefined {
  const given = args.optional();
  if (given === undefined) return undefined;
  const count = signedCountOf(given);
  const wantsPairs = args.accept(option);
  args.end();
  if (!wantsPairs) return { count, wantsPairs };
  const exact = bigIntegerOf(given);
  if (exact > MAX_PAIRS || exact < -MAX_PAIRS) throw new CommandError('ERR value is out of range');
  return { count, wantsPairs };
}
