/** What SCAN, HSCAN, SSCAN and ZSCAN share. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Page } from '../../../../../core/store/kv/redis/collections/collection.ts';
import { MAX_SCAN_BYTES, MAX_SCAN_LIMIT } from '../../../../../core/base/limits.ts';
import { fieldExpiriesOf } from '../../../../../core/store/kv/redis/model/values.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf, optionOf, parseSmallInteger } from '../../model/arguments.ts';
import type { Context, Meter } from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import { Glob } from '../../model/glob.ts';
import type { Reply } from '../../model/reply.ts';
import { conversionWork, reserveItems, SEEK_WORK, type Indexable } from './costs.ts';
import { isCompact } from './encodings.ts';

const CURSOR = /^(?:([+-]?)0{0,64}(\d{1,20}))?$/;
const DEFAULT_COUNT = 10;

export interface ScanOptions {
  readonly glob: Glob;
  readonly count: number;
  readonly type: string | undefined;
  readonly hasValues: boolean;
}

type Paged<Item> = { page(cursor: number, count: number): Page<Item> } & Indexable;

/** Parses a cursor like C's `strtoul`, which accepts a sign and the empty string. */
export function cursorOf(bytes: ByteString): number {
  const small = parseSmallInteger(bytes);
  if (small !== undefined && small >= 0) return small;
  const match = CURSOR.exec(bytes);
  const cursor = BigInt(match?.[2] ?? 0);
  if (match === null || cursor >= 2n ** 64n) throw new CommandError('ERR invalid cursor');
  const unsigned = BigInt.asUintN(64, match[1] === '-' ? -cursor : cursor);
  return Math.min(Number(unsigned), Number.MAX_SAFE_INTEGER);
}

/** Reads `[MATCH pattern] [COUNT count]`, with `[TYPE type]` for keys and `[NOVALUES]` for fields. */
export function scanOptionsOf(
  args: ArgumentCursor,
  subject: 'keys' | 'fields' | 'elements',
): ScanOptions {
  let pattern = '*';
  let count = DEFAULT_COUNT;
  let type: string | undefined;
  let hasValues = true;
  while (args.hasNext()) {
    const option = args.option();
    if (option === 'novalues') {
      if (subject !== 'fields')
        throw new CommandError('ERR NOVALUES option can only be used in HSCAN');
      hasValues = false;
      continue;
    }
    const value = args.next();
    if (option === 'match') pattern = value;
    else if (option === 'type' && subject === 'keys') type = optionOf(value);
    else if (option !== 'count' || (count = integerOf(value)) < 1) throw syntaxError();
  }
  return { glob: new Glob(pattern), count: Math.min(count, MAX_SCAN_LIMIT), type, hasValues };
}

/** Reads a page of about `count` items, or of fewer if they would make too large a reply. */
export function boundedPage<Item>(
  meter: Meter,
  count: number,
  read: (count: number) => Page<Item>,
  sizeOf: (item: Item) => number,
): Page<Item> {
  for (let limit = count; ; limit = Math.ceil(limit / 4)) {
    const page = read(limit);
    meter.charge(SEEK_WORK);
    reserveItems(meter, page.items.length);
    let sizeBytes = 0;
    for (const item of page.items) sizeBytes += sizeOf(item);
    if (sizeBytes <= MAX_SCAN_BYTES || limit === 1) return page;
  }
}

/**
 * Executes HSCAN, SSCAN or ZSCAN. `stringsOf` returns what the reply holds for an element, beginning
 * with the string that the pattern must match.
 */
export function scanElements<Item>(
  args: ArgumentCursor,
  context: Context,
  fetch: (key: ByteString) => Paged<Item> | undefined,
  stringsOf: (item: Item) => readonly [ByteString, ByteString?],
): Reply {
  const key = args.next();
  const cursor = cursorOf(args.next());
  const collection = fetch(key);
  if (collection === undefined) return ['0', []];
  const { glob, count, hasValues } = scanOptionsOf(
    args,
    collection.type === 'hash' ? 'fields' : 'elements',
  );
  const page = boundedPage(
    context,
    isCompact(context, collection) ? collection.size : count,
    (limit) => {
      // A flat collection hashes all of its names for a page.
      if (collection.form !== 'indexed') context.charge(conversionWork(collection));
      const { items, cursor: next }: Page<Item> = collection.page(cursor, limit);
      const endedCount = Math.min(limit, fieldExpiriesOf(collection)?.endedCount ?? 0);
      context.charge((items.length + 3 * endedCount) * SEEK_WORK);
      return { items: items.map(stringsOf), cursor: next };
    },
    ([name, value = '']) => name.length + (hasValues ? value.length : 0),
  );
  const strings: ByteString[] = [];
  for (const [name, value] of page.items) {
    if (!glob.matches(name, context)) continue;
    strings.push(name);
    if (value !== undefined && hasValues) strings.push(value);
  }
  return [String(page.cursor), strings];
}
