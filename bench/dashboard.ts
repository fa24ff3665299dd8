/**
 * What a dashboard costs, and how fast it shows what happens, with five nodes.
 *
 * npm run bench:dashboard -- --pages 10 --rounds 30 --crashes 5 --frames 600
 *
 * - Puts while the dashboard runs and ten pages ask it, beside puts while it stands still, in turns.
 * - The leader is crashed by a click: from the click until the page shows the new one.
 * - Frames: what the browser's main thread does for one, from its callbacks until it is painted.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';

import { readArguments } from './bench-options.js';
import { runScript, withSystem } from './bench-run.js';
import { openBrowser } from './browser.js';
import { BIN, runOmnikv } from './omnikv/omnikv-system.js';
import { stopProcess } from './processes.js';
import { median } from './report.js';
import { omnikvAlone } from './systems.js';
import { reportTargets, say } from './targets.js';
import { nowMs, whileWriting, type Span } from './writes.js';

const MIN_PUT_RATIO = 0.95;
const MAX_LEADER_MS = 2_000;
const MAX_FRAME_MS = 16.7;
const KEYS = 1_000;
const WARM_UP_MS = 3_000;
/** Short and many: the speed of a shared machine changes within seconds. */
const TURN_MS = 2_000;
const SETTLE_MS = 500;
const PAGES = fileURLToPath(new URL('dashboard-pages.js', import.meta.url));

interface Dashboard {
  readonly url: string;
  readonly child: ChildProcess;
}

async function startDashboard(directory: string): Promise<Dashboard> {
  const words = [BIN, 'dashboard', '--no-open', '--dir', directory];
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] });
  for await (const url of createInterface({ input: child.stdout })) return { url, child };
  throw new Error('the dashboard ended before it said where it is');
}

/** Puts with the dashboard and its pages as multiples of puts while it stands still, in turns. */
async function putRatios(
  directory: string,
  { url, child }: Dashboard,
  given: { readonly pages: number; readonly rounds: number },
): Promise<readonly number[]> {
  const pages = spawn(process.execPath, [PAGES, url, String(given.pages)], { stdio: 'inherit' });
  const turn = async (way: 'with' | 'without'): Promise<Span> => {
    child.kill(way === 'with' ? 'SIGCONT' : 'SIGSTOP');
    await sleep(SETTLE_MS);
    const fromMs = nowMs();
    await sleep(TURN_MS);
    return { fromMs, toMs: nowMs() };
  };
  try {
    const { result, writes } = await whileWriting(
      { directory, keys: KEYS, valueBytes: 8 },
      async () => {
        const rounds: Record<'with' | 'without', Span>[] = [];
        await sleep(WARM_UP_MS);
        for (let round = 0; round < given.rounds; round++) {
          // Whatever grows faster or slower meanwhile counts for both.
          if (round % 2 === 0)
            rounds.push({ with: await turn('with'), without: await turn('without') });
          else rounds.push({ without: await turn('without'), with: await turn('with') });
        }
        return rounds;
      },
    );
    if (pages.exitCode !== null) throw new Error('the pages have ended');
    return result.map((round) => writes.perSecond(round.with) / writes.perSecond(round.without));
  } finally {
    child.kill('SIGCONT');
    await stopProcess(pages);
  }
}

/** From a click on "Crash" until another node wears the star; the old one is back in the end. */
async function leaderShownAfterMs(page: Page): Promise<number> {
  const leads = page.locator('.node.leads.quorate');
  await page.locator('.node.connected').nth(3).waitFor();
  const old = await leads.getAttribute('data-node');
  const box = await leads.locator('.body').boundingBox();
  if (old === null || box === null) throw new Error('no leader is shown');
  await page.mouse.click(box.x + box.width / 2, box.y + box.height / 2);
  const crash = page.getByRole('button', { name: 'Crash', exact: true });
  const startedMs = performance.now();
  await crash.click();
  await page.locator(`.node.leads.quorate:not([data-node="${old}"])`).waitFor();
  const tookMs = performance.now() - startedMs;
  await page.getByRole('button', { name: 'Recover', exact: true }).click();
  // The next command would wait for this one.
  await page.locator('.message.done').waitFor();
  return tookMs;
}

/**
 * Runs in the page, and gives the main thread's time for each frame: a message that is sent in a
 * frame's callback comes after the frame.
 */
const frameTimes = (count: number): string => `(async () => {
  const times = [];
  const { port1, port2 } = new MessageChannel();
  while (times.length < ${count}) {
    const startedMs = await new Promise((resolve) => {
      requestAnimationFrame(() => {
        port2.postMessage(undefined);
        resolve(performance.now());
      });
    });
    await new Promise((resolve) => { port1.onmessage = resolve; });
    times.push(performance.now() - startedMs);
  }
  return times;
})()`;

function percentile(values: readonly number[], part: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(Math.floor(sorted.length * part), sorted.length - 1)] ?? 0;
}

async function lookAt(url: string, count: { readonly frames: number; readonly crashes: number }) {
  const browser = await openBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    await page.goto(url);
    // Entries move on the links, and the writers' answers come in.
    await page.locator('.writers').getByRole('button', { name: 'Start' }).click();
    await page.locator('.flow').first().waitFor({ state: 'attached' });
    const frames = await page.evaluate<readonly number[]>(frameTimes(count.frames));
    const leaders: number[] = [];
    for (let crash = 0; crash < count.crashes; crash++) {
      leaders.push(await leaderShownAfterMs(page));
      say(`a new leader is shown after ${leaders.at(-1)?.toFixed(0)} ms`);
    }
    // The dashboard's own writes are not what it costs to look.
    await page.locator('.writers').getByRole('button', { name: 'Stop' }).click();
    await page.locator('.writers').getByRole('button', { name: 'Start' }).waitFor();
    return { frames, leaders };
  } finally {
    await browser.close();
  }
}

await runScript('bench:dashboard', async () => {
  const given = readArguments({ pages: '10', rounds: '30', crashes: '5', frames: '600' });
  await withSystem(omnikvAlone, 5, async (_running, directory) => {
    const dashboard = await startDashboard(directory);
    try {
      const count = { frames: given.count('frames'), crashes: given.count('crashes') };
      const { frames, leaders } = await lookAt(dashboard.url, count);
      await runOmnikv(directory, 'recover');
      const [pages, rounds] = [given.count('pages'), given.count('rounds')];
      const puts = await putRatios(directory, dashboard, { pages, rounds });
      const [ratio, slowest, frame] = [
        median(puts),
        Math.max(...leaders),
        percentile(frames, 0.95),
      ];
      const targets = [
        {
          what: `puts with ${pages} pages open, median`,
          ...{ measured: `${ratio.toFixed(2)} ×`, target: `≥ ${MIN_PUT_RATIO} ×` },
          holds: ratio >= MIN_PUT_RATIO,
        },
        {
          what: 'a crashed leader until the new one is shown, slowest',
          ...{ measured: `${slowest.toFixed(0)} ms`, target: `≤ ${MAX_LEADER_MS} ms` },
          holds: slowest <= MAX_LEADER_MS,
        },
        {
          what: "a frame's work, 95th percentile",
          ...{ measured: `${frame.toFixed(1)} ms`, target: `< ${MAX_FRAME_MS} ms` },
          holds: frame < MAX_FRAME_MS,
        },
      ];
      reportTargets({ targets, figures: { puts, leaders, frames } }, given.isJson);
    } finally {
      dashboard.child.kill('SIGCONT');
      await stopProcess(dashboard.child);
    }
  });
});
