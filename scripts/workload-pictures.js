/**
 * Takes docs/overview.png and docs/keys.png from a real cluster under a light BullMQ load. If
 * OMNIKV_SCREENSHOTS names a directory, every view is also saved there, in both themes and two widths.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execaNode } from 'execa';
import { openBrowser } from '../bench/browser.ts';
import { withDashboard } from '../bench/dashboard/with-dashboard.ts';
import { runScript, withStarted } from '../bench/harness/script.ts';
import { fill } from '../bench/large-store/fill.ts';
import { loadBullMq } from '../bench/redis/bullmq.ts';
import { startOmnikv } from '../bench/redis/servers.ts';
import { inRoot } from './build/files.js';

const SIZES = { narrow: { width: 390, height: 844 }, wide: { width: 1366, height: 768 } };
const KEPT = process.env.OMNIKV_SCREENSHOTS;
const HISTORY_MS = 30_000;

/** Each queue gets a job in every so many ticks, and its worker needs this long for one. */
const QUEUES = {
  mail: { everyTicks: 1, workMs: 0 },
  reports: { everyTicks: 3, workMs: 600 },
  webhooks: { everyTicks: 5, workMs: 20, failsEvery: 4 },
  invoices: { everyTicks: 2 },
};

/** The reports have a slow worker, and the invoices none. Returns a function that stops the load. */
function startJobs(path) {
  const { Queue, Worker } = loadBullMq();
  const options = { connection: { path } };
  const clients = [];
  const timers = Object.entries(QUEUES).map(([name, { everyTicks, workMs, failsEvery }]) => {
    const queue = new Queue(name, options);
    const work = async ({ id }) => {
      if (id % failsEvery === 0) throw new Error('the receiver is down');
      return await sleep(workMs, { sent: true });
    };
    clients.push(queue, ...(workMs === undefined ? [] : [new Worker(name, work, options)]));
    let count = 0;
    return setInterval(() => {
      const data = { to: `user${++count}@example.com`, template: 'welcome', tags: ['trial'] };
      void queue.add('send', data);
    }, 100 * everyTicks);
  });
  return async () => {
    for (const timer of timers) clearInterval(timer);
    for (const each of clients.toReversed()) await each.close();
  };
}

async function takePictures(page, url) {
  const press = (name, role = 'link') => page.getByRole(role, { name }).first().click();
  const keep = async (view) => {
    for (const [name, size] of KEPT === undefined ? [] : Object.entries(SIZES)) {
      for (const colorScheme of ['dark', 'light']) {
        await page.setViewportSize(size);
        await page.emulateMedia({ colorScheme });
        await sleep(1_200);
        await page.screenshot({
          path: join(KEPT, `${view}-${name}-${colorScheme}.png`),
          fullPage: true,
        });
      }
    }
  };
  await page.goto(url.href);
  await sleep(HISTORY_MS);
  await page.screenshot({ path: inRoot('docs/overview.png') });
  await keep('overview');
  await press(/^Keys$/);
  for (const name of [/bull: /, /mail: /]) await press(name, 'button');
  await press(/^bull:mail:10$/);
  await page.locator('.pane li').first().waitFor();
  await page.screenshot({ path: inRoot('docs/keys.png') });
  await keep('keys');
  await press('Cluster');
  await keep('cluster');
}

await runScript('pictures', () =>
  withStarted(startOmnikv, async ({ path }, directory) => {
    await fill(path, 1_200, (n) => [
      'SET',
      `${n % 3 ? 'session' : 'cache:page'}:${n}`,
      `{"user":${n}}`,
      'EX',
      '3600',
    ]);
    const browser = await openBrowser();
    const follow = ['backup', '--follow', join(directory, 'archive'), '--dir', directory];
    const archiver = execaNode(inRoot('bin/run.js'), follow, { reject: false });
    const stopJobs = startJobs(path);
    try {
      const page = await browser.newPage({ viewport: SIZES.wide, reducedMotion: 'reduce' });
      await withDashboard(directory, (url) => takePictures(page, url));
    } finally {
      archiver.kill();
      await Promise.all([archiver, browser.close(), stopJobs()]);
    }
  }),
);
