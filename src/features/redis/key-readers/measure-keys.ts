/** Measures keys in short steps of the leader. Eviction does not count that as a use of them. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import {
  DatabaseReader,
  firstRedisCursor,
  scanCommand,
  type Exchange,
  type KeyPlace,
  type KeyType,
} from './index.ts';

export interface MeasuredKey extends KeyPlace {
  readonly type: KeyType;
  /** What the key counts under the quota. */
  readonly sizeBytes: number;
  /** The number of elements, or the bytes of a string. */
  readonly length: number;
}

const KEYS_PER_STEP = 1_000;

/** Removes as many names from the front of `keys` as the leader measures in one step. */
async function measureFirst(reader: DatabaseReader, keys: ByteString[]): Promise<MeasuredKey[]> {
  const [answer] = await reader.callAll([HIDDEN.measureKeys.encode(keys)]);
  const rows = HIDDEN.measureKeys.decode(answer);
  const found: MeasuredKey[] = [];
  for (const [at, key] of keys.splice(0, rows.length).entries()) {
    const row = rows[at];
    if (row) found.push({ db: reader.db, key, ...row });
  }
  return found;
}

/** Omits the keys that do not exist. */
export async function measureKeys(
  reader: DatabaseReader,
  [...keys]: readonly ByteString[],
): Promise<readonly MeasuredKey[]> {
  const found: MeasuredKey[] = [];
  while (keys.length > 0) found.push(...(await measureFirst(reader, keys)));
  return found;
}

/**
 * Yields the keys of each step, so the caller sets the pace. The native keys come last, because
 * millions of cached strings would otherwise delay the discovery of the queues.
 */
export async function* walkKeys(
  exchange: Exchange,
  databases: readonly number[],
  prefix: ByteString,
): AsyncGenerator<readonly MeasuredKey[], void> {
  let firstPage: ReadonlySet<ByteString> | undefined;
  for (const db of databases) {
    const reader = new DatabaseReader(exchange, db);
    for await (const keys of scan(reader, prefix, firstRedisCursor(db), Infinity)) {
      if (db === 0) firstPage ??= new Set(keys);
      while (keys.length > 0) yield await measureFirst(reader, keys);
    }
  }
  if (firstPage === undefined) return;
  const reader = new DatabaseReader(exchange, 0);
  for await (const page of scan(reader, prefix, 0, firstRedisCursor(0))) {
    // SCAN joins the last page of the native keys with the first page of the others.
    const keys = page.filter((key) => !firstPage.has(key));
    while (keys.length > 0)
      yield (await measureFirst(reader, keys)).filter(({ type }) => type === 'string');
  }
}

async function* scan(reader: DatabaseReader, prefix: ByteString, from: number, to: number) {
  let cursor = from;
  do {
    const command = scanCommand(String(cursor), prefix, KEYS_PER_STEP);
    const [next, keys] = await reader.call<[string, ByteString[]]>(...command);
    cursor = Number(next);
    yield keys;
  } while (cursor !== 0 && cursor < to);
}
