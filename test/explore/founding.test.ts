/** The founding of a cluster of the log library (Z17). The other scenarios begin with a quorum, as the nodes do. */

import { expect, it } from 'vitest';

import { hasPassed, runJob } from './job.js';
import { PROTOCOL_FOLDER } from './model/load-protocol.js';
import type { Scenario } from './model/scenario.js';
import { SCENARIOS } from './scenarios.js';

const scenario: Scenario = {
  tier: 'quick',
  summary: 'Two servers compete to found a cluster, and to write its first entry',
  memberCount: 3,
  firstEntries: 0,
  isFounding: true,
  may: { lead: { 1: 1, 2: 1 }, append: { 1: 1, 2: 1 } },
  lost: SCENARIOS['two-leaders'].lost,
};
const job = { name: 'founding', scenario, maxStates: 100_000 };

it('a founding stops no healthy server and makes progress, in every order of events', async () => {
  expect(hasPassed(job, await runJob(job))).toBe(true);
});

it('a leader that founds the cluster with a quorum stops a healthy server, which is the control', async () => {
  const edit = {
    file: `${PROTOCOL_FOLDER}/roles/founding.ts`,
    find: 'acceptCount > members.peers.length',
    replace: 'members.isAcceptQuorum(acceptCount)',
  };
  expect(
    await runJob({ ...job, mutant: { id: 0, title: 'an edit', edits: [edit] } }),
  ).toMatchObject({
    kind: 'found',
    message: expect.stringContaining('has an empty storage'),
  });
});
