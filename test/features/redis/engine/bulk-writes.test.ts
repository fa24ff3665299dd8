/** A command with many elements builds whole leaves, and must equal one command for each element. */

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Collection, Edit } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { isCollection } from '../../../../src/core/store/kv/redis/model/values.ts';
import { RedisOverlay } from '../../../../src/features/redis/engine/execution/redis-overlay.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { encodeEffects } from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 20 }) }, (_, seed) => seed);

function contentOf({ store }: LocalRedis): string {
  const value = store.redis.database(0).get('k')?.value;
  return JSON.stringify([isCollection(value) ? [...value.rebuild()] : value, store.usedBytes]);
}

const numberOf = (reply: string): number => Number(reply.slice(1));
const nameOf = (prng: Prng): string =>
  `${prng.int(0, 900)}`.padEnd(prng.chance(0.02) ? prng.pick([97, 200, 1_100]) : 0, '\xff');
const scoreOf = (prng: Prng): string => prng.pick(['-0', '1', 'inf', `${prng.int(-99, 99) / 8}`]);

type Step = readonly [start: string, elementOf: (prng: Prng) => string[]];
const named = (prng: Prng): string[] => [nameOf(prng)];
const scored = (prng: Prng): string[] => [scoreOf(prng), nameOf(prng)];
const STEPS: Record<string, readonly Step[]> = {
  hash: [
    ['HSET k', (prng) => [nameOf(prng), nameOf(prng)]],
    ['HDEL k', named],
  ],
  list: [
    ['RPUSH k', named],
    ['LPUSH k', named],
  ],
  set: [
    ['SADD k', named],
    ['SREM k', named],
  ],
  'sorted set': [
    ...['ZADD k', 'ZADD k CH', 'ZADD k NX', 'ZADD k XX CH', 'ZADD k GT CH'].map((start): Step => [
      start,
      scored,
    ]),
    ['GEOADD k CH', (prng) => [`${prng.int(0, 2)}`, '0', nameOf(prng)]],
    ['ZREM k', named],
    ['ZREM k', named],
  ],
};

describe.each(Object.entries(STEPS))('a %s', (type, steps) => {
  it.each(SEEDS)('takes many elements at once as it takes them singly (seed %i)', (seed) => {
    const prng = new Prng(`${type} ${seed}`);
    const [bulk, singly] = [new LocalRedis(), new LocalRedis()];
    for (let round = 0; round < 12; round++) {
      const [start, elementOf] = prng.pick(steps);
      const elements = Array.from({ length: prng.pick([2, 40, 129, 600, 1_500]) }, () =>
        elementOf(prng),
      );
      const replies = elements.map((each) => numberOf(singly.run(...start.split(' '), ...each)));
      const expected = type === 'list' ? replies.at(-1) : replies.reduce((sum, each) => sum + each);
      // The dump shows the leader's overlay, and the content shows what the log has built.
      const [{ results }] = bulk.round([
        unitOf([
          [...start.split(' '), ...elements.flat()],
          ['DUMP', 'k'],
        ]),
      ]) as [ReturnType<LocalRedis['read']>];
      expect(results).toMatchObject([{ replies: [`:${expected}\r\n`, singly.run('DUMP', 'k')] }]);
      expect(contentOf(bulk) === contentOf(singly), `after ${start} in round ${round}`).toBe(true);
    }
  });
});

const numbersTo = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

it.each(['HSET', 'RPUSH'])(
  '%s logs a leaf for many elements, and not an effect for each',
  (name) => {
    const redis = new LocalRedis();
    redis.run(name, 'k', ...numbersTo(6_400));
    expect([...readEffects(redis.entries[0]!)].length).toBeLessThanOrEqual(200);
  },
);

it('a write of more elements than a node applies in one step arrives whole', () => {
  const redis = new LocalRedis();
  const members = numbersTo(40_000);
  redis.run('ZADD', 'k', ...members.flatMap((member) => [member, member]));
  expect(redis.run('ZREMRANGEBYSCORE', 'k', '1000', '(20000')).toBe(':19000\r\n');
  expect(redis.run('ZMSCORE', 'k', '999', '1000', '19999', '20000')).toBe(
    '*4\r\n$3\r\n999\r\n$-1\r\n$-1\r\n$5\r\n20000\r\n',
  );
  expect(redis.run('ZINTERCARD', '2', 'k', 'k')).toBe(':21000\r\n');
  expect(redis.run('ZREMRANGEBYRANK', 'k', '0', '-201')).toBe(':20800\r\n');
  expect(redis.run('ZRANK', 'k', '39999')).toBe(':199\r\n');
  expect(redis.run('ZSCORE', 'k', '39799')).toBe('$-1\r\n');
});

