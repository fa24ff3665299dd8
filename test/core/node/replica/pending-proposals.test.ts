/** A decided entry is matched to the oldest proposal only if their bytes are equal. */

import { describe, expect, it } from 'vitest';

import { MAX_WAITING_REQUESTS } from '../../../../src/core/base/limits.ts';
import { PendingProposals } from '../../../../src/core/node/replica/requests/pending-proposals.ts';
import type { Proposal } from '../../../../src/core/node/replica/requests/request.ts';
import { put, ReplicaWorld } from '../../../support/replica-world.ts';

function proposalOf(entry: Uint8Array, sequence = 1): Proposal {
  return {
    sink: { reply: () => undefined },
    requestId: 1,
    arrivedAtMs: 0,
    deadlineAtMs: 1_000,
    command: {
      kind: 'request',
      sessionId: 1,
      sequence,
      operation: { kind: 'delete', keys: ['key'] },
    },
    entry,
    sizeBytes: entry.length,
    duplicates: undefined,
    nextOfSession: undefined,
    isSettled: false,
  };
}

describe.each([1, 63, 64, 1_024])('an entry of %i bytes', (sizeBytes) => {
  const entry = Uint8Array.from({ length: sizeBytes }, (_, i) => i & 0xff);

  it('is matched by equal bytes', () => {
    const pending = new PendingProposals();
    const proposal = proposalOf(entry);
    pending.add(proposal);
    expect(pending.takeOldestIf(entry.slice())).toBe(proposal);
    expect(pending.count).toBe(0);
  });

  it('is not matched if its length or any one byte differs', () => {
    const pending = new PendingProposals();
    pending.add(proposalOf(entry));
    for (const at of [0, sizeBytes >> 1, sizeBytes - 1]) {
      const other = entry.slice();
      other[at] = entry[at]! ^ 1;
      expect(pending.takeOldestIf(other)).toBeUndefined();
    }
    expect(pending.takeOldestIf(entry.subarray(1))).toBeUndefined();
    expect(pending.count).toBe(1);
  });
});

describe('R1: the retries of an undecided write', () => {
  it('end at their own deadlines, while a later one still gets the result', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    for (const { disk } of world.nodes) disk.isFast = false;
    const [, early, late] = [10, 10, 60_000].map((ms) => leader.oneShot(1, put('k', 1n), ms));
    world.settle();
    world.ticks(6);
    expect(leader.replies.get(early!)?.kind).toBe('unknown');
    for (const { disk } of world.nodes) disk.isFast = true;
    world.until(() => leader.replies.has(late!));
    expect(leader.replies.get(late!)?.kind).toBe('executed');
  });

  it('are bounded in number, and do not keep their copies of the entry', () => {
    const pending = new PendingProposals();
    const [first, second] = [1, 2].map((sequence) => proposalOf(new Uint8Array(1), sequence));
    const retry = proposalOf(new Uint8Array(1));
    pending.add(first!);
    pending.add(second!);
    for (let i = 0; i < MAX_WAITING_REQUESTS; i++) pending.attach(first!, retry);
    expect(first!.duplicates![0]).not.toHaveProperty('entry');
    expect(pending.attach(second!, retry)).toBe(false);
    pending.settle(first!);
    expect(pending.attach(second!, retry)).toBe(true);
  });
});
