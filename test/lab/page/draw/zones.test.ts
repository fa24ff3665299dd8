import { h } from 'preact';
import { expect, it } from 'vitest';

import { healthOf } from '../../../../src/lab/page/draw/health.ts';
import { NodesCard } from '../../../../src/lab/page/draw/nodes-card.tsx';
import { ZonesCard } from '../../../../src/lab/page/overview/status-cards.tsx';
import { updateOf } from '../../../support/made-up-updates.ts';
import { textOf } from '../../../support/markup.ts';

function updateIn(...names: string[]) {
  const says = Object.fromEntries(names.map((zone, at) => [at + 1, { zone }]));
  return updateOf({ nodes: 3, leader: 1, says });
}

it('both views say what the loss of a zone would cost, and a risk to writes changes the badge', () => {
  const update = updateIn('a', 'a', 'b');
  const sentence = 'The loss of zone a would stop the cluster, and can lose acknowledged writes.';
  expect(textOf(h(ZonesCard, update))).toEqual([
    'Zones',
    'a',
    'nodes 1, 2',
    'b',
    'node 3',
    sentence,
  ]);
  expect(textOf(h(NodesCard, { overview: update.picture }))).toContain(sentence);
  expect([healthOf(update), healthOf(updateIn('a', 'b', 'c'))]).toEqual(['degraded', 'serving']);
});

it('a cluster without zones has no card for them', () => {
  expect(textOf(h(ZonesCard, updateOf({ nodes: 3, leader: 1 })))).toEqual([]);
});
