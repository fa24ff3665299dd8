/** Mutants of the decision of `omnikv rescue`. */

import assert from 'node:assert/strict';

import type * as Plan from '../../../src/features/backup/rescue/plan.ts';
import type * as World from '../../features/backup/succession/sibling-world.ts';
import type * as Damage from '../../features/backup/rescue/damaged-archive.ts';
import type * as Evidence from '../../features/backup/rescue/evidence.ts';
import type * as Surveys from '../../features/backup/rescue/surveys.ts';
import type { Load, Mutant } from '../mutant.ts';

const PLAN = 'src/features/backup/rescue/plan.ts';
const REPORTS = 'src/features/backup/rescue/archiver-reports.ts';
const ARCHIVES = 'src/features/backup/rescue/archive-watch.ts';
const SOURCES = 'src/features/backup/rescue/sources.ts';
const SIBLINGS = 'src/features/backup/succession/siblings.ts';
const UNSEEN =
  'it runs the abandonment and the restore, but not the command that chooses between them';

async function kindOf(load: Load, nodes: string, hasGrown = false): Promise<string> {
  const { planRescue } = await load<typeof Plan>(PLAN);
  const { SILENCE_MS, surveyOf, withArchive } = await load<typeof Surveys>(
    'test/features/backup/rescue/surveys.ts',
  );
  return planRescue(surveyOf(nodes, withArchive({ hasGrown })), SILENCE_MS).kind;
}

const evidence = (load: Load) => load<typeof Evidence>('test/features/backup/rescue/evidence.ts');

async function checkDamage(load: Load): Promise<void> {
  const { chooseAfter } = await load<typeof Damage>(
    'test/features/backup/rescue/damaged-archive.ts',
  );
  assert.deepEqual(await chooseAfter('lastLog'), { isReported: true, writeCount: 1 });
  assert.deepEqual(await chooseAfter('snapshot'), { isReported: true, writeCount: undefined });
}

export const RESCUE_MUTANTS: readonly Mutant[] = [
  {
    id: 396,
    title: 'a rescue in a partition founds a second cluster while the archive still grows',
    takenFrom: 'rule M31',
    edits: [{ file: PLAN, find: 'if (hasGrown)', replace: 'if (false)' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) =>
      assert.equal(await kindOf(load, '*running silent silent', true), 'growing'),
  },
  {
    id: 397,
    title: 'a stale survivor rescues although another has a newer log',
    takenFrom: 'rule M29',
    edits: [{ file: PLAN, find: 'newest?.isHere === false', replace: 'false' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) =>
      assert.equal(await kindOf(load, '*running:8 running:9 silent silent silent'), 'elsewhere'),
  },
  {
    id: 500,
    title: 'a rescue founds a second cluster while a quorum still confirms an archiver',
    takenFrom: 'rule M31',
    edits: [{ file: REPORTS, find: 'this.#confirm(report.id, report);', replace: '' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) => {
      const { decideBeside } = await evidence(load);
      assert.equal(
        decideBeside(() => ({ ageMs: 0, reportAgeMs: 0, error: null })),
        'growing 6',
      );
    },
  },
  {
    id: 501,
    title: 'a rescue takes an archiver with a long interval for a silent one',
    takenFrom: 'rule M31',
    edits: [{ file: REPORTS, find: 'untroubledMs + ARCHIVER_NOTICE_MS', replace: 'Infinity' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) => {
      const { decideBeside } = await evidence(load);
      assert.equal(
        decideBeside(() => ({ ageMs: 99_000, reportAgeMs: 0, error: null })),
        'growing 21',
      );
    },
  },
  {
    id: 502,
    title: 'a copy that lacks the last reported entry passes for a current one',
    takenFrom: 'rule M30',
    edits: [
      { file: ARCHIVES, find: 'endOf(best) > keepFromIdx', replace: 'endOf(best) >= keepFromIdx' },
    ],
    unseenBySimulator: UNSEEN,
    kill: async (load) => {
      const { problemsOfCopy } = await evidence(load);
      assert.equal((await problemsOfCopy(1)).length, 1);
    },
  },
  {
    id: 503,
    title: 'any named archive stands in for the one on another host',
    takenFrom: 'rule M30',
    edits: [{ file: ARCHIVES, find: 'histories.includes(id)', replace: 'true' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) => {
      const { problemsOfCopy } = await evidence(load);
      assert.equal((await problemsOfCopy(0, false)).length, 1);
    },
  },
  {
    id: 504,
    title: 'a rescue silently ends at the damage in an archive',
    takenFrom: 'rule M30',
    edits: [{ file: ARCHIVES, find: 'if (isCovered)', replace: 'if (true)' }],
    unseenBySimulator: UNSEEN,
    kill: checkDamage,
  },
  {
    id: 505,
    title: 'a rescue finds the damage in an archive only after it has stopped the node',
    takenFrom: 'rule M30',
    edits: [{ file: SOURCES, find: 'this.#verify(archive)', replace: 'Promise.resolve(true)' }],
    unseenBySimulator: UNSEEN,
    kill: checkDamage,
  },
  {
    id: 506,
    title: 'a rescue goes on before the silence has passed',
    takenFrom: 'rule M31',
    edits: [{ file: PLAN, find: 'if (waitMs > 0)', replace: 'if (false)' }],
    unseenBySimulator: UNSEEN,
    kill: async (load) => assert.equal(await kindOf(load, '*running silent silent:29'), 'wait'),
  },
  {
    id: 507,
    title: 'a rescued cluster at a new address does not report the sibling that it has found',
    takenFrom: 'rule N66',
    edits: [{ file: SIBLINGS, find: 'if (other !== undefined)', replace: 'if (false)' }],
    unseenBySimulator: 'it never runs two restored clusters at once',
    kill: async (load) => {
      const { SiblingWorld } = await load<typeof World>(
        'test/features/backup/succession/sibling-world.ts',
      );
      const world = new SiblingWorld();
      world.start(1, 'ba');
      world.start(3, 'ca');
      assert.deepEqual(await world.check(), ['c', 'b']);
    },
  },
];
