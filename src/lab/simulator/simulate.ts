/**
 * Runs the simulation for one seed: a safety phase with faults, a liveness phase in which the
 * repaired cluster must make progress, and the final checks.
 *
 * The run is synchronous and deterministic. The same options give an identical report in any
 * process, provided that a user's `workload` is deterministic too.
 */

import { checkHistory } from '../checker/index.ts';
import { ArchiveRun } from './archive/archive-run.ts';
import { drawFeatures, FEATURES, MACHINE_FEATURES, type Feature } from './base/features.ts';
import { drawPlan, type RunPlan } from './base/plan.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';
import {
  checkFetches,
  repairMachines,
  requireConvergence,
  requireExpiry,
  requireNewMember,
  requireProgress,
  requireSettledMembers,
} from './liveness.ts';
import { FlushFollower } from './flush-follower.ts';
import { followLog } from './log-follower.ts';
import { Narrowings } from './narrowing.ts';
import { Nemesis } from './nemesis.ts';
import { startFromOldLog } from './old-log.ts';
import { Outages } from './outages.ts';
import { PreferredLeaderPhase } from './preferred-leader.ts';
import { restoreCopies } from './copies/restore-copies.ts';
import { requireSlowProgress } from './slow-disks.ts';
import { SlowLinks } from './slow-links.ts';
import { Prng } from './base/prng.ts';
import { formatSeed } from './base/seed.ts';
import type { Mark } from './base/marks.ts';
import type { Workload } from './base/workload.ts';
import { World } from './world.ts';

export interface SimulationOptions {
  readonly seed: bigint;
  /** The run has exactly these features. Default: drawn from the seed. */
  readonly features?: readonly Feature[] | undefined;
  /** The number of nodes, from 1 to 7. Default: drawn from the seed. */
  readonly nodeCount?: number | undefined;
  /** The length of the safety phase in simulated milliseconds. Default: 6,000. */
  readonly safetyMs?: number | undefined;
  /** Default: the key-value store. */
  readonly workload?: Workload | undefined;
  readonly onTrace?: ((line: string) => void) | undefined;
  /** In a run with narrowing, lets the other half narrow too, which no protocol can survive. */
  readonly narrowsBothHalves?: boolean | undefined;
}

export interface SimulationReport {
  /** The seed, as 0x and 16 hex digits. */
  readonly seed: string;
  readonly nodeCount: number;
  readonly features: readonly Feature[];
  /** The hash of all events in the run, as 16 hex digits. */
  readonly hash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly faults: readonly string[];
  readonly marks: Readonly<Partial<Record<Mark, number>>>;
  readonly operations: {
    readonly ok: number;
    readonly failed: number;
    readonly unknown: number;
  };
  readonly verdict: SimulationVerdict;
}

export type SimulationVerdict =
  | { readonly kind: 'passed' }
  | {
      readonly kind: 'violated';
      /** The guarantee that was broken. */
      readonly name: string;
      readonly message: string;
      readonly atMs: number;
    };

const COORDINATING_CLIENTS = [4, 5];
const REDIS_CLIENTS = [6, 7];
const READER_CLIENT = 20;
const MIN_ROLLOUT_GAP_MS = 300;
const MAX_ROLLOUT_GAP_MS = 900;
const DEFAULT_SAFETY_MS = 6_000;
/** The checker's step limit, which is far more than the history of a run needs. */
const MAX_CHECK_STEPS = 5_000_000;

/** A run whose nodes, clients and faults have been started. */
export interface StartedRun {
  readonly world: World;
  readonly plan: RunPlan;
  readonly prng: Prng;
  readonly nemesis: Nemesis;
  /** Runs the rest of the safety phase, the later phases and the final checks. */
  readonly finish: () => SimulationReport;
}

/** Runs a seed without gateways. `simulateSeed` of the module `gateway-simulator` runs any seed. */
export function simulate(options: SimulationOptions): SimulationReport {
  const { plan, finish } = startRun(options);
  if (plan.gateways !== undefined) throw new RangeError(`seed ${options.seed} needs gateways`);
  return finish();
}

