/** Reads the keys of queues from a cluster, with ordinary commands that every release executes. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import type { MessageReader } from '../job-queues/index.ts';
import { DatabaseReader } from '../../redis/key-readers/database-reader.ts';
import { RejectionError, type Exchange } from '../../redis/key-readers/exchange.ts';

const LENGTH_COMMANDS = { list: 'LLEN', zset: 'ZCARD', stream: 'XLEN' } as const;
const MAX_MEMBERS = 1_000;
const MAX_SHORT_FIELD_BYTES = 64 * 1_024;

/** The reads of one turn of the event loop share a round trip. They are not one atomic step. */
export function clusterKeys(exchange: Exchange, db: number): MessageReader {
  const reader = new DatabaseReader(exchange, db);
  async function call<Result>(
    command: string,
    key: ByteString,
    ...args: readonly (ByteString | number)[]
  ): Promise<Result | undefined> {
    // The name of a job's key is built from an element, which can have any length.
    if (key.length > MAX_REDIS_KEY_BYTES) return undefined;
    try {
      return await reader.call<Result>(command, key, ...args.map(String));
    } catch (error) {
      if (error instanceof RejectionError && ['WRONGTYPE', 'NOPERM'].includes(error.code))
        return undefined;
      throw error;
    }
  }
  return {
    length: async (key, type) => (await call<number>(LENGTH_COMMANDS[type], key)) ?? 0,
    async range(key, type, first, last) {
      if (type === 'list') {
        const values = await call<ByteString[]>('LRANGE', key, first, last);
        return values?.map((value) => ({ value })) ?? [];
      }
      const words = (await call<ByteString[]>('ZRANGE', key, first, last, 'WITHSCORES')) ?? [];
      return Array.from({ length: words.length / 2 }, (_, at) => ({
        value: words[2 * at]!,
        score: Number(words[2 * at + 1]!.replace('inf', 'Infinity')),
      }));
    },
    countUpTo: async (key, maxScore) => (await call<number>('ZCOUNT', key, '-inf', maxScore)) ?? 0,
    async fields(key, names) {
      const values = await call<(ByteString | null)[]>('HMGET', key, ...names);
      return names.map((_, at) => values?.[at] ?? undefined);
    },
    async shortField(key, name) {
      const length = await call<number>('HSTRLEN', key, name);
      if (!length || length > MAX_SHORT_FIELD_BYTES) return undefined;
      return (await call<ByteString | null>('HGET', key, name)) ?? undefined;
    },
    async lastField(key, name) {
      const last = await call<[ByteString, ByteString[]][]>('XREVRANGE', key, '+', '-', 'COUNT', 1);
      const words = last?.[0]?.[1];
      return words?.find((_, at) => at % 2 === 1 && words[at - 1] === name);
    },
    values: async (key) => (await call<ByteString[]>('HVALS', key)) ?? [],
    members: async (key) => (await call<ByteString[]>('SRANDMEMBER', key, MAX_MEMBERS)) ?? [],
    string: async (key) => (await call<ByteString | null>('GET', key)) ?? undefined,
  };
}
