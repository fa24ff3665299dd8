/**
 * Measures every figure of docs/benchmarks.md, and prints that page's table.
 *
 * npm run bench:table -- --repetitions 3 --duration 3
 */

import { availableParallelism, cpus } from 'node:os';
import { fileURLToPath } from 'node:url';
import { execa, execaNode } from 'execa';

import { readArguments } from './bench-options.js';
import { loadPuts, runScript } from './bench-run.js';
import {
  compare,
  format,
  formatRatio,
  withContestants,
  type Comparison,
  type Contestant,
  type Contestants,
  type Rounds,
} from './comparison.js';
import { compareCoordination } from './coordination/comparisons.js';
import type { Run } from './partitions/report.js';
import { median } from './report.js';

type Row = readonly [what: string, own: string, other: string, ratio: string];

interface Gap {
  readonly system: string;
  readonly signal: string;
  readonly gapMs: number;
}

const CUT_SECONDS = 10;
const PARTITIONS = {
  'quorum-loss': 'Only one follower of five nodes reaches a majority: next write',
  constrained: 'The same, and its log is behind: next write',
};

async function compareThroughput(
  { omnikv, etcd }: Contestants,
  rounds: Rounds,
): Promise<Comparison[]> {
  const loads = [
    ['Puts of 8 bytes, 256 callers', { concurrency: 256 }],
    ['Puts of 8 bytes, 1 caller', { concurrency: 1 }],
    ['Linearizable gets of 8 bytes, 256 callers', { concurrency: 256, operation: 'get' }],
    ['Puts of 1 KiB, 256 callers', { concurrency: 256, valueBytes: 1_024 }],
  ] as const;
  const comparisons: Comparison[] = [];
  for (const [what, load] of loads) {
    const on =
      ({ measured, running }: Contestant) =>
      async (): Promise<number> => {
        const options = {
          ...load,
          keyCount: 1_000,
          durationMs: rounds.durationMs,
          warmUpMs: 2_000,
        };
        return (await loadPuts(measured, running, options)).opsPerSecond;
      };
    comparisons.push(await compare(what, '/s', 'etcd', [on(omnikv), on(etcd)], rounds));
  }
  return comparisons;
}

/** Runs another benchmark. Its exit status only says whether its own targets hold. */
async function figuresOf<T>(script: string, args: string): Promise<T> {
  const path = fileURLToPath(new URL(script, import.meta.url));
  const { stdout } = await execaNode(path, [...args.split(' '), '--json'], {
    reject: false,
    stderr: 'inherit',
  });
  return (JSON.parse(stdout) as { figures: T }).figures;
}

async function failoverRows(count: number): Promise<Row[]> {
  const gaps = await figuresOf<readonly Gap[]>(
    './failover.js',
    `--repetitions ${count} --pauses 1`,
  );
  const medianMs = (name: string): number =>
    median(
      gaps
        .filter(({ system, signal }) => system === name && signal === 'SIGKILL')
        .map(({ gapMs }) => gapMs),
    );
  const [own, etcd, tuned] = [medianMs('omnikv'), medianMs('etcd'), medianMs('etcd-tuned')];
  const other = `etcd: ${format(etcd, 'ms')}; tuned: ${format(tuned, 'ms')}`;
  return [['The leader is killed: next write', format(own, 'ms'), other, '']];
}

async function partitionRows(): Promise<Row[]> {
  const scenarios = Object.keys(PARTITIONS).join(',');
  const args = `--vs etcd --scenario ${scenarios} --cut ${CUT_SECONDS} --after 1`;
  const runs = await figuresOf<readonly Run[]>('./partitions/main.js', args);
  return Object.entries(PARTITIONS).map(([scenario, what]) => {
    const firstWriteOf = (system: string): string => {
      const { firstNewWriteMs } = runs.find(
        (run) => run.scenario === scenario && run.system === system,
      )!;
      return firstNewWriteMs === undefined
        ? `none in ${CUT_SECONDS} s`
        : format(firstNewWriteMs, 'ms');
    };
    return [what, firstWriteOf('omnikv'), `etcd: ${firstWriteOf('etcd')}`, ''];
  });
}

function rowOf({ what, unit, against, own, other, ratio }: Comparison): Row {
  return [what, format(own, unit), `${against}: ${format(other, unit)}`, formatRatio(ratio)];
}

async function describeSetup(): Promise<string> {
  const commit = (await execa('git', ['rev-parse', '--short', 'HEAD'])).stdout;
  const etcd = /[\d.]+/.exec((await execa('etcd', ['--version'])).stdout)?.[0] ?? '';
  const cores = `${availableParallelism()} cores (${cpus()[0]?.model ?? 'unknown'})`;
  return `Commit ${commit}, Node ${process.versions.node}, etcd ${etcd}, ${cores}.`;
}

await runScript('bench:table', async () => {
  const given = readArguments({ repetitions: '3', duration: '3' });
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const comparisons = await withContestants(async (contestants) => {
    // The large values of the throughput loads come last, because they enlarge etcd's database.
    const coordination = await compareCoordination(contestants, rounds);
    return [...(await compareThroughput(contestants, rounds)), ...coordination];
  });
  const rows = [
    ...comparisons.map(rowOf),
    ...(await failoverRows(rounds.count)),
    ...(await partitionRows()),
  ];
  const table = [['', 'omnikv', 'Compared with', 'Ratio'], Array<string>(4).fill('---'), ...rows];
  const lines = table.map((row) => `| ${row.join(' | ')} |`);
  process.stdout.write(`${await describeSetup()}\n\n${lines.join('\n')}\n`);
});