function planOf(options: SimulationOptions, prng: Prng): RunPlan {
  const { nodeCount, safetyMs = DEFAULT_SAFETY_MS, workload, narrowsBothHalves } = options;
  const candidates = workload === undefined ? FEATURES : MACHINE_FEATURES;
  const features = options.features ?? drawFeatures(prng.split('features'), candidates);
  return drawPlan(prng.split('plan'), { nodeCount, safetyMs, features, narrowsBothHalves });
}

export function startRun(options: SimulationOptions): StartedRun {
  const prng = new Prng(formatSeed(options.seed));
  const plan = planOf(options, prng);
  const { onTrace, workload } = options;
  // The box breaks a cycle: the nemesis (the fault injector) needs the world (the simulated
  // cluster), which asks the nemesis to restart exited nodes.
  const nemesisBox: { nemesis?: Nemesis } = {};
  const world: World = new World({
    plan,
    prng,
    onTrace,
    workload,
    onExit: (pid) => nemesisBox.nemesis?.restartLater(pid),
    onPartSent: (pid) => {
      if (plan.distantHost === undefined) nemesisBox.nemesis?.interruptParts(pid);
    },
  });
  const nemesis = new Nemesis({
    plan: plan.nemesis,
    slowDisks: plan.slowDisks,
    outages: plan.outages,
    prng: prng.split('nemesis'),
    queue: world.queue,
    victim: world,
  });
  nemesisBox.nemesis = nemesis;
  if (plan.features.includes('old-log'))
    startFromOldLog(world, { ...plan, workload, prng: prng.split('old log') });
  nemesis.editBeforeFirstStart();
  for (const pid of world.pids) world.start(pid);
  for (const client of world.clients.values()) client.start();
  nemesis.start();
  if (workload?.hasReleases === true) startRollouts(world, prng.split('rollouts'), plan.safetyMs);
  const narrowings = plan.narrowing && new Narrowings(world, plan.narrowing, prng.split('halves'));
  narrowings?.start(nemesis);
  startClientsOfFeatures(world, plan, prng);
  const run = { world, plan, prng, nemesis };
  return { ...run, finish: () => finishRun(options, { ...run, narrowings }, nemesisBox) };
}

function startClientsOfFeatures(world: World, plan: RunPlan, prng: Prng): void {
  const { features, redis, coordination, safetyMs } = plan;
  const startAt = (startMs: number, start: () => void): void => {
    world.queue.after(Math.min(startMs, safetyMs / 2) * 1_000, start);
  };
  if (redis !== undefined) {
    for (const id of REDIS_CLIENTS)
      startAt(redis.startMs, () => world.addRedisClient(id, redis).start());
  }
  if (coordination !== undefined) {
    for (const id of COORDINATING_CLIENTS)
      startAt(coordination.startMs, () => world.addCoordinatingClient(id, coordination).start());
  }
  if (features.includes('readers')) world.addReader(READER_CLIENT).start();
  if (features.includes('flushes'))
    new FlushFollower(world, prng.split('flushes')).pollUntil(safetyMs * 1_000);
  if (features.includes('archive')) followLog(world, prng.split('archive'), safetyMs * 1_000);
}

function finishRun(
  options: SimulationOptions,
  run: Omit<StartedRun, 'finish'> & { readonly narrowings: Narrowings | undefined },
  nemesisBox: { nemesis?: Nemesis },
): SimulationReport {
  const { world, plan, prng, nemesis, narrowings } = run;
  world.run(plan.safetyMs * 1_000);
  nemesis.end();
  if (narrowings?.finish() === false) return report(options, world, plan);
  runLivenessPhase(world, plan, prng);
  for (const runPhase of longPhasesOf(world, plan, prng)) {
    // A node with corrupted data would otherwise restart every few milliseconds of a long phase.
    delete nemesisBox.nemesis;
    // These phases measure the progress of writes, which a leader without memory does not propose.
    for (const node of world.nodes.values()) node.hasAmpleMemory = true;
    if (world.violation === undefined) runPhase();
    nemesisBox.nemesis = nemesis;
    if (world.violation === undefined) requireConvergence(world);
  }
  if (world.violation === undefined) checkEnd(world, plan);
  const { decided } = world.invariants;
  const { onTrace } = options;
  const onMark = (mark: Mark): void => world.marks.hit(mark);
  if (plan.features.includes('archiver')) {
    runCheck(world, () => {
      new ArchiveRun({ prng: prng.split('archiver'), decided, onTrace, onMark }).run();
    });
  }
  if (plan.features.includes('restored-copies'))
    runCheck(world, () => restoreCopies({ prng: prng.split('copies'), onTrace, onMark }));
  return report(options, world, plan);
}

