/** What watches learn when an import or an undo replaces a native key by a collection. */

import { describe, expect, it } from 'vitest';

import { add, set } from './redis-state.ts';
import { EXCHANGE, STAGING, stateAt, watched } from './table-swap-scenarios.ts';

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

it('W11: a watch gets a displacement together with the other changes of its entry', () => {
  const state = stateAt(8);
  state.run([set('a:changes', '1')]);
  const [node, index] = [watched(state), state.machine.appliedIdx];
  const seen = node.watch('a', index);
  const long = 'x'.repeat(100);
  state.run([set('a:short', '1'), add('a:changes', 'member'), set('a:long', long)]);
  node.settle();
  const changes = ['a:changes', `a:long=${long}`, 'a:short=1'];
  expect(seen.toSorted()).toEqual(changes.map((change) => `${index} ${change}`));
  expect(node.displaced).toEqual(['a:changes']);
});
