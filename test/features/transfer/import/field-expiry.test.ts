import { expect, it } from 'vitest';

import type { Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { redisParts } from '../../../../src/core/store/kv/redis/snapshot-parts.ts';
import {
  SnapshotPieces,
  type SnapshotPiece,
} from '../../../../src/features/backup/snapshots/redis-pieces.ts';
import {
  RedisSource,
  type Exchange,
  type KeyPiece,
} from '../../../../src/features/redis/key-readers/index.ts';
import { RedisState } from '../../../core/store/kv/redis/redis-state.ts';
import { exchangeOf } from '../../redis/rdb/local-files.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { LocalImport } from './local-import.ts';

it.each([
  'db0:keys=1,subexpiry=1',
  'db0:keys=1,keys_with_volatile_items=1',
  'redis_version:7.4.0\nomnikv_version:0.5.0\ndb0:keys=1',
  'redis_version:7.2.0\nomnikv_version:0.5.0\ndb0:keys=1',
])(
  'the fields of a server with %j keep their deadlines, also if one passes meanwhile',
  async (info) => {
    const [server, local] = [new LocalRedis(), new LocalImport()];
    server.run('HSET', 'h', 'plain', 'v');
    for (const ms of ['5', '900']) server.run('HSETEX', 'h', 'PX', ms, 'FIELDS', '1', ms, 'v');
    const exchange: Exchange = async (db, commands) => {
      if (commands[0]![0] === 'HPEXPIRETIME') server.advance(10);
      return commands[0]![0] === 'INFO' ? [info] : await exchangeOf(server)(db, commands);
    };
    const source = new RedisSource(exchange, { db: undefined, name: 'source' });
    const { databases, obstacles } = await source.overview();
    expect(obstacles).toEqual([]);
    for await (const run of source.read(databases)) await local.write(run as KeyPiece[]);
    expect(local.redis.run('HPTTL', 'h', 'FIELDS', '3', 'plain', '5', '900')).toBe(
      '*3\r\n:-1\r\n:-2\r\n:900\r\n',
    );
  },
);

it('an old backup yields no field that has expired, and no empty piece', () => {
  const put = (key: string, field: string, expiry: number): Effect => {
    return {
      kind: 'edit',
      db: 0,
      key,
      edit: { kind: 'hashPutExpiring', field, value: 'v'.repeat(100_000), expiry },
    };
  };
  const state = new RedisState();
  state.run([put('gone', 'a', 1), put('h', 'a', 1), put('h', 'b', 9), put('h', 'c', 1)]);
  const found: SnapshotPiece[] = [];
  const pieces = new SnapshotPieces(
    { isOverdue: ({ expiry }) => expiry < 5, timesOf: ({ expiry }) => ({ ttlMs: expiry - 5 }) },
    (piece) => found.push(piece),
  );
  for (const part of redisParts(state.store.redis.storedKeys())) pieces.add(part);
  pieces.end();
  const content = { value: [['b', expect.any(String), { ttlMs: 4 }]] };
  expect(found).toMatchObject([{ key: 'h', part: 0, isLast: true, content }]);
});
