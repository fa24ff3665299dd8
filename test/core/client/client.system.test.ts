/**
 * `omnikv/client` on real nodes, in programs as users write them.
 */

import { mkdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { connect } from '../../../src/client.ts';
import { Examples } from '../../support/examples.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const SHARING = `
    import { connect, type Entry } from 'omnikv/client';
    import { z } from 'zod';

    const User = z.object({ name: z.string(), age: z.number().optional() });

    await using kv = await connect();
    await kv.put('greeting', 'hello');
    const users = kv.space('user:', { schema: User });
    await users.put('ada', { name: 'Ada' }, { ifAbsent: true });
    const ada: Entry<z.output<typeof User>> | undefined = await users.entry('ada');
    if (ada !== undefined) {
      await users.put('ada', { ...ada.value, age: 37 }, { ifVersion: ada.version });
    }
    console.log(await users.get('ada'));
    const visits: bigint = await kv.increment('visits', 1n, { signal: AbortSignal.timeout(60_000) });
    console.log(visits);`;

const IDLE = `
    import { connect } from 'omnikv/client';
    const kv = await connect();
    await kv.put('idle', 5n);
    console.log(await kv.get('idle'));`;

const cluster = new TempCluster();
let examples: Examples;

beforeAll(async () => {
  examples = await Examples.compile([SHARING, IDLE]);
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
});
afterAll(async () => {
  examples.remove();
  await cluster.dispose();
});

it('a program finds the cluster above its directory, and shares data with the command line', async () => {
  mkdirSync(cluster.path('deep/below'), { recursive: true });
  const printed = await examples.run(0, cluster.path('deep/below'));
  expect(printed).toBe("{ name: 'Ada', age: 37 }\n1n\n");
  expect(await cluster.ok('get', 'greeting')).toBe('hello');
  expect(await cluster.ok('get', 'user:ada')).toBe('{"name":"Ada","age":37}');
});

it('a handle that is idle does not keep the process alive', async () => {
  expect(await examples.run(1, cluster.directory)).toBe('5n\n');
});

it('a handle outlives the nodes that it talked to', async () => {
  const kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
  try {
    await kv.put('key', 'before');
    await cluster.ok('stop');
    await expect(kv.get('key', { deadlineMs: 100 })).rejects.toMatchObject({
      code: 'OMNIKV_UNREACHABLE',
    });
    await cluster.ok('start');
    expect(await kv.get('key')).toBe('before');
  } finally {
    await kv.close();
  }
});
