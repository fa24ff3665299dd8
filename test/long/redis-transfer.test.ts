/** A million keys and collections of a million elements pass through commands with a small heap. */

import { afterAll, describe, expect, it } from 'vitest';

import type { Arguments } from '../../src/core/keyspace/model/command.js';
import { TempCluster } from '../support/temp-cluster.js';
import { SAMPLE_KEY_COUNT, sampleCommands } from '../transfer/sample-data.js';
import { HAS_REDIS, SourceRedis } from '../transfer/source-redis.js';

const KEY_COUNT = 1_000_000;
const TIMEOUT_MS = 3_000_000;
/** The data needs several times this much. */
const OPTIONS = { nodeOptions: ['--max-old-space-size=96'], timeoutMs: TIMEOUT_MS };

function* millionKeys(): Generator<Arguments> {
  yield* sampleCommands(10_000);
  for (let from = 0; from < 1_000_000; from += 1_000) {
    yield ['HSET', 'million', ...Array.from({ length: 2_000 }, (_, at) => `${2 * from + at}`)];
  }
  for (let at = SAMPLE_KEY_COUNT + 1; at < KEY_COUNT; at++) {
    if (at % 250_000 === 0) yield ['SELECT', String(at / 250_000)];
    const [key, value] = [`key:${at}`, `value ${at}`];
    const collections = [
      ['HSET', key, 'field', value],
      ['RPUSH', key, value, 'b'],
      ['SADD', key, value, 'b'],
      ['ZADD', key, `${at / 3}`, value],
      ['XADD', key, `${at}-1`, 'field', value],
    ];
    yield collections[at % 10] ?? ['SET', key, value];
    if (at % 7 === 0) yield ['EXPIRE', key, '36000'];
  }
}

describe.skipIf(!HAS_REDIS)('a large Redis', () => {
  const [redis, first, second] = [new SourceRedis(), new TempCluster(), new TempCluster()];

  afterAll(async () => {
    await Promise.all([redis, first, second].map(async (each) => await each.dispose()));
  });

  it('equals its copy, and the import of that copy’s export', { timeout: TIMEOUT_MS }, async () => {
    await redis.start();
    await redis.run(millionKeys());
    const expected = await redis.dump();
    expect(expected).toHaveLength(KEY_COUNT);
    const succeed = async (cluster: TempCluster, ...args: string[]) => {
      const { status, stderr } = await cluster.run([...args, '--timeout', '120s'], OPTIONS);
      expect(status, stderr).toBe(0);
    };
    const expectCopy = async ({ directory }: TempCluster) => {
      const lines = await redis.dumpCluster(directory);
      expect(lines.length).toBe(KEY_COUNT);
      expect(lines.find((line, at) => line !== expected[at])).toBeUndefined();
    };
    await first.startWithSteadyLeader(1);
    await succeed(first, 'import', redis.url);
    await expectCopy(first);
    await succeed(first, 'export', '--output', 'all.jsonl');
    await first.ok('stop');
    await second.startWithSteadyLeader(1);
    await succeed(second, 'import', first.path('all.jsonl'));
    await expectCopy(second);
  });
});
