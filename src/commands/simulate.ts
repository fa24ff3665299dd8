/**
 * omnikv simulate: runs whole clusters, each in one thread, under faults derived from a seed.
 *
 * The same seed and flags replay a run bit for bit.
 */

import { availableParallelism } from 'node:os';
import { boolean } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { omnikv } from '../core/base/advice/index.ts';
import { BaseCommand } from '../cli/base/base-command.ts';
import { durationFlag, indexFlag } from '../cli/base/flags.ts';
import {
  describeProgress,
  describeRun,
  describeTally,
  tallyToJson,
} from '../lab/cli/render-simulation.ts';
import { drawSeed, featuresFlag, formatSeed, seedFlag } from '../lab/cli/seeds.ts';
import { describeViolation, SimulationTally } from '../lab/cli/simulation-tally.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { OmnikvError } from '../core/base/errors.ts';
import type { Feature } from '../lab/simulator/index.ts';

const MAX_NODES = 7;
const MAX_SEEDS = 100_000_000;
const MAX_WORKERS = 64;
/** The intervals between progress updates, with and without a terminal. */
const TERMINAL_MS = 100;
const PLAIN_MS = 10_000;

type SimulateFlags = InferredFlags<typeof Simulate.flags>;

export default class Simulate extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'Run whole clusters with faults in virtual time, from a seed.';
  static override description =
    'Each seed determines a cluster, its clients and its faults: crashes, power cuts, bad disks, ' +
    'partitions and pauses. Every rule is checked after every event. The same seed and flags ' +
    'give the same run, bit for bit. If a rule is broken, the exit status is 1, and the command ' +
    'that repeats the run is printed.';
  static override examples = [
    '<%= config.bin %> simulate --seed 1 --nodes 5',
    '<%= config.bin %> simulate --seed 0x2a --for 1s --trace',
    '<%= config.bin %> simulate --seeds 4 --first 100 --json',
    '<%= config.bin %> simulate --seed 3 --features gateways,old-log --for 1s',
  ];
  static override flags = {
    seed: seedFlag({ name: 'seed', description: 'the seed of a single run (default: random)' }),
    seeds: indexFlag({ description: 'run this many seeds in parallel, until one fails' }),
    first: seedFlag({ name: 'first', description: 'the first seed of --seeds (1)' }),
    nodes: indexFlag({ description: `nodes of the cluster, 1 to ${MAX_NODES} (random)` }),
    features: featuresFlag(),
    for: durationFlag({ description: 'simulated time under faults (6s)' }),
    trace: boolean({ description: 'print what happens, with a legend' }),
    workers: indexFlag({ description: 'threads (one per core)' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Simulate);
    checkFlags(flags);
    if (flags.seeds === undefined) await this.#runOne(flags);
    else await this.#runMany(flags, flags.seeds);
  }

  async #runOne(flags: SimulateFlags): Promise<void> {
    const [{ LEGEND }, { simulateSeed }] = await Promise.all([
      import('../lab/simulator/index.ts'),
      import('../lab/gateway-simulator/simulate-seed.ts'),
    ]);
    const seed = flags.seed ?? drawSeed();
    // The run blocks the event loop, so Ctrl-C needs its default action to stop it.
    process.removeAllListeners('SIGINT');
    const onTrace = (line: string): void => {
      this.output.line(line);
      this.output.streamItem({ trace: line });
    };
    if (flags.trace) LEGEND.forEach((line) => this.output.line(line));
    const report = await simulateSeed({
      seed,
      features: featuresOf(flags),
      nodeCount: flags.nodes,
      safetyMs: flags.for,
      onTrace: flags.trace ? onTrace : undefined,
    });
    this.#show(describeRun(report));
    const what = describeViolation(report);
    if (what === undefined) this.output.line('passed');
    this.conclude({ ...report }, what === undefined ? undefined : violated(seed, what, flags));
  }

  async #runMany(flags: SimulateFlags, seedCount: number): Promise<void> {
    const [{ MARKS }, { runSeeds }] = await Promise.all([
      import('../lab/simulator/index.ts'),
      import('../lab/cli/simulation-pool.ts'),
    ]);
    const tally = new SimulationTally(MARKS);
    const startedMs = performance.now();
    const elapsed = () => ({ elapsedMs: performance.now() - startedMs });
    const everyMs = this.output.isStderrTerminal ? TERMINAL_MS : PLAIN_MS;
    this.interruption.begin();
    await this.step(`simulating ${seedCount} seeds`, async (tell) => {
      let shownMs = startedMs;
      await runSeeds({
        jobs: jobsOf(flags, seedCount),
        workerCount: Math.min(flags.workers ?? availableParallelism(), seedCount),
        signal: this.interruption.signal,
        onResult: (seed, result) => {
          tally.add(seed, result);
          if (performance.now() - shownMs >= everyMs) {
            shownMs = performance.now();
            tell(describeProgress(tally, seedCount, elapsed()));
          }
          return tally.failures.length === 0;
        },
      });
    });
    this.interruption.end();
    this.#report(tally, flags, elapsed());
  }

  #report(tally: SimulationTally, flags: SimulateFlags, elapsed: { elapsedMs: number }): void {
    this.#show(describeTally(tally, elapsed));
    const [failure] = tally.failures;
    const message = `simulate was interrupted after ${tally.seedCount} seeds`;
    const interrupted = this.interruption.error(message, ['--first SEED begins elsewhere']);
    const error = failure && violated(failure.seed, failure.what, flags);
    this.conclude(tallyToJson(tally, elapsed), error ?? interrupted);
  }

  #show([summary = '', ...figures]: readonly string[]): void {
    this.output.prose(summary);
    // Indent the continuation of a long list to its own column.
    for (const line of figures) this.output.prose(line, ' '.repeat(12));
  }
}

