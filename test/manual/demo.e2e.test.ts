/**
 * `omnikv demo`: each step of the tour shows what it promises, and the demo leaves nothing behind.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { afterEach, describe, expect, it } from 'vitest';

import { findChromium, openBrowser, withoutBrowser } from '../../bench/browser.ts';
import type { UpdatesResponse } from '../../src/lab/dashboard/api-types.ts';
import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { until } from '../support/until.ts';

let child: ChildProcess | undefined;

afterEach(() => child?.kill('SIGKILL'));

async function startDemo(): Promise<{ readonly url: string; readonly directory: string }> {
  let output = '';
  child = spawn(process.execPath, [RUN_JS, 'demo', '--no-open'], {
    env: cliEnvironment(),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  }
  const url = await until(
    () => /http:\S+/.exec(output)?.[0],
    () => output,
  );
  const [address = '', token = ''] = url.split('#');
  const headers = { Authorization: `Bearer ${token}` };
  const answer = await fetch(`${address}api/scenes`, { headers });
  const { directory, isDemo } = (await answer.json()) as UpdatesResponse;
  expect(isDemo).toBe(true);
  expect(existsSync(directory)).toBe(true);
  return { url, directory };
}

// The examples of the command in examples.e2e.test.ts end with SIGINT and SIGTERM.
it('leaves nothing behind when it is killed', async () => {
  const { directory } = await startDemo();
  child?.kill('SIGKILL');
  await until(
    () => !existsSync(directory),
    () => `${directory} is still there`,
  );
});

describe.skipIf(findChromium() === undefined)(`its tour${withoutBrowser()}`, () => {
  it.runIf(IS_WHOLE_SWEEP)(
    'has four steps, each of which does and shows what it says',
    async () => {
      const { url } = await startDemo();
      const browser = await openBrowser();
      try {
        const page = await browser.newPage();
        await page.goto(url);
        const tour = page.locator('.tour');
        const told: string[] = [];
        for (const button of [/^Crash node/, /^Cut /, 'Lose the quorum', 'Heal and recover']) {
          await tour.getByRole('button', { name: button }).click({ timeout: 60_000 });
          const next = tour.getByRole('button', { name: /^(Next|Done)$/ });
          await next.waitFor({ timeout: 60_000 });
          told.push((await tour.locator('p').textContent()) ?? '');
          await next.click();
        }
        expect(told).toEqual([
          expect.stringMatching(/^Node \d leads now/),
          expect.stringMatching(/Another node relays its writes/),
          expect.stringMatching(/^Node \d is the only one that still reaches a majority/),
          expect.stringMatching(/^All five nodes are running again/),
        ]);
        expect(await tour.count()).toBe(0);
      } finally {
        await browser.close();
      }
    },
  );
});
