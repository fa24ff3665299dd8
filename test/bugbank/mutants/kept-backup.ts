/** Mutants of the archiver that `--backup` keeps running. */

import type * as Stories from '../../features/backup/archive/kept-backup-stories.ts';
import type { Mutant } from '../mutant.ts';

const NO_PROCESS = 'it has neither the process of --backup nor its supervisor';

function story(name: keyof typeof Stories): Mutant['kill'] {
  return async (load) => {
    const stories = await load<typeof Stories>(
      'test/features/backup/archive/kept-backup-stories.ts',
    );
    await stories[name]();
  };
}

export const KEPT_BACKUP_MUTANTS: readonly Mutant[] = [
  {
    id: 870,
    title: "a node does not start if the backup's settings cannot be stored",
    takenFrom: 'rule Y64',
    edits: [
      {
        file: 'src/features/backup/cluster/archiver-supervisor.ts',
        find: 'onError(error);',
        replace: 'throw error;',
      },
    ],
    unseenBySimulator: NO_PROCESS,
    kill: story('goesOnWithInvalidSettings'),
  },
  {
    id: 871,
    title: 'a stop calls the archive complete because it was so earlier',
    takenFrom: 'rule Y65',
    edits: [
      {
        file: 'src/features/backup/archive/write/archiver.ts',
        find: '?? -Infinity) >= atMs',
        replace: '?? -Infinity) >= 0',
      },
    ],
    unseenBySimulator: NO_PROCESS,
    kill: story('isCompleteOnlyWithLeader'),
  },
  {
    id: 872,
    title: 'an archiver takes its turn without a quorum',
    takenFrom: 'rule Y66',
    edits: [
      {
        file: 'src/features/backup/archiver/archive-keeper.ts',
        find: 'while (!(await this.#hasQuorum()))',
        replace: 'while (false)',
      },
    ],
    unseenBySimulator: NO_PROCESS,
    kill: story('waitsWithoutQuorum'),
  },
  {
    id: 873,
    title: 'a stop ends with the backlog that the archiver was fetching',
    takenFrom: 'rule Y65',
    edits: [
      {
        file: 'src/features/backup/archive/write/archiver.ts',
        find: '?? -Infinity) < stoppedAtMs',
        replace: '?? -Infinity) < 0',
      },
    ],
    unseenBySimulator: NO_PROCESS,
    kill: story('asksAgainAfterBacklog'),
  },
  {
    id: 874,
    title: 'the last page of a backlog counts as a new answer of the leader',
    takenFrom: 'rule Y65',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: 'this.caughtUpAtMs = this.#leaderAskedAtMs',
        replace: 'this.caughtUpAtMs = askedAtMs',
      },
    ],
    unseenBySimulator: NO_PROCESS,
    kill: story('isNotCompleteAtEndOfBacklog'),
  },
];
