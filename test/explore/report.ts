/** The text that `npm run explore` prints. */

import { hasPassed, type Job, type Outcome } from './job.ts';
import { ACTIONS, type Action } from './model/inputs.ts';
import type { Move, Scenario } from './model/scenario.ts';

const NOUNS: Readonly<Record<Action, string>> = {
  lead: 'takeovers',
  campaign: 'requested elections',
  prioritize: 'changes of priority',
  append: 'writes',
  read: 'reads',
  change: 'changes',
  compact: 'snapshots',
  narrow: 'narrowings',
  crash: 'power cuts',
};

export function labelOf({ name, mutant }: Job): string {
  if (typeof mutant === 'string') return `${name} with '${mutant}'`;
  return mutant === undefined ? name : `${name}:${mutant.id}`;
}

export function formatCount(count: number): string {
  return count.toLocaleString('en-US');
}

/** A finding is followed by its transcript if it is in the source, or if `isVerbose` is set. */
export function describeOutcome(
  job: Job,
  outcome: Outcome,
  { cpuSeconds, isVerbose }: { readonly cpuSeconds: number; readonly isVerbose: boolean },
): string {
  const { states, recoveries } = outcome.counts;
  const mark = hasPassed(job, outcome) ? 'ok  ' : 'FAIL';
  const counts = `${formatCount(states)} states, ${formatCount(recoveries)} recoveries`;
  const effort = `${counts}, ${cpuSeconds.toFixed(1)} s of CPU`;
  const details = job.mutant === undefined ? describeBounds(job.scenario) : [];
  if (outcome.kind === 'found') details.push(outcome.message);
  const lines = [
    `${mark} ${labelOf(job)} ${verdictOf(job, outcome)} (${effort})`,
    ...details.map((line) => `       ${line}`),
  ];
  if (outcome.kind === 'found' && (isVerbose || job.mutant === undefined)) {
    lines.push('', outcome.transcript);
  }
  return lines.join('\n');
}

function verdictOf({ mutant }: Job, { kind }: Outcome): string {
  if (kind === 'unfinished') return 'is UNFINISHED: the search reached --max-states';
  if (mutant === undefined) return kind === 'holds' ? 'holds' : 'is VIOLATED';
  return kind === 'found' ? 'is found' : 'is NOT FOUND';
}

function describeBounds(scenario: Scenario): string[] {
  const { summary, may, total, changes, survivors, fetches = {}, lost, prepared, fixed } = scenario;
  const bounds = ACTIONS.flatMap((action) => {
    const counts = Object.entries(may[action] ?? {}).map(([pid, count]) => `${count} at n${pid}`);
    if (total?.[action] !== undefined) counts.push(`${total[action]} in all`);
    return counts.length > 0 ? `${NOUNS[action]}: ${counts.join(', ')}` : [];
  });
  if (changes) bounds.push(`next members: ${describeSets(changes.map(({ members }) => members))}`);
  if (survivors) bounds.push(`survivors: ${describeSets(survivors)}`);
  for (const [pid, peers = []] of Object.entries(fetches)) {
    bounds.push(`n${pid} polls ${describeSets([peers])}`);
  }
  if (fixed) bounds.push(`no change at ${describeSets([fixed])}`);
  if (scenario.hasReconnections === true) bounds.push('any reconnections');
  if (scenario.hasLargeEntries === true) bounds.push('one entry fills a message');
  return [
    `${summary}. ${describeStart(scenario)}`,
    ...(prepared ? [`Prepared: ${prepared.map(describeMove).join('; ')}.`] : []),
    `Then at most: ${bounds.join('; ') || 'the delayed messages'}.`,
    ...(lost.length > 0 ? [`Always lost: ${lost.join(', ')}.`] : []),
  ];
}

function describeStart(scenario: Scenario): string {
  const { memberCount, flexibleQuorum, joining, lagging, firstEntries } = scenario;
  if (scenario.isFounding === true) return `${memberCount} members are blank.`;
  const parts = [`n1 leads ${memberCount} members`];
  if (flexibleQuorum !== undefined) {
    const { readQuorumSize, writeQuorumSize } = flexibleQuorum;
    parts.push(`quorums are ${readQuorumSize} to lead and ${writeQuorumSize} to accept`);
  }
  if (joining !== undefined) parts.push(`n${Object.keys(joining).join()} is a learner`);
  if (lagging !== undefined) parts.push(`n${lagging} has received nothing`);
  return `${parts.join(', ')}, and the log has length ${firstEntries}.`;
}

function describeMove({ pid, action, reaches, delays }: Move): string {
  const others = reaches.length > 0 ? `with ${describeSets([reaches])}` : 'alone';
  return `${action} at n${pid} ${others}${delays === undefined ? '' : `, up to ${delays}`}`;
}

function describeSets(sets: readonly (readonly number[])[]): string {
  return sets.map((pids) => `n${pids.join()}`).join(' or ');
}
