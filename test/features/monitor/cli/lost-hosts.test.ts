import { expect, it } from 'vitest';

import { stepsForLostHosts } from '../../../../src/features/monitor/cli/lost-hosts.ts';
import { joinAgain, renderSteps } from '../../../../src/features/backup/cli/recovery-steps.ts';
import {
  renderLines,
  SHELL,
  SUPERVISORS,
  type Supervision,
} from '../../../../src/core/base/advice/index.ts';
import type { ClusterExplanation } from '../../../../src/features/monitor/why/explain-cluster.ts';

/** The steps for a stuck cluster whose node 1 is on this host. */
function stepsFor(states: string, supervisor?: Supervision['supervisor'], newestPid?: number) {
  const members = states.split(' ').map((state, at) => {
    return {
      pid: at + 1,
      state,
      isRemote: at > 0,
      hasData: state !== 'empty',
      reaches: [],
      address: `db-${at}:16664`,
    };
  });
  const stuck = { kind: 'stuck', needed: Math.floor(members.length / 2) + 1 };
  const supervision = supervisor && { supervisor, name: 'db-0', hasMembers: true };
  const steps = stepsForLostHosts({ stuck, members, newestPid } as unknown as ClusterExplanation);
  return renderSteps(steps, supervision ?? SHELL);
}

function commandsFor(...given: Parameters<typeof stepsFor>): string[] {
  return stepsFor(...given).flatMap(({ commands = [] }) => commands);
}

it.each([undefined, ...SUPERVISORS])('says where and as whom each line runs: %s', (supervisor) => {
  const steps = stepsFor('running unreachable unreachable', supervisor);
  const withCommands = steps.filter(({ commands }) => commands !== undefined);
  expect(withCommands).not.toEqual([]);
  for (const { text, commands } of withCommands) {
    expect(text).toMatch(/(?:^|\. )(?:On|Outside) [^.,]+, as [^.]*user[^.]*:$/);
    for (const line of commands!) expect(line.startsWith('sudo')).toBe(text.includes('sudo'));
  }
});

it('suggests no restore if starting the node of this host gives a quorum', () => {
  expect(commandsFor('down running unreachable')).toEqual([]);
});

it.each([
  [undefined, 'omnikv rescue'],
  ['systemd', 'omnikv rescue'],
  ['container', 'docker exec -it CONTAINER omnikv rescue'],
  ['kubernetes', 'kubectl exec -it db-0 -- omnikv rescue'],
] as const)('advises one command after a lost majority: %s', (supervisor, command) => {
  expect(commandsFor('running unreachable unreachable', supervisor)).toEqual([command]);
});

it.each([
  ['running', 1, 'db-0'],
  ['running', 2, 'db-1'],
  ['down', 2, 'db-0'],
])(
  'names the pod whose rescue would go on: %s here, and the newest is %i',
  (own, newestPid, pod) => {
    const states = `${own} running unreachable unreachable unreachable`;
    expect(commandsFor(states, 'kubernetes', newestPid)).toEqual([
      `kubectl exec -it ${pod} -- omnikv rescue`,
    ]);
  },
);

it('names a pod that has survived if this one has no data', () => {
  expect(commandsFor('empty running unreachable', 'kubernetes')).toEqual([
    'kubectl exec -it db-1 -- omnikv rescue',
  ]);
});

it('brings any number of pods back with two commands', () => {
  const pod = { supervisor: 'kubernetes', name: 'db-0', hasMembers: true } as const;
  const lines = renderLines(
    [joinAgain([{ address: 'db-2.db:16664' }, { address: 'db-1.db:16664' }])],
    pod,
  );
  expect(lines.map(({ text }) => text)).toEqual([
    'kubectl delete pvc data-db-1 data-db-2 --wait=false',
    'kubectl delete pod db-1 db-2 --force',
  ]);
});

it('starts the units of --members without waiting, because a single node admits them together', () => {
  const unit = { supervisor: 'systemd', name: 'omnikv', hasMembers: true } as const;
  const actions = [joinAgain([{ address: 'db2:16664' }, { address: 'db3:16664' }])];
  const commands = ['sudo systemctl enable --now --no-block omnikv'];
  const heading = 'with an empty cluster directory, as a user who may use sudo:';
  expect(renderSteps([{ text: 'Add them.', actions }], unit)).toEqual([
    { text: `Add them. On db2, ${heading}`, commands },
    { text: `On db3, ${heading}`, commands },
  ]);
});
