/** The survey counts every key once, in short steps and bounded memory. */

import { expect, it } from 'vitest';
import { Workload } from '../../../../src/lab/dashboard/workload.ts';
import { openKey } from '../../../../src/lab/dashboard/redis-keys.ts';
import {
  ALL_DATABASES,
  clusterExchange,
} from '../../../../src/features/redis/key-readers/index.ts';
import { KeySurvey } from '../../../../src/features/queues/survey/index.ts';
import { walkKeys } from '../../../../src/features/redis/key-readers/measure-keys.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { localClient } from '../../redis/key-readers/local-client.ts';

const names = (prefix: string, length: number) => Array.from({ length }, (_, n) => prefix + n);

function setUp(stringCount = 0) {
  const redis = new LocalRedis();
  const state = { nowMs: 0, requestCount: 0, isDown: false };
  const client = localClient(redis, () => {
    state.requestCount += 1;
    if (state.isDown) throw new Error('down');
  });
  const exchange = clusterExchange(client, {});
  if (stringCount > 0) redis.run('MSET', ...names('s:', stringCount).flatMap((key) => [key, 'v']));
  const walk = async () => {
    const steps: string[][] = [];
    for await (const keys of walkKeys(exchange, ALL_DATABASES, ''))
      steps.push(keys.map(({ key }) => key));
    return steps;
  };
  return { redis, state, exchange, walk, workload: new Workload(exchange, () => state.nowMs) };
}

it.each([0, 1_500])(
  'finds each key once beside %i native keys, and makes none look recently used',
  async (count) => {
    const { redis, walk } = setUp(count);
    redis.run('RPUSH', 'list', 'a');
    redis.run('SET', '\xff', 'a');
    redis.db = 15;
    redis.run('SET', 'last', 'a');
    const used: string[] = [];
    redis.noteUse = (_db, key) => void used.push(key);
    expect((await walk()).flat().sort()).toEqual(
      [...names('s:', count), 'list', '\xff', 'last'].sort(),
    );
    redis.run('GET', 'last');
    expect(used).toEqual(['last']);
  },
);

it('measures fewer keys in a step if their values are large', async () => {
  const { redis, walk } = setUp();
  for (const key of names('', 3)) redis.run('SET', key, 'v'.repeat(600_000));
  expect(await walk()).toEqual([['0', '1'], ['2']]);
});

it('keeps exact sums above a prefix for each key, and marks the sums that may be too low', () => {
  const survey = new KeySurvey(30_000);
  const keys = [
    'few/a',
    ...names('user:', 25_000).map((name) => `${name}:cart`),
    'late:a',
    'user:9000:x',
  ];
  for (const key of keys) survey.add({ db: 0, key, type: 'string', sizeBytes: 1, length: 1 });
  const rows = survey.rows(() => true);
  expect(rows.length).toBeLessThan(20_000);
  expect(rows.filter(({ depth }) => depth === 1)).toMatchObject([
    { prefix: 'user:', keyCount: 25_001, isLowerBound: false, hasUnlisted: true },
    { prefix: 'few/', keyCount: 1, isLowerBound: false },
    { prefix: 'late:', keyCount: 1, isLowerBound: false },
  ]);
  expect(rows.find(({ prefix }) => prefix === 'user:9000:')).toMatchObject({
    keyCount: 1,
    isLowerBound: true,
  });
});

it('a survey that an outage has interrupted does not count as complete', async () => {
  const { state, workload } = setUp(4_500);
  Object.assign(state, { nowMs: 1_000, isDown: true });
  await expect(workload.tree([])).rejects.toThrow('down');
  Object.assign(state, { nowMs: 2_000, isDown: false });
  expect((await workload.tree([])).survey).toMatchObject({ keyCount: 4_500, isComplete: true });
});

it.each([['RPUSH'], ['SADD'], ['ZADD', '1'], ['HSET', undefined, 'v'], ['XADD', '*', 'v']])(
  'the pages of a key from %s have each element once',
  async (command, before?: string, after?: string) => {
    const { redis, exchange } = setUp();
    const all = names('e'.repeat(70), 230);
    for (const name of all)
      redis.run(...[command!, 'key', before, name, after].filter((arg) => arg !== undefined));
    const texts: string[] = [];
    let cursor: string | undefined;
    do {
      const page = (await openKey(exchange, { db: 0, key: 'key', cursor }))!;
      texts.push(...page.elements.flat().map(({ text }) => text));
      cursor = page.next;
    } while (cursor !== undefined);
    expect(texts.filter((text) => text.startsWith('e')).sort()).toEqual(all.sort());
  },
);

it('the pages of a long string split no character', async () => {
  const { redis, exchange } = setUp();
  redis.run('SET', 'key', '\xe2\x82\xac'.repeat(100_000));
  const first = await openKey(exchange, { db: 0, key: 'key' });
  const second = await openKey(exchange, { db: 0, key: 'key', cursor: first!.next });
  expect([first, second].map((page) => page!.elements[0]![0]!.text).join('')).toBe(
    '€'.repeat(100_000),
  );
  expect(second!.next).toBeUndefined();
});

const FILLS: Readonly<Record<string, (name: string) => string[]>> = {
  list: (name) => ['RPUSH', 'key', name],
  set: (name) => ['SADD', 'key', name],
  zset: (name) => ['ZADD', 'key', '1', name],
  hash: (name) => ['HSET', 'key', name, 'v'],
  stream: (name) => ['XADD', 'key', '*', name, 'v'],
  string: (name) => ['APPEND', 'key', name.repeat(20)],
};

it.each(Object.keys(FILLS))(
  'page 2 of a %s stays while it exists, and then becomes page 1',
  async (type) => {
    const { redis, exchange } = setUp();
    const fill = (as: string, count: number) => {
      redis.run('DEL', 'key');
      for (const name of names('e'.repeat(70), count)) redis.run(...FILLS[as]!(name));
    };
    fill(type, 250);
    const first = (await openKey(exchange, { db: 0, key: 'key' }))!;
    const query = { db: 0, key: 'key', cursor: first.next, cursorOf: first };
    redis.run(...FILLS[type]!('more'));
    expect(await openKey(exchange, query)).toMatchObject({ isFirst: false });
    for (const other of Object.keys(FILLS)) {
      fill(other, 3);
      if (other === 'stream') redis.run('XTRIM', 'key', 'MAXLEN', '0');
      expect(await openKey(exchange, query), other).toEqual(
        await openKey(exchange, { db: 0, key: 'key' }),
      );
    }
  },
);
