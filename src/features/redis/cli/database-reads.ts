/** `get` and `scan` with --db, which read keys of every type through Redis commands. */

import { omnikv } from '../../../core/base/advice/index.ts';
import {
  arrayOfBytes,
  bytesOfText,
  compareBytes,
  textOfBytes,
  type ByteString,
} from '../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_VALUE_BYTES } from '../../../core/base/limits.ts';
import { formatBytes, formatDuration } from '../../../core/base/text.ts';
import type { Client, Value } from '../../../core/client/index.ts';
import {
  clusterExchange,
  DatabaseReader,
  describeKey,
  errorOfRejection,
  RejectionError,
  type Exchange,
} from '../key-readers/index.ts';
import { measureKeys, walkKeys, type MeasuredKey } from '../key-readers/measure-keys.ts';
import { readElements } from '../key-readers/elements.ts';
import type { GetContext } from '../../../cli/extension/command-feature.ts';
import type { GetRequest, ScanRequest } from '../../../cli/syntax/verb.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { renderTable, type JsonObject, type Output } from '../../../cli/terminal/output.ts';
import {
  scanKey,
  valueToJson,
  valueToLine,
  writeValue,
} from '../../../cli/terminal/render-value.ts';

const PAGE = { count: 1_000, isNewestFirst: false };

/** Prints a key for `get --db`, and resolves to the JSON result. */
export async function getKey(
  db: number,
  { output, key, flags, openClient }: GetContext,
): Promise<JsonObject> {
  // The verb would reject a long or empty name, which a Redis key may have.
  const fallback = flags.default as string | undefined;
  const request = { db, key, fallback, showsMeta: flags.meta === true };
  return await withExchange(await openClient(), flags, (exchange) =>
    printKey(output, exchange, request),
  );
}

/** Closes the client afterwards. */
export async function withExchange<Result>(
  client: Client,
  flags: { readonly timeout: number; readonly consistency?: unknown },
  read: (exchange: Exchange) => Promise<Result>,
): Promise<Result> {
  try {
    if (flags.consistency === 'local')
      throw new OmnikvError(
        'OMNIKV_USAGE',
        '--db reads at the leader, so omit --consistency local',
      );
    return await read(clusterExchange(client, { deadlineMs: flags.timeout }));
  } catch (error) {
    throw error instanceof RejectionError ? errorOfRejection('cannot read the keys', error) : error;
  } finally {
    client.close();
  }
}

/** Prints a string as `get` does, and a collection with one element per line. */
async function printKey(
  output: Output,
  exchange: Exchange,
  request: Pick<GetRequest, 'key' | 'fallback'> & { db: number; showsMeta: boolean },
): Promise<JsonObject> {
  const { db, fallback, showsMeta } = request;
  const key = bytesOfText(request.key);
  const reader = new DatabaseReader(exchange, db);
  const [found] = await measureKeys(reader, [key]);
  const [ttlMs, bytes] = await Promise.all([
    reader.call<number>('PTTL', key),
    found?.type === 'string' ? reader.call<ByteString | null>('GET', key) : undefined,
  ]);
  if (found === undefined || bytes === null || ttlMs === -2) {
    if (fallback === undefined) {
      const message = `${describeKey({ db, key })} has no value`;
      throw new OmnikvError('OMNIKV_KEY_NOT_FOUND', message, {
        suggestions: [omnikv`scan --db ${db}`],
      });
    }
    output.line(fallback);
    return { value: null, default: fallback };
  }
  const facts = { ...keyToJson(found), ttlMs: ttlMs < 0 ? null : ttlMs };
  if (showsMeta) {
    const rows = [
      ['type', describeType(found)],
      ['size', formatBytes(found.sizeBytes)],
    ];
    if (ttlMs >= 0) rows.push(['ttl', formatDuration(ttlMs)]);
    for (const row of renderTable(rows)) output.line(row);
  }
  if (bytes === undefined)
    return { ...facts, elements: await printElements(output, reader, found) };
  writeValue(output, valueOf(bytes));
  return { ...facts, value: valueToJson(valueOf(bytes)) };
}

async function printElements(output: Output, reader: DatabaseReader, found: MeasuredKey) {
  const all: unknown[] = [];
  const cellOf = (bytes: ByteString, at: number): string => {
    const isScoreOrId = found.type === (at === 0 ? 'stream' : 'zset');
    return isScoreOrId ? bytes : valueToLine(valueOf(bytes));
  };
  let cursor: string | undefined;
  do {
    const { elements, next } = await readElements(reader, found, { ...PAGE, cursor });
    if (output.isJson) all.push(...elements.map((element) => element.map(bytesToJson)));
    else
      await output.lines(elements.map((element) => `${element.map(cellOf).join('\t')}\n`).join(''));
    cursor = next;
  } while (cursor !== undefined);
  return all;
}

/** Prints each string with its value, and each collection or huge string with its type and length. */
export async function printKeys(
  output: Output,
  exchange: Exchange,
  request: ScanRequest & { readonly db: number },
): Promise<JsonObject> {
  const { db, prefix, isKeysOnly } = request;
  const reader = new DatabaseReader(exchange, db);
  const read = async ({ key, type, length }: MeasuredKey) => {
    if (isKeysOnly || type !== 'string' || length > MAX_VALUE_BYTES) return undefined;
    // Unlike GET, MGET accepts a key whose type has changed meanwhile.
    const [bytes] = await reader.call<[ByteString | null]>('MGET', key);
    return bytes === null ? undefined : valueOf(bytes);
  };
  const items: JsonObject[] = [];
  let leftCount = request.limit ?? Infinity;
  for await (const step of walkKeys(exchange, [db], bytesOfText(prefix))) {
    const keys = step.toSorted((a, b) => compareBytes(a.key, b.key)).slice(0, leftCount);
    const values = await Promise.all(keys.map(read));
    for (const [at, found] of keys.entries()) {
      const value = values[at];
      const rest = isKeysOnly ? '' : `\t${value ? valueToLine(value) : describeType(found)}`;
      if (output.isJson) items.push({ ...keyToJson(found), value: value && valueToJson(value) });
      else await output.lines(`${keyToLine(found)}${rest}\n`);
    }
    leftCount -= keys.length;
    if (leftCount === 0) break;
  }
  return { items };
}

export function describeType({ type, length }: MeasuredKey): string {
  return `${type} of ${counted(length, type === 'string' ? 'byte' : 'element')}`;
}

export function keyToLine({ key }: Pick<MeasuredKey, 'key'>): string {
  const name = valueOf(key);
  return name.kind === 'text' ? scanKey(name.value) : valueToLine(name);
}

export function keyToJson(found: MeasuredKey): JsonObject {
  return { ...found, key: bytesToJson(found.key) };
}

export function bytesToJson(bytes: ByteString): string | JsonObject {
  return textOfBytes(bytes) ?? valueToJson(valueOf(bytes));
}

function valueOf(bytes: ByteString): Value {
  const text = textOfBytes(bytes);
  return text === undefined
    ? { kind: 'bytes', value: arrayOfBytes(bytes) }
    : { kind: 'text', value: text };
}
