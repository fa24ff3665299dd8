/** Runs a user's machine in simulated clusters, one for each seed. */

import { inspect } from 'node:util';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { nameOf } from '../../core/client/kv/call-check.ts';
import { wrongCall } from '../../core/client/kv/program-error.ts';
import { encodeCommand } from '../../features/machine/embedded/calls.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { EFFECTS_LEVEL } from '../../core/store/kv/model/format-constants.ts';
import { checkMachineData } from '../../core/store/kv/operations/machine.ts';
import { isThenable } from '../../features/machine/state/machine-state.ts';
import {
  defineMachine,
  type AnyMachine,
  type Machine,
} from '../../features/machine/state/machine.ts';
import { Prng, simulate as simulateSeed, type SimulationReport } from '../simulator/index.ts';
import { ReleaseCheck, type MachineFault } from '../simulator/invariants/release-check.ts';
import { AmbientSources } from './ambient-sources.ts';
import { SimulationError } from './simulation-error.ts';
import { decodeData } from '../../features/machine/state/data-codec.ts';

const MAX_SHOWN_LENGTH = 400;

const HEADLINES: Readonly<Record<MachineFault['kind'], string>> = {
  unusable: 'a node cannot use its state',
  rejected: 'omnikv rejected a command',
  checkFailed: 'check failed',
};

/** Random choices that depend only on the seed. */
export interface SeededRandom {
  /** An integer from `min` to `max`, inclusive. */
  int(min: number, max: number): number;
  /** A number from 0 up to, but not including, 1. */
  fraction(): number;
  /** True with the given probability, from 0 to 1. */
  chance(probability: number): boolean;
  /** One of the items, each equally likely. */
  pick<Item>(items: readonly Item[]): Item;
}

/** The options of `simulate`. */
export interface SimulateOptions<State, Command> {
  /** Returns the next command of a simulated client. A seed repeats only if it uses `random` alone. */
  readonly command: (random: SeededRandom) => Command;
  /** Called with a copy of every state, as the release of a node sees it. It throws or returns false if the state is wrong. */
  readonly check?: ((state: State) => void) | undefined;
  /** How many seeds to run. Default: 1 if `seed` is given, and otherwise 10. */
  readonly seeds?: number | undefined;
  /** The first seed. Default: 1. */
  readonly seed?: number | undefined;
}

/** The totals of a simulation that passed. */
export interface SimulationSummary {
  readonly seeds: number;
  /** The commands that returned a result. */
  readonly applied: number;
  /** The commands for which `apply` threw. */
  readonly threw: number;
  /** The commands that were rejected because no reachable node had a release that could save the state. */
  readonly refused: number;
  /** The kinds of faults that were injected, such as `power cut`. */
  readonly faults: readonly string[];
}

const DEFAULT_SEED_COUNT = 10;
/** Half of the store's default. More seeds reach more kinds of faults than longer runs do. */
const SAFETY_MS = 3_000;

/**
 * Runs the machine on whole clusters in virtual time, under crashes, power cuts, partitions, disk
 * faults and membership changes. Rejects with a `SimulationError` if `check` fails, if omnikv has to
 * reject a command, as for a value that cannot be saved, or if the machine starts a timer.
 */
export function simulate<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  options: SimulateOptions<State, NoInfer<Command>>,
): Promise<SimulationSummary>;
/**
 * Like `simulate` for one machine, but takes its releases, oldest first. All nodes begin with the oldest,
 * and each restart deploys any of them. A command can reach any release.
 *
 * @typeParam Releases - The releases, which have the same name.
 */
export function simulate<const Releases extends readonly Machine<object, unknown, unknown>[]>(
  releases: Releases,
  options: SimulateOptions<
    ReturnType<Releases[number]['initial']>,
    Parameters<Releases[number]['apply']>[1]
  >,
): Promise<SimulationSummary>;
export async function simulate(
  given: AnyMachine | readonly AnyMachine[],
  options: SimulateOptions<object, unknown>,
): Promise<SimulationSummary> {
  const releases = checkedReleases(given);
  checkOptions(options);
  const { seed: first = 1, seeds = options.seed === undefined ? DEFAULT_SEED_COUNT : 1 } = options;
  const faults = new Set<string>();
  const totals = { applied: 0, threw: 0, refused: 0 };
  for (let seed = first; seed < first + seeds; seed++) {
    const { check, report } = runSeed(releases, options, seed);
    for (const name of ['applied', 'threw', 'refused'] as const) totals[name] += check.counts[name];
    for (const fault of report.faults) faults.add(fault);
    // A seed is synchronous, so the test runner needs this turn for its timeouts and its output.
    await nextTurn();
  }
  return { seeds, ...totals, faults: [...faults].sort() };
}

function checkedReleases(given: AnyMachine | readonly AnyMachine[]): readonly AnyMachine[] {
  const releases = [given].flat().map((release) => defineMachine(release));
  const names = new Set(releases.map(({ name }) => name));
  if (names.size === 1) return releases;
  throw wrongCall('simulate takes a machine, or an array of releases that have the same name');
}

