/** When `why` advises that a half goes on, and when it advises no rescue at all. */

import { expect, it } from 'vitest';

import { stepsInsteadOfRestore } from '../../../../src/features/monitor/cli/lost-half.ts';
import { renderSteps } from '../../../../src/features/backup/cli/recovery-steps.ts';
import { SHELL } from '../../../../src/core/base/advice/index.ts';
import type { LinkStatus, NodeStatus } from '../../../../src/core/store/wire/node-status.ts';
import { failedDialsOf } from '../../../../src/features/monitor/why/connections.ts';
import { lostHalfOf } from '../../../../src/features/monitor/why/lost-half.ts';
import type { ClusterExplanation } from '../../../../src/features/monitor/why/explain-cluster.ts';
import type { ClusterStatus } from '../../../../src/core/admin/index.ts';
import { configurationOf } from '../../../support/abandonment.ts';

/** What `why` adds for nodes in these states, if the running ones report `link` for all others. */
function adviceFor(states: string, link: Partial<LinkStatus> = { absentForMs: 30_000 }) {
  const all = states.split(' ');
  const links = Object.fromEntries(
    all.map((state, at) => [at + 1, state === 'running' ? {} : link]),
  );
  const nodes = all.map((state, at) => {
    const status = state === 'running' ? ({ links } as NodeStatus) : undefined;
    const reach = { isAnswering: !!status, isRemote: state === 'unreachable' };
    return { pid: at + 1, standing: 'member', state, hasData: true, status, ...reach };
  });
  const configuration = configurationOf(nodes.map(({ pid }) => pid));
  const status = { configuration, nodes } as unknown as ClusterStatus;
  const why = {
    stuck: { kind: 'stuck' },
    members: nodes,
    lostHalf: lostHalfOf(status),
    connections: { dials: failedDialsOf(status.nodes) },
  } as unknown as ClusterExplanation;
  const steps = stepsInsteadOfRestore(why);
  return (
    steps &&
    renderSteps(steps, SHELL)
      .flatMap(({ text, commands = [] }) => [text, ...commands])
      .join('\n')
  );
}

const HALF = 'unreachable unreachable running running';

it.each([
  [HALF, /accept writes\. On this host, as the node's user:\nomnikv rescue$/],
  ['running unreachable', /node 1 can go on.*\nomnikv rescue$/s],
  ['down down running running', /\nomnikv member abandon 1 2$/],
  ['unreachable unreachable running down', /Bring back node 4 first\..*\nomnikv rescue$/],
])('prints the command for %s', (states, advice) => {
  expect(adviceFor(states)).toMatch(advice);
});

it.each([
  'unreachable unreachable running',
  'unreachable unreachable unreachable running',
  'unreachable down running running',
])('leaves %s to the other advice', (states) => {
  expect(adviceFor(states)).toBeUndefined();
});

it('says what the command is waiting for', () => {
  const rehearsal = 'down down running running';
  expect(adviceFor(rehearsal, { absentForMs: 10_500 })).toContain('accepted in 20 s.');
  expect(adviceFor(HALF, {})).toContain('Restart nodes 3 and 4 with this version of omnikv first.');
});

it.each([HALF, 'unreachable unreachable running'])(
  'prints no command for %s if a node answers there',
  (states) => {
    const dial = {
      address: 'db:16664',
      problem: 'it has another authority',
      isAnswered: true,
    } as const;
    const advice = adviceFor(states, { absentForMs: 100, dial });
    expect(advice).toContain(
      'answers at db:16664, the address of node 2: it has another authority.',
    );
    expect(advice).not.toMatch(/abandon|restore/);
  },
);
