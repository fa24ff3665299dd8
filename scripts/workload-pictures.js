/**
 * Takes docs/overview.png and docs/keys.png from a real cluster under a light BullMQ load. If
 * OMNIKV_SCREENSHOTS names a directory, every view is also saved there, in both themes and two widths.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execaNode } from 'execa';
import { openBrowser } from '../build/bench/browser.js';
import { withDashboard } from '../build/bench/dashboard/with-dashboard.js';
import { runScript, withStarted } from '../build/bench/harness/script.js';
import { fill } from '../build/bench/large-store/fill.js';
import { loadBullMq } from '../build/bench/redis/bullmq.js';
import { startOmnikv } from '../build/bench/redis/servers.js';
import { inRoot } from './build/files.js';

const SIZES = { narrow: { width: 390, height: 844 }, wide: { width: 1366, height: 768 } };
const KEPT = process.env.OMNIKV_SCREENSHOTS;
const HISTORY_MS = 30_000;

/** The worker of the reports cannot keep up, so their queue grows. Returns a function that stops the load. */
function startJobs(path) {
  const { Queue, Worker } = loadBullMq();
  const options = { connection: { path } };
  const queues = ['mail', 'reports'].map((name) => new Queue(name, options));
  const workers = queues.map(
    ({ name }, at) => new Worker(name, () => sleep(at * 600, { sent: true }), options),
  );
  let count = 0;
  const timer = setInterval(() => {
    const data = { to: `user${++count}@example.com`, template: 'welcome', tags: ['trial'] };
    void queues[count % 3 === 0 ? 1 : 0].add('send', data, { attempts: 3 });
  }, 100);
  return async () => {
    clearInterval(timer);
    for (const each of [...workers, ...queues]) await each.close();
  };
}

async function takePictures(page, url) {
  const press = (name) => page.getByRole('button', { name }).first().click();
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
  for (const name of [/^Keys$/, /bull: /, /mail: /, /^bull:mail:10$/]) await press(name);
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
