/** Mutants of a plain import, which stores each key whole or not at all. */

import assert from 'node:assert/strict';

import type * as ImportModule from '../../features/transfer/import/local-import.ts';
import type { Mutant } from '../mutant.ts';

const IMPORT = 'test/features/transfer/import/local-import.ts';
const UNSEEN = 'its clients run no plain import';

export const IMPORT_MUTANTS: readonly Mutant[] = [
  {
    id: 191,
    title: 'an import writes the parts of a large key under its live name',
    takenFrom: 'rule G52',
    edits: [
      {
        file: 'src/features/transfer/import/key-writer.ts',
        find: 'this.#options.stage === undefined',
        replace: 'false',
      },
    ],
    unseenBySimulator: UNSEEN,
    async kill(load) {
      const { LocalImport, largeList } = await load<typeof ImportModule>(IMPORT);
      const local = new LocalImport();
      await local.write(largeList('k').slice(0, -1));
      assert.equal(local.number('EXISTS', 'k'), 0);
    },
  },
  {
    id: 192,
    title: 'an import publishes a draft whose first parts were flushed',
    takenFrom: 'rule G52',
    edits: [
      {
        file: 'src/features/transfer/import/key-draft.ts',
        find: "renewal.push('XX');",
        replace: '',
      },
    ],
    unseenBySimulator: UNSEEN,
    async kill(load) {
      const { LocalImport, largeList } = await load<typeof ImportModule>(IMPORT);
      const local = new LocalImport();
      local.onRequest = (number) => void (number === 6 && local.redis.run('FLUSHALL'));
      await assert.rejects(local.write(largeList('k')), /flushed/);
    },
  },
];
