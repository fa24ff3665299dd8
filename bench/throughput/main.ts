/**
 * Puts and gets against etcd or the skeleton, on two clusters that keep running.
 *
 * npm run bench -- throughput --vs skeleton --only one-caller --repetitions 3 --duration 2
 */

import { readArguments } from '../harness/arguments.ts';
import { loadPuts } from '../systems/use-system.ts';
import { runScript } from '../harness/script.ts';
import {
  compare,
  targetOf,
  withContestants,
  type Comparison,
  type Contestant,
  type Rounds,
} from '../harness/comparison.ts';
import { reportTargets } from '../harness/targets.ts';

/** Each round starts a new load process, whose code V8 must compile. */
const CLIENT_WARM_UP_MS = 2_000;

interface LoadRow {
  /** The name for `--only`. */
  readonly name: string;
  readonly what: string;
  readonly load: { concurrency: number; operation?: 'get'; valueBytes?: number };
  /** The goals, as multiples of another system's rate. */
  readonly atLeast: Readonly<Partial<Record<string, number>>>;
}

const ROWS: readonly LoadRow[] = [
  {
    name: 'puts',
    what: 'Puts of 8 bytes, 256 callers',
    load: { concurrency: 256 },
    atLeast: { etcd: 12, skeleton: 0.85 },
  },
  {
    name: 'one-caller',
    what: 'Puts of 8 bytes, 1 caller',
    load: { concurrency: 1 },
    atLeast: { skeleton: 0.8 },
  },
  {
    name: 'gets',
    what: 'Linearizable gets of 8 bytes, 256 callers',
    load: { concurrency: 256, operation: 'get' },
    atLeast: {},
  },
  {
    name: 'large-puts',
    what: 'Puts of 1 KiB, 256 callers',
    load: { concurrency: 256, valueBytes: 1_024 },
    atLeast: { etcd: 6, skeleton: 0.7 },
  },
];

function rateOn({ measured, running }: Contestant, { load }: LoadRow, { durationMs }: Rounds) {
  const options = { ...load, keyCount: 1_000, durationMs, warmUpMs: CLIENT_WARM_UP_MS };
  return async () => (await loadPuts(measured, running, options)).opsPerSecond;
}

await runScript('throughput', async () => {
  const given = readArguments({
    vs: 'etcd',
    only: ROWS.map(({ name }) => name).join(','),
    repetitions: '3',
    duration: '2',
  });
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const rows = ROWS.filter(({ name }) => given.subset('only').includes(name));
  const figures: Comparison[] = [];
  for (const against of given.list('vs')) {
    await withContestants(against, async ({ own, other }) => {
      for (const row of rows) {
        const sides = [rateOn(own, row, rounds), rateOn(other, row, rounds)] as const;
        const atLeast = row.atLeast[against];
        const goal = atLeast === undefined ? undefined : { atLeast };
        figures.push(await compare(row.what, '/s', against, sides, rounds, goal));
      }
    });
  }
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
