/** Every command that the page offers, in every state, is one that the command line accepts. */

import { expect, it } from 'vitest';

import { actionsOn, healing, scenarios } from '../../../src/lab/page/state/commands.ts';
import { nodeViews } from '../../../src/lab/page/draw/node-view.ts';
import type { Lab } from '../../support/lab-status.ts';
import { updateOf } from '../../support/made-up-updates.ts';

const FIVE: Lab = { nodes: 5, leader: 1 };

function offered(lab: Lab, pid: number): readonly string[] {
  const { picture } = updateOf(lab);
  return actionsOn(picture, { kind: 'node', pid }).map(({ key, words }) => {
    return `${key}: ${words?.join(' ') ?? '-'}`;
  });
}

it.each<[what: string, lab: Lab, pid: number, commands: readonly string[]]>([
  ['follows', FIVE, 2, ['x: crash 2', 'p: pause 2', 'i: cut 2-others', 'l: leader move 2']],
  ['leads', FIVE, 1, ['x: crash 1', 'p: pause 1', 'i: cut 1-others', 'l: -']],
  [
    'is paused',
    { ...FIVE, paused: [3] },
    3,
    ['x: crash 3', 'r: resume 3', 'i: cut 3-others', 'l: -'],
  ],
  ['is down', { ...FIVE, down: [3] }, 3, ['r: recover 3', 'p: -', 'i: cut 3-others', 'l: -']],
  ['is alone', { nodes: 1, leader: 1 }, 1, ['x: crash 1', 'p: pause 1', 'i: -', 'l: -']],
])('a node that %s', (_, lab, pid, commands) => {
  expect(offered(lab, pid)).toEqual([
    ...commands,
    `d: disk ${pid} --delay 300ms`,
    `s: disk ${pid} --stall`,
  ]);
});

it('a link can be cut, in one direction too, made slow or lossy, and healed', () => {
  const actions = actionsOn(updateOf(FIVE).picture, { kind: 'link', a: 1, b: 3 });
  expect(actions.map(({ words }) => words?.join(' '))).toEqual([
    'cut 1-3',
    'cut 1>3',
    'cut 3>1',
    'link 1-3 --delay 50ms',
    'link 1-3 --drop 5%',
    'heal 1-3',
  ]);
});

it.each<[Lab['faults'], string[]]>([
  [
    { '1-3': { delayMs: 80, jitterMs: 60, reorderProbability: 0.07, bytesPerSecond: 500 } },
    [
      'Delay 50 ms: --delay 50ms --jitter 50ms --reorder 7% --rate 500B',
      'Drop 5 %: --delay 80ms --jitter 60ms --drop 5% --reorder 7% --rate 500B',
    ],
  ],
  [{ '1>3': { delayMs: 80 } }, ['Delay 50 ms: --delay 50ms', 'Only drop 5 %: --drop 5%']],
])('a button keeps the other faults of a link, or says that it does not: %j', (faults, buttons) => {
  const { picture } = updateOf({ ...FIVE, faults: faults! });
  const actions = actionsOn(picture, { kind: 'link', a: 1, b: 3 }).slice(3, 5);
  expect(actions.map(({ label, words }) => `${label}: ${words!.slice(2).join(' ')}`)).toEqual(
    buttons,
  );
});

it('scenarios need three nodes, and a cluster that runs', () => {
  const words = (lab: Lab) =>
    scenarios(updateOf(lab).picture).map((action) => action.words?.join(' '));
  const all = ['scenario quorum-loss', 'scenario constrained', 'scenario chained'];
  expect(words({ nodes: 4, leader: 1 })).toEqual(all);
  expect(words({ nodes: 3, leader: 1 })).toEqual([undefined, undefined, all[2]]);
  expect(words({ nodes: 2, leader: 1 })).toEqual([undefined, undefined, undefined]);
  expect(words({ nodes: 3, down: [1, 2, 3] })).toEqual(['start']);
});

it('a loss of the quorum is not offered if the leader and one follower can still write', () => {
  const { picture } = updateOf(FIVE);
  const quorum = { readQuorumSize: 4, writeQuorumSize: 2 };
  expect(scenarios(picture)[0]?.words).toEqual(['scenario', 'quorum-loss']);
  expect(scenarios({ ...picture, quorum })[0]).toMatchObject({
    words: undefined,
    description: expect.stringContaining('are a quorum'),
  });
});

it('heal is always offered, and is highlighted if there is something to heal', () => {
  const tone = (lab: Lab) => healing(updateOf(lab).picture).tone;
  expect(tone(FIVE)).toBe('plain');
  expect(tone({ ...FIVE, cut: ['1>3'] })).toBe('primary');
});

it('a node with an injected disk fault shows it, and offers to heal it', () => {
  const diskFaults = [{ pid: 2, fault: { kind: 'stall' }, expiresAtEpochMs: undefined }] as const;
  const picture = { ...updateOf(FIVE).picture, diskFaults };
  const actions = actionsOn(picture, { kind: 'node', pid: 2 }).slice(-2);
  expect(actions.map(({ words }) => words?.join(' '))).toEqual([
    'disk 2 --delay 300ms',
    'disk 2 --heal',
  ]);
  expect(healing(picture).tone).toBe('primary');
  expect(nodeViews(picture)[1]?.note).toBe('disk set to stall');
});
