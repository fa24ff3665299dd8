/** Every generated mutant is accounted for. `npm run explore` checks that the scenarios find theirs. */

import { describe, expect, it } from 'vitest';

import { readRoot } from '../style/sources.ts';
import { comparisonsIn } from './generated/comparisons.ts';
import { FOUND } from './generated/found.ts';
import { GENERATED, mutantName, withGenerated } from './generated/mutants.ts';
import { SURVIVORS } from './generated/survivors.ts';
import { hasPassed, runJob } from './job.ts';
import { planJobs, UsageError } from './plan.ts';
import { SCENARIOS } from './scenarios.ts';
import { Search } from './search/search.ts';

const maxStates = 10_000;
const EXPOSING = [...new Set(Object.values(FOUND).flatMap((byChange) => Object.values(byChange)))];

function namesIn(table: Readonly<Record<string, object>>): string[] {
  return Object.entries(table).flatMap(([comparison, row]) => {
    const changes = Object.keys(row).flatMap((words) => words.split(' '));
    return changes.map((change) => mutantName(comparison, change));
  });
}

it('the generator removes and weakens comparisons, but no assertion or timer', () => {
  const code = `function cut() { /* ≤ */ assert(a < b); return ageTicks > 1 && Math.min(a, b) < c; }`;
  expect(
    comparisonsIn('log.ts', code).map(({ name, changes }) => [name, Object.values(changes)]),
  ).toEqual([
    ['log.cut: Math.min(a, b) < c', ['true', 'false', 'Math.min(a, b) <= c']],
    ['log.cut: Math.min(a, b)', ['Math.min(a)', 'Math.min(b)']],
  ]);
});

describe('the generated mutants', () => {
  it('each have either a scenario in found.ts or a reason in survivors.ts', () => {
    expect([...namesIn(FOUND), ...namesIn(SURVIVORS)].sort()).toEqual(GENERATED.toSorted());
  });

  it('are found by scenarios that CI runs on the source', () => {
    expect(EXPOSING.filter((name) => SCENARIOS[name].tier !== 'quick')).toEqual([]);
  });

  it('are counted correctly in the manual', () => {
    expect(readRoot('test/explore/README.md')).toContain(
      `finds ${namesIn(FOUND).length} of the ${GENERATED.length} mutants`,
    );
  });

  it.each(EXPOSING)('cause no finding in %s while all are switched off', async (name) => {
    const scenario = SCENARIOS[name];
    const result = await withGenerated(undefined, (protocol) =>
      new Search({ protocol, scenario }, { maxStates }).run(),
    );
    expect(result).toEqual({ kind: 'holds' });
  });

  it('pass only in a scenario that exposes them', async () => {
    const mutant = 'reads.isConfirmed: confirmed >= round -> true';
    const jobs = planJobs({
      tier: 'quick',
      only: ['second-read', 'lone-entry'],
      mutant,
      maxStates,
    });
    const results = await Promise.all(jobs.map(async (job) => hasPassed(job, await runJob(job))));
    expect(results).toEqual([true, false]);
  });

  it('cannot be selected by a wrong name', () => {
    expect(() => planJobs({ tier: 'quick', only: [], mutant: 'reads', maxStates })).toThrow(
      UsageError,
    );
  });
});
