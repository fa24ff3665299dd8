/** Renders the results of `simulate`, for one run or many, as text and as JSON. */

import type { SimulationReport } from '../simulator/index.ts';
import { counted } from '../../cli/terminal/counted.ts';
import { formatDuration } from '../../core/base/text.ts';
import { renderTable, type JsonObject } from '../../cli/terminal/output.ts';
import { formatSeed } from './seeds.ts';
import type { SimulationTally } from './simulation-tally.ts';

const number = new Intl.NumberFormat('en-US');

function count(value: number): string {
  return number.format(Math.round(value));
}

/** Returns the one-line summary that is printed above the detailed figures. */
function summaryOf(done: {
  readonly who: string;
  readonly simulatedMs: number;
  readonly faultCount: number;
  readonly isPassed: boolean;
}): string {
  const { who, simulatedMs, faultCount, isPassed } = done;
  const kinds = faultCount === 1 ? '1 kind of fault' : `${faultCount} kinds of faults`;
  const what = faultCount === 0 ? 'no fault' : kinds;
  const end = isPassed ? 'no acknowledged write was lost' : 'a guarantee was violated';
  return `${what} hit ${who} in ${formatDuration(simulatedMs)} of simulated time: ${end}`;
}

export function describeRun(report: SimulationReport): string[] {
  const { ok, failed, unknown } = report.operations;
  const nodes = counted(report.nodeCount, 'node');
  const { simulatedMs, faults, verdict } = report;
  const isPassed = verdict.kind === 'passed';
  return [
    summaryOf({ who: nodes, simulatedMs, faultCount: faults.length, isPassed }),
    ...renderTable([
      ['seed', report.seed],
      ['simulated', formatDuration(report.simulatedMs)],
      ['events', count(report.events)],
      ['operations', `${count(ok)} ok, ${count(failed)} failed, ${count(unknown)} unknown`],
      ['features', report.features.length === 0 ? 'none' : report.features.join(', ')],
      ['faults', report.faults.length === 0 ? 'none' : report.faults.join(', ')],
      ['hash', report.hash],
    ]),
    'marks',
    ...marksTable(report.marks),
  ];
}

export interface Elapsed {
  readonly elapsedMs: number;
}

export function describeTally(tally: SimulationTally, { elapsedMs }: Elapsed): string[] {
  const { ok, failed, unknown } = tally.operations;
  const pace = Math.round(tally.simulatedMs / Math.max(elapsedMs, 1));
  const took = formatDuration(elapsedMs);
  const who = tally.seedCount === 1 ? '1 cluster' : `${count(tally.seedCount)} clusters`;
  const faultCount = Object.values(tally.faults).filter((times) => times > 0).length;
  const isPassed = tally.failures.length === 0;
  return [
    summaryOf({ who, simulatedMs: tally.simulatedMs, faultCount, isPassed }),
    ...renderTable([
      ['seeds', `${count(tally.seedCount)}, ${count(tally.failures.length)} failed`],
      ['simulated', `${formatDuration(tally.simulatedMs)} in ${took} (${count(pace)} x)`],
      ['events', `${count(tally.events)}, ${count(eventsPerSecond(tally, elapsedMs))} a second`],
      ['operations', `${count(ok)} ok, ${count(failed)} failed, ${count(unknown)} unknown`],
      ['hash', tally.hash],
    ]),
    'runs with',
    ...marksTable(tally.faults),
    'marks',
    ...marksTable(tally.marks),
    `never hit: ${tally.neverHit.length === 0 ? 'none' : tally.neverHit.join(', ')}`,
  ];
}

function marksTable(marks: Readonly<Record<string, number>>): string[] {
  const hit = Object.entries(marks).filter(([, times]) => times > 0);
  return renderTable(hit.map(([name, times]) => [`  ${name}`, count(times)]));
}

export function describeProgress(tally: SimulationTally, of: number, elapsed: Elapsed): string {
  const rate = count(eventsPerSecond(tally, elapsed.elapsedMs));
  return `${count(tally.seedCount)} of ${count(of)}, ${rate} events a second`;
}

function eventsPerSecond(tally: SimulationTally, elapsedMs: number): number {
  return (tally.events * 1_000) / Math.max(elapsedMs, 1);
}

export function tallyToJson(tally: SimulationTally, { elapsedMs }: Elapsed): JsonObject {
  return {
    seeds: tally.seedCount,
    failed: tally.failures.map(({ seed, what }) => ({ seed: formatSeed(seed), what })),
    hash: tally.hash,
    events: tally.events,
    simulatedMs: Math.round(tally.simulatedMs),
    elapsedMs: Math.round(elapsedMs),
    operations: tally.operations,
    faults: tally.faults,
    marks: tally.marks,
    neverHit: tally.neverHit,
  };
}
