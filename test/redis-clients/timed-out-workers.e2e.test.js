/**
 * Sidekiq removes a job with the BRPOP that fetches it. With its default settings, it gives up on that
 * command after 7 s and closes the connection, so the gateway must put the job back (G102).
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { releasedBuild } from '../support/released-build.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { until } from '../support/until.ts';
import { Clients } from './clients.js';
import { startRounds, startService, succeeds } from './programs.js';

const OUTAGE_COUNT = 10;
const OUTAGE_MS = 10_000;
/**
 * A job takes 0.2 s. Sidekiq's ten threads therefore have a backlog when an outage begins, and fetch from
 * it before the leader notices that it has no quorum.
 */
const JOBS_PER_ROUND = 150;
/** The commit of 0.11.0, whose gateway discards what it has popped for a closed connection. */
const CONTROL_COMMIT = '2967d4785';

/** Returns the jobs that never ran, and those that ran more than once. */
async function runDrill(start, annotate) {
  const cluster = await start({ redis: true });
  const clients = new Clients(`${cluster.redisUrl}/0`, cluster.dir);
  let closing;
  const closeClients = () => (closing ??= clients.close());
  onTestFinished(() => closeClients().then(() => cluster.close()));
  const env = { RUN_LOG: join(cluster.dir, 'runs'), DEFAULT_SETTINGS: '1' };
  writeFileSync(env.RUN_LOG, '');
  startService(clients, ['sidekiq', '--require', './ruby/sidekiq_jobs.rb'], env);
  const enqueue = startRounds(clients, ['ruby', 'ruby/sidekiq_jobs.rb'], env);
  const readRuns = () => readFileSync(env.RUN_LOG, 'utf8').split('\n').slice(0, -1);
  const jobs = [];

  /** Enqueues a round, and waits until one of its jobs from position `from` on has started. */
  async function startRound(round, from) {
    const names = Array.from({ length: JOBS_PER_ROUND }, (_, at) => `${round}.${at}-brief`);
    jobs.push(...names);
    await enqueue(names.join(' '));
    await until(
      () => readRuns().some((name) => names.includes(name, from)),
      () => `round ${round} ${clients.errors}`,
    );
  }

  for (let round = 0; round < OUTAGE_COUNT; round++) {
    await startRound(round, 0);
    await cluster.pause('followers', { forMs: OUTAGE_MS });
    await cluster.waitFor('synced');
  }
  await startRound(OUTAGE_COUNT, JOBS_PER_ROUND - 1);
  // The producer fails if a job is left in the queue, and the workers finish the jobs that they have.
  await closeClients();
  expect(clients.errors).toEqual([]);

  const runs = readRuns();
  const lost = jobs.filter((name) => !runs.includes(name));
  const repeated = runs.filter((name, at) => runs.indexOf(name) < at);
  await annotate(
    `Of ${jobs.length} jobs, ${lost.length} are lost and ${repeated.length} repeated.`,
  );
  return { lost, repeated };
}

it.runIf(IS_WHOLE_SWEEP)(
  'Sidekiq with its default settings runs every job once through ten outages of 10 s',
  { timeout: 900_000 },
  async ({ skip, annotate }) => {
    skip(!succeeds('sidekiq', '--version'), 'ruby-sidekiq is not installed');
    expect(await runDrill(startCluster, annotate)).toEqual({ lost: [], repeated: [] });
  },
);

it.runIf(IS_WHOLE_SWEEP)(
  'control: the same drill loses jobs on 0.11.0',
  { timeout: 900_000 },
  async ({ skip, annotate }) => {
    skip(!succeeds('sidekiq', '--version'), 'ruby-sidekiq is not installed');
    const released = await import(join(await releasedBuild(CONTROL_COMMIT), 'dist/esm/testing.js'));
    expect((await runDrill(released.startCluster, annotate)).lost).not.toEqual([]);
  },
);
