import { describe, expect, it } from 'vitest';

import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import { MAX_EXPIRED_PER_ENTRY } from '../../../../src/core/store/kv/model/format-constants.ts';
import { unitOf } from '../engine/local-redis.ts';
import { batchOf, RedisWorld, repliesOf, type Line } from './redis-world.ts';

const LAST = 'last';
/** The backlog outlasts a sweep, which takes a few writes to the disk. */
const MANY = 24 * MAX_EXPIRED_PER_ENTRY;
const COUNTER = `#!lua name=counter
  local n = 0
  local function count() n = n + 1 redis.call('GET', '${LAST}') return n end
  redis.register_function{function_name = 'count', callback = count, flags = {'no-writes'}}`;

/** Many keys are overdue, of which the clock entries would remove `LAST` last. */
function afterMassExpiry(db: number, count = 6 * MAX_EXPIRED_PER_ENTRY): RedisWorld {
  const world = new RedisWorld();
  const fill = `for i = 1, ${count} do redis.call('SET', 'k' .. i, 1, 'PX', 100) end redis.call('SET', '${LAST}', 1, 'PX', 101)`;
  world.write(unitOf([['EVAL', fill, '0']], { db }));
  world.write(unitOf([['SET', 'kept', '1']], { db }), unitOf([['FUNCTION', 'LOAD', COUNTER]]));
  world.ticks(5);
  for (const { disk } of world.nodes) disk.isFast = false;
  world.scheduler.advance(90);
  return world;
}

/** Lets the disks complete one write in every 50 ms until the request is answered. */
function answerSlowly(world: RedisWorld, lines: Line[]) {
  const { leader } = world;
  const id = leader.ask({ kind: 'redisRead', batch: batchOf(lines) });
  for (let step = 0; step < 200 && !leader.replies.has(id); step++) {
    world.ticks(5);
    for (const { disk } of world.nodes) disk.completeFlush();
  }
  return leader.replies.get(id)!;
}

function readSlowly(world: RedisWorld, ...lines: Line[]): string[] {
  const body = answerSlowly(world, lines);
  if (body.kind !== 'redisPart') throw new Error(JSON.stringify(body));
  return repliesOf(decodeResults(body.bytes));
}

function keyCountOf(world: RedisWorld): number {
  const { store } = world.leader.stateMachine;
  return store.keyCount + store.redis.keyCount;
}

describe.each([0, 4])('when thousands of keys of database %i expire together (G14)', (db) => {
  const line = (text: string) => unitOf([text.split(' ')], { db });

  it('a read deletes its keys ahead of the others, and the next leader lacks them too', () => {
    const world = afterMassExpiry(db, MANY);
    expect(readSlowly(world, line(`EXISTS ${LAST} kept`))).toEqual([':1']);
    expect(keyCountOf(world)).toBeGreaterThan(1);
    world.crash(world.leader.pid);
    for (const { disk } of world.nodes) disk.isFast = true;
    for (const { disk } of world.nodes) disk.completeFlush();
    world.until(() => world.serving() !== undefined);
    expect(repliesOf(world.read([line(`EXISTS ${LAST}`)]))).toEqual([':0']);
  });

  it.each([
    ['KEYS', [['KEYS', '*']], '*1\r\n$4\r\nkept'],
    ['SCAN', [['SCAN', '0', 'MATCH', LAST, 'COUNT', '10000']], '*2\r\n$1\r\n0\r\n*0'],
    ['RANDOMKEY', [['RANDOMKEY']], '$4\r\nkept'],
    ['a script', [['EVAL_RO', `return redis.call('TTL', '${LAST}')`, '0']], ':-2'],
    ['a transaction', [['PING'], ['GET', LAST]], '+PONG\r\n$-1'],
  ])('%s returns none of them', (_, commands, reply) => {
    expect(readSlowly(afterMassExpiry(db), unitOf(commands, { db }))).toEqual([reply]);
  });
});

it('a read of an overdue key fails if the disk has no space for its removal', () => {
  const world = afterMassExpiry(0, MANY);
  readSlowly(world, 'GET k1');
  world.leader.diskRoom = 'none';
  expect(readSlowly(world, `GET ${LAST}`)).toEqual([expect.stringMatching(/^-?MISCONF /)]);
});

it('a function keeps nothing from the attempt in which it met an overdue key (G63)', () => {
  const world = afterMassExpiry(0);
  expect(readSlowly(world, 'FCALL_RO count 0')).toEqual([':1']);
});

it('a read ends although further keys expire while it waits', () => {
  const world = new RedisWorld();
  const fill = "for i = 1, 500 do redis.call('SET', 'k' .. i, 1, 'PX', 10 * i) end";
  world.write(unitOf([['EVAL', fill, '0']]));
  world.ticks(2);
  for (const { disk } of world.nodes) disk.isFast = false;
  world.ticks(5);
  readSlowly(world, 'KEYS *');
  expect(keyCountOf(world)).toBeGreaterThan(400);
});
