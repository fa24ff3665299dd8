/**
 * The dashboard as people use it: a real browser, the real command, and five real nodes that crash,
 * lose links and recover through actions on the page.
 */

import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { findChromium, openBrowser, withoutBrowser } from '../../bench/browser.ts';
import { ROOT } from '../style/sources.ts';
import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

let cluster: TempCluster;
let command: ChildProcess;
let address: string;
let browser: Browser;
let page: Page;

async function runDashboard(): Promise<string> {
  command = spawn(process.execPath, [RUN_JS, 'dashboard', '--no-open'], {
    cwd: cluster.directory,
    env: cliEnvironment(),
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  for await (const line of createInterface({ input: command.stdout! })) return line;
  throw new Error('the dashboard ended before it said where it is');
}

async function openPage(): Promise<Page> {
  const opened = await browser.newPage({
    viewport: { width: 1280, height: 860 },
    reducedMotion: 'reduce',
  });
  await opened.goto(address);
  await opened.locator('.graph').waitFor();
  return opened;
}

/** The leader as the page shows it. */
async function leaderOn(shown: Page, otherThan?: number): Promise<number> {
  return await until(async () => {
    const leads = shown.locator('.node.leads.quorate', { hasText: /leader/ });
    if ((await leads.count()) !== 1) return undefined;
    const pid = Number(await leads.getAttribute('data-node', { timeout: 1_000 }).catch(() => NaN));
    return Number.isNaN(pid) || pid === otherThan ? undefined : pid;
  }, `a leader other than ${otherThan} is shown`);
}

async function isWhole(): Promise<boolean> {
  const crosses = await page.locator('.link.cut, .link.oneWay, .link.off').count();
  return crosses === 0 && (await page.locator('.node.connected').count()) === 4;
}

async function middleOf(selector: string) {
  const box = (await page.locator(selector).boundingBox())!;
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

async function clickOn(selector: string): Promise<void> {
  const { x, y } = await middleOf(selector);
  await page.mouse.click(x, y);
}

async function press(name: string): Promise<void> {
  await page.getByRole('button', { name, exact: true }).click();
}

/** Draws a line between a node and all others. */
async function drawAround(pid: number): Promise<void> {
  const node = await middleOf(`[data-node="${pid}"] .body`);
  const field = await middleOf('.field');
  const away = Math.hypot(field.x - node.x, field.y - node.y);
  const [x, y] = [(field.x - node.x) / away, (field.y - node.y) / away];
  const at = (side: number) => [node.x + 70 * x - side * y, node.y + 70 * y + side * x] as const;
  await page.mouse.move(...at(-170));
  await page.mouse.down();
  await page.mouse.move(...at(0));
  await page.mouse.move(...at(170));
  await page.mouse.up();
}

describe.skipIf(findChromium() === undefined)(`the dashboard${withoutBrowser()}`, () => {
  beforeAll(async () => {
    cluster = new TempCluster();
    await cluster.ok('init', '--nodes', '5');
    await cluster.ok('start');
    address = await runDashboard();
    browser = await openBrowser();
    page = await openPage();
  });
  afterAll(async () => {
    await browser.close();
    command.kill('SIGINT');
    await once(command, 'exit');
    await cluster.dispose();
  });

  it('shows the new leader after a click has crashed the old one', async () => {
    const old = await leaderOn(page);
    await clickOn(`[data-node="${old}"] .body`);
    await press('Crash');
    await leaderOn(page, old);
    await page.locator(`.node.down[data-node="${old}"]`).waitFor();
    await press('Recover');
    await until(isWhole, 'all nodes follow again');
  });

  it('keeps writing when drawn cuts leave only one node that reaches a quorum', async () => {
    const leader = await leaderOn(page);
    const [hub, ...others] = [1, 2, 3, 4, 5].filter((pid) => pid !== leader);
    // If the first writer is already at the hub, the two writers swap nodes.
    const places = page.locator('.writers').getByRole('combobox');
    await places.nth(0).selectOption(String(hub));
    await places.nth(1).selectOption(String(hub));
    expect(await places.nth(0).inputValue()).not.toBe(String(hub));
    await page.locator('.writers').getByRole('button', { name: 'Start' }).click();
    await drawAround(leader);
    for (const [a, b] of [
      [0, 1],
      [0, 2],
      [1, 2],
    ] as const) {
      await clickOn(`[data-link="${others[a]}-${others[b]}"]`);
      await press('Cut');
    }
    // Another node may have led while it still reached a quorum.
    await until(async () => (await leaderOn(page, leader)) === hub, 'the hub leads');
    await until(async () => {
      const outcomes = await page.locator('.outcomes').nth(1).getAttribute('aria-label');
      return outcomes === '30 written, 0 rejected, 0 unknown';
    }, 'the writer at the hub has 30 answers in a row');
    await page.locator('.writers').getByRole('button', { name: 'Stop' }).click();
    await press('Heal');
    await until(isWhole, 'all links work again');
  });

  // The saved test replays the session in real time, so the session should still be short.
  it('saves what was done as a test, which passes', { timeout: 600_000 }, async () => {
    const [download] = await Promise.all([page.waitForEvent('download'), press('Save as test')]);
    const project = cluster.path('project');
    mkdirSync(join(project, 'node_modules/.bin'), { recursive: true });
    symlinkSync(ROOT, join(project, 'node_modules/omnikv'));
    symlinkSync(join(ROOT, 'node_modules/vitest'), join(project, 'node_modules/vitest'));
    symlinkSync(RUN_JS, join(project, 'node_modules/.bin/omnikv'));
    writeFileSync(join(project, 'package.json'), '{"type":"module"}');
    await download.saveAs(join(project, download.suggestedFilename()));
    const vitest = join(project, 'node_modules/vitest/vitest.mjs');
    const options = { cwd: project, env: cliEnvironment() };
    const { stdout } = await promisify(execFile)(process.execPath, [vitest, 'run'], options);
    expect(stdout).toMatch(/Tests +1 passed/);
  });

  it('shows past states read-only', async () => {
    await page.getByLabel('Time shown').focus();
    await page.keyboard.press('Home');
    await until(async () => {
      return /^\d\d:\d\d:\d\d: /.test((await page.locator('.sentence').textContent()) ?? '');
    }, 'the sentence begins with its time');
    expect(await page.getByRole('button', { name: 'Heal', exact: true }).isDisabled()).toBe(true);
    await press('Live');
    await until(isWhole, 'the present is shown again');
  });

  it('offers the same actions by keyboard alone, and other pages show their effect', async () => {
    const pages: Page[] = [];
    while (pages.length < 2) pages.push(await openPage());
    const old = await leaderOn(page);
    await page.locator('.items button[tabindex="0"]').focus();
    await page.keyboard.press('Home');
    for (let pid = 1; pid < old; pid++) await page.keyboard.press('ArrowRight');
    await page.keyboard.press('x');
    const leader = await leaderOn(page, old);
    expect(await Promise.all(pages.map((shown) => leaderOn(shown, old)))).toEqual(
      pages.map(() => leader),
    );
    await page.keyboard.press('r');
    await until(isWhole, 'all nodes follow again');
    await Promise.all(pages.map((shown) => shown.close()));
  });

  it('names a stalled disk, and shows the leader that took over', async () => {
    const old = await leaderOn(page);
    await page.locator('.writers').getByRole('button', { name: 'Start' }).click();
    await clickOn(`[data-node="${old}"] .body`);
    await press('Stall disk');
    await leaderOn(page, old);
    const stalled = page.locator(`.node[data-node="${old}"]`, { hasText: 'disk stalled' });
    await stalled.waitFor();
    await press('Heal disk');
    await stalled.waitFor({ state: 'detached' });
    await page.locator('.writers').getByRole('button', { name: 'Stop' }).click();
    await until(isWhole, 'all nodes follow again');
  });

  it('reconnects by itself after the command was killed, without affecting the cluster', async () => {
    const nodes = cluster.livingProcesses();
    command.kill('SIGKILL');
    await once(command, 'exit');
    await page.getByText('The dashboard has stopped').first().waitFor();
    expect(cluster.livingProcesses()).toEqual(nodes);
    expect(await runDashboard()).toBe(address);
    await page.locator('.pill.serving').waitFor();
    expect(cluster.livingProcesses()).toEqual(nodes);
  });
});
