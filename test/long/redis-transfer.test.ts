/** Many keys and a collection with as many elements pass through commands with a small heap. */

import { afterAll, describe, expect, it } from 'vitest';

import { sweep } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import {
  firstDifference,
  manyKeys,
  type DumpedKey,
} from '../features/redis/key-readers/sample-data.ts';
import { HAS_REDIS, SourceRedis } from '../features/redis/key-readers/source-redis.ts';

const KEY_COUNT = sweep({ part: 20_000, whole: 400_000 });
const TIMEOUT_MS = 3_000_000;
/** The data needs more than this. */
const OPTIONS = { nodeOptions: ['--max-old-space-size=96'], timeoutMs: TIMEOUT_MS };

describe.skipIf(!HAS_REDIS)('a large Redis', () => {
  const redis = new SourceRedis();
  const [first, second, third] = [new TempCluster(), new TempCluster(), new TempCluster()];

  afterAll(async () => {
    await Promise.all([redis, first, second, third].map(async (each) => await each.dispose()));
  });

  it(
    'equals its copy, and the imports of that copy’s exports',
    { timeout: TIMEOUT_MS },
    async () => {
      await redis.start();
      await redis.run(manyKeys(KEY_COUNT));
      const expected = await redis.dump();
      expect(expected).toHaveLength(KEY_COUNT);
      const succeed = async (cluster: TempCluster, ...args: string[]) => {
        const { status, stderr } = await cluster.run([...args], OPTIONS);
        expect(status, stderr).toBe(0);
      };
      const expectCopy = async ({ directory }: TempCluster) => {
        expect(firstDifference(await redis.dumpCluster(directory), expected)).toBeUndefined();
      };
      await first.startWithSteadyLeader(1);
      await succeed(first, 'import', redis.url);
      await expectCopy(first);
      await succeed(first, 'export', '--output', 'all.jsonl');
      await succeed(first, 'export', '--output', 'all.rdb');
      await first.ok('stop');
      await second.startWithSteadyLeader(1);
      await succeed(second, 'import', first.path('all.jsonl'));
      await expectCopy(second);
      await second.ok('stop');
      await third.startWithSteadyLeader(1);
      await succeed(third, 'import', first.path('all.rdb'));
      const contents = (keys: readonly DumpedKey[]) =>
        keys.map(({ line, ttlMs }) => `${line} ${ttlMs > 0}`);
      const copied = contents(await redis.dumpCluster(third.directory));
      expect(copied).toHaveLength(KEY_COUNT);
      expect(contents(expected).find((line, at) => line !== copied[at])).toBeUndefined();
    },
  );
});
