/** Promises about the variables of libraries while rounds are in flight (G63). The bug bank runs them too. */

import assert from 'node:assert/strict';

import {
  MAX_LIBRARY_VARIABLE_BYTES,
  MAX_SHARED_READ_BYTES,
  REDIS_TRIAL_WORK,
} from '../../../../src/core/base/limits.ts';
import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import { unitOf } from '../engine/local-redis.ts';
import { batchOf, RedisWorld, repliesOf, type Line } from './redis-world.ts';

/** Each function first allocates as many bytes as its argument says, which costs work but little time. */
const LIBRARY = `#!lua name=shop
local n, cached = 0, nil
local function get(key) return tonumber(redis.call('GET', key) or 0) end
local function define(name, flags, body)
  local function callback(keys, args) local result = body() string.rep('x', args[1] or 0) return result end
  redis.register_function{function_name = name, flags = flags, callback = callback}
end
define('count', {}, function() n = n + 1 redis.call('INCR', 'n') return n end)
define('counted', {'no-writes'}, function() return {ok = n .. ' of ' .. get('n')} end)
define('tick', {'no-writes'}, function() n = n + 1 return n end)
define('raise', {}, function() if cached then cached = nil end return redis.call('INCR', 'price') end)
define('price', {'no-writes'}, function() cached = cached or get('price') return cached end)
redis.register_function{function_name = 'report', flags = {'no-writes'}, callback = function()
  n = n + 100
  return string.rep('x', ${2 * MAX_SHARED_READ_BYTES})
end}`;

export const LOAD = unitOf([['FUNCTION', 'LOAD', 'REPLACE', LIBRARY]]);
/** With this argument, a call outgrows its trial. */
export const LONG = 8 * REDIS_TRIAL_WORK;

export class Shop extends RedisWorld {
  readonly #sessions: number[];

  constructor(options: ConstructorParameters<typeof RedisWorld>[0] = {}) {
    super(options);
    this.write(LOAD);
    this.read(['FCALL_RO counted 0']);
    this.#sessions = Array.from({ length: 8 }, () => this.newSession());
  }

  /** While the disks are held, the leader confirms reads but decides nothing. */
  holdDisks(): void {
    for (const { disk } of this.nodes) disk.isFast = false;
  }

  releaseDisks(): void {
    for (const { disk } of this.nodes) disk.isFast = true;
    this.settle();
  }

  /** Sends a write, and returns a function that waits for its replies. */
  startWrite(...lines: Line[]): () => string {
    const { leader } = this;
    const id = this.send(leader, this.#sessions.pop()!, 1, ...lines);
    this.settle();
    return () => repliesOf(this.results(leader, id)).join();
  }

  startRead(line: Line, deadlineMs = 60_000) {
    const { leader } = this;
    const id = leader.ask({ kind: 'redisRead', batch: batchOf([line]) }, deadlineMs);
    this.settle();
    const body = () => this.answer(leader, id);
    const reply = (): string => {
      const answer = body();
      if (answer.kind !== 'redisPart') throw new Error(JSON.stringify(answer));
      return repliesOf(decodeResults(answer.bytes)).join();
    };
    return { body, reply, isAnswered: () => leader.replies.has(id) };
  }

  call(line: Line): string {
    return repliesOf(this.write(line)).join();
  }

  query(line: Line): string {
    return this.startRead(line).reply();
  }
}

export function showsNoUndecidedCall(): void {
  const shop = new Shop();
  shop.holdDisks();
  shop.startWrite('FCALL count 0');
  const read = shop.startRead('FCALL_RO counted 0');
  shop.ticks(3);
  shop.releaseDisks();
  assert.equal(read.reply(), '+1 of 1');
}

/** `between` runs after the write, and before the read that would fill the cache. */
export function cachesNoOldValue(between: (shop: Shop) => void = () => undefined): void {
  const shop = new Shop();
  shop.holdDisks();
  const write = shop.startWrite('FCALL raise 0');
  between(shop);
  shop.startRead('FCALL_RO price 0');
  shop.ticks(3);
  shop.releaseDisks();
  assert.equal(write(), ':1');
  assert.equal(shop.query('FCALL_RO price 0'), ':1');
}

export function cachesNoOldValueAfterAReset(): void {
  const shop = new Shop();
  const code = `#!lua name=hoard
    local cached, ballast
    redis.register_function('put', function()
      cached, ballast = nil, string.rep('x', ${2 * MAX_LIBRARY_VARIABLE_BYTES})
      return redis.call('INCR', 'k')
    end)
    redis.register_function{function_name = 'get', flags = {'no-writes'}, callback = function()
      cached = cached or redis.call('EXISTS', 'k')
      return cached
    end}`;
  shop.write(unitOf([['FUNCTION', 'LOAD', code]]));
  shop.holdDisks();
  const write = shop.startWrite('FCALL put 0');
  shop.ticks(5);
  shop.startRead('FCALL_RO get 0');
  shop.releaseDisks();
  assert.deepEqual([write(), shop.query('FCALL_RO get 0')], [':1', ':1']);
}

export function letsAReadGoBeforeLaterWrites(argument = 0): void {
  const shop = new Shop();
  shop.holdDisks();
  shop.startWrite('FCALL count 0');
  const read = shop.startRead(`FCALL_RO counted 0 ${argument}`);
  const later = shop.startWrite('FCALL count 0');
  shop.releaseDisks();
  assert.equal(read.reply(), '+1 of 1');
  assert.equal(later(), ':2');
}

export function countsARestartedCallOnce(): void {
  const shop = new Shop();
  const calls = ['FCALL count 0', `FCALL count 0 ${LONG}`, 'FCALL count 0'];
  assert.deepEqual(
    calls.map((line) => shop.call(line)),
    [':1', ':2', ':3'],
  );
}

export function hidesACallUntilItsLastPart(): void {
  const shop = new Shop({ partBytes: 64 });
  const { stateMachine } = shop.leader;
  const reads: (() => string)[] = [];
  // The log takes one part in each step, so that the leader applies it before the next.
  const gate = limitAppends(shop);
  const write = shop.startWrite(largeCount());
  for (let step = 0; step < 4; step++) {
    gate.allowedCount = 1;
    shop.tick();
    assert.ok(stateMachine.hasParts);
    reads.push(shop.startRead('FCALL_RO counted 0').reply);
  }
  gate.allowedCount = Infinity;
  assert.match(write(), /^:1/);
  for (const reply of reads) assert.equal(reply(), '+1 of 1');
}

export function largeCount(): Line {
  return unitOf([
    ['FCALL', 'count', '0'],
    ['SET', 'large', 'x'.repeat(1_000)],
  ]);
}

/** Lets the leader's log accept only as many further appends as the result allows. */
export function limitAppends({ leader: { omniPaxos } }: Shop): { allowedCount: number } {
  const gate = { allowedCount: 0 };
  const appendNow = omniPaxos.appendNow.bind(omniPaxos);
  omniPaxos.appendNow = (entries) => {
    if (entries.length === 0) return appendNow(entries);
    if (gate.allowedCount === 0) return false;
    gate.allowedCount -= 1;
    return appendNow(entries);
  };
  return gate;
}
