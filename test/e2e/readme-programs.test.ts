/**
 * The examples in TypeScript of the README compile, and do what is printed beside them.
 */

import { afterAll, expect, it } from 'vitest';
import { readRoot } from '../style/sources.js';
import { Examples } from '../support/examples.js';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());

it('README.md has examples that compile and run as printed', async () => {
  const programs = [...readRoot('README.md').matchAll(/^```ts\n([^]*?)^```$/gm)];
  expect(programs.length).toBe(2);
  const examples = await Examples.compile(programs.map(([, program = '']) => program));
  try {
    await cluster.ok('start');
    // What the commands of the README have stored before.
    await cluster.ok('put', 'greeting', 'hello');
    await cluster.ok('put', 'name', 'alice');
    await cluster.ok('put', 'visits', '41');
    const client = await examples.run(0, cluster.directory);
    expect(client).toBe('greeting hello\nname alice\nvisits 83n\n');
    expect(await examples.run(1)).toMatch(/^(?:#|ℹ) pass 1$/m);
  } finally {
    examples.remove();
  }
});
