/** The audit log says who removed which member, and whether the change happened. */

import { describe, expect, it } from 'vitest';

import { AUDIT_MEMBER_CHANGE_MS } from '../../../../src/core/base/limits.ts';
import { MemberAudit } from '../../../../src/core/node/server/member-audit.ts';
import { AuditLines } from '../../../support/audit-lines.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const ALICE = { credential: 'local', address: 'local', claimedLogin: 'alice' };
const REMOVAL = { members: [1, 2], added: [], removed: [3], removedAddresses: ['db3:16664'] };

function memberOf(members: readonly number[] | undefined) {
  const [audit, scheduler] = [new AuditLines(), new ManualScheduler()];
  const node = new MemberAudit({
    pid: 1,
    log: audit.log,
    scheduler,
    configuration: members && { configurationId: 5, members },
    addressOf: (pid) => `db${pid}:16664`,
  });
  return { audit, scheduler, node };
}

describe('N53: a proposed removal gets exactly one outcome', () => {
  type Ending = (world: ReturnType<typeof memberOf>) => void;
  it.each<[string, string, Ending]>([
    ['is decided', 'done', ({ node }) => node.entered({ configurationId: 6, members: [2, 1] })],
    ['loses', 'rejected', ({ node }) => node.entered({ configurationId: 6, members: [1, 3] })],
    ['is skipped', 'unknown', ({ node }) => node.entered({ configurationId: 7, members: [1, 2] })],
    ['is dropped', 'unknown', ({ scheduler }) => scheduler.advance(AUDIT_MEMBER_CHANGE_MS)],
    ['outlives its node', 'unknown', ({ node }) => node.close()],
  ])('if it %s: %s', (_, outcome, end) => {
    const world = memberOf([1, 2, 3]);
    world.node.proposed(ALICE, { ends: 5, members: [1, 2] });
    const outcomes = () => world.audit.take().filter(({ action }) => action === 'reconfigure');
    expect(outcomes()).toEqual([]);
    end(world);
    expect(outcomes()).toMatchObject([{ ...ALICE, outcome, details: REMOVAL }]);
    world.node.close();
    world.scheduler.advance(AUDIT_MEMBER_CHANGE_MS);
    expect(outcomes()).toEqual([]);
  });
});

it('a member logs a change that it has not proposed', () => {
  const { audit, node } = memberOf([1, 2, 3]);
  node.entered({ configurationId: 6, members: [1, 2] });
  expect(audit.take()).toMatchObject([
    { action: 'membersChanged', outcome: 'done', credential: 'node 1', details: REMOVAL },
  ]);
});

it('a learner logs none of the old changes that it copies', () => {
  const { audit, node } = memberOf(undefined);
  node.entered({ configurationId: 2, members: [2, 3] });
  node.entered({ configurationId: 3, members: [1, 2, 3] });
  expect(audit.take()).toEqual([]);
});
