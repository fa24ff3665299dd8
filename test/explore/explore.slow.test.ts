/** The search must not pass what it has not checked. `npm run explore` runs the scenarios themselves. */

import { describe, expect, it } from 'vitest';

import type { Edit } from '../bugbank/mutant.ts';
import { MUTANTS } from '../bugbank/mutants.ts';
import { FOUND } from './generated/found.ts';
import { hasPassed, runJob, type Job } from './job.ts';
import { loadProtocol, PROTOCOL_FOLDER } from './model/load-protocol.ts';
import type { Scenario } from './model/scenario.ts';
import { planJobs, UsageError } from './plan.ts';
import { replay } from './replay.ts';
import { describeOutcome } from './report.ts';
import { SCENARIOS } from './scenarios.ts';
import { Search } from './search/search.ts';

const maxStates = 10_000;

/** A scenario of a few dozen states. */
const PAIR: Scenario = {
  tier: 'quick',
  summary: 'The follower of two members takes over',
  memberCount: 2,
  firstEntries: 1,
  may: { lead: { 2: 1 } },
  lost: SCENARIOS['two-leaders'].lost,
};

function planned(word: string): Job {
  return planJobs({ tier: 'quick', only: [word], maxStates })[0]!;
}

function pairWith(file: string, find: string, replace: string): Job {
  const edits: Edit[] = [{ file: `${PROTOCOL_FOLDER}/${file}`, find, replace }];
  return { name: 'pair', scenario: PAIR, maxStates, mutant: { id: 0, title: 'an edit', edits } };
}

describe('the mutants of the protocol', () => {
  const mutants = MUTANTS.filter(({ edits }) =>
    edits.some(({ file }) => file.startsWith(PROTOCOL_FOLDER)),
  );

  it('are each seen by the simulator or by a scenario, or else say why not', () => {
    const unseen = mutants.filter(
      ({ unseenBySimulator, scenarios = [] }) =>
        unseenBySimulator !== undefined && !scenarios.length,
    );
    const excused = MUTANTS.filter(({ unseenBySearch }) => unseenBySearch !== undefined);
    expect(excused.map(({ id }) => id)).toEqual(unseen.map(({ id }) => id));
  });

  it('include one for each scenario, because a scenario that exposes none shows little', () => {
    const exposing = new Set([
      ...mutants.flatMap(({ scenarios = [] }) => scenarios),
      ...Object.values(FOUND).flatMap((byChange) => Object.values(byChange)),
    ]);
    expect([...exposing].sort()).toEqual(Object.keys(SCENARIOS).sort());
  });
});

describe('the search', () => {
  it('writes a finding as a transcript', async () => {
    const outcome = await runJob(planned('stale-stop-sign:72'));
    const transcript = outcome.kind === 'found' ? outcome.transcript : outcome.kind;
    await expect(transcript).toMatchFileSnapshot(
      '../core/log/omnipaxos/transcripts/stale-stop-sign.txt',
    );
  });

  it('finds the fork that follows if both halves of a cluster abandon each other', async () => {
    const scenario: Scenario = {
      ...PAIR,
      may: { lead: { 1: 1, 2: 1 }, narrow: { 1: 1, 2: 1 }, change: { 1: 1, 2: 1 } },
      survivors: [[1], [2]],
      changes: [{ members: [1] }, { members: [2] }],
    };
    const job = { name: 'both-halves', scenario, maxStates };
    const outcome = await runJob(job);
    expect(hasPassed(job, outcome)).toBe(false);
    expect(describeOutcome(job, outcome, { cpuSeconds: 0, isVerbose: false })).toMatch(
      /^FAIL both-halves is VIOLATED.*# n1 decided \[1a stop1>1\], but n2 decided \[1a stop1>2\]/s,
    );
  });

  it('finds a cluster that is safe but stuck', async () => {
    expect(await runJob(planned('replace-all:75'))).toMatchObject({
      kind: 'found',
      message: expect.stringContaining('only n2,3,4 run, they do not catch up'),
    });
  });

  it('lets a learner fetch the log although no member has contacted it', async () => {
    const scenario = { ...PAIR, may: {}, joining: { 3: [1] }, fetches: { 3: [1] } };
    const job = pairWith(
      'log/replicated-log.ts',
      'this.decide(endIdx);',
      `throw new Error('asked');`,
    );
    expect(await runJob({ ...job, scenario })).toMatchObject({ message: 'n3 stops: asked' });
  });

  it('finds a fault that occurs before its first state', async () => {
    const opening = 'handleDecide(from: Pid, message: Decide): void {';
    const job = pairWith('roles/follower.ts', opening, `${opening} throw new Error('broken');`);
    expect(await runJob(job)).toMatchObject({ kind: 'found', message: 'n2 stops: broken' });
  });

  it('fails if a scenario cannot be prepared', async () => {
    const scenario: Scenario = { ...PAIR, prepared: [{ pid: 2, action: 'append', reaches: [1] }] };
    await expect(runJob({ name: 'pair', scenario, maxStates })).rejects.toThrow('2 cannot append');
  });

  it('passes only if it has visited the last state', async () => {
    const job = { name: 'pair', scenario: PAIR, maxStates };
    const { states } = (await runJob(job)).counts;
    expect(hasPassed(job, await runJob({ ...job, maxStates: states }))).toBe(true);
    const outcome = await runJob({ ...job, maxStates: states - 1 });
    expect(describeOutcome(job, outcome, { cpuSeconds: 0, isVerbose: false })).toMatch(
      /^FAIL pair is UNFINISHED/,
    );
  });

  it('fails if a message that it has dropped as stale has an effect later', async () => {
    const opening = 'handleDecide(from: Pid, message: Decide): void {';
    const effect = `if (this.#context.log.promise.n > 1) this.#context.election.noteBallot({ n: 9 });`;
    const job = pairWith('roles/follower.ts', opening, `${opening} ${effect}`);
    await expect(runJob(job)).rejects.toThrow('dropped as stale, but has an effect later');
  });

  it('does not count a mutant that cannot run as found', async () => {
    const opening = 'handleDecide(from: Pid, message: Decide): void {';
    const job = pairWith('roles/follower.ts', opening, `${opening} this.missing();`);
    await expect(runJob(job)).rejects.toThrow(TypeError);
  });

  it.each(['two-leader', 'two-leaders:', 'two-leaders:0'])('rejects the name %s', (word) => {
    expect(() => planned(word)).toThrow(UsageError);
  });
});

describe('the replay', () => {
  it('confirms a finding only with the same code, and only if every message was sent', async () => {
    const scenario = SCENARIOS['rival-changes'];
    const mutant = MUTANTS.find(({ id }) => id === 65);
    const setup = { scenario, protocol: await loadProtocol(mutant?.edits) };
    const result = new Search(setup, { maxStates }).run();
    if (result.kind !== 'found') expect.unreachable();
    const { finding } = result;
    expect(replay(setup, finding)).toContain(finding.message);

    const protocol = await loadProtocol();
    expect(() => replay({ scenario, protocol }, finding)).toThrow('does not confirm');
    const withoutFirst = { ...finding, steps: finding.steps.slice(1) };
    expect(() => replay(setup, withoutFirst)).toThrow('no server has sent this message');
  });
});
