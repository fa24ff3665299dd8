import { expect, it } from 'vitest';

import { describeProposal } from '../../../../src/features/backup/cli/render-rescue.ts';
import {
  planRescue,
  type Loss,
  type RescuePlan,
  type Survey,
} from '../../../../src/features/backup/rescue/plan.ts';
import { SILENCE_MS, surveyOf, withArchive } from './surveys.ts';

const ALONE = '*running silent silent';
const HALF = '*running running silent silent';
const flexible = (readQuorumSize: number, writeQuorumSize: number): Partial<Survey> => {
  return { membership: { members: [1, 2, 3, 4, 5], readQuorumSize, writeQuorumSize } };
};

// prettier-ignore
it.each<[string, string, Partial<Survey>, Partial<RescuePlan>]>([
  ['changes nothing beside a leader', '*running running silent', { hasLeader: true }, { kind: 'healthy' }],
  ['changes nothing beside a leader of the others', '*stopped running running', { hasLeader: true }, { kind: 'healthy' }],
  ['leaves an election to a majority', '*running running silent', {}, { kind: 'quorum' }],
  ['starts a node that completes a majority', '*stopped running silent', {}, { kind: 'start', pids: [1] }],
  ['starts a node that completes a half', '*stopped running silent silent', {}, { kind: 'start', pids: [1] }],
  ['starts the only member', '*stopped', {}, { kind: 'start' }],
  ['stops at a certificate at a lost address', '*running answering silent', {}, { kind: 'alive', pid: 2 }],
  ['abandons no half that answers', '*running running silent answering', {}, { kind: 'alive', pid: 4 }],
  ['stops while the archive grows', ALONE, withArchive({ hasGrown: true }), { kind: 'growing' }],
  ['abandons no half while the archive grows', HALF, withArchive({ hasGrown: true }), { kind: 'growing' }],
  ['founds no second successor', ALONE, withArchive({ successorId: 'b' }), { kind: 'replaced', successorId: 'b' }],
  ['does not count a survivor without a status as lost', '*running busy silent silent silent', {}, { kind: 'busy', pid: 2 }],
  ['waits for the shortest silence', '*running silent:40 silent:12', {}, { kind: 'wait', waitMs: 18_000 }],
  ['waits for an archive that has just grown', ALONE, withArchive({ quietMs: 5_000 }), { kind: 'wait', waitMs: 25_000 }],
  ['abandons a half', HALF, {}, { kind: 'abandon', lost: [3, 4], survivors: [1, 2] }],
  ['abandons one of two', '*running silent', {}, { kind: 'abandon', lost: [2] }],
  ['abandons a half without the archive', HALF, { lacksSource: true }, { kind: 'abandon' }],
  ['abandons a half on any survivor', 'running:20 *running silent silent', {}, { kind: 'abandon' }],
  ['abandons if the survivors meet every flexible quorum', '*running running running silent silent', flexible(4, 3), { kind: 'abandon' }],
  ['restores if a small write quorum may be among the lost', '*running running running silent silent', flexible(4, 2), { kind: 'restore' }],
  ['restores after a lost majority', ALONE, withArchive({}), { kind: 'restore', lost: [2, 3], survivors: [1], silentMs: 60_000 }],
  ['restores from a stopped survivor', '*stopped silent silent', {}, { kind: 'restore' }],
  ['never leaves out a source silently', ALONE, { lacksSource: true }, { kind: 'lacksSource' }],
  ['says so before it waits', '*running silent:1 silent:1', { lacksSource: true }, { kind: 'lacksSource' }],
  ['first watches an archiver that has outlived the members', ALONE, { lacksSource: true, ...withArchive({ quietMs: 2_000 }) }, { kind: 'wait' }],
  ['restores without the damaged node of this host', '*unreadable silent silent', {}, { kind: 'restore', survivors: [] }],
  ['prefers any survivor to a damaged node', '*unreadable running:1 silent', {}, { kind: 'elsewhere', pid: 2 }],
  ['names the survivor with the longer log', '*running:8 running:9 silent silent silent', {}, { kind: 'elsewhere', pid: 2 }],
  ['prefers a later round to a longer log', '*running:8:0:2 running:9:0:1 silent silent silent', {}, { kind: 'restore', survivors: [1, 2] }],
  ['prefers decided entries beyond that round', '*running:8:0:2 running:20:20:1 silent silent silent', {}, { kind: 'elsewhere', pid: 2 }],
  ['gives a tie to the lowest id', 'running *running silent silent silent', {}, { kind: 'elsewhere', pid: 1 }],
  ['keeps its agreement with a survivor that is now silent', 'silent *running silent silent silent', { agreedTo: 1 }, { kind: 'elsewhere', pid: 1, isAgreed: true }],
])('a rescue %s', (_, nodes, more, plan) => {
  expect(planRescue(surveyOf(nodes, more), SILENCE_MS)).toMatchObject(plan);
});

it('exactly one of three survivors restores, whatever their logs', () => {
  const logs = ['5:5:1', '9:2:1', '9:9:1', '3:3:2', '9:3:2'].map((log) => `running:${log}`);
  const trios = logs.flatMap((a) => logs.flatMap((b) => logs.map((c) => [a, b, c])));
  for (const trio of trios) {
    const plans = trio.map((_, here) => {
      const words = trio.map((word, at) => (at === here ? `*${word}` : word));
      return planRescue(surveyOf(`${words.join(' ')} silent silent silent silent`), SILENCE_MS);
    });
    const rescuer = plans.findIndex(({ kind }) => kind === 'restore') + 1;
    const named = plans.flatMap((plan) => (plan.kind === 'elsewhere' ? plan.pid : []));
    expect(named, trio.join(' ')).toEqual([rescuer, rescuer]);
  }
});

it('the question tells a refused connection from one that a frozen node has accepted', () => {
  const survey = surveyOf(ALONE);
  const connections = [undefined, 'refused', 'accepted'] as const;
  const nodes = survey.nodes.map((node, at) => ({ ...node, connection: connections[at] }));
  const loss = planRescue({ ...survey, nodes }, SILENCE_MS) as Loss;
  const sources = { ends: [], path: 'backup', hasArchive: false, copied: [], skipped: [] };
  const { facts } = describeProposal(
    { kind: 'restore', loss, sources, nodeCount: 1, isAuthorityNew: false },
    new Map(),
  );
  expect(facts.join()).toMatch(/node 2 are refused.*node 3 are accepted but not answered/);
});
