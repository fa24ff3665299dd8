/**
 * Compares the throughput of two commits. The exit status is 1 if HEAD has less than 0.9 of BASE's.
 *
 * npm run bench:gate -- BASE [HEAD] [--op put] [--concurrency 256] [--pairs 9] [--max-pairs 15]
 *
 * A trial starts a cluster and a load process of each commit, warms both up, and measures three
 * pairs. Processes differ by chance, for example in what V8 has optimised, so the pairs of a trial
 * are not independent. The confidence interval therefore counts each trial as one sample.
 */

import { parseArgs } from 'node:util';
import { runScript } from '../harness/script.js';
import { say } from '../harness/targets.js';
import { withLoad } from '../load/measure.js';
import { countOf, readRunOptions, RUN_FLAGS, type RunOptions } from '../load/options.js';
import { omnikvOf } from '../omnikv/omnikv-system.js';
import { driverUrlOf, omnikvAlone } from '../systems/systems.js';
import { withSystem } from '../systems/use-system.js';
import { builtCommit, commitOf } from './builds.js';
import { meanRatioOf, measurePair, orderOf, type Rates, type Side } from './pairs.js';
import { intervalOf, lastVerdictOf, verdictOf, type Interval } from './verdict.js';

/** A run of a few minutes cannot detect a loss of less than a tenth. */
const BOUND = 0.9;
const PAIRS_PER_TRIAL = 3;
/** A side that was idle runs for this long before it is measured. */
const LEAD_IN_MS = 500;

interface GateOptions {
  readonly base: string;
  readonly head: string;
  readonly run: RunOptions;
  readonly pairs: number;
  readonly maxPairs: number;
}

type Builds = Readonly<Record<Side, string>>;

function readOptions(): GateOptions {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      ...RUN_FLAGS,
      duration: { type: 'string', default: '3' },
      pairs: { type: 'string', default: '9' },
      'max-pairs': { type: 'string', default: '15' },
    },
  });
  const [base, head = 'HEAD', ...more] = positionals;
  if (base === undefined || more.length > 0) throw new Error('expected BASE [HEAD]');
  const pairs = Math.max(2 * PAIRS_PER_TRIAL, countOf('pairs', values.pairs));
  const maxPairs = Math.max(pairs, countOf('max-pairs', values['max-pairs']));
  return { base, head, run: readRunOptions(values), pairs, maxPairs };
}

function buildBoth(options: GateOptions): Builds {
  const [base, head] = [commitOf(options.base), commitOf(options.head)];
  say(`base ${base.slice(0, 12)}, head ${head.slice(0, 12)}: building unless cached`);
  return { base: builtCommit(base), head: builtCommit(head) };
}

/** Starts a cluster of a build, and a load process with the client of the same build. */
function withSide<R>(
  build: string,
  run: RunOptions,
  use: (measureRate: () => Promise<number>) => Promise<R>,
): Promise<R> {
  const measured = { ...omnikvAlone, system: omnikvOf('omnikv', build) };
  return withSystem(measured, run.nodeCount, ({ address }) => {
    const options = { ...run, address, warmUpMs: LEAD_IN_MS };
    return withLoad({ driverUrl: driverUrlOf(measured), options }, (runRound) =>
      use(async () => (await runRound()).result.opsPerSecond),
    );
  });
}

/** Returns the trial's ratio of head to base. */
function runTrial(builds: Builds, run: RunOptions, trial: number): Promise<number> {
  const [first, second] = orderOf(trial);
  const warmUpPairs = Math.ceil(run.warmUpMs / (LEAD_IN_MS + run.durationMs));
  return withSide(builds[first], run, (ofFirst) =>
    withSide(builds[second], run, async (ofSecond) => {
      const rateOf =
        first === 'base' ? { base: ofFirst, head: ofSecond } : { base: ofSecond, head: ofFirst };
      const pairs: Rates[] = [];
      for (let turn = 0; pairs.length < PAIRS_PER_TRIAL; turn++) {
        const { base, head } = await measurePair(rateOf, trial + turn);
        if (turn < warmUpPairs) continue;
        const number = trial * PAIRS_PER_TRIAL + pairs.push({ base, head });
        const rates = `base ${Math.round(base)}/s, head ${Math.round(head)}/s`;
        say(`pair ${number}: ${rates}: ${(head / base).toFixed(2)}`);
      }
      return meanRatioOf(pairs);
    }),
  );
}

/** Adds trials until the interval decides, or the pairs are used up. */
async function compareBuilds(builds: Builds, options: GateOptions): Promise<Interval> {
  const ratios: number[] = [];
  for (;;) {
    ratios.push(await runTrial(builds, options.run, ratios.length));
    const pairCount = ratios.length * PAIRS_PER_TRIAL;
    if (pairCount < options.pairs) continue;
    const interval = intervalOf(ratios);
    if (verdictOf(interval, BOUND) !== 'undecided' || pairCount >= options.maxPairs)
      return interval;
  }
}

async function gate(): Promise<void> {
  const options = readOptions();
  const interval = await compareBuilds(buildBoth(options), options);
  const { ratio, low, high } = interval;
  const verdict = lastVerdictOf(interval, BOUND);
  const basis = verdictOf(interval, BOUND) === 'undecided' ? ' by the mean alone' : '';
  process.stdout.write(
    `${options.head} / ${options.base}: ${ratio.toFixed(3)}, 95 % between ${low.toFixed(3)} and ` +
      `${high.toFixed(3)}: ${verdict}${basis} (bound ${BOUND})\n`,
  );
  if (verdict === 'fails') process.exitCode = 1;
}

await runScript('bench:gate', gate, 2);
