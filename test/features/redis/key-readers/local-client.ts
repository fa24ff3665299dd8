import { Client } from '../../../../src/core/client/client.ts';
import type { Request } from '../../../../src/core/client/index.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { BatchReader, type Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import {
  beginResults,
  endResults,
  writeResult,
} from '../../../../src/features/redis/engine/batch/results.ts';
import type { LocalRedis } from '../engine/local-redis.ts';

/** Answers a `redis` or `redisRead` request from a `LocalRedis`. Like a busy leader, it runs few units. */
export function answerBatch(redis: LocalRedis, request: Request): object {
  if (request.kind !== 'redis' && request.kind !== 'redisRead') throw new Error(request.kind);
  const reader = new BatchReader(request.batch);
  const units: Unit[] = [];
  for (let unit = reader.next(); unit && units.length < 100; unit = reader.next()) units.push(unit);
  const { results } = request.kind === 'redis' ? redis.round(units)[0]! : redis.read(...units);
  const writer = new ByteWriter(new Uint8Array(0));
  beginResults(writer, 0);
  for (const result of results) writeResult(writer, result);
  endResults(writer, 'none');
  return { results: writer.finish(), bytes: writer.finish(), nextId: 0 };
}

export function localClient(redis: LocalRedis, onRequest?: () => void): Client {
  const send = (request: Request, _options: unknown, settle: { resolve(answer: object): void }) => {
    onRequest?.();
    queueMicrotask(() => settle.resolve(answerBatch(redis, request)));
  };
  return new Client({ send, close: () => undefined } as Client['sender']);
}
