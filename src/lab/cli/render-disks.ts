/**
 * Renders the results of `disk` as text and as JSON.
 *
 * `faults` lists all disk faults after the command, and `changed` lists those that it added or
 * healed.
 */

import { advice, omnikv } from '../../core/base/advice/index.ts';
import { diskFaultToJson } from '../../features/monitor/findings/status-json.ts';
import type { DisksReport } from '../faults/disk-faults.ts';
import type { NodeDiskFault } from '../../core/store/wire/disk-fault.ts';
import type { Output } from '../../cli/terminal/output.ts';
import { diskFaultLines, healedDiskLines } from './render-faults.ts';
import { noteUnreached, startOfFault } from './render-links.ts';

/** `durationMs` is the value of --for. */
export function renderBrokenDisks(
  output: Output,
  report: DisksReport,
  durationMs: number | undefined,
): void {
  const sinceMs = startOfFault(report.changed[0]?.expiresAtEpochMs, durationMs);
  for (const line of diskFaultLines(report.changed, sinceMs)) output.line(line);
  conclude(output, report);
}

export function renderHealedDisks(output: Output, report: DisksReport): void {
  if (report.changed.length === 0) {
    output.note(
      report.faults.length === 0
        ? 'nothing to heal: no disk had an injected fault'
        : advice`nothing to heal there; to list the disks that have an injected fault: ${omnikv`disk`}`,
    );
  }
  for (const line of healedDiskLines(report.changed)) output.line(line);
  conclude(output, report);
}

/** Renders the output of `disk` without arguments. */
export function renderDiskFaultList(output: Output, faults: readonly NodeDiskFault[]): void {
  if (faults.length === 0) output.note('no disk has an injected fault');
  for (const line of diskFaultLines(faults, Date.now())) output.line(line);
  output.success({ faults: faults.map(diskFaultToJson) });
}

function conclude(output: Output, { changed, faults, unreached }: DisksReport): void {
  noteUnreached(output, { unreached });
  output.success({ changed: changed.map(diskFaultToJson), faults: faults.map(diskFaultToJson) });
}
