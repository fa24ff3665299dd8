/** Reads one page of a key for display. A cursor holds the whole position, so a browser can keep it. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { pairsOf, RejectionError, type DatabaseReader } from './index.ts';
import type { MeasuredKey } from './measure-keys.ts';

/** A value, a field with its value, a member with its score, or an entry's id with its fields and values. */
export type Element = readonly ByteString[];

interface PageOptions {
  /** Undefined for the first page. */
  readonly cursor?: string | undefined;
  /** The elements to ask for, or the bytes of a string. */
  readonly count: number;
  /** Applies to streams. */
  readonly isNewestFirst: boolean;
}

const PAGE_BYTES = 256 * 1_024;

/** Like `readPage`, but asks for fewer elements if they are large. */
export async function readElements(
  reader: DatabaseReader,
  found: MeasuredKey,
  options: PageOptions,
): ReturnType<typeof readPage> {
  if (found.type === 'string') return await readPage(reader, found, options);
  const fittingCount = Math.ceil((PAGE_BYTES * found.length) / found.sizeBytes);
  const count = Math.max(1, Math.min(options.count, fittingCount));
  try {
    return await readPage(reader, found, { ...options, count });
  } catch (error) {
    // A run of huge elements among many small ones can exceed the limit on a reply.
    if (!(error instanceof RejectionError) || count === 1) throw error;
    return await readElements(reader, found, { ...options, count: count >> 3 });
  }
}

export async function readPage(
  reader: DatabaseReader,
  { key, type, length }: Pick<MeasuredKey, 'key' | 'type' | 'length'>,
  { cursor, count, isNewestFirst }: PageOptions,
): Promise<{ readonly elements: readonly Element[]; readonly next: string | undefined }> {
  const from = Number(cursor ?? 0);
  const range = (size: number) => [key, String(from), String(from + size - 1)];
  const after = (size: number) =>
    size > 0 && from + size < length ? String(from + size) : undefined;
  switch (type) {
    case 'string': {
      // The page includes the up to three bytes that complete its last UTF-8 character.
      const bytes = await reader.call<ByteString>('GETRANGE', ...range(count + 3));
      const end = count + bytes.slice(count).search(/[^\x80-\xbf]|$/);
      return { elements: [[bytes.slice(0, end)]], next: after(end) };
    }
    case 'list': {
      const values = await reader.call<Element>('LRANGE', ...range(count));
      return { elements: values.map((value) => [value]), next: after(values.length) };
    }
    case 'zset': {
      const elements = pairsOf(await reader.call<Element>('ZRANGE', ...range(count), 'WITHSCORES'));
      return { elements, next: after(elements.length) };
    }
    case 'set':
    case 'hash': {
      const args = [type === 'set' ? 'SSCAN' : 'HSCAN', key, cursor ?? '0', 'COUNT', String(count)];
      const [next, items] = await reader.call<[string, Element]>(...args);
      const elements = type === 'set' ? items.map((member) => [member]) : pairsOf(items);
      return { elements, next: next === '0' ? undefined : next };
    }
    case 'stream': {
      const [command, first, last] = isNewestFirst ? ['XREVRANGE', '+', '-'] : ['XRANGE', '-', '+'];
      const args = [command, key, cursor ?? first, last, 'COUNT', String(count)];
      const entries = await reader.call<[string, Element][]>(...args);
      const next =
        entries.length === count && count < length ? `(${entries.at(-1)![0]}` : undefined;
      return { elements: entries.map(([id, fields]) => [id, ...fields]), next };
    }
  }
}
