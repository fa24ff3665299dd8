/** Reports measurements beside their targets, and whether each target is met. */

import { renderTable } from './figures.ts';

export interface Target {
  readonly what: string;
  readonly measured: string;
  readonly target: string;
  /** Undefined if the row has no target. */
  readonly holds: boolean | undefined;
}

interface Outcome {
  readonly targets: readonly Target[];
  /** The figures behind the targets, for --json. */
  readonly figures: unknown;
}

/** Prints the table, or all figures as JSON. A missed target sets the exit status to 1. */
export function reportTargets({ targets, figures }: Outcome, isJson: boolean): void {
  const isOk = targets.every(({ holds }) => holds !== false);
  if (isJson) {
    process.stdout.write(`${JSON.stringify({ ok: isOk, targets, figures })}\n`);
  } else {
    process.stdout.write(`${renderTargets(targets)}\n`);
  }
  if (!isOk) process.exitCode = 1;
}

export function renderTargets(targets: readonly Target[]): string {
  const verdict = (holds: boolean | undefined): string => {
    return holds === undefined ? '' : holds ? 'holds' : 'DOES NOT HOLD';
  };
  const rows = targets.map((row) => [row.what, row.measured, row.target, verdict(row.holds)]);
  return renderTable([['', 'measured', 'target', ''], ...rows]);
}

export function say(text: string): void {
  process.stderr.write(`${text}\n`);
}
