/** Every state of a node has its own symbol and border, so that colour is never needed. */

import { h } from 'preact';
import { describe, expect, it, test } from 'vitest';

import { Graph } from '../../../../src/lab/page/draw/graph.tsx';
import { describeNode, leaderShown, nodeViews } from '../../../../src/lab/page/draw/node-view.ts';
import type { Lab } from '../../../support/lab-status.ts';
import { updateOf } from '../../../support/made-up-updates.ts';
import { markupOf, textOf } from '../../../support/markup.ts';

const FIELD = { width: 720, height: 500 };
const FIVE: Lab = { nodes: 5, leader: 1 };

function drawn(lab: Lab, pid: number): string {
  const update = updateOf(lab);
  const nothing = { selected: undefined, focused: undefined, cutLine: undefined };
  const markup = markupOf(h(Graph, { update, field: FIELD, ...nothing }));
  const [, node = ''] = markup.split(`data-node="${pid}"`);
  const before = markup.slice(0, markup.indexOf(`data-node="${pid}"`));
  const classes = before.slice(before.lastIndexOf('class="') + 7, before.lastIndexOf('"'));
  const own = node.slice(0, node.indexOf('</g>'));
  const signs = [...own.matchAll(/class="(halo|sign \w+)"/g)].map(([, name]) => name);
  const texts = [...own.matchAll(/>([^<>]+)</g)].map(([, text]) => text);
  return [classes, ...signs, ...texts].join(' | ');
}

describe('a node', () => {
  it.each<[what: string, lab: Lab, pid: number, drawn: string]>([
    [
      'follows and reaches a quorum',
      FIVE,
      2,
      'node connected quorate | halo | sign dot | 2 | follower | log: 1,204 entries',
    ],
    [
      'has a stalled disk',
      { ...FIVE, says: { 2: { symptoms: [{ kind: 'stalledDisk', durationMs: 8_100 }] } } },
      2,
      'node connected quorate | halo | sign dot | 2 | follower | disk stalled: 8 s',
    ],
    [
      'leads (the star is one for all nodes)',
      FIVE,
      1,
      'node leads quorate | 1 | leader | log: 1,204 entries',
    ],
    [
      'leads without a quorum',
      { ...FIVE, isServing: false, cut: ['1-2', '1-3', '1-4', '1-5'] },
      1,
      'node leads | 1 | leader, no quorum | log: 1,204 entries',
    ],
    [
      'takes over',
      { ...FIVE, isServing: false, phase: 'prepare' },
      1,
      'node leads quorate | 1 | taking over | log: 1,204 entries',
    ],
    [
      'reaches no quorum',
      { ...FIVE, cut: ['2-3', '2-4', '2-5'], decided: { 2: 1_180 } },
      2,
      'node alone | sign ring | 2 | follower | log: 1,180 entries',
    ],
    [
      'is cut off, and its log is behind',
      { ...FIVE, cut: ['1-2', '2-3', '2-4', '2-5'], unhappy: [2], decided: { 2: 1_180 } },
      2,
      'node alone | sign ring | 2 | cut off | 24 entries behind',
    ],
    [
      'serves its clients through another',
      { ...FIVE, cut: ['1-2'], relays: { 2: 3 } },
      2,
      'node connected quorate | halo | sign dot | 2 | relays via node 3 | log: 1,204 entries',
    ],
    ['is paused', { ...FIVE, paused: [3] }, 3, 'node paused | sign bars | 3 | paused'],
    ['is down', { ...FIVE, down: [5] }, 5, 'node down | sign bars | 5 | down'],
    [
      'does not answer',
      { ...FIVE, silent: [4] },
      4,
      'node silent quorate | sign question | ? | 4 | no response',
    ],
    [
      'led before, and has not noticed',
      { ...FIVE, leader: 2, n: 5, oldLeaders: { 1: 4 }, cut: ['1-2', '1-3', '1-4', '1-5'] },
      1,
      'node alone | sign ring | 1 | stale leader | log: 1,204 entries',
    ],
  ])('%s', (_, lab, pid, expected) => {
    expect(drawn(lab, pid)).toBe(expected);
  });

  it('that has no vote is labelled as joining or removed', () => {
    const { picture } = updateOf(FIVE);
    const joining = {
      pid: 6,
      state: 'running',
      standing: 'joining',
      decidedIdx: 500,
      lag: 704,
      learned: 0.415,
    } as const;
    const removed = { ...joining, pid: 7, state: 'down', standing: 'removed' } as const;
    const views = nodeViews({ ...picture, outsiders: [joining, removed] }).slice(5);
    expect(views.map(({ pid, kind, label, note }) => [pid, kind, label, note])).toEqual([
      [6, 'outside', 'joining', '41 % of the log'],
      [7, 'outside', 'removed', 'down'],
    ]);
  });

  it('has a text description for screen readers', () => {
    const { picture } = updateOf({ ...FIVE, down: [5], cut: ['3-4'] });
    expect(nodeViews(picture).map((view) => describeNode(picture, view))).toEqual([
      'node 1, leader, reaches 4 of 5',
      'node 2, follower, reaches 4 of 5',
      'node 3, follower, reaches 3 of 5',
      'node 4, follower, reaches 3 of 5',
      'node 5, down',
    ]);
  });
});

it("no node has the leader's star in a stopped cluster", () => {
  const update = updateOf({ nodes: 3, down: [1, 2, 3] });
  const props = { selected: undefined, focused: undefined, cutLine: undefined };
  const graph = h(Graph, { update, field: FIELD, ...props });
  expect(markupOf(graph)).not.toContain('star');
  expect(textOf(graph)).toEqual(['1', 'down', '2', 'down', '3', 'down']);
});

test('the star marks the leader of the newer configuration, even if its ballot number is lower', () => {
  const { picture } = updateOf(FIVE);
  const claims = (pid: number, configurationId: number, n: number) => ({
    ...picture.nodes[pid - 1]!,
    ...{ isLeader: true, ballot: { configurationId, n, priority: 0, pid } },
  });
  const nodes = [claims(1, 1, 5), claims(2, 2, 1)];
  expect(leaderShown({ ...picture, leader: undefined, nodes })).toBe(2);
});
