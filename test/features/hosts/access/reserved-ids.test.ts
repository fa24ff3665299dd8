import { expect, it } from 'vitest';

import { checkReservedIds } from '../../../../src/features/hosts/access/reserved-ids.ts';

const NEXT = [1, 2, 4];
const LEADER = {
  state: { lastPid: 3, nodes: [] },
  members: [1, 2, 3],
  isServing: true,
  hasAppliedAll: true,
  leader: 1,
};

it('the leader accepts a new id only if the log has reserved it (M15)', () => {
  expect(checkReservedIds(NEXT, LEADER)?.code).toBe('OMNIKV_MEMBER_ID_USED');
  const nodes = [{ pid: 4, address: undefined, standing: 'reserved' } as const];
  expect(checkReservedIds(NEXT, { ...LEADER, state: { lastPid: 4, nodes } })).toBeUndefined();
});

it('a cluster whose log gives out no ids needs no reservation', () => {
  expect(checkReservedIds(NEXT, { ...LEADER, state: { lastPid: 0, nodes: [] } })).toBeUndefined();
});

it('a node that may not have learned the reservation sends the client to the leader', () => {
  expect(checkReservedIds(NEXT, { ...LEADER, isServing: false })).toMatchObject({
    code: 'OMNIKV_NOT_LEADER',
    leader: 1,
  });
});

it('a leader that is still applying its log lets the command try again', () => {
  const refusal = checkReservedIds(NEXT, { ...LEADER, hasAppliedAll: false });
  expect(refusal?.code).toBe('OMNIKV_MEMBERS_BEHIND');
});
