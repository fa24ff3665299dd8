/** Chooses the searches of `npm run explore`. */

import { MUTANTS } from '../bugbank/mutants.ts';
import { FOUND } from './generated/found.ts';
import { GENERATED, mutantName } from './generated/mutants.ts';
import type { Job } from './job.ts';
import { TIERS } from './model/scenario.ts';
import { SCENARIOS, type ScenarioName } from './scenarios.ts';

export interface Choice {
  /** Selects the scenarios of this tier and the smaller ones, with their mutants. */
  readonly tier: string;
  /** Unless this is empty, it selects the searches instead: `SCENARIO` or `SCENARIO:MUTANT`. */
  readonly only: readonly string[];
  /** The name of a generated mutant, which is then tried in each selected scenario. */
  readonly mutant?: string | undefined;
  readonly maxStates: number;
}

export class UsageError extends Error {}

const NAMES = Object.keys(SCENARIOS) as ScenarioName[];

export function planJobs({ tier, only, mutant, maxStates }: Choice): Job[] {
  const tiers = TIERS.slice(0, TIERS.findIndex((known) => known === tier) + 1);
  if (tiers.length === 0) throw new UsageError(`no tier ${tier}: use ${TIERS.join(', ')}`);
  const inTiers = NAMES.filter((name) => tiers.includes(SCENARIOS[name].tier));
  const jobsOf = (words: readonly string[]): Job[] => words.map((word) => jobOf(word, maxStates));
  if (mutant !== undefined) {
    if (!GENERATED.includes(mutant)) {
      throw new UsageError(`no generated mutant ${mutant}: a name looks like '${GENERATED[0]}'`);
    }
    return jobsOf(only.length > 0 ? only : inTiers).map((job) => ({ ...job, mutant }));
  }
  if (only.length > 0) return jobsOf(only);
  return [...jobsOf(inTiers.flatMap(withMutants)), ...generatedJobs(maxStates)];
}

/** Every tier has these jobs, because only quick scenarios are recorded for generated mutants. */
function generatedJobs(maxStates: number): Job[] {
  return Object.entries(FOUND).flatMap(([comparison, scenarios]) =>
    Object.entries(scenarios).map(([change, name]) => ({
      ...jobOf(name, maxStates),
      mutant: mutantName(comparison, change),
    })),
  );
}

function withMutants(name: ScenarioName): string[] {
  const exposed = MUTANTS.filter(({ scenarios }) => scenarios?.includes(name));
  return [name, ...exposed.map(({ id }) => `${name}:${id}`)];
}

function jobOf(word: string, maxStates: number): Job {
  const name = NAMES.find((known) => word === known || word.startsWith(`${known}:`));
  if (name === undefined) throw new UsageError(`no scenario ${word}: use ${NAMES.join(', ')}`);
  const job = { name, scenario: SCENARIOS[name], maxStates };
  if (word === name) return job;
  const mutant = MUTANTS.find(({ id }) => word === `${name}:${id}`);
  if (mutant === undefined) throw new UsageError(`${word}: the bug bank has no such mutant`);
  return { ...job, mutant: { id: mutant.id, title: mutant.title, edits: mutant.edits } };
}
