/** Finds the end of a value without decoding it, so that one invalid key does not hide the later ones. */

import { ID_BYTES } from '../../../core/store/kv/redis/stream/id.ts';
import type { Cursor } from './cursor.ts';
import { MalformedError, TYPE } from './format.ts';

type Skip = (cursor: Cursor) => void;

const string: Skip = (cursor) => cursor.skipString();
const length: Skip = (cursor) => void cursor.length();
const id = sequence(length, length);
const textScore: Skip = (cursor) => {
  const sizeBytes = cursor.u8();
  if (sizeBytes < 253) cursor.skip(sizeBytes);
};

const LAYOUTS: Readonly<Record<number, Skip>> = {
  [TYPE.string]: string,
  [TYPE.list]: counted(string),
  [TYPE.set]: counted(string),
  [TYPE.zsetWithTextScores]: counted(string, textScore),
  [TYPE.hash]: counted(string, string),
  [TYPE.zset]: counted(string, bytes(8)),
  [TYPE.hashZipmap]: string,
  [TYPE.listZiplist]: string,
  [TYPE.setIntset]: string,
  [TYPE.zsetZiplist]: string,
  [TYPE.hashZiplist]: string,
  [TYPE.listOfZiplists]: counted(string),
  [TYPE.hashListpack]: string,
  [TYPE.zsetListpack]: string,
  [TYPE.listOfListpacks]: counted(length, string),
  [TYPE.setListpack]: string,
  [TYPE.hashListpackOfTemplate]: string,
  [TYPE.hashListpackWithTtls]: sequence(bytes(8), string),
  [TYPE.setListpackWithTtls]: sequence(bytes(8), string),
  [TYPE.stream1]: stream(1),
  [TYPE.stream2]: stream(2),
  [TYPE.stream3]: stream(3),
  [TYPE.stream4]: stream(4),
  [TYPE.stream5]: stream(5),
};

/** Returns false if the end cannot be found. */
export function skipValue(cursor: Cursor, type: number): boolean {
  try {
    LAYOUTS[type]?.(cursor);
    return type in LAYOUTS;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/** `read-stream.ts` explains the parts. */
function stream(version: number): Skip {
  const since = (first: number, ...parts: Skip[]): Skip =>
    sequence(...(version >= first ? parts : []));
  const ids = counted(bytes(ID_BYTES));
  const deliveries = counted(bytes(ID_BYTES + 8), length);
  const consumers = counted(string, bytes(8), since(3, bytes(8)), ids);
  const groups = counted(string, id, since(2, length), deliveries, consumers, since(5, ids));
  const producers = since(4, length, length, counted(string, counted(string, id)), length, length);
  return sequence(counted(string, string), length, id, since(2, id, id, length), groups, producers);
}

function bytes(sizeBytes: number): Skip {
  return (cursor) => cursor.skip(sizeBytes);
}

function sequence(...parts: Skip[]): Skip {
  return (cursor) => {
    for (const part of parts) part(cursor);
  };
}

function counted(...parts: Skip[]): Skip {
  const item = sequence(...parts);
  return (cursor) => {
    for (let left = cursor.length(); left > 0; left--) item(cursor);
  };
}
