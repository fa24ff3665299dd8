/**
 * The rate of BullMQ jobs on a large store: without a dashboard, and with its overview closed and open.
 * This script sends the page's requests, because a browser would run on another machine.
 *
 * npm run bench -- dashboard --keys 1000000 --pairs 12 --seconds 2
 */

import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.js';
import { compareInPairs } from '../harness/feature-cost.js';
import { reportRows, rowOf, type Row } from '../harness/rows.js';
import { runScript, withStarted } from '../harness/script.js';
import { fill } from '../large-store/fill.js';
import { jobRate } from '../redis/jobs.js';
import { startOmnikv } from '../redis/servers.js';
import { withDashboard } from './with-dashboard.js';

const PRODUCER_COUNT = 50;
const POLL_MS = 1_000;
const WARM_UP_MS = 15_000;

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

/** One process serves all rounds, or each would measure its start. It is paused in between. */
async function whileRunning(
  dashboard: ChildProcess,
  measure: () => Promise<number>,
): Promise<number> {
  dashboard.kill('SIGCONT');
  try {
    return await measure();
  } finally {
    dashboard.kill('SIGSTOP');
  }
}

await runScript('dashboard', async () => {
  const given = readArguments({ keys: '1000000', pairs: '12', seconds: '2' });
  const rows: Row[] = [];
  await withStarted(startOmnikv, async (servers, directory) => {
    const keyCount = given.count('keys');
    await fill(servers.path, keyCount, (n) => ['HSET', `user:${n}:profile`, 'plan', 'free']);
    const jobs = () => jobRate(servers, PRODUCER_COUNT, 1_000 * given.count('seconds'));
    await withDashboard(directory, async (url, dashboard) => {
      await whileRunning(dashboard, () =>
        withOverview(url, jobRate(servers, PRODUCER_COUNT, WARM_UP_MS)),
      );
      const states = { open: () => withOverview(url, jobs()), closed: jobs };
      for (const [state, measure] of Object.entries(states)) {
        const comparison = await compareInPairs({
          what: `BullMQ jobs beside ${keyCount.toLocaleString('en')} keys, with the overview ${state}`,
          against: 'no dashboard',
          goal: { atLeast: 0.95 },
          pairCount: given.count('pairs'),
          rateWith: () => whileRunning(dashboard, measure),
          rateWithout: jobs,
        });
        rows.push(rowOf(comparison));
      }
    });
  });
  reportRows(rows, given.isJson);
});
