/** Mutants of an archive's replay (Y4). */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';

import type * as CatalogModule from '../../../src/core/tools/archive/catalog.js';
import type * as FormatModule from '../../../src/core/tools/archive/format.js';
import type * as WorldModule from '../../tools/archive/archived-world.js';
import type { Mutant } from '../mutant.js';

const WORLD = 'test/tools/archive/archived-world.ts';
const NO_ARCHIVE = 'the simulated archive checks the pages of the log, but neither times nor files';

export const ARCHIVE_MUTANTS: readonly Mutant[] = [
  {
    id: 140,
    title: 'a restore ends quietly at a missing log file, and so gives an older state',
    takenFrom: 'rule Y4',
    edits: [
      {
        file: 'src/core/tools/archive/replay.ts',
        find: 'throw this.#lacking(describeStop(name, next.value));',
        replace: 'return;',
      },
    ],
    unseenBySimulator: NO_ARCHIVE,
    async kill(load) {
      const { ArchivedWorld, restored } = await load<typeof WorldModule>(WORLD);
      const { readCatalog } = await load<typeof CatalogModule>('src/core/tools/archive/catalog.ts');
      const { pathOf } = await load<typeof FormatModule>('src/core/tools/archive/format.ts');
      const cluster = new ArchivedWorld();
      try {
        await cluster.follow(() => cluster.put('a', '1'));
        const { firstIdx } = readCatalog(cluster.directory).segments.at(-1)!;
        rmSync(pathOf(cluster.directory, 'log', firstIdx));
        await assert.rejects(restored(cluster.directory), /\.log is missing/);
      } finally {
        cluster.dispose();
      }
    },
  },
];
