/**
 * Decides from ratios of throughput whether one commit is slower than another.
 *
 * The statistics use the logarithm of each ratio, so that twice as fast weighs as much as half as
 * fast. The interval uses Student's t-distribution, because there are few samples.
 */

/** The quantiles for a two-sided 95 % interval, with 1, 2, 3 … degrees of freedom. */
const STUDENT_T = [
  ...[12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228],
  ...[2.201, 2.179, 2.16, 2.145, 2.131, 2.12, 2.11, 2.101, 2.093, 2.086],
  ...[2.08, 2.074, 2.069, 2.064, 2.06, 2.056, 2.052, 2.048, 2.045, 2.042],
];
/**
 * The quantile for more samples than the table covers. The true value tends to 1.96, so the
 * interval is slightly too wide.
 */
const STUDENT_T_BEYOND = 2.042;

export interface Interval {
  /** The geometric mean of the ratios. */
  readonly ratio: number;
  readonly low: number;
  readonly high: number;
}

export type Verdict = 'passes' | 'fails' | 'undecided';

/** Needs at least two ratios. */
export function intervalOf(ratios: readonly number[]): Interval {
  if (ratios.length < 2) throw new Error(`an interval of ${ratios.length} ratios`);
  const logs = ratios.map(Math.log);
  const mean = sum(logs) / logs.length;
  const variance = sum(logs.map((log) => (log - mean) ** 2)) / (logs.length - 1);
  const t = STUDENT_T[logs.length - 2] ?? STUDENT_T_BEYOND;
  const half = t * Math.sqrt(variance / logs.length);
  return { ratio: Math.exp(mean), low: Math.exp(mean - half), high: Math.exp(mean + half) };
}

/** The result is undecided while the interval contains the bound. */
export function verdictOf({ low, high }: Interval, bound: number): Verdict {
  if (low >= bound) return 'passes';
  return high < bound ? 'fails' : 'undecided';
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
