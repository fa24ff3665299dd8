import { fileURLToPath } from 'node:url';
import { execaNode } from 'execa';
import { Redis } from 'ioredis';
import { expect, it } from 'vitest';

import type * as Systems from '../../bench/cloud/systems.js';
import type * as Script from '../../bench/harness/script.js';

const built = (path: string) => new URL(`../../build/bench/${path}`, import.meta.url);
const DRIVER = fileURLToPath(built('load/main.js'));

it('the benchmark driver starts, loads and reports omnikv and the skeleton', async () => {
  const flags = '--repetitions 1 --duration 1 --warm-up 1 --rate 50 --concurrency 2 --keys 10';
  const { stdout } = await execaNode(DRIVER, [...flags.split(' '), '--json'], { nodeOptions: [] });
  const result = { opsPerSecond: expect.any(Number) as number };
  expect(JSON.parse(stdout)).toMatchObject({
    measurements: [
      { system: 'omnikv', result },
      { system: 'skeleton', result },
    ],
  });
});

it('the benchmarks with emulated delays start a cluster that serves Redis clients', async () => {
  const { withStarted } = (await import(built('harness/script.js').href)) as typeof Script;
  const { startEmulatedOmnikv } = (await import(built('cloud/systems.js').href)) as typeof Systems;
  const reply = await withStarted(
    (directory) => startEmulatedOmnikv(directory, process.env),
    async ({ path }) => {
      const redis = new Redis({ path });
      return await redis.set('key', 'value').finally(() => redis.disconnect());
    },
  );
  expect(reply).toBe('OK');
});
