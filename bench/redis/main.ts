/**
 * Three omnikv nodes and the gateway against one Redis with `appendfsync always`, and their
 * failover against that of Redis with Sentinel.
 *
 * npm run bench -- redis --only jobs,set,memory --repetitions 3 --duration 2 --warm-up 2
 *
 * `--vs replicated` compares the loads with a Redis that has two synced replicas, and `--vs COMMIT` with
 * another build of omnikv.
 * `--warm-up` counts rounds. `--jobs` and `--rest` (seconds) apply to the row `memory`. `--delay` delays
 * every link between omnikv's nodes by this many milliseconds in each direction.
 */

import { readArguments } from '../harness/arguments.ts';
import { runScript, withStarted } from '../harness/script.ts';
import {
  compare,
  summaryOf,
  targetOf,
  type Comparison,
  type Rounds,
} from '../harness/comparison.ts';
import { runOmnikv } from '../omnikv/omnikv-system.ts';
import { missingFor } from '../peers/missing.ts';
import { reportTargets } from '../harness/targets.ts';
import { withRedis } from './ioredis.ts';
import { compareJobMemory } from './job-memory.ts';
import { pacedJobs, type PacedFigures } from './jobs.ts';
import { LOAD_ROWS } from './loads.ts';
import { omnikvWithGateway, redisWithSentinel, type Replicated } from './replicated.ts';
import { passFirstSnapshot, peerNamed, startOmnikv, type Servers } from './servers.ts';

/** The first row meets new processes, and V8 needs about ten seconds to compile their hottest code. */
const COLD_START_ROUNDS = 3;
/**
 * The figures that are meaningful at each offered rate of jobs. The high rate can exceed what a system
 * completes, so its latencies would measure a growing backlog. At the low rate, the round trips of one
 * job fill the time until the next, so its CPU time would only show that a core is busy.
 */
const PACED_FIGURES = new Map<number, readonly (readonly [keyof PacedFigures, string])[]>([
  [1_000, [['cpuMs', 'CPU time of all servers for each job, with 1,000 jobs/s offered']]],
  [
    200,
    [
      ['addMedianMs', '200 jobs/s: median time to add a job'],
      ['completedMedianMs', '200 jobs/s: median time until it is completed'],
      ['completedP99Ms', '200 jobs/s: p99 until it is completed'],
    ],
  ],
]);
const JOBS_PER_SECOND = [...PACED_FIGURES.keys()];
/** The goal for jobs, as a share of the rate of a Redis with as many synced copies. */
const REPLICATED_GOAL = { atLeast: 0.7 };

async function comparePaced(
  rate: number,
  against: string,
  [own, other]: readonly [Servers, Servers],
  { count, durationMs, warmUpRounds }: Required<Rounds>,
): Promise<Comparison[]> {
  const [owns, others]: [PacedFigures[], PacedFigures[]] = [[], []];
  while (owns.length < warmUpRounds + count) {
    owns.push(await pacedJobs(own, rate, durationMs));
    others.push(await pacedJobs(other, rate, durationMs));
  }
  return PACED_FIGURES.get(rate)!.map(([key, what]) => {
    const valuesOf = (all: PacedFigures[]) => all.slice(warmUpRounds).map((round) => round[key]);
    return {
      what,
      unit: 'ms',
      against,
      goal: undefined,
      ...summaryOf(valuesOf(owns), valuesOf(others)),
    };
  });
}

function failoverOf(system: Replicated) {
  return () =>
    withRedis(system.address, async (client) => {
      await client.set('failover', 'before');
      await system.killLeader();
      const killedAtMs = performance.now();
      // ioredis rejects a command after 20 reconnects, and its caller would then try again.
      while ((await client.set('failover', 'after').catch(() => undefined)) === undefined) {
        if (performance.now() - killedAtMs > 120_000) throw new Error('no failover within 120 s');
      }
      const outageMs = performance.now() - killedAtMs;
      await system.repair();
      return outageMs;
    });
}

async function compareFailover(count: number): Promise<Comparison> {
  return await withStarted(omnikvWithGateway.start, (omnikv) =>
    withStarted(redisWithSentinel.start, (sentinel) => {
      const what = 'Leader killed until the next acknowledged SET';
      const sides = [failoverOf(omnikv), failoverOf(sentinel)] as const;
      return compare(what, 'ms', 'Redis with Sentinel', sides, { count }, { atMost: 0.1 });
    }),
  );
}

await runScript('redis', async () => {
  const given = readArguments({
    only: [
      ...LOAD_ROWS.map(({ name }) => name),
      ...JOBS_PER_SECOND.map((rate) => `jobs-${rate}`),
      'memory',
      'failover',
    ].join(','),
    vs: 'redis',
    repetitions: '3',
    duration: '2',
    'warm-up': '2',
    jobs: '500000',
    rest: '12',
    delay: '0',
  });
  const [vs = 'redis'] = given.list('vs');
  // Only the client of the jobs sends WAIT.
  const names = given
    .subset('only')
    .filter((name) => vs !== 'replicated' || name.startsWith('jobs'));
  const rounds = {
    count: given.count('repetitions'),
    durationMs: given.count('duration') * 1_000,
    warmUpRounds: given.count('warm-up'),
  };
  const missing =
    missingFor({ program: 'redis-benchmark', debianPackage: 'redis-tools' }) ??
    (names.includes('failover') ? redisWithSentinel.missing() : undefined);
  if (missing !== undefined) throw new Error(missing);
  const figures: Comparison[] = [];
  const rows = LOAD_ROWS.filter(({ name }) => names.includes(name));
  const rates = JOBS_PER_SECOND.filter((rate) => names.includes(`jobs-${rate}`));
  if (rows.length + rates.length > 0) {
    const peer = peerNamed(vs);
    const nextRounds = () => ({
      ...rounds,
      warmUpRounds: rounds.warmUpRounds + (figures.length === 0 ? COLD_START_ROUNDS : 0),
    });
    await withStarted(startOmnikv, (own, directory) =>
      withStarted(peer.start, async (other) => {
        for (const servers of [own, other]) await passFirstSnapshot(servers);
        const delayMs = given.count('delay');
        if (delayMs > 0) await runOmnikv(directory, 'link', 'all', '--delay', `${delayMs}ms`);
        for (const row of rows) {
          const [ofOwn, ofOther] = [row.loadOn(own), row.loadOn(other)];
          const sides = [() => ofOwn(rounds.durationMs), () => ofOther(rounds.durationMs)] as const;
          const goal = vs === 'replicated' && row.name === 'jobs' ? REPLICATED_GOAL : undefined;
          figures.push(await compare(row.what, '/s', peer.name, sides, nextRounds(), goal));
        }
        for (const rate of rates)
          figures.push(...(await comparePaced(rate, peer.name, [own, other], nextRounds())));
      }),
    );
  }
  if (names.includes('memory'))
    figures.push(await compareJobMemory(given.count('jobs'), given.count('rest') * 1_000));
  if (names.includes('failover')) figures.push(await compareFailover(rounds.count));
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
