/**
 * Unchanged BullMQ adds and runs jobs while the leader is cut off from the other servers and then
 * killed, again and again: first on omnikv, then on Redis with Sentinel. The exit status is 1 if
 * omnikv loses a job or runs one twice.
 *
 * npm run demo:redis -- --kills 5 --cut 1000
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { untilReady } from '../processes.ts';
import { median, renderTable } from '../harness/figures.ts';
import { say } from '../harness/targets.ts';
import { JobLoad, type JobCounts } from './job-load.ts';
import { omnikvWithGateway, strictRedisWithSentinel, type Replicated } from './replicated.ts';

const HEALTHY_MS = 1_500;
const OUTAGE_TIMEOUT_MS = 120_000;

interface Faults {
  readonly killCount: number;
  /** The time from the cut to the kill. */
  readonly cutMs: number;
}

interface Outcome extends JobCounts {
  /** The median, over the failovers, of the longest time without an acknowledged job. */
  readonly medianOutageMs: number;
}

async function runThroughKills(system: Replicated, { killCount, cutMs }: Faults): Promise<Outcome> {
  const load = new JobLoad(system.address);
  try {
    const outagesMs: number[] = [];
    await untilReady('the first job', () => Promise.resolve(load.hasAddedSince(0)));
    for (let kill = 1; kill <= killCount; kill++) {
      await sleep(HEALTHY_MS);
      load.takeLongestGapMs();
      await system.cutOffLeader();
      await sleep(cutMs);
      await system.killLeader();
      const killedAtMs = performance.now();
      const isBack = () => Promise.resolve(load.hasAddedSince(killedAtMs));
      await untilReady('a job after the kill', isBack, OUTAGE_TIMEOUT_MS);
      outagesMs.push(Math.round(load.takeLongestGapMs()));
      say(`  kill ${kill}: no job was acknowledged for ${outagesMs.at(-1)} ms`);
      await system.repair();
    }
    say('  waiting until the queue is empty');
    return { ...(await load.drain()), medianOutageMs: Math.round(median(outagesMs)) };
  } finally {
    await load.close();
  }
}

await runScript('demo:redis', async () => {
  const given = readArguments({ kills: '5', cut: '1000' });
  const faults = { killCount: given.count('kills'), cutMs: given.count('cut') };
  const outcomes: Outcome[] = [];
  for (const system of [omnikvWithGateway, strictRedisWithSentinel]) {
    say(system.name);
    const missing = system.missing();
    if (missing !== undefined) say(`  skipped: ${missing}`);
    else
      outcomes.push(await withStarted(system.start, (running) => runThroughKills(running, faults)));
  }
  const [omnikv, sentinel] = outcomes as [Outcome, Outcome?];
  const isExact = omnikv.lost === 0 && omnikv.repeated === 0;
  const row = (title: string, field: keyof Outcome) => {
    return [title, ...outcomes.map((outcome) => outcome[field].toLocaleString('en'))];
  };
  const heading = `${faults.killCount} kills, each ${faults.cutMs} ms after a cut`;
  const table = renderTable([
    [heading, 'omnikv', 'Redis with Sentinel'].slice(0, 1 + outcomes.length),
    row('jobs acknowledged', 'acknowledged'),
    row('acknowledged, but never run', 'lost'),
    row('run more than once', 'repeated'),
    row('rejected with an error', 'rejected'),
    row('median outage in ms', 'medianOutageMs'),
  ]);
  process.stdout.write(
    `${given.isJson ? JSON.stringify({ ok: isExact, omnikv, sentinel }) : table}\n`,
  );
  if (!isExact) throw new Error('omnikv lost a job or ran one twice');
});
