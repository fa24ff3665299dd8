/** Measures two sides interleaved, because a shared machine drifts. */

import type { Interval } from '../gate/verdict.ts';
import { loadPuts, withSystem } from '../systems/use-system.ts';
import { median } from './figures.ts';
import type { RunningSystem } from '../systems/system.ts';
import { systemsAgainst, type MeasuredSystem } from '../systems/systems.ts';
import { say, type Target } from './targets.ts';

const FIGURE_DIGITS = 3;

export interface Contestant {
  readonly measured: MeasuredSystem;
  readonly running: RunningSystem;
  readonly directory: string;
}

export interface Contestants {
  readonly own: Contestant;
  readonly other: Contestant;
}

export interface Rounds {
  readonly count: number;
  readonly durationMs: number;
  readonly warmUpRounds?: number;
}

type Measure = () => Promise<number>;
type Goal = { readonly atLeast: number } | { readonly atMost: number };

/** `own` and `other` are the medians of their rounds, or with an `interval` their geometric means. */
export interface Comparison {
  readonly what: string;
  readonly unit: '/s' | 'ms' | 'MB' | 'bytes';
  readonly against: string;
  readonly own: number;
  readonly other: number;
  readonly goal: Goal | undefined;
  /** Whether the rounds of the two sides overlap, so that neither side is shown to be ahead. */
  readonly isWithinNoise?: boolean;
  /** The 95 % confidence interval of the ratio. */
  readonly interval?: Interval;
}

/** Starts three nodes of a system and warms them up. */
export function withContestant<R>(
  measured: MeasuredSystem,
  use: (contestant: Contestant) => Promise<R>,
): Promise<R> {
  return withSystem(measured, 3, async (running, directory) => {
    await loadPuts(measured, running, { concurrency: 256, keyCount: 1_000, durationMs: 1_000 });
    return await use({ measured, running, directory });
  });
}

/** One system is idle while the other is measured. */
export async function withContestants<R>(
  against: string,
  use: (contestants: Contestants) => Promise<R>,
): Promise<R> {
  const [omnikv, peer] = systemsAgainst(against) as [MeasuredSystem, MeasuredSystem];
  return await withContestant(peer, (other) =>
    withContestant(omnikv, (own) => use({ own, other })),
  );
}

/** Warm-up rounds, by default one, come first, so that the code of both sides is compiled. */
export async function compare(
  what: string,
  unit: Comparison['unit'],
  against: string,
  [measureOwn, measureOther]: readonly [Measure, Measure],
  { count, warmUpRounds = 1 }: Omit<Rounds, 'durationMs'>,
  goal?: Goal,
): Promise<Comparison> {
  const pairs: { own: number; other: number }[] = [];
  for (let round = 1 - warmUpRounds; round <= count; round++) {
    const pair = { own: await measureOwn(), other: await measureOther() };
    say(
      `${what}: ${format(pair.own, unit)} against ${format(pair.other, unit)}${round <= 0 ? ' (warm-up)' : ''}`,
    );
    if (round > 0) pairs.push(pair);
  }
  const [owns, others] = [pairs.map(({ own }) => own), pairs.map(({ other }) => other)];
  return { what, unit, against, goal, ...summaryOf(owns, others) };
}

export function summaryOf(
  owns: readonly number[],
  others: readonly number[],
): Pick<Comparison, 'own' | 'other' | 'isWithinNoise'> {
  const isWithinNoise =
    Math.max(...owns) >= Math.min(...others) && Math.max(...others) >= Math.min(...owns);
  return { own: median(owns), other: median(others), isWithinNoise };
}

export function format(value: number, unit: Comparison['unit']): string {
  const text = value.toLocaleString('en', { maximumSignificantDigits: FIGURE_DIGITS });
  return unit === '/s' ? `${text}/s` : `${text} ${unit}`;
}

/** Divides the figures as `format` prints them, so that a reader who divides them gets the same. */
export function formatRatio(own: number, other: number): string {
  const printed = (value: number): number =>
    Number(
      value.toLocaleString('en', { maximumSignificantDigits: FIGURE_DIGITS, useGrouping: false }),
    );
  const ratio = printed(own) / printed(other);
  return `${ratio.toLocaleString('en', { maximumSignificantDigits: 2 })} ×`;
}

export function targetOf({ what, unit, against, own, other, goal }: Comparison): Target {
  const ratio = own / other;
  const measured = `${format(own, unit)}, ${formatRatio(own, other)} ${against} (${format(other, unit)})`;
  if (goal === undefined) return { what, measured, target: '', holds: undefined };
  if ('atMost' in goal) {
    const target = `≤ ${Number(goal.atMost.toPrecision(FIGURE_DIGITS))} ×`;
    return { what, measured, target, holds: ratio <= goal.atMost };
  }
  return { what, measured, target: `≥ ${goal.atLeast} ×`, holds: ratio >= goal.atLeast };
}
