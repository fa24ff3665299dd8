import { expect, it } from 'vitest';

import {
  chooseArchive,
  stepsForLostHosts,
  type KnownArchive,
} from '../../../src/cli/views/lost-hosts.js';
import { renderSteps } from '../../../src/cli/views/recovery-steps.js';
import { SHELL, SUPERVISORS, type Supervision } from '../../../src/core/base/advice/index.js';
import type { ClusterExplanation } from '../../../src/core/management/admin/index.js';

/** The steps for a stuck cluster whose node 1 is on this host. */
function stepsFor(states: string, supervisor?: Supervision['supervisor'], archive?: KnownArchive) {
  const members = states.split(' ').map((state, at) => {
    return {
      pid: at + 1,
      state,
      isRemote: at > 0,
      hasData: true,
      reaches: [],
      address: `db-${at}:16664`,
    };
  });
  const stuck = { kind: 'stuck', needed: Math.floor(members.length / 2) + 1 };
  const supervision = supervisor && { supervisor, name: 'db-0', hasMembers: true };
  const steps = stepsForLostHosts({ stuck, members } as unknown as ClusterExplanation, {
    directory: '/kv',
    listenOf: (_, address) => ({ ...address, host: '0.0.0.0' }),
    archive,
  });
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

it('restores from the data of every survivor', () => {
  expect(commandsFor('running running unreachable unreachable unreachable')[1]).toBe(
    'omnikv restore --from /kv/data --from saved/data-of-node2 --dir /kv --force --nodes 1 ' +
      '--listen 0.0.0.0:16664 --advertise db-0:16664 --keep-users --keep-authority /kv/tls --replace-cluster --keep-clients',
  );
});

it.each([
  ['a bucket', 's3://acme/my shop', true, false, "'s3://acme/my shop'"],
  ['an encrypted bucket', 's3://acme/a', true, true, 's3://acme/a --key-file saved/backup.key'],
  ['a directory on this host', '/archive', true, false, '/archive'],
  ['a directory on another host', '/archive', false, false, 'saved/archive'],
  ['at an unknown place', undefined, false, false, 'saved/archive'],
])(
  'compares the survivor with an archive that is %s',
  (_, path, isAccessible, isEncrypted, words) => {
    const location = path === undefined ? undefined : { path, host: 'backup', isEncrypted };
    const commands = commandsFor('running unreachable unreachable', undefined, {
      location,
      isAccessible,
    });
    expect(commands[1]).toContain(`omnikv restore ${words} --from /kv/data --dir /kv `);
  },
);

it('stops and starts a node through its supervisor', () => {
  expect(commandsFor('running unreachable unreachable', 'systemd')).toEqual([
    'sudo systemctl stop db-0',
    expect.stringMatching(/^omnikv restore /),
    'sudo systemctl start db-0',
  ]);
});

it('deletes the volumes of the other pods before any pod starts again', () => {
  expect(commandsFor('running unreachable unreachable', 'kubernetes').slice(-2)).toEqual([
    'kubectl delete pvc data-db-1 data-db-2',
    'kubectl scale statefulset db --replicas=3',
  ]);
});

it('restores from the archive with the latest writes, and among equals from an accessible one', () => {
  const chosen = (...ages: (number | null)[]) => {
    const reports = ages.map((ageMs, at) => {
      return { id: `${at}`, ageMs, location: { path: `/${at}`, host: 'h', isEncrypted: false } };
    });
    const { location, others } = chooseArchive(reports, ({ path }) => path === '/0');
    return [location, ...others!].map((each) => each?.path);
  };
  expect(chosen(4_000, 1_000)).toEqual(['/0', '/1']);
  expect(chosen(600_000, null, 1_000)).toEqual(['/2', '/0', '/1']);
});
