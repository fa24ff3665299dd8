/**
 * The README is true: every omnikv command in it runs, in order, in one fresh cluster, and prints
 * what stands below it. `…` stands for what differs from run to run.
 * test/long/process/ compiles and runs its examples in TypeScript.
 */

import { afterAll, describe, expect, it } from 'vitest';
import { readRoot } from '../style/sources.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

/** Blocks of one language, in order. */
function blocksOf(language: string): readonly string[] {
  const pattern = new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, 'gm');
  return [...readRoot('README.md').matchAll(pattern)].map(([, block]) => block ?? '');
}

interface Example {
  readonly line: string;
  readonly expected: readonly string[];
}

/** `$ ` begins a command; the lines below it are what it prints. */
function examplesOf(block: string): readonly Example[] {
  const parts = block.split(/^\$ /m).slice(1);
  return parts.map((part) => {
    const [line = '', ...expected] = part.trimEnd().split('\n');
    return { line, expected };
  });
}

/** Words of a command line; quotes keep words together. */
function wordsOf(command: string): readonly string[] {
  return [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
}

function matches(line: string, pattern: string): boolean {
  const parts = pattern.split('…').map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(`^${parts.join('.*')}$`).test(line);
}

/** The first block, the job itself, as a user runs it: one process a command. */
function processOf(block: number): 'own' | 'shared' {
  return block === 0 ? 'own' : 'shared';
}

describe('README.md', () => {
  const cluster = new TempCluster();
  afterAll(async () => await cluster.dispose());

  const examples = blocksOf('console').flatMap((block, index) =>
    examplesOf(block).map((example) => ({ ...example, process: processOf(index) })),
  );

  it('shows commands', () => expect(examples.length).toBeGreaterThan(6));

  it.each(examples)('$line', async ({ line, expected, process }) => {
    for (const command of line.split(' && ')) {
      const [name, ...args] = wordsOf(command);
      expect(name).toBe('omnikv');
      // What only looks may find an election, or links that are still coming up.
      const result = await until(async () => {
        const answer = await cluster.run(args, { process });
        return (name !== 'omnikv' || args[0] !== 'status' || answer.status === 0) && answer;
      }, command);
      expect(result.status, `${command}\n${result.stdout}${result.stderr}`).toBe(0);
      const printed = result.stdout.replace(/\n$/, '').split('\n');
      if (expected.length === 0) continue;
      const agrees = printed.length === expected.length;
      const isAsShown = agrees && printed.every((text, i) => matches(text, expected[i] ?? ''));
      expect(isAsShown, `${command} printed:\n${printed.join('\n')}`).toBe(true);
    }
  });

  it('leaves nothing running', () => expect(cluster.livingProcesses()).toEqual([]));
});
