/** SORT orders the elements of a list, set or sorted set, and can look up other keys for each. */

import { compareBytes, type ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../../../core/store/kv/model/format-constants.ts';
import type {
  List,
  ListEdit,
  MemberSet,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import { sortedPositionsOf } from '../../../../../core/store/kv/redis/collections/number-sort.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { parseWeight } from '../../model/double.ts';
import { CommandError, syntaxError, wrongType } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { bytesIn, chargeForSort, copyWork, lookupWork, reserveItems } from '../common/costs.ts';
import { mapped } from '../common/elements.ts';
import { storeResult } from '../common/events.ts';
import { isString } from '../../../../../core/store/kv/redis/model/values.ts';

type Sortable = List | MemberSet | SortedSet;

interface Options {
  isDescending: boolean;
  isAlphabetic: boolean;
  /** A BY pattern without a star gives all elements the same weight. */
  keepsOrder: boolean;
  offset: number;
  count: number;
  by: ByteString | undefined;
  target: ByteString | undefined;
  readonly gets: ByteString[];
}

/** A double holds this many bytes exactly. */
const EXACT_BYTES = 6;
const PATTERNS: Partial<Command> = { movableKeys: { kind: 'sort' } };

export const SORT_COMMANDS: readonly Command[] = [
  // SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE destination]
  writeCommand('sort', -2, (args, context) => sort(args.next(), optionsOf(args, true), context), {
    ...PATTERNS,
    hints: ['denyoom', 'RO access', 'OW update', '@set', '@sortedset', '@list', '@dangerous'],
  }),
  // SORT_RO is SORT without STORE.
  readCommand(
    'sort_ro',
    -2,
    (args, context) => sort(args.next(), optionsOf(args, false), context),
    { ...PATTERNS, hints: ['@set', '@sortedset', '@list', '@dangerous'] },
  ),
];

function optionsOf(args: ArgumentCursor, mayStore: boolean): Options {
  const options: Options = {
    isDescending: false,
    isAlphabetic: false,
    keepsOrder: false,
    offset: 0,
    count: Infinity,
    by: undefined,
    target: undefined,
    gets: [],
  };
  while (args.hasNext()) {
    const option = args.option();
    if (option === 'asc' || option === 'desc') options.isDescending = option === 'desc';
    else if (option === 'alpha') options.isAlphabetic = true;
    else if (option === 'limit' && args.left >= 2) {
      options.offset = Math.max(args.integer(), 0);
      const count = args.integer();
      options.count = count < 0 ? Infinity : count;
    } else if (option === 'store' && mayStore) options.target = args.next();
    else if (option === 'get') options.gets.push(args.next());
    else if (option === 'by') {
      options.by = args.next();
      if (!options.by.includes('*')) options.keepsOrder = true;
    } else throw syntaxError();
  }
  return options;
}

function sort(key: ByteString, options: Options, context: Context): Reply {
  const { db } = context;
  const source = db.get(key);
  if (typeof source === 'string') throw wrongType();
  let elements: ByteString[] = [];
  if (source?.type === 'list' || source?.type === 'set' || source?.type === 'zset') {
    elements = select(source, options, context);
  } else if (source !== undefined) throw wrongType();
  const { gets, target } = options;
  reserveItems(context, elements.length * gets.length);
  const values =
    gets.length === 0
      ? elements
      : elements.flatMap((element) => gets.map((pattern) => lookUp(pattern, element, context)));
  if (target === undefined) return context.items('array', values.length, values);
  const edits = values.map((value, at): ListEdit => ({
    kind: 'listInsert',
    at,
    value: value ?? '',
  }));
  return storeResult(context, 'list', 'sortstore', target, edits);
}

/** Returns the elements within the limit, in order. */
function select(source: Sortable, options: Options, context: Context): ByteString[] {
  const { size } = source;
  const from = Math.min(options.offset, size);
  const to = Math.min(from + options.count, size);
  if (options.keepsOrder && source.type !== 'set') {
    reserveItems(context, to - from);
    const { isDescending } = options;
    if (isDescending) return [...rangeOf(source, size - to, size - from, true)];
    return [...rangeOf(source, from, to, false)];
  }
  reserveItems(context, size);
  const all = [...(source.type === 'set' ? source.members() : rangeOf(source, 0, size, false))];
  if (!options.keepsOrder) return sorted(all, options, context).slice(from, to);
  // A set has no order to keep. Redis sorts it for STORE and in scripts, which may rely on that.
  if (options.target === undefined && !context.isInScript) return all.slice(from, to);
  const alphabetic = { ...options, isAlphabetic: true, by: undefined };
  return sorted(all, alphabetic, context).slice(from, to);
}

function rangeOf(
  source: List | SortedSet,
  from: number,
  to: number,
  isReversed: boolean,
): Iterable<ByteString> {
  if (source.type === 'list') return source.range(from, to, isReversed);
  return mapped(source.range(from, to, isReversed), ({ member }) => member);
}

/** Orders by a number and then by a string. Alphabetically, a missing weight precedes all others. */
function sorted(elements: readonly ByteString[], options: Options, context: Context): ByteString[] {
  const { by, isAlphabetic, isDescending } = options;
  reserveItems(context, elements.length);
  const sign = isDescending ? -1 : 1;
  const texts: ByteString[] = [];
  const numbers: number[] = [];
  let totalBytes = 0;
  for (const element of elements) {
    const weight = by === undefined ? element : lookUp(by, element, context);
    const text = isAlphabetic ? (weight ?? '') : element;
    totalBytes += text.length;
    texts.push(text);
    numbers.push(sign * (isAlphabetic ? startOf(weight) : numberOf(weight ?? '0', context)));
  }
  chargeForSort(context, elements.length, totalBytes);
  const positions = sortedPositionsOf(numbers, (ties) =>
    ties.set([...ties].sort((a, b) => sign * compareBytes(texts[a]!, texts[b]!))),
  );
  return elements.map((_, rank) => elements[positions[rank]!]!);
}

/** Returns the first bytes of a weight as a number, which decides most comparisons. */
function startOf(weight: ByteString | null): number {
  if (weight === null) return -1;
  let number = 0;
  for (let at = 0; at < EXACT_BYTES; at++)
    number = 256 * number + (at < weight.length ? weight.charCodeAt(at) : 0);
  return number;
}

function numberOf(weight: ByteString, context: Context): number {
  context.charge(weight.length);
  const number = parseWeight(weight);
  if (number !== undefined) return number;
  throw new CommandError("ERR One or more scores can't be converted into double");
}

/** Reads the string `prefix*suffix` or the field `prefix*suffix->field`, with the element for the star. */
function lookUp(pattern: ByteString, element: ByteString, context: Context): ByteString | null {
  context.charge(lookupWork(pattern) + copyWork(element.length));
  const value = pattern === '#' ? element : valueAt(pattern, element, context);
  // Repeated patterns and elements can make the result far larger than the store.
  context.allocate(value?.length ?? 0);
  return value ?? null;
}

function valueAt(
  pattern: ByteString,
  element: ByteString,
  context: Context,
): ByteString | undefined {
  const star = pattern.indexOf('*');
  if (star < 0) return undefined;
  const arrow = pattern.indexOf('->', star + 1);
  const hasField = arrow >= 0 && arrow + 2 < pattern.length;
  const suffix = pattern.slice(star + 1, hasField ? arrow : pattern.length);
  const key = pattern.slice(0, star) + element + suffix;
  const value = key.length > MAX_REDIS_KEY_BYTES ? undefined : context.db.get(key);
  if (isString(value)) return hasField ? undefined : bytesIn(context, value);
  return hasField && value?.type === 'hash' ? value.get(pattern.slice(arrow + 2)) : undefined;
}
