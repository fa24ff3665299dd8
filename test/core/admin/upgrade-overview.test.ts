import { expect, it } from 'vitest';

import {
  nextUpgradeStep,
  upgradeLines,
  upgradeToJson,
} from '../../../src/cli/views/render-upgrade.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import type { NodeStatus } from '../../../src/core/store/wire/node-status.ts';
import { finishUpgrade } from '../../../src/core/admin/members/finish-upgrade.ts';
import { obstacleToFinish, upgradeOf } from '../../../src/core/admin/status/upgrade-overview.ts';
import type { Client } from '../../../src/core/client/index.ts';
import { labStatus, type Lab } from '../../support/lab-status.ts';

/** Three upgraded nodes at level 6, which all report `shared`. */
function upgradeIn(lab: Partial<Lab> = {}, shared: object = {}, release = '0.12.0') {
  const upgraded = { version: '0.12.0', highestLevel: 9, store: { level: 6 }, ...shared };
  const says = [1, 2, 3].map((pid) => [pid, { ...upgraded, ...lab.says?.[pid] }] as const);
  const all = Object.fromEntries(says) as Record<number, Partial<NodeStatus>>;
  return upgradeOf(labStatus({ nodes: 3, leader: 1, ...lab, says: all }), release);
}

it('a rollback is offered only to a supported release, whatever the level', () => {
  expect(upgradeLines(upgradeIn()).at(-1)).toContain('possible, to release 0.11.0');
  expect(upgradeToJson(upgradeIn())).toMatchObject({ canRollBack: true, canFinish: true });
  const oldest = upgradeIn({}, { version: '0.11.0' }, '0.11.0');
  expect(upgradeToJson(oldest)).toMatchObject({ canRollBack: false, oldestRelease: '0.11.0' });
});

it('a cluster at level 8 can be finished, and rolled back to 0.11.0 before and after that', () => {
  const [open, finished] = [8, 9].map((level) => upgradeIn({}, { store: { level } }));
  expect(upgradeToJson(open!)).toMatchObject({ canRollBack: true, canFinish: true });
  expect(JSON.stringify(nextUpgradeStep(open!))).toContain('no longer want to roll back');
  expect(upgradeToJson(finished!)).toMatchObject({ canRollBack: true, oldestRelease: '0.11.0' });
});

it.each(['0.12.0', '0.100.0'])(
  'release %s without a new level can be rolled back, and names the older nodes',
  (version) => {
    const archive = { reportAgeMs: 5, isArchiverOlder: false };
    const shared = { version, store: { level: 9 }, archive };
    const mixed = upgradeIn({ says: { 2: { version: '0.11.0' } } }, shared, version);
    expect(upgradeToJson(mixed)).toMatchObject({
      canRollBack: true,
      canFinish: false,
      nodes: [{ isOlder: false }, { isOlder: true }, { isOlder: false }],
    });
    expect(upgradeLines(mixed).join()).toMatch(
      /archiver +supports level 9.*possible, to release 0.11.0/,
    );
    expect(JSON.stringify(nextUpgradeStep(mixed))).toContain('runs an older omnikv');
    expect(nextUpgradeStep(upgradeIn({}, shared, version))).toBeUndefined();
  },
);

it('an older node that supports the highest level does not prevent the end of an upgrade', () => {
  expect(obstacleToFinish(upgradeIn({}, { version: '0.11.0' }))).toBeUndefined();
});

it('a rollback is not promised without a leader, because the nodes that answer may be behind', () => {
  const upgrade = upgradeIn({ leader: undefined, down: [1, 2] });
  expect(upgradeToJson(upgrade)).toMatchObject({ level: null, canRollBack: null });
  expect(upgradeLines(upgrade).join()).not.toContain('rollback');
});

it.each<[string, Partial<Lab>, object]>([
  ['node 2 runs an older omnikv', { says: { 2: { highestLevel: 7 } } }, {}],
  ['node 3 does not answer', { down: [3] }, {}],
  ['the archiver runs an older', {}, { archive: { reportAgeMs: 5, isArchiverOlder: true } }],
  ['the archiver has not reported', {}, { archive: { reportAgeMs: null, isArchiverOlder: true } }],
])('an upgrade cannot be finished if %s', (reason, lab, shared) => {
  expect(obstacleToFinish(upgradeIn(lab, shared))?.message).toContain(reason);
});

it('an older gateway and an inherited archive do not prevent the end of an upgrade', () => {
  const redis = { id: 'one', report: { state: 'ready', version: '0.5.0' } };
  const upgrade = upgradeIn({}, { redis, archive: { isInherited: true, reportAgeMs: null } });
  expect(upgrade.gateways).toEqual([{ name: 'nodes 1, 2, 3', version: '0.5.0' }]);
  expect(obstacleToFinish(upgrade)).toBeUndefined();
});

it.each([
  ['OMNIKV_TIMEOUT', 'OMNIKV_UNKNOWN_OUTCOME'],
  ['OMNIKV_NO_QUORUM', 'OMNIKV_UNKNOWN_OUTCOME'],
  ['OMNIKV_NOT_ALLOWED', 'OMNIKV_NOT_ALLOWED'],
] as const)('a request to finish that fails with %s ends with %s', async (failure, code) => {
  const client = { send: () => Promise.reject(new OmnikvError(failure, 'failed')) };
  await expect(finishUpgrade(client as unknown as Client, 7)).rejects.toMatchObject({ code });
});
