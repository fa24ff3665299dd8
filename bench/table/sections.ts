/**
 * The sections of the results in docs/reference/benchmarks.md. Each runs a benchmark as a process of its own,
 * so that one which fails or hangs does not affect the others.
 */

import { fileURLToPath } from 'node:url';
import { execaNode } from 'execa';

import { STORE_TITLES } from '../cloud/titles.ts';
import { format, type Comparison } from '../harness/comparison.ts';
import type { Run } from '../partitions/report.ts';
import { median } from '../harness/figures.ts';
import { rowOf, type Row } from '../harness/rows.ts';
import { interruption } from '../harness/script.ts';

export interface Settings {
  readonly repetitions: number;
  readonly durationSeconds: number;
}

export interface Section {
  /** The name for `--only`, and in the page's markers. */
  readonly name: string;
  readonly title: string;
  /** The headings of the columns after the first, if they are not those of a comparison. */
  readonly columns?: readonly string[];
  /**
   * Matches the rows whose baseline an earlier row has measured already. The machine's speed drifts,
   * so a second figure for the same load would contradict the first. These rows give only their ratio.
   */
  readonly repeatedLoads?: RegExp;
  measure(settings: Settings): Promise<readonly Row[]>;
}

interface Gap {
  readonly system: string;
  readonly signal: string;
  readonly gapMs: number;
}

interface StartTimes {
  readonly node: readonly number[];
  readonly commands: { readonly get: readonly number[] };
}

/** A benchmark that runs for longer is interrupted, and then has `CLEANUP_MS` to stop its nodes. */
const TIMEOUT_MS = 1_200_000;
const CLEANUP_MS = 20_000;
const CUT_SECONDS = 8;
const FAILURES = {
  SIGKILL: 'The leader is killed, and its sockets close: next write',
  SIGSTOP: 'The leader goes silent: next write',
};
/** etcd draws its election timeout at random, so each repetition times several failures. */
const FAILURES_PER_REPETITION = 3;
/** A start takes milliseconds and varies widely, so each repetition times several. */
const STARTS_PER_REPETITION = 7;
/** A cost of a few percent shows only in many pairs of rounds. */
const PAIRS_PER_REPETITION = 4;

export const SECTIONS: readonly Section[] = [
  { name: 'throughput', title: 'Puts and gets', measure: comparisonsOf('throughput/main.ts') },
  {
    name: 'coordination',
    title: 'Transactions, locks and watches',
    measure: comparisonsOf('coordination/main.ts', () => '--vs etcd'),
  },
  { name: 'tls', title: 'TLS', measure: comparisonsOf('hosts/main.ts', () => '--vs etcd --cut 0') },
  { name: 'failover', title: 'Failover', measure: failoverRows },
  { name: 'partitions', title: 'Partial partitions', measure: partitionRows },
  // One repetition takes four minutes.
  { name: 'sick', title: 'Sick nodes', measure: () => figuresOf('sick/main.ts', '--duration 20') },
  {
    name: 'overhead',
    title: 'The cost of TTLs and idle watches',
    repeatedLoads: /^Puts/,
    measure: comparisonsOf('coordination/main.ts', () => '--vs puts'),
  },
  {
    name: 'redis',
    title: 'The Redis gateway',
    measure: comparisonsOf('redis/main.ts'),
  },
  // One repetition takes seven minutes.
  {
    name: 'steady',
    title: 'Jobs at ordinary rates',
    measure: () => figuresOf('steady/main.ts', '--rates 20,200'),
  },
  {
    name: 'latency',
    title: "One caller's latency",
    measure: ({ repetitions, durationSeconds }) =>
      figuresOf('latency/main.ts', `--repetitions ${repetitions} --duration ${durationSeconds}`),
  },
  {
    name: 'replicated',
    title: 'Jobs against a replicated Redis',
    repeatedLoads: /jobs/,
    measure: comparisonsOf('redis/main.ts', () => '--vs replicated'),
  },
  {
    name: 'cloud',
    title: 'Jobs on cloud disks and a network',
    columns: Object.values(STORE_TITLES),
    measure: ({ repetitions, durationSeconds }) =>
      figuresOf('cloud/main.ts', `--repetitions ${repetitions} --duration ${durationSeconds}`),
  },
  {
    name: 'tools',
    title: 'Archive, import and dashboard',
    repeatedLoads: /^BullMQ jobs/,
    measure: async ({ repetitions, durationSeconds }) => [
      ...(await figuresOf<Row[]>(
        'archive/main.ts',
        `--pairs ${PAIRS_PER_REPETITION * repetitions}`,
      )),
      ...(await figuresOf<Row[]>('import/main.ts', `--repetitions ${repetitions}`)),
      ...(await figuresOf<Row[]>(
        'dashboard/main.ts',
        `--pairs ${PAIRS_PER_REPETITION * repetitions} --seconds ${durationSeconds}`,
      )),
    ],
  },
  {
    name: 'undo',
    title: 'Undo from an archive',
    measure: () => figuresOf('undo/main.ts', '--keys 300000'),
  },
  {
    name: 'sessions',
    title: 'A store of sessions',
    measure: () => figuresOf('sessions/main.ts', '--keys 200000'),
  },
  {
    name: 'hosts',
    title: 'Several hosts',
    repeatedLoads: /^Puts/,
    measure: comparisonsOf('hosts/main.ts', () => '--vs unix'),
  },
  {
    name: 'slow-link',
    title: 'A narrow link',
    measure: () => figuresOf('slow-link/main.ts', '--only set,join,archive,snapshot'),
  },
  {
    name: 'skeleton',
    title: 'The cost of consensus',
    repeatedLoads: /^Puts/,
    measure: comparisonsOf(
      'throughput/main.ts',
      () => '--vs skeleton --only puts,one-caller,large-puts',
    ),
  },
  {
    name: 'sizing',
    title: 'Memory, restarts and snapshots',
    repeatedLoads: /^Puts/,
    measure: async ({ repetitions }) => [
      ...(await figuresOf<Row[]>('sizing/main.ts', `--repetitions ${repetitions}`)),
      ...(await figuresOf<Row[]>('large-store/main.ts', '--keys 3000000')),
    ],
  },
  {
    name: 'machine',
    title: 'Your own state machine',
    repeatedLoads: /on a follower$/,
    measure: comparisonsOf('machine/main.ts'),
  },
  { name: 'core', title: 'The log library', measure: coreRows },
  { name: 'start', title: 'The command line', measure: startRows },
  {
    name: 'dev',
    title: 'A server for development',
    columns: ['`omnikv dev`', '`omnikv run --init`', '`redis-server`'],
    measure: ({ repetitions }) => figuresOf('dev/main.ts', `--repetitions ${repetitions}`),
  },
];

