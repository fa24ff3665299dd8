/** Mutants of the reports of several archives, and of the rotation of an archive's key. */

import type * as Kept from '../../core/log/storage/kept-stories.ts';
import type * as Reports from '../../features/backup/node/archive-stories.ts';
import type * as Keys from '../../features/backup/archive/key-stories.ts';
import type { Mutant } from '../mutant.ts';

const ONE_ARCHIVE = 'the simulator has one archive, which is not encrypted';

function reportStory(name: keyof typeof Reports.ARCHIVE_STORIES): Mutant['kill'] {
  return async (load) => {
    const { ARCHIVE_STORIES } = await load<typeof Reports>(
      'test/features/backup/node/archive-stories.ts',
    );
    await ARCHIVE_STORIES[name]();
  };
}

export const SEVERAL_ARCHIVES_MUTANTS: readonly Mutant[] = [
  {
    id: 341,
    title: 'the report of a living archive replaces that of a dead one',
    takenFrom: 'omnikv 0.5.0, rule Y38',
    edits: [
      {
        file: 'src/features/backup/node/backup-watch.ts',
        find: 'this.#updateArchives([...others, next], isNews)',
        replace: 'this.#updateArchives([next], isNews)',
      },
    ],
    unseenBySimulator: ONE_ARCHIVE,
    kill: reportStory(
      'a living archive hides no dead one, also after a restart, until that is forgotten (Y38)',
    ),
  },
  {
    id: 342,
    title: 'a copy of an archive counts as its original once that falls silent',
    takenFrom: 'rule Y39',
    edits: [
      {
        file: 'src/features/backup/node/backup-watch.ts',
        find: 'known?.histories !== undefined || ',
        replace: '',
      },
    ],
    unseenBySimulator: ONE_ARCHIVE,
    kill: reportStory(
      'a copy at the same path on another host does not replace its dead original (Y39)',
    ),
  },
  {
    id: 343,
    title: 'a dead archive fills the kept log, and so causes a gap in a living one',
    takenFrom: 'rule Y40',
    edits: [
      {
        file: 'src/core/log/storage/kept/kept-segments.ts',
        find: 'staying.findLastIndex(({ seq }) => seq < nextSeq)',
        replace: 'staying.length - 1',
      },
    ],
    unseenBySimulator: ONE_ARCHIVE,
    async kill(load) {
      const { KEPT_STORIES } = await load<typeof Kept>('test/core/log/storage/kept-stories.ts');
      await KEPT_STORIES['serve the next archive if the bound is too small for both (Y40)']();
    },
  },
  {
    id: 344,
    title: 'an added identity counts as sufficient, although it cannot decrypt the latest snapshot',
    takenFrom: 'pgbackrest #680, rule Y41',
    edits: [
      {
        file: 'src/features/backup/archive/write/key-watch.ts',
        find: 'if (excluded.length === 0) continue;',
        replace: 'continue;',
      },
    ],
    unseenBySimulator: ONE_ARCHIVE,
    async kill(load) {
      const { KEY_STORIES } = await load<typeof Keys>(
        'test/features/backup/archive/key-stories.ts',
      );
      await KEY_STORIES[
        'an identity that was added before the start restores the latest state (Y41)'
      ]();
    },
  },
];
