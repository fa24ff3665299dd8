/** Mistakes in the repair of files that were deleted or changed under a running node (D50). */

import type * as Changed from '../../core/log/storage/changed-files.ts';
import type * as Files from '../../core/log/storage/deleted-files.ts';
import type * as Simulated from '../../lab/simulator/deleted-files.ts';
import type { Load, Mutant } from '../mutant.ts';

const REPAIR = 'src/core/log/storage/repair/file-repair.ts';
const RESTORER = 'src/core/log/storage/repair/file-restorer.ts';
const SHARED = {
  takenFrom: 'D50',
  unseenBySimulator: 'no seed deletes files; test/lab/simulator/deleted-files.ts scripts that',
};

async function cutPower(load: Load): Promise<void> {
  const { checkPowerCuts, CHOICES } = await load<typeof Files>(
    'test/core/log/storage/deleted-files.ts',
  );
  await checkPowerCuts(CHOICES['the last segment']);
}

export const DELETED_FILE_MUTANTS: readonly Mutant[] = [
  {
    ...SHARED,
    id: 700,
    title: 'a crash during the repair of the last segment opens as a shorter log',
    edits: [{ file: REPAIR, find: 'isTailAtRisk && !this.#noteDurably()', replace: 'false' }],
    kill: cutPower,
  },
  {
    ...SHARED,
    id: 701,
    title: 'a write is confirmed while its segment is being copied',
    edits: [{ file: REPAIR, find: 'waiters.push(resume);', replace: 'resume();' }],
    kill: cutPower,
  },
  {
    ...SHARED,
    id: 702,
    title: 'the copy of a deleted file is not synced',
    edits: [{ file: RESTORER, find: 'yield (done) => target.sync(done);', replace: '' }],
    async kill(load) {
      (await load<typeof Simulated>('test/lab/simulator/deleted-files.ts')).survivesDeletions(1);
    },
  },
  {
    ...SHARED,
    id: 703,
    title: 'the log goes on writing to the deleted segment after its repair',
    edits: [{ file: RESTORER, find: 'replaced(file.path);', replace: '' }],
    kill: cutPower,
  },
  {
    ...SHARED,
    id: 510,
    title: 'a crash before a deleted last segment is missed opens as a shorter log',
    edits: [
      {
        file: 'src/core/log/storage/persistent-storage.ts',
        find: 'this.repair.noteTail();',
        replace: '',
      },
    ],
    async kill(load) {
      await (
        await load<typeof Files>('test/core/log/storage/deleted-files.ts')
      ).checkUnnoticedDeletion();
    },
  },
  {
    ...SHARED,
    id: 704,
    title: 'a file counts as intact as long as its name exists',
    edits: [
      {
        file: 'src/core/log/storage/repair/needed-files.ts',
        find: 'return this.#isAnotherInode(file, status);',
        replace: 'return false;',
      },
    ],
    async kill(load) {
      const simulated = await load<typeof Simulated>('test/lab/simulator/deleted-files.ts');
      for (const seed of [1, 2, 3]) simulated.survivesDeletions(seed, { isReplacing: true });
    },
  },
  {
    ...SHARED,
    id: 705,
    title: 'a start accepts a last segment that ends before the noted record',
    edits: [
      {
        file: 'src/core/log/storage/recovery/recovery.ts',
        find: 'requireNotedRecord(noted, tail.file, tail.end);',
        replace: '',
      },
    ],
    async kill(load) {
      const { runStory } = await load<typeof Changed>('test/core/log/storage/changed-files.ts');
      for (let seed = 0; seed < 8; seed++)
        await runStory({ target: 'the last segment', accident: 'overwritten', seed });
    },
  },
];