/** Returns a benchmark's figures. An exit status of 1 with output only means that it missed a goal. */
async function figuresOf<T>(script: string, args: string): Promise<T> {
  const path = fileURLToPath(new URL(`../${script}`, import.meta.url));
  const { stdout, timedOut } = await execaNode(path, [...args.trim().split(' '), '--json'], {
    reject: false,
    stderr: 'inherit',
    ipc: false,
    timeout: TIMEOUT_MS,
    cancelSignal: interruption,
    killSignal: 'SIGINT',
    forceKillAfterDelay: CLEANUP_MS,
  });
  if (stdout === '') throw new Error(`${script} ${timedOut ? 'timed out' : 'printed no result'}`);
  return (JSON.parse(stdout) as { readonly figures: T }).figures;
}

/** Measures with a script that takes the usual options, and whose figures are comparisons. */
function comparisonsOf(
  script: string,
  moreArgs: (settings: Settings) => string = () => '',
): Section['measure'] {
  return async (settings) => {
    const { repetitions, durationSeconds } = settings;
    const args = `--repetitions ${repetitions} --duration ${durationSeconds} ${moreArgs(settings)}`;
    return (await figuresOf<Comparison[]>(script, args)).map(rowOf);
  };
}

async function failoverRows({ repetitions }: Settings): Promise<Row[]> {
  const count = FAILURES_PER_REPETITION * repetitions;
  const gaps = await figuresOf<Gap[]>(
    'failover/main.ts',
    `--repetitions ${count} --pauses ${count}`,
  );
  return Object.entries(FAILURES).map(([failure, what]) => {
    const medianOf = (name: string): string => {
      const own = gaps.filter(({ system, signal }) => system === name && signal === failure);
      if (own.length === 0) throw new Error(`${name} was not measured`);
      return format(median(own.map(({ gapMs }) => gapMs)), 'ms');
    };
    const other = `etcd: ${medianOf('etcd')}; tuned: ${medianOf('etcd-tuned')}`;
    return { cells: [what, medianOf('omnikv'), other, ''] };
  });
}

async function partitionRows({ repetitions }: Settings): Promise<Row[]> {
  const args = `--vs etcd --repetitions ${repetitions} --cut ${CUT_SECONDS} --after 1`;
  const runs = await figuresOf<Run[]>('partitions/main.ts', args);
  const row = (scenario: string, what: string, describe: (own: readonly Run[]) => string): Row => {
    const cellOf = (system: string): string => {
      const own = runs.filter((run) => run.scenario === scenario && run.system === system);
      if (own.length === 0) throw new Error(`${system} was not measured`);
      return describe(own);
    };
    return { cells: [what, cellOf('omnikv'), `etcd: ${cellOf('etcd')}`, ''] };
  };
  return [
    row(
      'quorum-loss',
      'Quorum loss: only one follower of five nodes reaches a majority; next write',
      nextWriteOf,
    ),
    row(
      'constrained',
      "Constrained: the same, and that follower's log is behind; next write",
      nextWriteOf,
    ),
    row(
      'chained',
      'Chained: one follower of three nodes loses its link to the leader; time in which it serves writes',
      availabilityOf,
    ),
  ];
}

function nextWriteOf(runs: readonly Run[]): string {
  const delayMs = median(runs.map(({ firstNewWriteMs }) => firstNewWriteMs ?? Infinity));
  if (delayMs === Infinity) return `none in ${CUT_SECONDS} s`;
  const timeouts = delayMs / runs[0]!.electionTimeoutMs;
  return `${format(delayMs, 'ms')} (${timeouts.toFixed(1)} election timeouts)`;
}

function availabilityOf(runs: readonly Run[]): string {
  const share = median(runs.map(({ availability, roles }) => availability[roles.far] ?? 0));
  return `${(100 * share).toFixed(0)} %`;
}

async function coreRows({ repetitions }: Settings): Promise<Row[]> {
  return (await figuresOf<Comparison[]>('core/main.ts', `--pairs ${repetitions}`)).map(rowOf);
}

async function startRows({ repetitions }: Settings): Promise<Row[]> {
  const args = `--only get --repetitions ${STARTS_PER_REPETITION * repetitions} --starts 0`;
  const { node, commands } = await figuresOf<StartTimes>('start/main.ts', args);
  return [
    rowOf({
      what: '`omnikv get` as a process',
      unit: 'ms',
      against: '`node -e 0`',
      own: median(commands.get),
      other: median(node),
      goal: { atMost: 1.8 },
    }),
  ];
}