it('a large write stays when a later one of its round is discarded halfway', () => {
  const redis = new LocalRedis();
  const members = numbersTo(2_000);
  const tooLong = 'k'.repeat(100_000);
  const [first, second, third] = redis
    .round(
      [unitOf([['SADD', 'k', ...members]])],
      [
        unitOf([
          ['SREM', 'k', ...members.slice(100)],
          ['GET', tooLong],
        ]),
      ],
      [unitOf([['SCARD', 'k']])],
    )
    .map(({ results }) => results[0]);
  expect([first, second, third]).toMatchObject([
    { reply: ':2000\r\n' },
    { kind: 'discarded' },
    { reply: ':2000\r\n' },
  ]);
  expect(redis.run('SCARD', 'k')).toBe(':2000\r\n');
});

it('a set that has shrunk to 512 integers lists them in numeric order', () => {
  const redis = new LocalRedis();
  const listed = numbersTo(512).map((number) => `$${number.length}\r\n${number}\r\n`);
  for (const read of ['SMEMBERS k', 'SRANDMEMBER k 600', 'SPOP k 600']) {
    redis.run('SADD', 'k', ...numbersTo(513));
    redis.run('SREM', 'k', '512');
    expect(redis.run(...read.split(' '))).toBe(`*512\r\n${listed.join('')}`);
  }
});

it('a large write within the fixed budget does not start again, whereas a script that may be endless does', () => {
  const redis = new LocalRedis();
  const ceiling = { kind: 'deferred', timeMs: 1, elapsedMs: () => 0 } as const;
  redis.limits = { ...redis.limits, maxWork: 1_000_000, ceiling };
  expect(redis.run('SADD', 'k', ...numbersTo(6_000))).toBe(':6000\r\n');
  const script = "for at = 1, 2000 do redis.call('SADD', 'other', at) end";
  expect(() => redis.run('EVAL', script, '0')).toThrow('the batch is long');
  expect(() => redis.run('SADD', 'other', ...numbersTo(20_000))).toThrow('the batch is long');
});

describe('if each edit may copy a leaf of its own (R8, G13)', () => {
  const put = (member: string): Edit => ({ kind: 'zsetPut', member, score: 0 });
  const setField = (field: string): Edit => ({ kind: 'hashPut', field, value: '' });
  const manyMembers = (): Edit[] => numbersTo(140_000).map(put);
  const longMembers = (): Edit[] => numbersTo(5_000).map((name) => put(name.padEnd(2_000)));
  const expiringField = (): Edit[] => [
    { kind: 'hashPutExpiring', field: 'f', value: '', expiry: 9e9, unixMs: undefined },
  ];
  const newNames = (count: number): string[] => numbersTo(count).map((name) => `new ${name}`);

  function redisWith(edits: readonly Edit[]): LocalRedis {
    const redis = new LocalRedis();
    redis.store.redis.writable(0).edit('k', edits);
    return redis;
  }

  it.each<[string, () => Edit[], Edit[]]>([
    ['adds to many members', manyMembers, newNames(5_000).map(put)],
    ['removes a range of many', manyMembers, [{ kind: 'zsetRemoveRange', rank: 9, count: 5_000 }]],
    ['adds to long members', longMembers, newNames(5_000).map(put)],
    ['adds to a hash with an expiring field', expiringField, newNames(5_000).map(setField)],
  ])('a node takes short steps when it %s', (_, oldEdits, edits) => {
    const { store, index, level } = redisWith(oldEdits());
    const sizeOf = (): number => (store.redis.database(0).get('k')!.value as Collection).size;
    const effects = encodeEffects(edits.map((edit) => ({ kind: 'edit', db: 0, key: 'k', edit })));
    const [applier, oldSize] = [store.beginEffects(effects, index, level), sizeOf()];
    let mostChanges = 0;
    for (let isDone = false; !isDone;) {
      const before = sizeOf();
      isDone = applier.run(1);
      mostChanges = Math.max(mostChanges, Math.abs(sizeOf() - before));
    }
    expect(mostChanges).toBeLessThanOrEqual(2_048);
    expect(Math.abs(sizeOf() - oldSize)).toBe(5_000);
  });

  it("the leader's clock can stop a large write while it is merged", () => {
    const redis = redisWith(longMembers());
    const merge = vi.spyOn(RedisOverlay.prototype, 'applyEdits');
    onTestFinished(() => merge.mockRestore());
    const elapsedMs = (): number => merge.mock.calls.length;
    redis.limits = { ...redis.limits, ceiling: { kind: 'deferred', timeMs: 0, elapsedMs } };
    const pairs = newNames(20_000).flatMap((member) => ['0', member]);
    expect(() => redis.run('ZADD', 'k', ...pairs)).toThrow('the batch is long');
  });
});
