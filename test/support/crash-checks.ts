/**
 * The checks that every possible crash state must pass, and a counter of those states.
 *
 * `npm test` tries some of the points at which a log can crash, and the long suite tries all.
 * `OMNIKV_CRASH_STATES=many` tries far more states than a change normally needs.
 */

import { worstCase, type CrashPlan, type CrashState } from './crash-states.ts';
import { append, LogRun, type Bounds } from './log-run.ts';
import { sweep } from './sweep.ts';

export const IS_CRASH_SOAK = process.env.OMNIKV_CRASH_STATES === 'many';

/** The timeout of tests that enumerate crash states. */
export const TIMEOUT_MS = IS_CRASH_SOAK ? 3_600_000 : sweep({ part: 120_000, whole: 1_200_000 });

export const PLAN: CrashPlan = IS_CRASH_SOAK
  ? { seed: 'crash', pairs: 400, mixtures: 500 }
  : { seed: 'crash', pairs: 20, mixtures: 8, step: sweep({ part: 4, whole: 1 }) };

/** A smaller plan, for a second crash during recovery. */
export const INNER_PLAN: CrashPlan = IS_CRASH_SOAK
  ? { seed: 'inner', pairs: 10, mixtures: 10 }
  : { seed: 'inner', pairs: 2, mixtures: 1 };

/**
 * Opens what is left after a power cut. Every such state must open, with contents within `bounds`.
 */
export function openAfter(
  state: Pick<CrashState, 'label' | 'fileSystem'>,
  history: readonly string[],
  bounds: Bounds,
): LogRun {
  const run = new LogRun(state.fileSystem, history);
  try {
    run.open(bounds);
  } catch (error) {
    throw new Error(`${state.label}: ${String(error)}`, { cause: error });
  }
  return run;
}

export function exactly(count: number): Bounds {
  return { least: count, most: count };
}

/**
 * Checks that what an opened log shows is durable, and that the log can continue. This adds two
 * states.
 */
export function goOn(run: LogRun, label: string): number {
  const lost = (): Pick<CrashState, 'label' | 'fileSystem'> => ({
    label: `${label}, then all lost`,
    fileSystem: worstCase(run.fileSystem),
  });
  const found = run.history.length - 1;
  openAfter(lost(), run.history, exactly(found));
  const { acceptedIdx, decidedIdx } = run.log.state();
  run.submit(append(Math.max(decidedIdx, acceptedIdx - 1), ['more', 'and more'], 300));
  run.flush();
  openAfter(lost(), run.history, exactly(found + 1));
  return 2;
}

/**
 * Counts the crash states of a run by name, and prints the totals once, because coverage is part of
 * the result.
 */
export class StateCount {
  readonly #byName = new Map<string, number>();

  add(name: string, count: number): void {
    this.#byName.set(name, (this.#byName.get(name) ?? 0) + count);
  }

  get total(): number {
    return [...this.#byName.values()].reduce((sum, count) => sum + count, 0);
  }

  report(): string {
    const parts = [...this.#byName].map(([name, count]) => `${count} ${name}`);
    return `crash states: ${this.total} (${parts.join(', ')})\n`;
  }
}
