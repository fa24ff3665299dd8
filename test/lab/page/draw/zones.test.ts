import { h } from 'preact';
import { expect, it } from 'vitest';

import { healthOf } from '../../../../src/lab/page/draw/health.ts';
import { NodesCard } from '../../../../src/lab/page/draw/nodes-card.tsx';
import { ZonesCard } from '../../../../src/lab/page/overview/status-cards.tsx';
import { sceneOf } from '../../../support/made-up-scenes.ts';
import { textOf } from '../../../support/markup.ts';

function sceneIn(...names: string[]) {
  const says = Object.fromEntries(names.map((zone, at) => [at + 1, { zone }]));
  return sceneOf({ nodes: 3, leader: 1, says });
}

it('both views say what the loss of a zone would cost, and a risk to writes changes the badge', () => {
  const scene = sceneIn('a', 'a', 'b');
  const sentence = 'The loss of zone a would stop the cluster, and can lose acknowledged writes.';
  expect(textOf(h(ZonesCard, scene))).toEqual([
    'Zones',
    'a',
    'nodes 1, 2',
    'b',
    'node 3',
    sentence,
  ]);
  expect(textOf(h(NodesCard, { overview: scene.picture }))).toContain(sentence);
  expect([healthOf(scene), healthOf(sceneIn('a', 'b', 'c'))]).toEqual(['degraded', 'serving']);
});

it('a cluster without zones has no card for them', () => {
  expect(textOf(h(ZonesCard, sceneOf({ nodes: 3, leader: 1 })))).toEqual([]);
});