function featuresOf({ features }: SimulateFlags): readonly Feature[] | undefined {
  return features?.filter((feature) => feature !== 'none');
}

function* jobsOf(flags: SimulateFlags, seedCount: number) {
  const { first = 1n } = flags;
  for (let offset = 0n; offset < BigInt(seedCount); offset += 1n) {
    const seed = BigInt.asUintN(64, first + offset);
    yield { seed, features: featuresOf(flags), nodeCount: flags.nodes, safetyMs: flags.for };
  }
}

function violated(seed: bigint, what: string, flags: SimulateFlags): OmnikvError {
  const nodes = flags.nodes === undefined ? [] : ['--nodes', flags.nodes];
  const features = flags.features === undefined ? [] : ['--features', flags.features.join()];
  const time = flags.for === undefined ? [] : ['--for', `${flags.for}ms`];
  const replay = omnikv`simulate --seed ${formatSeed(seed)} ${features} ${nodes} ${time}`;
  return new OmnikvError('OMNIKV_INVARIANT_VIOLATED', `seed ${formatSeed(seed)}: ${what}`, {
    suggestions: [replay, omnikv`${replay.words} --trace`],
  });
}

function checkFlags(flags: SimulateFlags): void {
  const isMany = flags.seeds !== undefined;
  if (isMany && (flags.seed !== undefined || flags.trace)) {
    throw usageError('simulate', '--seeds goes with neither --seed nor --trace');
  }
  if (!isMany && (flags.first !== undefined || flags.workers !== undefined)) {
    throw usageError('simulate', '--first and --workers go with --seeds');
  }
  if (flags.features?.includes('distant-host') === true && flags.features.length > 1) {
    throw usageError('simulate', 'the feature distant-host goes with no other one');
  }
  checkCount('nodes', flags.nodes, MAX_NODES);
  checkCount('seeds', flags.seeds, MAX_SEEDS);
  checkCount('workers', flags.workers, MAX_WORKERS);
}

function checkCount(name: string, value: number | undefined, max: number): void {
  if (value === undefined || (value >= 1 && value <= max)) return;
  throw usageError('simulate', `--${name} ${value}: expected a number from 1 to ${max}`);
}
