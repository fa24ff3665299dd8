import { fileURLToPath } from 'node:url';
import { execaNode } from 'execa';
import { expect, it } from 'vitest';

const DRIVER = fileURLToPath(new URL('../../build/bench/load/main.js', import.meta.url));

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
