/** Runs a user's machine in simulated clusters, one for each seed. */

import { setImmediate as nextTurn } from 'node:timers/promises';

import { nameOf } from '../../core/client/kv/call-check.ts';
import { wrongCall } from '../../core/client/kv/program-error.ts';
import {
  defineMachine,
  type AnyMachine,
  type Machine,
} from '../../features/machine/state/machine.ts';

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
  // The simulator is half of this entry point, and most test files only start a cluster.
  const { runSeed } = await import('./simulate-seed.ts');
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
