/**
 * The rate of BullMQ jobs on a large store: without a dashboard, and with its overview closed and open.
 * This script sends the page's requests, because a browser would run on another machine.
 *
 * npm run bench -- dashboard --keys 1000000 --pairs 12 --seconds 2
 */

import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { compareInPairs } from '../harness/feature-cost.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { fill } from '../large-store/fill.ts';
import { cpuMsOf, untilReady } from '../processes.ts';
import { jobRate } from '../redis/jobs.ts';
import { startOmnikv } from '../redis/servers.ts';
import { isWritingSnapshot } from '../snapshot-files.ts';
import { withDashboard } from './with-dashboard.ts';

const PRODUCER_COUNT = 50;
const POLL_MS = 1_000;
const WARM_UP_MS = 15_000;
const SETTLE_MS = 4_000;
const SNAPSHOT_TIMEOUT_MS = 300_000;
const IDLE_SECONDS = 10;

async function withOverview({ origin, hash }: URL, measuring: Promise<number>): Promise<number> {
  const headers = {
    origin,
    // After a pause, the dashboard would close an idle connection just as it is used again.
    connection: 'close',
    authorization: `Bearer ${hash.slice(1)}`,
    'content-type': 'application/json',
  };
  for (;;) {
    const response = await fetch(`${origin}/api/overview`, { method: 'POST', headers, body: '{}' });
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

/** Rates vary by more than an overview costs, but this figure does not. */
async function cpuMsPerSecond(directory: string, osPids: readonly number[]): Promise<number> {
  // A snapshot that began during the jobs outlasts them, and costs far more than an overview.
  const isFinished = async (): Promise<boolean> => !(await isWritingSnapshot(directory));
  await untilReady('the snapshot', isFinished, SNAPSHOT_TIMEOUT_MS);
  await sleep(SETTLE_MS);
  const beforeMs = cpuMsOf(osPids);
  await sleep(1_000 * IDLE_SECONDS);
  return (cpuMsOf(osPids) - beforeMs) / IDLE_SECONDS;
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
      const idle = () => cpuMsPerSecond(directory, [...servers.osPids, dashboard.pid!]);
      const own = await whileRunning(dashboard, () => withOverview(url, idle()));
      const other = await whileRunning(dashboard, idle);
      const what = 'Without jobs: CPU time of all processes in each second, with the overview open';
      rows.push(rowOf({ what, unit: 'ms', against: 'closed', own, other, goal: undefined }));
    });
  });
  reportRows(rows, given.isJson);
});
