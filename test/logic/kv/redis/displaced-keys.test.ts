/** What watches learn when an import or an undo replaces a native key by a collection. */

import { describe, expect, it } from 'vitest';

import { add, set } from './redis-state.js';
import { EXCHANGE, STAGING, stateAt, watched } from './table-swap-scenarios.js';

describe.each([7, 8])('W11: at feature level %i', (level) => {
  it.each(['', 'a'])(
    'an exchange of the prefix %j displaces only the key that still exists',
    (prefix) => {
      const state = stateAt(level);
      state.run([set('a:stays', '1'), set('a:goes', '1'), set('a:changes', '1')]);
      const node = watched(state);
      const seen = node.watch('a');
      state.run([set('a:stays', '2', STAGING), add('a:changes', 'member', STAGING)]);
      state.run([{ ...EXCHANGE, prefix }]);
      node.settle();
      expect([seen.length, node.displaced]).toEqual([3, ['a:changes']]);
    },
  );
});
