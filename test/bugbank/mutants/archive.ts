/** Mutants of the archive's writer and reader. */

import type * as Scenarios from '../../features/backup/archive/scenarios.ts';
import type { Mutant } from '../mutant.ts';

const HEALED =
  'the simulator excuses a loss after damage to the store, which the archiver then heals';

function story(name: keyof typeof Scenarios.STORIES): Mutant['kill'] {
  return async (load) => {
    const { Scenario, STORIES } = await load<typeof Scenarios>(
      'test/features/backup/archive/scenarios.ts',
    );
    STORIES[name](new Scenario());
  };
}

export const ARCHIVE_MUTANTS: readonly Mutant[] = [
  {
    id: 140,
    title: 'a restore ends quietly at a damaged log object, and so gives an older state',
    takenFrom: 'rule Y4',
    edits: [
      {
        file: 'src/features/backup/archive/read/read-entries.ts',
        find: 'throw lacking(catalog, idx, toIdx);',
        replace: 'return;',
      },
    ],
    unseenBySimulator: 'a simulated restore too seldom needs the one damaged record',
    kill: story('gives no older state for a damaged object (Y4)'),
  },
  {
    id: 167,
    title: 'the archiver compares indices alone, and joins the log of older disks to its own',
    takenFrom: 'omnikv 0.4.0, rule Y6',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: "if (!isSameLog(theirs, ours)) return 'differs';",
        replace: '',
      },
    ],
    features: ['archiver'],
    kill: story('keeps the history of older disks apart, although their log has grown longer (Y6)'),
  },
  {
    id: 1870,
    title: 'the log of older disks begins the next history, and buries the newer archive',
    takenFrom: 'omnikv 0.11.0, rule Y71',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: 'yield* this.requireContinuation();',
        replace: '',
      },
    ],
    features: ['archiver'],
    kill: story('writes and prunes nothing for older disks, whether or not it was running (Y71)'),
  },
  {
    id: 168,
    title: 'the archiver reports a window from its memory, although objects were deleted',
    takenFrom: 'litestream#251, rule Y9',
    edits: [
      {
        file: 'src/features/backup/archive/read/catalog.ts',
        find: 'for (const name of gone) this.#forget(name);',
        replace: '',
      },
      {
        file: 'src/features/backup/archive/read/catalog.ts',
        find: 'if (!changed.has(name)) this.#objects.delete(name);',
        replace: 'void name;',
      },
    ],
    features: ['archiver'],
    kill: story('notices a deleted snapshot within 20 s, and begins again (Y9)'),
  },
  {
    id: 169,
    title: 'the archiver lets the nodes drop the entries that it must compare on its return',
    takenFrom: 'litestream#1463, rule Y10',
    edits: [
      {
        file: 'src/features/backup/archive/write/archiver.ts',
        find: 'history?.stored?.beforeHeld?.anchorIdx ?? history?.stored?.anchorIdx',
        replace: 'history?.stored?.idx',
      },
    ],
    features: ['archiver'],
    kill: story('has no gap after it was away, because the nodes keep what it will compare (Y10)'),
  },
  {
    id: 170,
    title: 'old objects are deleted below a snapshot that was not read back',
    takenFrom: 'rule Y5',
    edits: [
      {
        file: 'src/features/backup/archive/write/upkeep.ts',
        find: ' || !(yield* catalog.verify(pruning.base))',
        replace: '',
      },
    ],
    unseenBySimulator: HEALED,
    kill: story('deletes nothing below a snapshot that is damaged (Y5)'),
  },
  {
    id: 171,
    title: 'the parts of a merged object are deleted although it is damaged',
    takenFrom: 'rule Y3',
    edits: [
      {
        file: 'src/features/backup/archive/write/upkeep.ts',
        find: 'yield* this.#readBack(merged);',
        replace: '',
      },
    ],
    unseenBySimulator: HEALED,
    kill: story('keeps the parts of a merged object that is damaged (Y3)'),
  },
  {
    id: 172,
    title: 'a time is placed at the jump of a clock that was ahead',
    takenFrom: 'omnikv 0.4.0, rule Y7',
    edits: [
      {
        file: 'src/features/backup/archive/read/place-time.ts',
        find: 'if (isUnbounded || (yield* mayDiffer(catalog, candidates)))',
        replace: 'if (false)',
      },
    ],
    features: ['archiver'],
    kill: story('places the times after a clock that was ahead, and none during it (Y7)'),
  },
  {
    id: 367,
    title: 'a write with an idempotency key counts as no write, so a disputed time selects a state',
    takenFrom: 'rule Y23',
    edits: [
      {
        file: 'src/features/backup/archive/model/changes-data.ts',
        find: "'clock', 'register']",
        replace: "'clock', 'register', 'oneShot']",
      },
    ],
    features: ['archiver'],
    async kill(load) {
      const { archiveUnderWrongClocks } = await load<typeof Scenarios>(
        'test/features/backup/archive/scenarios.ts',
      );
      archiveUnderWrongClocks();
    },
  },
  {
    id: 220,
    title: 'a first snapshot that could not be read back at once is never counted',
    takenFrom: 'rule Y9',
    edits: [
      {
        file: 'src/features/backup/archive/write/upkeep.ts',
        find: 'if (history.hasHadSnapshot) {',
        replace: 'if (true) {',
      },
    ],
    features: ['archiver'],
    kill: story('recovers from an outage between the put of its first snapshot and the check (Y9)'),
  },
  {
    id: 221,
    title: 'a held stamp alone proves that two logs are one',
    takenFrom: 'rule Y6',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: '[end.beforeHeld, end]',
        replace: '[end]',
      },
    ],
    unseenBySimulator: 'a rollback too seldom follows a page that ends with a held stamp',
    kill: story('keeps older disks apart if its log ends with a stamp that both logs repeat (Y6)'),
  },
  {
    id: 222,
    title: 'the writes after a held stamp count as earlier than every later time',
    takenFrom: 'rule Y7',
    edits: [
      {
        file: 'src/features/backup/archive/model/position.ts',
        find: 'if (isHeld) position.isDisputed = true;',
        replace: '',
      },
    ],
    unseenBySimulator: 'whole runs are too few, but the sweep of the archiver alone exposes it',
    kill: story('places no time among the writes whose stamps stood still while it was away (Y7)'),
  },
  {
    id: 223,
    title: 'with one clock, a time is placed at a jump that a later fall has shown',
    takenFrom: 'rule Y7',
    edits: [
      {
        file: 'src/features/backup/archive/read/place-time.ts',
        find: 'peakMs - fromMs > AGREEMENT_MS',
        replace: 'false',
      },
    ],
    unseenBySimulator: 'the simulated archives have both clocks',
    kill: story('takes no jump for a pause if only the stamps count (Y7)'),
  },
  {
    id: 285,
    title: "a leader's clock that is behind counts as agreeing with the archiver's",
    takenFrom: 'omnikv 0.5.0, rule Y20',
    edits: [
      {
        file: 'src/features/backup/archive/model/clocks.ts',
        find: 'Math.abs(leadOf(reading)) <=',
        replace: 'leadOf(reading) <=',
      },
    ],
    unseenBySimulator:
      'a whole run has no clock that is slow from the start, but the seeds of wrong clocks do',
    kill: story('places no time at the correction of a slow leader (Y20)'),
  },
  {
    id: 286,
    title: 'agreement before and after an absence counts although the time fell in between',
    takenFrom: 'rule Y21',
    edits: [
      {
        file: 'src/features/backup/archive/model/position.ts',
        find: 'position.isDisputed ||= position.timeMs - timeMs > AGREEMENT_MS;',
        replace: '',
      },
    ],
    unseenBySimulator: 'a wrong clock too seldom begins and ends within one absence',
    kill: story('places no time in an absence during which the time fell (Y21)'),
  },
  {
    id: 287,
    title: 'the archiver does not record a step of its own clock',
    takenFrom: 'rule Y22',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: 'history.buffer.addStep(step);',
        replace: 'void step;',
      },
    ],
    unseenBySimulator:
      "the archiver's clock is right in a whole run, unlike in the seeds of wrong clocks",
    kill: story('doubts the times before a step of the clock that it shares with the leader (Y22)'),
  },
  {
    id: 288,
    title: "the leader's time at the start of a backlog is compared with the archiver's at its end",
    takenFrom: 'rule Y20',
    edits: [
      {
        file: 'src/features/backup/archive/write/log-copier.ts',
        find: 'if (page.isContinued === true) return page;',
        replace: '',
      },
    ],
    unseenBySimulator: 'the played cluster answers every page anew',
    kill: story("does not take the leader's time in a backlog for a new one (Y20)"),
  },
];
