/** Parses the intervals of sorted sets, and finds the ranks that they cover. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { SortedSet } from '../../../../../core/store/kv/redis/collections/collection.ts';
import { integerOf } from '../../model/arguments.ts';
import type { Meter } from '../../model/command.ts';
import { parseBound } from '../../model/double.ts';
import { CommandError } from '../../model/errors.ts';
import { lookupWork } from '../common/costs.ts';
import { EMPTY_SPAN, spanOf, type Span } from '../common/elements.ts';

export type Order = 'rank' | 'score' | 'lex';

/** Returns the ranks of the members in an interval. */
export type Interval = (zset: SortedSet) => Span;

/** Whether a member precedes one end of an interval. */
type IsBefore = (score: number, member: ByteString) => boolean;

/** Redis checks the ends before it looks at the key, so parsing is a step of its own. */
export function intervalOf(meter: Meter, order: Order, min: ByteString, max: ByteString): Interval {
  if (order === 'rank') {
    const start = integerOf(min);
    const stop = integerOf(max);
    return ({ size }) => spanOf(start, stop, size);
  }
  meter.charge(lookupWork(min) + lookupWork(max));
  const endOf = order === 'score' ? scoreEndOf : lexEndOf;
  const isBeforeMin = endOf(min, 'min');
  const isBeforeMax = endOf(max, 'max');
  return (zset) => {
    const from = zset.countBefore(isBeforeMin);
    const to = zset.countBefore(isBeforeMax);
    return from < to ? { from, to } : EMPTY_SPAN;
  };
}

/** A member that equals an open minimum or a closed maximum precedes that end. */
function scoreEndOf(bytes: ByteString, side: 'min' | 'max'): IsBefore {
  const isOpen = bytes.startsWith('(');
  const end = parseBound(isOpen ? bytes.slice(1) : bytes);
  if (end === undefined) throw new CommandError('ERR min or max is not a float');
  return isOpen === (side === 'min') ? (score) => score <= end : (score) => score < end;
}

function lexEndOf(bytes: ByteString, side: 'min' | 'max'): IsBefore {
  if (bytes === '-' || bytes === '+') return () => bytes === '+';
  const isOpen = bytes.startsWith('(');
  if (!isOpen && !bytes.startsWith('[')) {
    throw new CommandError('ERR min or max not valid string range item');
  }
  const end = bytes.slice(1);
  return isOpen === (side === 'min') ? (_, member) => member <= end : (_, member) => member < end;
}
