/**
 * The rate of BullMQ jobs on a large store: without a dashboard, and with its overview closed and open.
 * This script sends the page's requests, because a browser would run on another machine.
 *
 * npm run bench -- dashboard --keys 1000000 --rounds 3 --seconds 8
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.js';
import { reportRows, rowOf } from '../harness/rows.js';
import { runScript, withStarted } from '../harness/script.js';
import { say } from '../harness/targets.js';
import { fill } from '../large-store/fill.js';
import { jobRate } from '../redis/jobs.js';
import { startOmnikv } from '../redis/servers.js';
import { withDashboard } from './with-dashboard.js';

const PRODUCER_COUNT = 50;
const POLL_MS = 1_000;

async function withOverview({ origin, hash }: URL, measuring: Promise<number>): Promise<number> {
  const headers = {
    origin,
    authorization: `Bearer ${hash.slice(1)}`,
    'content-type': 'application/json',
  };
  for (;;) {
    const response = await fetch(`${origin}/api/workload`, { method: 'POST', headers, body: '{}' });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    const rate = await Promise.race([measuring, sleep(POLL_MS, undefined)]);
    if (rate !== undefined) return rate;
  }
}

await runScript('dashboard', async () => {
  const given = readArguments({ keys: '1000000', rounds: '3', seconds: '8' });
  const means = { none: 0, closed: 0, open: 0 };
  await withStarted(startOmnikv, async (servers, directory) => {
    await fill(servers.path, given.count('keys'), (n) => [
      'HSET',
      `user:${n}:profile`,
      'plan',
      'free',
    ]);
    const none = () => jobRate(servers, PRODUCER_COUNT, 1_000 * given.count('seconds'));
    const closed = () => withDashboard(directory, none);
    const open = () => withDashboard(directory, (url) => withOverview(url, none()));
    const order: (keyof typeof means)[] = ['none', 'closed', 'open'];
    // The first run only warms up the processes.
    await none();
    for (let round = 0; round < given.count('rounds'); round++) {
      for (const name of order) {
        const rate = await { none, closed, open }[name]();
        say(`${name}: ${Math.round(rate)} jobs/s`);
        means[name] += rate / given.count('rounds');
      }
      order.push(order.shift()!);
    }
  });
  const rows = (['closed', 'open'] as const).map((name) =>
    rowOf({
      what: `BullMQ jobs with the overview ${name}`,
      unit: '/s',
      against: 'no dashboard',
      own: means[name],
      other: means.none,
      goal: { atLeast: 0.95 },
    }),
  );
  reportRows(rows, given.isJson);
});
