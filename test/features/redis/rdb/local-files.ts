/** Imports and exports RDB files without a cluster or a disk. */

import { readdirSync, readFileSync } from 'node:fs';

import { checkStore } from '../../../../src/features/transfer/import/index.ts';
import { PlainImport } from '../../../../src/features/transfer/import/plain-import.ts';
import { writeRdb } from '../../../../src/features/transfer/formats/index.ts';
import { sealFile, type ListpackForm } from '../../../../src/features/redis/rdb/index.ts';
import { parseAnswer } from '../../../../src/features/redis/key-readers/exchange.ts';
import {
  RdbSource,
  RedisSource,
  type Exchange,
  type KeyPiece,
} from '../../../../src/features/redis/key-readers/index.ts';
import type { LocalRedis } from '../engine/local-redis.ts';
import { localClient } from '../key-readers/local-client.ts';

/** Each RDB file was written by the server in its name. `servers.e2e.test.ts` records them. */
export const FIXTURES = new URL('fixtures/', import.meta.url);

export function fixtureNames(): string[] {
  return readdirSync(FIXTURES).filter((name) => name.endsWith('.rdb'));
}

export function fixture(name: string): Buffer {
  return readFileSync(new URL(name, FIXTURES));
}

/** Builds a file from its signature and records, and adds the end and the checksum. */
export function fileOf(...records: string[]): Buffer {
  return Buffer.concat([...sealFile([Buffer.from(records.join(''), 'latin1')])]);
}

export function sourceOf(file: Buffer): RdbSource {
  const read = (position: number, length: number) => file.subarray(position, position + length);
  return new RdbSource({ sizeBytes: file.length, read, close: () => undefined }, 'dump.rdb');
}

/** Imports what can be imported, and returns the notes. */
export async function importFile(redis: LocalRedis, file: Buffer): Promise<string[]> {
  const notes: string[] = [];
  const { signal } = new AbortController();
  const data = await checkStore(sourceOf(file), {
    format: 'rdb',
    prefix: '',
    signal,
    note: (text) => notes.push(text),
  });
  await new PlainImport(localClient(redis), { concurrency: 1, signal }).store(data);
  return notes;
}

export async function exportFile(redis: LocalRedis, form: ListpackForm = 'old'): Promise<Buffer> {
  const source = new RedisSource(exchangeOf(redis), { db: undefined, name: 'omnikv' });
  const pieces: KeyPiece[] = [];
  for await (const run of source.read([0, 15])) {
    for (const { expiresAtMs, ...piece } of run as KeyPiece[])
      pieces.push({ ...piece, ttlMs: expiresAtMs && expiresAtMs - redis.wallMs });
  }
  return Buffer.concat([...writeRdb([], pieces, { nowMs: redis.wallMs, chooseForm: () => form })]);
}

export function exchangeOf(redis: LocalRedis): Exchange {
  return async (db, commands) => {
    redis.db = db;
    return await Promise.resolve(commands.map((args) => parseAnswer(redis.run(...args))));
  };
}
