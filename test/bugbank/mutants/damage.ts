/** Mutants of the decisions by which a damaged node replaces itself. */

import type * as ModelModule from '../../support/damage-model.ts';
import type { Edit, Mutant } from '../mutant.ts';

const DAMAGE = 'src/features/hosts/founding/damage.ts';
const FOUNDING = 'src/features/hosts/founding/decisions.ts';

function mutant(id: number, rule: string, title: string, edits: readonly Edit[]): Mutant {
  return {
    id,
    title,
    takenFrom: `rule ${rule}`,
    edits,
    unseenBySimulator: 'the simulator has no founding token; a model of the hosts covers it',
    async kill(load) {
      const { runMixedFaults } = await load<typeof ModelModule>('test/support/damage-model.ts');
      for (let seed = 0; seed < 200; seed++) runMixedFaults(`damage${seed}`);
    },
  };
}

export const DAMAGE_MUTANTS: readonly Mutant[] = [
  mutant(332, 'M23', 'a damaged node answers that it is empty', [
    {
      file: DAMAGE,
      find: "return wait('its data is damaged');",
      replace: "return { kind: 'empty', text: '' };",
    },
  ]),
  mutant(333, 'M23', 'a node that was killed after it set its data aside founds a cluster', [
    { file: FOUNDING, find: '  if (damagedCopy !== undefined) {', replace: '  if (false) {' },
    { file: FOUNDING, find: 'if (own.damagedCopy !== undefined)', replace: 'if (false)' },
  ]),
  mutant(334, 'M24', 'a damaged node joins the restored cluster at its addresses', [
    { file: DAMAGE, find: 'if (clusterId !== damaged.clusterId)', replace: 'if (false)' },
    { file: DAMAGE, find: 'if (clusterId !== own.clusterId)', replace: 'if (false)' },
  ]),
  mutant(335, 'M25', 'a damaged node that was removed joins again', [
    {
      file: DAMAGE,
      find: 'if (!logged.some((each) => each.pid === damaged.pid))',
      replace: 'if (false)',
    },
    { file: DAMAGE, find: 'return isMember ? undefined', replace: 'return true ? undefined' },
  ]),
  mutant(336, 'M26', 'a replacement deletes a copy from before a restore', [
    {
      file: DAMAGE,
      find: 'copy.clusterId === own.clusterId && copy.pid !== own.pid',
      replace: 'copy.clusterId !== own.clusterId || copy.pid !== own.pid',
    },
  ]),
  mutant(337, 'M27', 'a node on a failing disk replaces itself again and again', [
    { file: DAMAGE, find: '.some(isRecent);', replace: '.some(() => false);' },
  ]),
];
