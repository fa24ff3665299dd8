/**
 * Accumulates the coverage and the failures of a set of simulation runs. Coverage is counted in
 * marks, which are named rare events such as "leadership lost".
 *
 * The totals do not depend on the order in which runs finish, and failures are sorted by seed.
 */

import type { SimulationReport } from '../simulator/index.ts';
import type { SeedResult } from './simulation-worker.ts';

export interface SimulationFailure {
  readonly seed: bigint;
  readonly what: string;
}

export class SimulationTally {
  readonly #names: readonly string[];
  readonly #marks = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #failures: SimulationFailure[] = [];
  #hash = 0n;
  seedCount = 0;
  events = 0;
  simulatedMs = 0;
  readonly operations = { ok: 0, failed: 0, unknown: 0 };

  /** `names` lists all of the simulator's coverage marks. */
  constructor(names: readonly string[]) {
    this.#names = names;
  }

  add(seed: bigint, result: SeedResult): void {
    this.seedCount += 1;
    if (result.kind === 'threw') {
      this.#failures.push({ seed, what: `the simulator failed: ${result.message}` });
      return;
    }
    const { report } = result;
    const what = describeViolation(report);
    if (what !== undefined) this.#failures.push({ seed, what });
    this.events += report.events;
    this.simulatedMs += report.simulatedMs;
    this.#hash ^= BigInt(`0x${report.hash}`);
    this.operations.ok += report.operations.ok;
    this.operations.failed += report.operations.failed;
    this.operations.unknown += report.operations.unknown;
    for (const fault of report.faults) increase(this.#faults, fault, 1);
    for (const [name, count] of Object.entries(report.marks)) increase(this.#marks, name, count);
  }

  /** The combined hash of all runs, as 16 hex digits. It is reproducible if every run is. */
  get hash(): string {
    return this.#hash.toString(16).padStart(16, '0');
  }

  /** The lowest seed first. */
  get failures(): readonly SimulationFailure[] {
    return [...this.#failures].sort((a, b) => (a.seed < b.seed ? -1 : 1));
  }

  /** The number of runs that had each class of faults. */
  get faults(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#faults].sort(([a], [b]) => a.localeCompare(b)));
  }

  /**
   * The hit count of every coverage mark, in the order of `names`, including those with a count of
   * 0.
   */
  get marks(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#names.map((name) => [name, this.#marks.get(name) ?? 0]));
  }

  get neverHit(): readonly string[] {
    return this.#names.filter((name) => !this.#marks.has(name));
  }
}

/** Undefined if the run passed. */
export function describeViolation({ verdict }: SimulationReport): string | undefined {
  if (verdict.kind === 'passed') return undefined;
  return `${verdict.name}, after ${Math.round(verdict.atMs)} ms: ${verdict.message}`;
}

function increase(counts: Map<string, number>, name: string, by: number): void {
  counts.set(name, (counts.get(name) ?? 0) + by);
}
