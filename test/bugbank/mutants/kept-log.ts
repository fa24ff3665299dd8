/** Mutants of what the nodes do for an archive: stamps, kept segments and the entries of flushes. */

import assert from 'node:assert/strict';

import type * as CodecModule from '../../../src/core/store/kv/operations/command-codec.ts';
import type * as Stories from '../../core/store/undo/flush-stories.ts';
import type * as WorldModule from '../../features/redis/replica/redis-world.ts';
import type * as RunModule from '../../support/kept-run.ts';
import type { Load, Mutant } from '../mutant.ts';

const RUN = 'test/support/kept-run.ts';
const STORIES = 'test/core/store/undo/flush-stories.ts';
const WORLD = 'test/features/redis/replica/redis-world.ts';

export const KEPT_LOG_MUTANTS: readonly Mutant[] = [
  {
    id: 177,
    title: "an archive gets an undecided entry that another node's snapshot had skipped",
    takenFrom: 'rule D45',
    edits: [
      {
        file: 'src/core/log/storage/kept/decided-page.ts',
        find: 'this.resumesAtIdx = operation.snapshotIdx;',
        replace: '',
      },
    ],
    features: ['archive'],
    async kill(load) {
      const run = await (await load<typeof RunModule>(RUN)).KeptRun.open();
      await run.acceptUndecided(0, 2);
      await run.compact(2);
      await run.decide(2, 3);
      assert.deepEqual(await run.readAll(), []);
    },
  },
  {
    id: 178,
    title: 'a node that restarts forgets the segments that it keeps for the archive',
    takenFrom: 'rule Y2',
    edits: [
      {
        file: 'src/core/log/storage/kept/kept-segments.ts',
        find: '[...options.found]',
        replace: '[]',
      },
    ],
    features: ['archive'],
    async kill(load) {
      const { KeptRun, numbers } = await load<typeof RunModule>(RUN);
      const first = await KeptRun.open();
      await first.decide(0, 6);
      await first.compact(6);
      const run = await KeptRun.open({ fileSystem: first.bench.fileSystem.copy() });
      assert.deepEqual(await run.readAll(), numbers(0, 6));
    },
  },
  {
    id: 179,
    title: 'the log that is kept for an absent archiver makes a node reject writes',
    takenFrom: 'rule D46',
    edits: [
      {
        file: 'src/core/log/storage/directory/disk-reserve.ts',
        find: 'result + kept.sizeBytes',
        replace: 'result',
      },
    ],
    unseenBySimulator: 'a node with a small disk may reject any write',
    async kill(load) {
      const run = await (await load<typeof RunModule>(RUN)).KeptRun.open();
      await run.decide(0, 20);
      await run.compact(20);
      run.bench.fileSystem.free = 0;
      assert.equal(run.log.diskRoom(), 'enough');
    },
  },
  {
    id: 180,
    title: 'a flush shares its entry with earlier writes, which --before then loses',
    takenFrom: 'rule Y12',
    edits: [
      {
        file: 'src/features/redis/engine/execution/unit-context.ts',
        find: 'if (this.followsEffects)',
        replace: 'if (false)',
      },
    ],
    unseenBySimulator: 'the replies and the states are the same',
    async kill(load) {
      const { RedisWorld } = await load<typeof WorldModule>(WORLD);
      assert.equal(new RedisWorld().write('SET a 1', 'FLUSHALL').results.length, 1);
    },
  },
  {
    id: 181,
    title: 'a clock that was ahead hides the times of the writes after its correction',
    takenFrom: 'rule Y1',
    edits: [
      {
        file: 'src/core/node/replica/time/stamps.ts',
        find: 'wallMs: readMs }',
        replace: 'wallMs: Math.max(readMs, this.#options.stateMachine.stampMs) }',
      },
    ],
    unseenBySimulator: 'no invariant compares the stamps with the clocks',
    kill: async (load) => assert.deepEqual(await stampsOfFallingClock(load), [9_000, 4_000]),
  },
  {
    id: 800,
    title: 'a restart removes the snapshot before a flush',
    takenFrom: 'rule Y50',
    edits: [
      { file: 'src/core/log/storage/open-data.ts', find: ' && !kept.includes(file)', replace: '' },
    ],
    features: ['flushes'],
    kill: async (load) => (await load<typeof Stories>(STORIES)).survivesRestart(),
  },
  {
    id: 801,
    title: 'a node that has skipped an undo with a snapshot offers the flush again',
    takenFrom: 'rule Y52',
    edits: [
      {
        file: 'src/core/store/undo/undo-files.ts',
        find: 'this.#record.skipTo(snapshotIdx);',
        replace: '',
      },
    ],
    features: ['flushes'],
    kill: async (load) => (await load<typeof Stories>(STORIES)).admitsSkippedEntries(),
  },
  {
    id: 802,
    title: 'the files of a flush stay on a full disk',
    takenFrom: 'rule Y51',
    edits: [
      {
        file: 'src/core/store/undo/plan-undo-files.ts',
        find: 'this.#totalBytes + sizeBytes > diskBytes',
        replace: 'false',
      },
    ],
    unseenBySimulator: 'a node with a small disk may reject any write',
    kill: async (load) => (await load<typeof Stories>(STORIES)).givesWayOnFullDisk(),
  },
  {
    id: 803,
    title: 'a node keeps the files of a forgotten flush',
    takenFrom: 'rule Y53',
    edits: [
      {
        file: 'src/core/store/undo/undo-files.ts',
        find: ' && change.index >= forgottenIdx()',
        replace: '',
      },
    ],
    unseenBySimulator: 'no simulated client forgets a flush',
    kill: async (load) => (await load<typeof Stories>(STORIES)).forgetsAfterDowntime(),
  },
];

/** The stamps of two leaders whose clocks show 9 s and then 4 s. */
async function stampsOfFallingClock(load: Load): Promise<number[]> {
  const { RedisWorld } = await load<typeof WorldModule>(WORLD);
  const { decodeCommand } = await load<typeof CodecModule>(
    'src/core/store/kv/operations/command-codec.ts',
  );
  let wallMs = 9_000;
  const world = new RedisWorld({ wallMs: () => wallMs });
  const read = () =>
    world.answer(world.leader, world.leader.ask({ kind: 'decidedLog', fromIdx: 0 }));
  while (read().kind === 'refused') world.ticks(1);
  world.crash(world.leader.pid);
  world.elect();
  world.ticks(2);
  wallMs = 4_000;
  world.write('SET a 1');
  return world.leader.omniPaxos.readDecided(0).flatMap((entry) => {
    const decoded = decodeCommand(entry);
    return decoded.ok && decoded.value.kind === 'stamp' ? decoded.value.wallMs : [];
  });
}
