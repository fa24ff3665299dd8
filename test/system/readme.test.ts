/**
 * The README's commands run in order in an empty directory, and print what the README shows.
 * test/redis-clients/readme.test.js runs its program and its undo.
 */

import { afterAll, describe, expect, it } from 'vitest';
import { consoleExamples, expectExample } from '../support/console-examples.js';
import { TempCluster } from '../support/temp-cluster.js';

describe('README.md', () => {
  // Each command gets a process of its own, as it does for a user.
  const cluster = new TempCluster('', { process: 'own' });
  afterAll(async () => await cluster.dispose());

  it.each(consoleExamples('README.md'))('$command', (example) => expectExample(cluster, example));

  it('leaves nothing running', () => expect(cluster.livingProcesses()).toEqual([]));
});
