import { fileURLToPath } from 'node:url';
import { execaNode } from 'execa';
import { Redis } from 'ioredis';
import { expect, it } from 'vitest';

import type * as Systems from '../../bench/cloud/systems.ts';
import type * as Script from '../../bench/harness/script.ts';

const inBench = (path: string) => new URL(`../../bench/${path}`, import.meta.url);
const DRIVER = fileURLToPath(inBench('load/main.ts'));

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
  const { withStarted } = (await import(inBench('harness/script.ts').href)) as typeof Script;
  const { startEmulatedOmnikv } = (await import(
    inBench('cloud/systems.ts').href
  )) as typeof Systems;
  const reply = await withStarted(
    (directory) => startEmulatedOmnikv(directory, process.env),
    async ({ path }) => {
      const redis = new Redis({ path });
      return await redis.set('key', 'value').finally(() => redis.disconnect());
    },
  );
  expect(reply).toBe('OK');
});
