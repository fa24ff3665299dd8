/** Mutants of the decision of `omnikv rescue`. */

import assert from 'node:assert/strict';

import type * as Plan from '../../../src/core/tools/rescue/plan.js';
import type * as Surveys from '../../tools/rescue/surveys.js';
import type { Load, Mutant } from '../mutant.js';

const PLAN = 'src/core/tools/rescue/plan.ts';
const UNSEEN =
  'it runs the abandonment and the restore, but not the command that chooses between them';

async function kindOf(load: Load, nodes: string, hasGrown = false): Promise<string> {
  const { planRescue } = await load<typeof Plan>(PLAN);
  const { SILENCE_MS, surveyOf, withArchive } = await load<typeof Surveys>(
    'test/tools/rescue/surveys.ts',
  );
  return planRescue(surveyOf(nodes, withArchive({ hasGrown })), SILENCE_MS).kind;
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
];
