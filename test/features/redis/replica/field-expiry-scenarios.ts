/** The promises about the TTLs of hash fields (G59, V19). The bug bank runs them with its mutants. */

import assert from 'node:assert/strict';

import type { Edit, Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import { chunksOf, loadChunks, RedisState } from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis, unitOf } from '../engine/local-redis.ts';
import { batchOf, RedisWorld, repliesOf } from './redis-world.ts';

const fill = (count: number, key: string, ttlMs = 100) => [
  'EVAL',
  `for i = 1, ${count} do redis.call('HSETEX', ${key}, 'PX', ${ttlMs}, 'FIELDS', 1, i, 'v') end`,
  '0',
];
const editOf = (edit: Edit): Effect => ({ kind: 'edit', db: 0, key: 'h', edit });
const expiring = (field: string, expiry: number) =>
  editOf({ kind: 'hashPutExpiring', field, value: 'v', expiry });

function local() {
  const redis = new LocalRedis();
  const ask = (line: string) =>
    redis
      .run(...line.split(' '))
      .replace(/[$*]\d+\r\n/g, '')
      .trim()
      .replaceAll('\r\n', ' ');
  return { redis, ask };
}

export function keepsItsDeadlineInEveryCopy(): void {
  const { redis, ask } = local();
  ask('HSETEX h PX 100 FIELDS 2 a 1 b 2');
  redis.advance(60);
  for (const line of [
    'HSET h b 3',
    'HINCRBY h a 1',
    'COPY h c',
    'RENAME c d',
    'COPY h m',
    'MOVE m 1',
  ])
    ask(line);
  redis.run('EVAL', "redis.call('RESTORE', 'r', 0, redis.call('DUMP', 'h'))", '0');
  ask('SWAPDB 1 2');
  const expectAll = (reply: string): void => {
    for (const key of ['h', 'd', 'r', 'm']) {
      redis.db = key === 'm' ? 2 : 0;
      assert.equal(ask(`HPTTL ${key} FIELDS 2 a b`), reply);
    }
  };
  expectAll(':40 :-1');
  redis.advance(40);
  expectAll(':1 :-1');
  redis.advance(1);
  expectAll(':-2 :-1');
  assert.equal(redis.store.nextDeadlineMs, Infinity);
}

export function isGoneForAWriteBeforeTheClockEntry(): void {
  const { redis, ask } = local();
  ask('HSETEX h PX 100 FIELDS 1 a 5');
  ask('HSET h b 1');
  redis.logMs += 101;
  assert.equal(ask('HINCRBY h a 1'), ':1');
  assert.equal(ask('HKEYS h'), 'b a');
  assert.equal(ask('HTTL h FIELDS 1 a'), ':-1');
}

export function endsWithManyOthersAtOnce(): void {
  const { redis, ask } = local();
  ask('HSET h kept 1');
  const [{ usedBytes }, payload] = [redis.store, ask('DUMP h')];
  redis.run(...fill(700, "'h'"));
  redis.advance(101);
  assert.ok(redis.store.usedBytes > usedBytes);
  const lines = [
    'HLEN h',
    'HEXISTS h 99',
    'HGETALL h',
    'HRANDFIELD h',
    'HSCAN h 0 COUNT 999',
    'DUMP h',
  ];
  assert.deepEqual(lines.map(ask), [':1', ':0', 'kept 1', 'kept', '0 kept 1', payload]);
  for (const ms of [0, 0]) redis.advance(ms);
  assert.equal(redis.store.usedBytes, usedBytes);
}

export function staysEndedInASnapshot(): void {
  const state = new RedisState();
  state.run([expiring('ended', 10), expiring('started', 90), expiring('waiting', -5)]);
  state.run([editOf({ kind: 'hashEnd', beforeMs: 50 })]);
  // The next leader's clock is behind that of the leader that has ended a field.
  state.advance(1);
  for (const { store } of [state.machine, loadChunks(chunksOf(state.machine.freeze()))]) {
    const hash = store.redis.database(0).get('h')!.value;
    assert.ok(typeof hash === 'object' && hash.type === 'hash');
    assert.deepEqual(
      ['ended', 'started', 'waiting'].map((field) => hash.get(field)),
      [undefined, 'v', 'v'],
    );
  }
}

export function startsInSlicesAsAtOnce(): void {
  const [sliced, whole] = [new RedisState(), new RedisState()];
  for (const state of [sliced, whole])
    state.run(Array.from({ length: 200 }, (_, at) => expiring(`${at}`, -1 - (at % 7))));
  const { machine } = sliced;
  let sliceCount = 0;
  for (
    ;
    !machine.applyAhead(machine.appliedIdx, { kind: 'clock', logMs: 9, wallMs: 0 }, 60);
    sliceCount++
  )
    assert.ok(!machine.isReadable);
  assert.equal(sliceCount, 3);
  for (const state of [sliced, whole]) state.advance(9);
  assert.equal(machine.digest(), whole.machine.digest());
}

export function isNotReadLateBehindABacklog(): void {
  const world = new RedisWorld();
  world.write(
    unitOf([fill(4_000, "'h' .. i"), fill(1, "'last'", 101), ['HSET', 'last', 'kept', '1']]),
  );
  world.ticks(5);
  for (const { disk } of world.nodes) disk.isFast = false;
  world.scheduler.advance(90);
  const { leader } = world;
  const id = leader.ask({ kind: 'redisRead', batch: batchOf(['HLEN last']) });
  for (let step = 0; step < 200 && !leader.replies.has(id); step++) {
    world.ticks(5);
    for (const { disk } of world.nodes) disk.completeFlush();
  }
  const body = leader.replies.get(id);
  assert.ok(body?.kind === 'redisPart');
  assert.deepEqual(repliesOf(decodeResults(body.bytes)), [':1']);
}

export function countsUnderTheQuota(): void {
  const { redis, ask } = local();
  ask('HSETEX h EX 9 FIELDS 1 a 1');
  ask('HSET h b 1');
  redis.freeSpace = { sizeBytes: 0, isOnlyForDeletes: false, error: 'OOM' };
  const lines = ['HEXPIRE h 9 FIELDS 1 b', 'HEXPIRE h 99 FIELDS 1 a', 'HGETDEL h FIELDS 1 a'];
  assert.deepEqual(lines.map(ask), ['-OOM', ':1', '1']);
}
