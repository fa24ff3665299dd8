/** Renders the medians of a run's repetitions, and their ratios. */

import { median, renderTable } from '../harness/figures.ts';
import type { RunResult } from './run.ts';

export interface Measurement extends RunResult {
  readonly system: string;
  readonly repetition: number;
}

interface Column {
  readonly title: string;
  readonly digits: number;
  readonly of: (measurement: Measurement) => number;
}

const COLUMNS: readonly Column[] = [
  { title: 'per second', digits: 0, of: ({ result }) => result.opsPerSecond },
  { title: 'p50 ms', digits: 2, of: ({ result }) => result.p50Ms },
  { title: 'p99 ms', digits: 2, of: ({ result }) => result.p99Ms },
  { title: 'p99.9 ms', digits: 2, of: ({ result }) => result.p999Ms },
  { title: 'p99.99 ms', digits: 2, of: ({ result }) => result.p9999Ms },
  { title: 'max ms', digits: 2, of: ({ result }) => result.maxMs },
  { title: 'disk B/put', digits: 0, of: ({ disk }) => disk.usedBytesPerPut },
  { title: 'disk MB', digits: 1, of: ({ disk }) => disk.allocatedBytes / 1e6 },
];

/** Renders one row per system, with the median of each figure over the repetitions. */
export function renderResults(measurements: readonly Measurement[]): string {
  const rows = systemsOf(measurements).map((system) => {
    const own = measurements.filter((measurement) => measurement.system === system);
    const figures = COLUMNS.map(({ digits, of }) => median(own.map(of)).toFixed(digits));
    return [system, ...figures];
  });
  return renderTable([['', ...COLUMNS.map(({ title }) => title)], ...rows]);
}

/**
 * Prints `base` as a multiple of each other system, in throughput and p50: the ratio of the medians
 * that `renderResults` prints, and the smallest and largest ratio within a repetition.
 */
export function renderRatios(measurements: readonly Measurement[], base: string): string {
  const others = systemsOf(measurements).filter((system) => system !== base);
  const rows = others.map((other) => {
    const figures = [opsPerSecond, p50Ms].flatMap((figure) => {
      const ratios = ratiosOf(measurements, { base, other, figure });
      const medianOf = (name: string): number =>
        median(measurements.filter(({ system }) => system === name).map(figure));
      return [medianOf(base) / medianOf(other), Math.min(...ratios), Math.max(...ratios)];
    });
    return [`${base} / ${other}`, ...figures.map((ratio) => ratio.toFixed(2))];
  });
  const spread = ['smallest', 'largest'];
  return renderTable([['', 'throughput', ...spread, 'p50', ...spread], ...rows]);
}

export function opsPerSecond({ result }: Measurement): number {
  return result.opsPerSecond;
}

function p50Ms({ result }: Measurement): number {
  return result.p50Ms;
}

export interface Comparison {
  readonly base: string;
  readonly other: string;
  readonly figure: (measurement: Measurement) => number;
}

/** Returns one ratio for each repetition that measured both systems. */
export function ratiosOf(
  measurements: readonly Measurement[],
  { base, other, figure }: Comparison,
): readonly number[] {
  return measurements
    .filter(({ system }) => system === base)
    .flatMap((own) => {
      const pair = measurements.find(
        ({ system, repetition }) => system === other && repetition === own.repetition,
      );
      return pair === undefined ? [] : [figure(own) / figure(pair)];
    });
}

export function systemsOf(measurements: readonly Measurement[]): readonly string[] {
  return [...new Set(measurements.map(({ system }) => system))];
}
