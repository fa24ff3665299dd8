import { expect, it } from 'vitest';

import type { NodeStatus } from '../../../../src/core/store/wire/node-status.ts';
import { isElectionBlocked } from '../../../../src/features/backup/snapshots/leaderless-state.ts';

const intact = { conditions: [] } as unknown as NodeStatus;
const damaged: NodeStatus = { ...intact, conditions: [{ kind: 'filesDamaged', files: [] }] };

it('a backup gives up on a leader early only if files are lost and no majority is intact', () => {
  const givesUp = (...statuses: NodeStatus[]) => isElectionBlocked({ statuses, memberCount: 3 });
  expect(givesUp(damaged, damaged, intact)).toBe(true);
  expect(givesUp(damaged, intact)).toBe(true);
  expect(givesUp(damaged, intact, intact)).toBe(false);
  expect(givesUp(intact)).toBe(false);
});
