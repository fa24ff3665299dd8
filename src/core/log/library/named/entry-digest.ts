import { crc32 } from '../../../base/codec/checksum.ts';

/** This bounds the work for a large entry, and ends the walk through a cyclic one. */
const MAX_VALUES = 1_000;

/**
 * Returns a digest by which two servers compare an entry without sending it. It ignores what a
 * network usually loses without harm: classes, the order of keys, and undefined fields. Servers of
 * different releases compare their digests, so the result must never change.
 */
export function entryDigest(entry: unknown): number {
  let digest = 0;
  let valueCount = 0;
  const add = (text: string): void => {
    digest = crc32(Buffer.from(`${text}\n`), digest);
  };
  const visit = (value: unknown): void => {
    valueCount += 1;
    if (typeof value !== 'object' || value === null) add(`${typeof value} ${String(value)}`);
    else if (ArrayBuffer.isView(value))
      add(`bytes ${crc32(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))}`);
    else {
      for (const [key, field] of fieldsOf(value)) {
        if (valueCount >= MAX_VALUES) break;
        if (field === undefined || typeof field === 'function') continue;
        add(String(key));
        visit(field);
      }
      add('end');
    }
  };
  visit(entry);
  return digest;
}

function fieldsOf(value: object): Iterable<readonly [string | number, unknown]> {
  switch (Object.prototype.toString.call(value)) {
    case '[object Array]':
      return (value as unknown[]).entries();
    case '[object Date]':
      return [['date', value.valueOf()]];
    case '[object Map]':
    case '[object Set]':
      return [...(value as Iterable<unknown>)].entries();
    default:
      return Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  }
}
