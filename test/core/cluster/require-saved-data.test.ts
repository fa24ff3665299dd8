import { expect, it } from 'vitest';

import type { NodeStatus } from '../../../src/core/store/wire/node-status.ts';
import type { NodeAnswer } from '../../../src/core/admin/nodes/managed-cluster.ts';
import { findUnsaved } from '../../../src/core/cluster/processes/require-saved-data.ts';

type Report = Partial<NodeStatus>;
const INTACT: Report = { fileCheckAgeMs: 0 };
const DAMAGED: Report = { ...INTACT, conditions: [{ kind: 'filesDamaged', files: ['a.seg'] }] };

/** Each answer takes two seconds. Unless a report says otherwise, the node's check has not ended. */
function ask(reportAt: (ms: number) => Report): ReturnType<typeof findUnsaved> {
  let nowMs = 0;
  const askOne = (pid: number): Promise<NodeAnswer> => {
    nowMs += 2_000;
    const status = {
      pid,
      conditions: [],
      fileCheckAgeMs: nowMs + 1,
      ...reportAt(nowMs),
    } as NodeStatus;
    return Promise.resolve({ pid, process: { kind: 'running' }, status, problem: undefined });
  };
  return findUnsaved({ askOne }, 1, () => nowMs);
}

it.each<[string, (ms: number) => Report]>([
  ['a changed file', () => ({ isVerifyingChange: true })],
  ['a long log', (ms) => ({ rereadSegmentCount: ms })],
])('awaits the result of a slow verification of %s', async (_, busy) => {
  expect(await ask((ms) => (ms < 10_000 ? busy(ms) : DAMAGED))).toMatchObject([{ canHeal: false }]);
  expect(await ask((ms) => (ms < 10_000 ? busy(ms) : INTACT))).toEqual([]);
});

it('refuses if the verification of a changed file does not end', async () => {
  expect(await ask(() => ({ isVerifyingChange: true }))).toMatchObject([{ canHeal: true }]);
});

it('awaits a slow repair, but not one that has met an obstacle or does not end', async () => {
  const repair = (endMs: number, obstacle?: string) =>
    ask((ms) => (ms < endMs ? { conditions: [{ kind: 'filesDeleted', obstacle }] } : INTACT));
  expect(await repair(10_000)).toEqual([]);
  expect(await repair(10_000, 'the disk is full')).toMatchObject([{ canHeal: true }]);
  expect(await repair(Infinity)).toMatchObject([{ canHeal: true }]);
});

it('lets a node stop whose disk is stalled', async () => {
  expect(await ask(() => ({ rereadSegmentCount: 7 }))).toEqual([]);
});
