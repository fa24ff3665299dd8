/** Mutants of the archiver in a bucket whose owner deletes objects, or moves them to cold storage. */

import type * as Stories from '../../features/backup/archive/bucket-stories.ts';
import type * as Scenarios from '../../features/backup/archive/scenarios.ts';
import type { Mutant } from '../mutant.ts';

const ARCHIVE = 'src/features/backup/archive';
const NO_RULES = 'its random runs have no lifecycle rule and no cold storage';

function story(name: keyof typeof Stories.BUCKET_STORIES): Mutant['kill'] {
  return async (load) => {
    const { Scenario } = await load<typeof Scenarios>('test/features/backup/archive/scenarios.ts');
    const stories = await load<typeof Stories>('test/features/backup/archive/bucket-stories.ts');
    stories.BUCKET_STORIES[name](new Scenario());
  };
}

export const BUCKET_MUTANTS: readonly Mutant[] = [
  {
    id: 290,
    title: 'an archive that has lost its whole past reports no gap',
    takenFrom: 'omnikv 0.5.0, rule Y27',
    edits: [
      { file: `${ARCHIVE}/model/gap-counter.ts`, find: 'return lostCount + ', replace: 'return ' },
    ],
    unseenBySimulator: 'its invariants concern the window, and not the number of gaps',
    kill: story('counts another gap each time that it loses its whole past (Y27)'),
  },
  {
    id: 291,
    title: 'only the objects of the latest state are ever listed',
    takenFrom: 'rule Y26',
    edits: [
      { file: `${ARCHIVE}/write/store-watch.ts`, find: 'isAllDue ? undefined : ', replace: '' },
    ],
    unseenBySimulator: 'it excuses a loss that no listing has covered',
    kill: story(
      'notices a lost old snapshot in a whole listing, and counts it while --keep wants it (Y26)',
    ),
  },
  {
    id: 292,
    title: 'an idle cluster gets no new snapshot, so a lifecycle rule deletes its only one',
    takenFrom: 'rule Y28',
    edits: [
      {
        file: `${ARCHIVE}/model/plan-upkeep.ts`,
        find: 'isAppendOnly === true ? ',
        replace: 'false ? ',
      },
    ],
    unseenBySimulator: NO_RULES,
    kill: story(
      'outlives a lifecycle rule with --append-only, also while the cluster is idle (Y28)',
    ),
  },
  {
    id: 293,
    title: 'a snapshot in cold storage counts as restorable',
    takenFrom: 'restic#2382, rule Y29',
    edits: [
      {
        file: `${ARCHIVE}/write/store-watch.ts`,
        find: 'yield* catalog.confirmCold();',
        replace: '',
      },
    ],
    unseenBySimulator: NO_RULES,
    kill: story(
      'stores a new snapshot if the latest one goes cold, and deletes cold objects in their time (Y29)',
    ),
  },
  {
    id: 294,
    title: 'a paused writer goes on after its successor has deleted its lease',
    takenFrom: 'rule Y8',
    edits: [
      { file: `${ARCHIVE}/write/bucket-lease.ts`, find: ' && own > 0;', replace: ' && false;' },
    ],
    unseenBySimulator: 'its pauses are too short, and a second writer corrupts nothing',
    kill: story('exits after a pause in which its successor has deleted its lease (Y8)'),
  },
];
