import { test } from 'vitest';

import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { localExchange } from './differential/local-exchange.ts';
import { LocalRedis } from './local-redis.ts';

test('OBJECT ENCODING follows the default thresholds of Redis 7.4', () => {
  const batches = [1, 128, 129, 512, 513, 5_000].flatMap((size) =>
    ['', 'name', 'x'.repeat(100)].map((prefix) => {
      const names = Array.from({ length: size }, (_, at) => `${prefix}${at}`);
      const pairs = names.flatMap((name) => ['1', name]);
      return [
        ['HSET', 'hash', ...names.flatMap((name) => [name, '1'])],
        ['RPUSH', 'list', ...names],
        ['SADD', 'set', ...names],
        ['ZADD', 'zset', ...pairs],
        ...['hash', 'list', 'set', 'zset'].map((key) => ['OBJECT', 'ENCODING', key]),
        ['FLUSHALL'],
      ];
    }),
  );
  const local = new LocalRedis();
  local.wallMs = FIXED_START_MS;
  return expectRepliesOfRedis(localExchange(local), {
    protocol: 2,
    version: '7.4',
    dialogueAt: () => ({ batches }),
    recording: 'encodings',
  });
});
