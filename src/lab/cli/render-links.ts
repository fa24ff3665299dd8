/**
 * Renders the results of cut, link, scenario and heal as text and as JSON.
 *
 * `faults` lists all faults after the command, and `changed` lists those that it added or healed.
 */

import { advice, omnikv } from '../../core/base/advice/index.ts';
import { diskFaultToJson, faultToJson } from '../../features/monitor/findings/status-json.ts';
import type { HealAllReport } from '../faults/disk-faults.ts';
import type { LinksReport } from '../faults/link-faults.ts';
import type { ScenarioReport } from '../faults/scenario.ts';
import type { JsonObject, Output } from '../../cli/terminal/output.ts';
import { faultLines, healedDiskLines, healedLines } from './render-faults.ts';

/**
 * Returns the time from which a new fault's remaining time is counted. The value of --for is thus
 * shown as typed, although a little of it has already elapsed.
 */
export function startOfFault(endMs: number | undefined, durationMs: number | undefined): number {
  return endMs === undefined || durationMs === undefined ? Date.now() : endMs - durationMs;
}

/** `durationMs` is the value of --for. */
export function renderBrokenLinks(
  output: Output,
  report: LinksReport,
  durationMs: number | undefined,
): void {
  const sinceMs = startOfFault(report.changed[0]?.expiresAtEpochMs, durationMs);
  for (const line of faultLines(report.changed, sinceMs)) output.line(line);
  noteUnreached(output, report);
  output.success(linksToJson(report));
}

/** Renders the output of `link` without arguments. */
export function renderFaultList(output: Output, faults: LinksReport['faults']): void {
  if (faults.length === 0) output.note('no link is cut, slow or lossy');
  for (const line of faultLines(faults, Date.now())) output.line(line);
  output.success({ faults: faults.map(faultToJson) });
}

export function renderHealed(output: Output, report: HealAllReport): void {
  const { changed, healedDisks } = report;
  if (healedDisks.length === 0) noteNothingHealed(output, report);
  for (const line of [...healedLines(changed), ...healedDiskLines(healedDisks)]) output.line(line);
  noteUnreached(output, report);
  const disks = healedDisks.length === 0 ? {} : { changedDisks: healedDisks.map(diskFaultToJson) };
  output.success({ ...linksToJson(report), ...disks });
}

export function renderScenario(output: Output, report: ScenarioReport): void {
  for (const { role, pid, why } of report.roles) {
    output.prose(`${role}: node ${pid} (${why})`, '  ');
  }
  const { lag, scenario } = report;
  if (lag !== undefined) {
    output.line(`the hub has 0..${lag.hubIdx}, the leader had decided 0..${lag.leaderIdx}`);
  } else if (scenario === 'constrained') {
    output.note('nothing was written meanwhile: the log of the hub is not behind');
  }
  for (const line of faultLines(report.changed, Date.now())) output.line(line);
  noteUnreached(output, report);
  const { roles } = report;
  output.success({ scenario, roles, lag: lag ?? null, ...linksToJson(report) });
}

function noteNothingHealed(output: Output, { changed, faults }: LinksReport): void {
  if (changed.length > 0) return;
  output.note(
    faults.length === 0
      ? 'nothing to heal: no link was cut, slow or lossy'
      : advice`nothing to heal there; to list the links that are cut, slow or lossy: ${omnikv`link`}`,
  );
}

export function noteUnreached(output: Output, report: Pick<LinksReport, 'unreached'>): void {
  for (const { pid, problem } of report.unreached) {
    output.note(
      `node ${pid} has not applied the change: ${problem}; it will when it starts or is resumed`,
    );
  }
}

function linksToJson({ changed, faults }: LinksReport): JsonObject {
  return { changed: changed.map(faultToJson), faults: faults.map(faultToJson) };
}
