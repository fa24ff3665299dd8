/** The rows of a table in docs/reference/benchmarks.md. */

import { format, formatRatio, targetOf, type Comparison } from './comparison.ts';
import { renderTable } from './figures.ts';
import { renderTargets, type Target } from './targets.ts';

export interface Row {
  /** What was measured, and then by default omnikv's figure, the other side's, and their ratio. */
  readonly cells: readonly string[];
  /** The row's goal, if it has one. Goals are printed, and not written to the page. */
  readonly target?: Target | undefined;
}

export function rowOf(comparison: Comparison): Row {
  const { what, unit, against, own, other, goal, interval } = comparison;
  const range = interval ? ` (${interval.low.toFixed(2)} to ${interval.high.toFixed(2)})` : '';
  const noise = comparison.isWithinNoise === true ? ' (within the noise)' : '';
  // Capitalise a first word, but not the name of a program such as redis-benchmark.
  const title = what.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
  return {
    cells: [
      title,
      format(own, unit),
      `${against}: ${format(other, unit)}`,
      formatRatio(own, other) + range + noise,
    ],
    target: goal && targetOf(comparison),
  };
}

/** Prints the rows and their goals, or JSON. A missed goal sets the exit status to 1. */
export function reportRows(rows: readonly Row[], isJson: boolean): void {
  const targets = rows.flatMap(({ target }) => target ?? []);
  const isOk = targets.every(({ holds }) => holds !== false);
  const tables = [renderTable(rows.map(({ cells }) => cells))];
  if (targets.length > 0) tables.push(renderTargets(targets));
  const json = JSON.stringify({ ok: isOk, targets, figures: rows });
  process.stdout.write(`${isJson ? json : tables.join('\n\n')}\n`);
  if (!isOk) process.exitCode = 1;
}
