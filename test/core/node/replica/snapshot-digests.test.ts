/** The digest that a node computes on request (D38). Each chunk takes a whole time slice here. */

import { expect, it, vi } from 'vitest';

import type { FrozenState } from '../../../../src/core/store/kv/frozen-state.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { KEPT_DIGESTS, SLICE_MS } from '../../../../src/core/base/limits.ts';
import { SnapshotDigests } from '../../../../src/core/node/replica/snapshot/snapshot-digests.ts';
import { DIGEST_FORMAT } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { applyNext, largeState, snapshotOf } from '../../../support/large-state.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { HEAD } from '../../../support/snapshot-chunks.ts';

function newDigests(stateMachine = largeState(), head = (): typeof HEAD | undefined => HEAD) {
  const scheduler = new ManualScheduler();
  let nowMs = 0;
  const ports = { scheduler, clock: { nowMs: () => (nowMs += SLICE_MS) } };
  const digests = new SnapshotDigests({ stateMachine, ports, head });
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) {
      applyNext(stateMachine);
      digests.poll();
    }
  };
  return { stateMachine, scheduler, digests, write };
}

it('a digest equals that of a snapshot at its index, despite writes, snapshots and repeated requests', () => {
  const still = newDigests();
  still.write(150);
  const { stateMachine, scheduler, digests, write } = newDigests();
  let sliceCount = 0;
  for (; digests.status.made.length === 0 && sliceCount < 100; sliceCount++) {
    digests.request(10_150);
    expect(digests.status.comingIdx).toBe(10_150);
    const snapshot = stateMachine.freeze();
    write(100);
    snapshot.thaw();
    write(100);
    scheduler.advance(SLICE_MS);
  }
  expect(sliceCount).toBeGreaterThan(8);
  const made = [{ snapshotIdx: 10_150, digest: snapshotOf(still.stateMachine).digest }];
  expect(digests.status).toMatchObject({ made, comingIdx: null });
});

it('a digest is superseded by a later request, and neither retains rows afterwards (R1)', () => {
  const { stateMachine, scheduler, digests, write } = newDigests();
  const freeze = vi.spyOn(stateMachine, 'freeze');
  digests.request(10_000);
  digests.request(10_001);
  write(1);
  scheduler.advance(1_000);
  write(100);
  expect(digests.status.made).toMatchObject([{ snapshotIdx: 10_001 }]);
  expect(freeze.mock.results.map(({ value }) => (value as FrozenState).keptBytes)).toEqual([0, 0]);
});

it.each([
  ['an index that has passed', () => newDigests(), 9_999],
  ['a state that is being replaced', () => newDigests(largeState(), () => undefined), 10_000],
  ['an empty log', () => newDigests(new KvStateMachine()), 0],
])('no digest is computed for %s', (_, begin, atIdx) => {
  const { scheduler, digests } = begin();
  digests.request(atIdx);
  scheduler.advance(1_000);
  expect(digests.status).toMatchObject({ made: [], comingIdx: null });
});

it('only a few digests are kept (R1)', () => {
  const { digests } = newDigests(new KvStateMachine());
  for (let snapshotIdx = 1; snapshotIdx <= 50; snapshotIdx++)
    digests.add({ snapshotIdx, digest: 1 });
  expect(digests.status.made).toHaveLength(KEPT_DIGESTS);
  expect(digests.status.made.at(-1)?.snapshotIdx).toBe(50);
});

it('a digest changes only with DIGEST_FORMAT, or an upgrade would raise a false alarm', () => {
  expect([DIGEST_FORMAT, snapshotOf(largeState()).digest]).toMatchInlineSnapshot(`
    [
      1,
      3448522337,
    ]
  `);
});
