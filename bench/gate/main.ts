/**
 * Compares the throughput of two commits. The exit status is 1 if HEAD has less than 0.9 of BASE's,
 * and 3 if the measurements cannot tell.
 *
 * npm run bench -- gate BASE [HEAD] [--op put] [--slice 200] [--starts 4] [--max-starts 12]
 *
 * Both clusters run at once, and get the load in alternating slices of `--slice` milliseconds, so a
 * drift of the machine affects both alike. Two starts of one build still differ by chance, for
 * example in what V8 has optimised. The confidence interval therefore counts each start as one sample.
 */

import { parseArgs } from 'node:util';
import { runScript } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { withLoad } from '../load/measure.ts';
import { countOf, readRunOptions, RUN_FLAGS, type RunOptions } from '../load/options.ts';
import { omnikvOf } from '../omnikv/omnikv-system.ts';
import { driverUrlOf, omnikvAlone } from '../systems/systems.ts';
import { withSystem } from '../systems/use-system.ts';
import { builtCommit, commitOf } from '../../scripts/support/built-commit.ts';
import { measureSlices, orderOf, type Side } from './pairs.ts';
import { intervalOf, verdictOf, type Interval } from './verdict.ts';

const BOUND = 0.9;
/** Each slice follows this much load, in which the callers reach their full rate. */
const LEAD_IN_MS = 50;
const EXIT_STATUS = { passes: 0, fails: 1, undecided: 3 };

interface GateOptions {
  readonly base: string;
  readonly head: string;
  readonly run: RunOptions;
  readonly sliceMs: number;
  readonly starts: number;
  readonly maxStarts: number;
}

type Builds = Readonly<Record<Side, string>>;

function readOptions(): GateOptions {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      ...RUN_FLAGS,
      slice: { type: 'string', default: '200' },
      starts: { type: 'string', default: '4' },
      'max-starts': { type: 'string', default: '12' },
    },
  });
  const [base, head = 'HEAD', ...more] = positionals;
  if (base === undefined || more.length > 0) throw new Error('expected BASE [HEAD]');
  const starts = countOf('starts', values.starts);
  if (starts < 2) throw new Error(`--starts ${starts}: an interval needs at least 2`);
  const maxStarts = Math.max(starts, countOf('max-starts', values['max-starts']));
  const sliceMs = countOf('slice', values.slice);
  return { base, head, run: readRunOptions(values), sliceMs, starts, maxStarts };
}

function buildBoth(options: GateOptions): Builds {
  const [base, head] = [commitOf(options.base), commitOf(options.head)];
  say(`base ${base.slice(0, 12)}, head ${head.slice(0, 12)}: building unless cached`);
  return { base: builtCommit(base), head: builtCommit(head) };
}

/** Starts a cluster of a build, and a load process with the client of the same build. */
function withSide<R>(
  build: string,
  { run, sliceMs }: GateOptions,
  use: (measureSlice: () => Promise<number>) => Promise<R>,
): Promise<R> {
  const measured = { ...omnikvAlone, system: omnikvOf('omnikv', build) };
  return withSystem(measured, run.nodeCount, ({ address }) => {
    const options = { ...run, address, warmUpMs: LEAD_IN_MS, durationMs: sliceMs };
    return withLoad({ driverUrl: driverUrlOf(measured), options }, (runRound) =>
      use(async () => (await runRound()).result.opsPerSecond),
    );
  });
}

/** Starts both builds, and returns the ratio of head to base. The builds take turns to start first. */
function measureStart(builds: Builds, options: GateOptions, start: number): Promise<number> {
  const { run, sliceMs } = options;
  const [first, second] = orderOf(start);
  return withSide(builds[first], options, (ofFirst) =>
    withSide(builds[second], options, async (ofSecond) => {
      const rateOf =
        first === 'base' ? { base: ofFirst, head: ofSecond } : { base: ofSecond, head: ofFirst };
      await measureSlices(rateOf, Math.ceil(run.warmUpMs / (LEAD_IN_MS + sliceMs)));
      // An even number lets each side go first equally often.
      const { base, head } = await measureSlices(
        rateOf,
        2 * Math.ceil(run.durationMs / sliceMs / 2),
      );
      if (base === 0 || head === 0) throw new Error('no call ended within a slice: raise --slice');
      const rates = `base ${Math.round(base)}/s, head ${Math.round(head)}/s`;
      say(`start ${start + 1}: ${rates}: ${(head / base).toFixed(3)}`);
      return head / base;
    }),
  );
}

/** Adds starts until the interval decides, or `maxStarts` is reached. */
async function compareBuilds(builds: Builds, options: GateOptions): Promise<Interval> {
  const ratios: number[] = [];
  for (;;) {
    ratios.push(await measureStart(builds, options, ratios.length));
    if (ratios.length < options.starts) continue;
    const interval = intervalOf(ratios);
    if (verdictOf(interval, BOUND) !== 'undecided' || ratios.length >= options.maxStarts)
      return interval;
  }
}

async function gate(): Promise<void> {
  const options = readOptions();
  const interval = await compareBuilds(buildBoth(options), options);
  const { ratio, low, high } = interval;
  const verdict = verdictOf(interval, BOUND);
  process.stdout.write(
    `${options.head} / ${options.base}: ${ratio.toFixed(3)}, 95 % between ${low.toFixed(3)} and ` +
      `${high.toFixed(3)}: ${verdict} (bound ${BOUND})\n`,
  );
  if (verdict === 'undecided') say('Use an idle machine, or raise --max-starts.');
  process.exitCode = EXIT_STATUS[verdict];
}

await runScript('gate', gate, 2);