function runLivenessPhase(world: World, plan: RunPlan, prng: Prng): void {
  if (world.violation === undefined) repairMachines(world);
  if (world.violation === undefined) requireSettledMembers(world);
  if (world.violation === undefined) requireProgress(world, plan, prng.split('core'));
  // An admin who has abandoned members adds new ones next.
  const isChanging = plan.faults.includes('changes of the members') || plan.narrowing !== undefined;
  if (world.violation === undefined && isChanging) requireNewMember(world);
  if (world.violation === undefined) requireConvergence(world);
  if (world.violation === undefined) requireExpiry(world, plan);
  if (world.violation === undefined) checkFetches(world, plan);
}

function longPhasesOf(world: World, plan: RunPlan, prng: Prng): readonly (() => void)[] {
  const { slowDisks, outages, preference } = plan;
  return [
    slowDisks && (() => requireSlowProgress(world, plan, slowDisks)),
    outages && (() => new Outages(world, outages, prng.split('outages')).run()),
    plan.slowBytesPerSecond > 0
      ? () => new SlowLinks(world, plan, prng.split('slow links')).run()
      : undefined,
    preference && (() => new PreferredLeaderPhase(world, plan, preference).run()),
  ].filter((phase) => phase !== undefined);
}

/** Runs `check` unless the run has failed already, and records the violation that it throws. */
function runCheck(world: World, check: () => void): void {
  if (world.violation !== undefined) return;
  try {
    check();
  } catch (error) {
    if (!(error instanceof InvariantViolation)) throw error;
    world.violation = error;
  }
}

/** Runs the checks that need the complete run. */
function checkEnd(world: World, { redis }: RunPlan): void {
  // The checker's model has no swaps. The replies of such a run are compared with the log alone.
  const entries = redis?.swapsTables === true ? [] : world.history.entries();
  const verdict = checkHistory(entries, { maxSteps: MAX_CHECK_STEPS });
  if (verdict.kind === 'undecided') world.marks.hit('history too hard to judge');
  runCheck(world, () => world.invariants.atEnd({ verdict }));
}

function report(
  { seed }: SimulationOptions,
  world: World,
  { features, faults }: RunPlan,
): SimulationReport {
  const { violation } = world;
  const simulatedMs = world.queue.nowUs / 1_000;
  return {
    seed: formatSeed(seed),
    nodeCount: world.membership.members.length,
    features,
    hash: world.trace.hash(),
    events: world.trace.eventCount,
    simulatedMs,
    faults,
    marks: world.marks.counts(),
    operations: world.history.outcomes(),
    verdict:
      violation === undefined
        ? { kind: 'passed' }
        : {
            kind: 'violated',
            name: violation.title,
            message: violation.message,
            atMs: simulatedMs,
          },
  };
}

/**
 * Restarts a node of a user's machine now and then while all run, until the faults end. The nodes thus
 * meet other releases, as in a deployment.
 */
function startRollouts(world: World, prng: Prng, safetyMs: number): void {
  const restartOne = (): void => {
    const isWhole = world.pids.every((pid) => world.stateOf(pid) === 'running');
    if (!isWhole) return;
    const pid = prng.pick(world.pids);
    world.kill(pid);
    world.start(pid);
  };
  for (
    let atMs = MIN_ROLLOUT_GAP_MS;
    atMs < safetyMs;
    atMs += prng.int(MIN_ROLLOUT_GAP_MS, MAX_ROLLOUT_GAP_MS)
  )
    world.queue.after(atMs * 1_000, restartOne);
}
