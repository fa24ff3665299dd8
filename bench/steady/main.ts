/**
 * BullMQ jobs at the fixed rates that applications have, from the first second of new servers on.
 *
 * npm run bench -- steady --rates 20,200 --duration 90 --repetitions 1
 *
 * `--vs COMMIT` compares with another build of omnikv instead of one Redis that syncs every write.
 */

import { readArguments } from '../harness/arguments.ts';
import { summaryOf } from '../harness/comparison.ts';
import { median } from '../harness/figures.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { connectToRedis, withJobs, type PacedFigures } from '../redis/jobs.ts';
import { peerNamed, startOmnikv, type Peer } from '../redis/servers.ts';

const WINDOW_SECONDS = 10;
/** The windows that count as the start, in which V8 still compiles most of the request path. */
const FIRST_WINDOWS = 3;

interface Run {
  readonly windows: readonly PacedFigures[];
  /** The window after a change of leader. Redis has none, and simply goes on. */
  readonly afterMove: PacedFigures;
}

const later = ({ windows }: Run, key: keyof PacedFigures): number[] =>
  windows.slice(FIRST_WINDOWS).map((window) => window[key]);

const FIGURES: Readonly<Record<string, (run: Run) => number>> = {
  'CPU time for each job in the first 10 s': ({ windows }) => windows[0]!.cpuMs,
  'CPU time for each job later': (run) => median(later(run, 'cpuMs')),
  'p99 in the first 10 s': ({ windows }) => windows[0]!.completedP99Ms,
  'p99 in the median of the later 10 s': (run) => median(later(run, 'completedP99Ms')),
  'p99 in the worst of the later 10 s': (run) => Math.max(...later(run, 'completedP99Ms')),
  'p99 in the first 10 s of a new leader': ({ afterMove }) => afterMove.completedP99Ms,
};

function measure({ name, start }: Peer, rate: number, windowCount: number): Promise<Run> {
  return withStarted(start, (servers) =>
    withJobs(connectToRedis(servers), async (jobs) => {
      const nextWindow = async (): Promise<PacedFigures> => {
        const window = await jobs.pacedOn(servers, rate, WINDOW_SECONDS * 1_000);
        const { completedP99Ms: p99, cpuMs } = window;
        say(`${name}, ${rate} jobs/s: p99 ${p99.toFixed(1)} ms, CPU ${cpuMs.toFixed(2)} ms`);
        return window;
      };
      const windows: PacedFigures[] = [];
      while (windows.length < windowCount) windows.push(await nextWindow());
      await servers.moveLeader?.();
      return { windows, afterMove: await nextWindow() };
    }),
  );
}

await runScript('steady', async () => {
  const given = readArguments({ rates: '20,200', duration: '90', repetitions: '1', vs: 'redis' });
  const windowCount = Math.floor(given.count('duration') / WINDOW_SECONDS);
  if (windowCount <= FIRST_WINDOWS)
    throw new Error(`--duration must be at least ${(FIRST_WINDOWS + 1) * WINDOW_SECONDS}`);
  const own: Peer = { name: 'omnikv', start: (directory) => startOmnikv(directory) };
  const other = peerNamed(given.list('vs')[0] ?? 'redis');
  const rows: Row[] = [];
  for (const rate of given.list('rates').map(Number)) {
    const [owns, others]: [Run[], Run[]] = [[], []];
    while (owns.length < given.count('repetitions')) {
      owns.push(await measure(own, rate, windowCount));
      others.push(await measure(other, rate, windowCount));
    }
    for (const [title, figureOf] of Object.entries(FIGURES)) {
      const summary = summaryOf(owns.map(figureOf), others.map(figureOf));
      const what = `${rate} jobs/s: ${title}`;
      rows.push(rowOf({ what, unit: 'ms', against: other.name, goal: undefined, ...summary }));
    }
  }
  reportRows(rows, given.isJson);
});
