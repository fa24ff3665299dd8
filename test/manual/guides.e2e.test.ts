/**
 * The examples of the guides compile and do what their pages say.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { codeBlocks, consoleExamples, expectExample } from '../support/console-examples.ts';
import { Examples } from '../support/examples.ts';
import { TempCluster } from '../support/temp-cluster.ts';

/** These pages share one cluster, which the first creates and the later ones change. */
const COMMAND_PAGES = [
  'start/getting-started',
  'node/command-line',
  'redis/moving',
  'reference/configuration',
  'operate/back-up-and-restore',
  'operate/members',
  'operate/capacity',
];
const PROGRAM_PAGES = [
  'README.md',
  'docs/node/client.md',
  'docs/node/testing.md',
  'docs/embed/state-machines.md',
  'docs/embed/operating-machines.md',
];

const HAS_REDIS_CLI = spawnSync('redis-cli', ['--version']).status === 0;

const programs = PROGRAM_PAGES.flatMap((page) =>
  codeBlocks(page, 'ts|js').map((source, index) => ({
    page,
    number: index + 1,
    source,
  })),
).map((program, at) => ({ ...program, at }));

let examples: Examples;
beforeAll(async () => {
  examples = await Examples.compile(programs.map(({ source }) => source));
});
afterAll(() => examples.remove());

it("a second run of the README's log prints the entry of the first run too", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-readme-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { at } = programs.find(({ page }) => page === 'README.md')!;
  const line = "{ key: 'a', value: 5n }\n";
  expect(await examples.run(at, directory)).toBe(line);
  expect(await examples.run(at, directory)).toBe(line.repeat(2));
});

describe('on one cluster', () => {
  const cluster = new TempCluster();
  afterAll(async () => await cluster.dispose());

  describe.each(COMMAND_PAGES)('docs/%s.md', (name) => {
    it.for(consoleExamples(`docs/${name}.md`))('$command', async (example, { skip }) => {
      skip(!HAS_REDIS_CLI && example.command.startsWith('redis-cli'), 'needs redis-tools');
      await expectExample(cluster, example);
    });
  });

  describe('programs', () => {
    beforeAll(async () => void (await cluster.ok('wait', '--for', 'leader')));

    it.each(programs)(
      'example $number of $page passes, or prints what its comments say',
      async ({ source, at }) => {
        const stdout = await examples.run(at, cluster.directory);
        if (source.includes("from 'node:test'")) {
          expect(stdout).toMatch(/^(?:#|ℹ) pass 1$/m);
          return;
        }
        const comments = [...source.matchAll(/console\.log\(.*\/\/ (.*)$/gm)];
        expect(comments.length).toBeGreaterThan(0);
        expect(stdout).toBe(comments.map(([, line]) => `${line}\n`).join(''));
      },
    );
  });
});
