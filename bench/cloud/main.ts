/**
 * BullMQ on omnikv, Redis and PostgreSQL, with the emulated disks and network of a cloud.
 *
 * npm run bench -- cloud --only omnikv,redis,wait-1,wait-2,postgres --repetitions 3 --duration 2
 *
 * `--repetitions 0` only starts the systems and checks that the delays reach them.
 */

import { providePrograms } from '../../scripts/release/programs.ts';
import { readArguments } from '../harness/arguments.ts';
import { format, type Comparison } from '../harness/comparison.ts';
import { median, renderTable } from '../harness/figures.ts';
import { reportRows, type Row } from '../harness/rows.ts';
import { runScript, withDirectory, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { JOB_CONCURRENCY, withJobs, type Jobs } from '../redis/jobs.ts';
import { createEmulation, type Delays, type Emulation } from './emulation.ts';
import { JOB_STORES, type JobStore, type RunningStore } from './systems.ts';
import { STORE_TITLES } from './titles.ts';

interface Side {
  readonly store: JobStore;
  readonly running: RunningStore;
  readonly jobs: Jobs;
}

interface Load {
  readonly unit: Comparison['unit'];
  readonly rows: readonly string[];
  /** Returns a figure for each row. */
  run(jobs: Jobs, durationMs: number): Promise<readonly number[]>;
}

const CLOUDS: readonly [Delays, Delays] = [
  { syncMs: 1, roundTripMs: 0.5 },
  { syncMs: 3, roundTripMs: 1 },
];
/** A delay that dwarfs everything else that an add takes. */
const PROBE_MS = 50;
const PROBE_COUNT = 8;
const BULK_COUNT = 10;
const JOBS_PER_BULK = 100;

/** The loads with one job at a time vary little, so their rounds are half as long. */
const LOADS: readonly Load[] = [
  {
    unit: '/s',
    rows: [`Jobs added and completed, ${JOB_CONCURRENCY} producers`],
    run: async (jobs, durationMs) => [await jobs.rate(JOB_CONCURRENCY, durationMs)],
  },
  {
    unit: '/s',
    rows: ['Jobs added and completed, one producer'],
    run: async (jobs, durationMs) => [await jobs.rate(1, durationMs / 2)],
  },
  {
    unit: '/s',
    rows: [`Jobs added and completed, \`addBulk\` of ${JOBS_PER_BULK}`],
    run: async (jobs) => [await jobs.bulkRate(BULK_COUNT, JOBS_PER_BULK)],
  },
  {
    unit: 'ms',
    rows: [
      '200 jobs/s: median time to add a job',
      '200 jobs/s: median time until it is completed',
      '200 jobs/s: p99 until it is completed',
    ],
    run: async (jobs, durationMs) => {
      const { addMedianMs, completedMedianMs, completedP99Ms } = await jobs.paced(200, durationMs);
      return [addMedianMs, completedMedianMs, completedP99Ms];
    },
  },
  {
    unit: 'ms',
    rows: ['20 jobs/s: median time to add a job', '20 jobs/s: median time until it is completed'],
    run: async (jobs, durationMs) => {
      const { addMedianMs, completedMedianMs } = await jobs.paced(20, durationMs / 2);
      return [addMedianMs, completedMedianMs];
    },
  },
];

/** Starts the stores, each with a queue and a worker that stay connected for the whole run. */
async function withSides<R>(
  [store, ...others]: readonly JobStore[],
  env: NodeJS.ProcessEnv,
  use: (sides: readonly Side[]) => Promise<R>,
): Promise<R> {
  if (store === undefined) return await use([]);
  return await withStarted(
    (directory) => store.start(directory, env),
    (running) =>
      withJobs(running.connect(), (jobs) =>
        withSides(others, env, (sides) => use([{ store, running, jobs }, ...sides])),
      ),
  );
}

/**
 * Counts the syncs and round trips that an add waits for, by making each kind very slow in turn.
 * Too few mean that a system escapes the emulation, or acknowledges a job before it is durable.
 */
async function checkEmulation(sides: readonly Side[], emulation: Emulation): Promise<void> {
  const probes = [
    ['syncs', 'syncs', { syncMs: PROBE_MS, roundTripMs: 0 }],
    ['roundTrips', 'round trips', { syncMs: 0, roundTripMs: PROBE_MS }],
  ] as const;
  for (const [kind, label, delays] of probes) {
    await emulation.set(delays);
    const timesMs = await Promise.all(
      sides.map(({ jobs }) => jobs.fastestAddMs(PROBE_COUNT, 6 * PROBE_MS)),
    );
    for (const [at, { store }] of sides.entries()) {
      const timeMs = timesMs[at]!;
      const finding = `${store.name}: with ${label} of ${PROBE_MS} ms, an add takes ${format(timeMs, 'ms')}`;
      if (Math.floor(timeMs / PROBE_MS) !== store.waitsFor[kind])
        throw new Error(`${finding}, but it should wait for ${store.waitsFor[kind]} of them`);
      say(finding);
    }
  }
}

/** The sides take turns, and each round begins with another one. */
async function measure(
  sides: readonly Side[],
  load: Load,
  { count, durationMs }: { readonly count: number; readonly durationMs: number },
): Promise<Row[]> {
  const rounds = sides.map((): (readonly number[])[] => []);
  for (let round = 0; round < count; round++) {
    for (let turn = 0; turn < sides.length; turn++) {
      const at = (round + turn) % sides.length;
      const figures = await load.run(sides[at]!.jobs, durationMs);
      rounds[at]!.push(figures);
      say(`${sides[at]!.store.name}: ${figures.map((one) => format(one, load.unit)).join(', ')}`);
    }
  }
  return load.rows.map((what, at) => {
    const medians = rounds.map((ofSide) => median(ofSide.map((figures) => figures[at]!)));
    return { cells: [what, ...medians.map((figure) => format(figure, load.unit))] };
  });
}

await runScript('cloud', async () => {
  const names = JOB_STORES.map(({ name }) => name);
  const given = readArguments({ only: names.join(','), repetitions: '3', duration: '2' });
  const stores = JOB_STORES.filter(({ name }) => given.subset('only').includes(name));
  const rounds = { count: given.count('repetitions'), durationMs: 1_000 * given.count('duration') };
  const postgres = given.list('only').includes('postgres') ? ['postgres'] : [];
  const { path, missing } = await providePrograms(['cc', 'redis-server', ...postgres]);
  if (missing.length > 0) throw new Error(missing.join('\n'));
  const rows: Row[] = [];
  await withDirectory(async (directory) => {
    const emulation = await createEmulation(directory);
    await withSides(stores, { ...emulation.env, PATH: path }, async (sides) => {
      await checkEmulation(sides, emulation);
      if (rounds.count === 0) return;
      await emulation.set(CLOUDS[0]);
      for (const { store, jobs } of sides) await jobs.rate(JOB_CONCURRENCY, store.warmUpMs);
      for (const cloud of CLOUDS) {
        await emulation.set(cloud);
        const title = `Syncs of ${cloud.syncMs} ms, round trips of ${cloud.roundTripMs} ms`;
        say(title);
        rows.push({ cells: [`**${title}**`, ...sides.map(() => '')] });
        for (const load of LOADS) rows.push(...(await measure(sides, load, rounds)));
      }
      // A failed check must not take the figures of the other systems with it.
      say(renderTable(rows.map(({ cells }) => cells)));
      for (const { running } of sides) if (running.checkPlans) say(await running.checkPlans());
    });
  });
  const header = { cells: ['', ...stores.map(({ name }) => STORE_TITLES[name])] };
  if (rows.length > 0) reportRows(given.isJson ? rows : [header, ...rows], given.isJson);
});