function runSeed(
  releases: readonly AnyMachine[],
  options: SimulateOptions<object, unknown>,
  seed: number,
) {
  const sources = new AmbientSources(new Prng(`ambient ${seed}`));
  const check = new ReleaseCheck(
    releases.map((release) => watched(release, sources)),
    new Prng(`releases ${seed}`),
    synchronous(options.check),
  );
  // The simulator would report an exception of the user's generator as a bug in a client.
  let generatorError: { readonly error: unknown } | undefined;
  const drawCommand = (prng: Prng): string => {
    try {
      const command = encodeCommand(options.command(prng), EFFECTS_LEVEL);
      const violation = checkMachineData('command', command);
      if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
      return command;
    } catch (error) {
      generatorError ??= { error };
      throw error;
    }
  };
  const workload = {
    newStateMachine: check.newStateMachine,
    hasReleases: releases.length > 1,
    drawCommand,
  };
  let report: SimulationReport | undefined;
  try {
    report = sources.during(() =>
      simulateSeed({ seed: BigInt(seed), features: [], safetyMs: SAFETY_MS, workload }),
    );
  } catch (error) {
    // A fault in the initial state is thrown before the simulator catches violations.
    if (check.fault === undefined) throw error;
  }
  if (generatorError !== undefined) throw generatorError.error;
  if (check.fault !== undefined) throw errorOfFault(seed, check.fault, releases.length);
  if (sources.firstTimer !== undefined) {
    const message = `the machine called ${sources.firstTimer}, but it must be synchronous`;
    throw new SimulationError('OMNIKV_INVALID_MACHINE', message, { seed });
  }
  const { verdict } = report!;
  if (verdict.kind === 'passed') return { check, report: report! };
  const message = `omnikv broke its guarantee "${verdict.name}": ${verdict.message}`;
  throw new SimulationError('OMNIKV_INVARIANT_VIOLATED', message, { seed });
}

function watched(machine: AnyMachine, sources: AmbientSources): AnyMachine {
  const conversions = machine.save && {
    save: (state: object) => sources.watch(() => machine.save!(state)),
    restore: (saved: unknown) => sources.watch(() => machine.restore!(saved)),
  };
  return {
    name: machine.name,
    revision: machine.revision,
    initial: () => sources.watch(() => machine.initial()),
    apply: (state, command, context) => sources.watch(() => machine.apply(state, command, context)),
    ...conversions,
  };
}

/** An async check would pass whatever it finds. */
function synchronous(
  check: ((state: object) => unknown) | undefined,
): ((state: object) => void) | undefined {
  if (check === undefined) return undefined;
  return (state) => {
    const result = check(state);
    if (result === false) throw new Error('it returned false');
    if (!isThenable(result)) return;
    result.then(undefined, () => undefined);
    throw new Error('it returned a promise, but it must be synchronous');
  };
}

function checkOptions(options: object | undefined): void {
  const { command, check, seeds, seed, ...others } = (options ?? {}) as Record<string, unknown>;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    throw wrongCall(
      `simulate has no option ${nameOf(unknown)}: it takes command, check, seeds, seed`,
    );
  }
  if (typeof command !== 'function') {
    throw wrongCall('simulate needs the option command, a function that returns a random command');
  }
  if (check !== undefined && typeof check !== 'function') {
    throw wrongCall(`check is a function of the state, not ${nameOf(check)}`);
  }
  for (const [name, value] of Object.entries({ seeds, seed })) {
    if (value === undefined || (Number.isSafeInteger(value) && (value as number) >= 1)) continue;
    throw wrongCall(`${name} is an integer from 1, not ${nameOf(value)}`);
  }
}

/** Builds the error for a fault that the simulator has found in a user's machine. */
function errorOfFault(seed: number, fault: MachineFault, releaseCount: number): SimulationError {
  const { kind, reason, cause, state } = fault;
  const isInitial = fault.command === undefined;
  const command = isInitial ? undefined : decodeData(fault.command);
  const hasState = kind === 'checkFailed';
  const message = [
    `${HEADLINES[kind]} ${isInitial ? 'in the initial state' : `at log index ${fault.index}`}: ${reason}`,
    ...(releaseCount > 1 ? [`on a node with release ${fault.release + 1} of ${releaseCount}`] : []),
    ...(isInitial ? [] : [`command: ${show(command)}`]),
    ...(hasState ? [`state: ${show(state)}`] : []),
  ].join('\n  ');
  const code = hasState ? 'OMNIKV_INVARIANT_VIOLATED' : 'OMNIKV_INVALID_MACHINE';
  const index = isInitial ? undefined : fault.index;
  const states = hasState ? [state] : [];
  return new SimulationError(code, message, { seed, index, command, states, cause });
}

function show(value: unknown): string {
  const text = inspect(value, { depth: 6, breakLength: Infinity, compact: true });
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}...` : text;
}
