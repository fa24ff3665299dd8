/** The README's commands run in order in a new project under git, and print what the README shows. */

import { writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { consoleExamples, expectExample } from '../support/console-examples.ts';
import { TempCluster } from '../support/temp-cluster.ts';

describe('README.md', () => {
  // Each command gets a process of its own, as it does for a user.
  const cluster = new TempCluster('', { process: 'own' });
  beforeAll(async () => {
    await execa({ cwd: cluster.directory })`git init --quiet`;
    writeFileSync(cluster.path('package.json'), '{"name":"shop"}');
  });
  afterAll(async () => await cluster.dispose());

  it.each(consoleExamples('README.md'))('$command', async (example) => {
    expect(await expectExample(cluster, example)).not.toContain('would publish');
  });

  it('leaves nothing running', () => expect(cluster.livingProcesses()).toEqual([]));
});
