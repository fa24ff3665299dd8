/** The one-sentence diagnosis of a cluster, with a test for each case of the table. */

import { describe, expect, it } from 'vitest';
import { diagnose } from '../../../src/core/admin/diagnosis/diagnosis.ts';
import { labPicture, labSummary, type Lab } from '../../support/lab-status.ts';

const fiveStar = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];

const CASES: readonly (readonly [name: string, lab: Lab, sentence: string])[] = [
  ['all is well', { nodes: 3, leader: 2 }, 'all well: node 2 leads in ballot 4'],
  ['a cluster of one', { nodes: 1, leader: 1 }, 'all well: node 1 leads in ballot 4'],
  [
    'an older version tells of no heartbeats',
    { nodes: 3, leader: 2, isOld: true },
    'all well: node 2 leads in ballot 4',
  ],
  [
    'a node reports a warning',
    { nodes: 3, leader: 2, says: { 1: { warnings: ['the last snapshot failed'] } } },
    'node 2 leads in ballot 4; node 1 reports a warning',
  ],
  [
    'the disk of the leader is full',
    { nodes: 3, leader: 2, full: [2] },
    'node 2 leads in ballot 4; writes are refused: the disk of node 2 is nearly full ' +
      '(1.0 MB free, 16.0 MB reserved); they resume once space is freed',
  ],
  [
    'too few disks have room to accept',
    { nodes: 3, leader: 2, full: [1, 3] },
    'node 2 leads in ballot 4; writes are refused: the disk of node 1 is nearly full ' +
      '(1.0 MB free, 16.0 MB reserved), the disk of node 3 is nearly full ' +
      '(1.0 MB free, 16.0 MB reserved); they resume once space is freed',
  ],
  [
    'a node that is down leaves none to do without',
    { nodes: 3, leader: 2, full: [1], down: [3] },
    'node 2 leads in ballot 4; writes are refused: the disk of node 1 is nearly full ' +
      '(1.0 MB free, 16.0 MB reserved); they resume once space is freed; ' +
      'node 3 is down',
  ],
  [
    'the disk of a follower is full',
    { nodes: 3, leader: 2, full: [1] },
    'node 2 leads in ballot 4; the disk of node 1 is nearly full ' +
      '(1.0 MB free, 16.0 MB reserved): it accepts no new entries until there is space',
  ],
  ['nothing runs', { nodes: 3, down: [1, 2, 3] }, 'no node is running'],
  [
    'too few run',
    { nodes: 5, down: [1, 2, 3] },
    'no leader: 2 of 5 nodes running, and a leader needs 3',
  ],
  ['one runs', { nodes: 3, down: [1, 2] }, 'no leader: 1 of 3 nodes running, and a leader needs 2'],
  [
    'too few run and some are paused',
    { nodes: 5, down: [1], paused: [2, 3] },
    'no leader: 2 of 5 nodes running, and a leader needs 3; nodes 2 and 3 are paused',
  ],
  [
    'a leader prepares',
    { nodes: 5, leader: 4, n: 5, isServing: false, phase: 'prepare' },
    'node 4 is taking over in ballot 5',
  ],
  [
    'quorum-loss',
    { nodes: 5, leader: 1, isServing: false, cut: fiveStar },
    'node 1 led in ballot 4 and has lost its quorum; ' +
      'node 4 is the only quorum-connected node and will take over',
  ],
  [
    'quorum-loss that no heartbeat shows yet',
    { nodes: 5, leader: 1, cut: fiveStar, isJustNow: true },
    'node 1 led in ballot 4 and has lost its quorum; ' +
      'node 4 is the only quorum-connected node and will take over',
  ],
  [
    'the constrained election: the leader is cut off, and one node reaches the rest',
    {
      nodes: 5,
      leader: 1,
      isServing: false,
      cut: ['1-2', '1-3', '1-4', '1-5', '2-3', '2-5', '3-5'],
    },
    'node 1 led in ballot 4 and has lost its quorum; ' +
      'node 4 is the only quorum-connected node and will take over',
  ],
  [
    'the leader is isolated',
    { nodes: 5, leader: 1, isServing: false, cut: ['1-2', '1-3', '1-4', '1-5'] },
    'node 1 led in ballot 4 and has lost its quorum; ' +
      'nodes 2, 3, 4 and 5 are quorum-connected and one of them will take over',
  ],
  [
    'a split into minorities',
    { nodes: 3, leader: 1, isServing: false, cut: ['1-2', '1-3', '2-3'] },
    'node 1 led in ballot 4 and has lost its quorum, and no other node reaches one',
  ],
  [
    'no leader yet',
    { nodes: 3 },
    'no leader; nodes 1, 2 and 3 are quorum-connected and one of them will take over',
  ],
  [
    'no leader, and one node can lead',
    { nodes: 5, cut: fiveStar },
    'no leader; node 4 is the only quorum-connected node and will take over',
  ],
  [
    'no leader, and the nodes that run cannot hear one another',
    { nodes: 3, cut: ['2-3'], down: [1] },
    'no leader: enough nodes run, but none reaches a quorum of 2',
  ],
  [
    'no leader in a cluster that is split',
    { nodes: 3, cut: ['1-2', '2-3', '1-3'] },
    'no leader: all nodes run, but none reaches a quorum of 2',
  ],
  [
    'the chained cut with a relay',
    { nodes: 3, leader: 2, cut: ['2-3'], relays: { 3: 1 } },
    'node 2 leads in ballot 4; node 3 does not hear the leader and serves its clients through node 1; link 2-3 is cut',
  ],
  [
    'the chained cut without a relay',
    { nodes: 3, leader: 2, cut: ['2-3'] },
    'node 2 leads in ballot 4; node 3 does not hear the leader; link 2-3 is cut',
  ],
  [
    'a one-way cut from the leader',
    { nodes: 3, leader: 2, cut: ['2>3'], relays: { 3: 1 } },
    'node 2 leads in ballot 4; node 3 does not hear the leader and serves its clients through node 1; link 2>3 is cut',
  ],
  [
    'a follower is cut off',
    { nodes: 3, leader: 2, cut: ['1-3', '2-3'] },
    'node 2 leads in ballot 4; node 3 is cut off from all others; links 1-3, 2-3 are cut',
  ],
  [
    'the old leader has not noticed',
    { nodes: 3, leader: 2, n: 5, oldLeaders: { 1: 4 }, cut: ['1-2', '1-3'] },
    'node 2 leads in ballot 5; node 1 still believes that it leads in ballot 4 and can decide nothing; links 1-2, 1-3 are cut',
  ],
  [
    'nodes are down and paused',
    { nodes: 5, leader: 2, down: [3], paused: [4] },
    'node 2 leads in ballot 4; node 3 is down; node 4 is paused',
  ],
  [
    'two nodes are down',
    { nodes: 5, leader: 2, down: [3, 4] },
    'node 2 leads in ballot 4; nodes 3 and 4 are down',
  ],
  [
    'a node does not answer',
    { nodes: 3, leader: 2, silent: [1] },
    'node 2 leads in ballot 4; node 1 does not answer',
  ],
  [
    'a node is far behind',
    { nodes: 3, leader: 2, decided: { 1: 5, 2: 20_005, 3: 20_005 } },
    'node 2 leads in ballot 4; node 1 lacks 20000 decided entries',
  ],
  [
    'a cut that disturbs nobody',
    { nodes: 3, leader: 2, cut: ['1-3'] },
    'node 2 leads in ballot 4; link 1-3 is cut, and every running node hears the leader',
  ],
  [
    'cuts that disturb nobody',
    { nodes: 5, leader: 2, cut: ['1>3', '4-5'] },
    'node 2 leads in ballot 4; ' +
      'links 1>3, 4-5 are cut, and every running node hears the leader',
  ],
  [
    'a slow link',
    { nodes: 3, leader: 2, faults: { '1>2': { delayMs: 500 } } },
    'node 2 leads in ballot 4; link 1>2 is slow or lossy',
  ],
];

/**
 * Removes the clause about how many more failures the cluster survives, which has its own tests.
 */
function withoutSpare(lab: Lab): string {
  return labSummary(lab).replace(/; (can|may not) survive [^;]*$/, '');
}

describe('the diagnosis sentence', () => {
  it.each(CASES)('says that %s', (_, lab, sentence) => {
    expect(withoutSpare(lab)).toBe(sentence);
  });

  it.each<readonly [string, Lab]>([
    ['can survive one more node failure', { nodes: 3, leader: 2 }],
    ['can survive 2 more node failures', { nodes: 5, leader: 2 }],
    ['can survive one more node failure', { nodes: 5, leader: 2, paused: [4] }],
    ['may not survive another node failure', { nodes: 3, leader: 2, down: [1] }],
    // Node 4 must not fail, because no other node reaches a quorum.
    ['may not survive another node failure', { nodes: 5, leader: 4, cut: fiveStar }],
    ['may not survive another node failure', { nodes: 3, leader: 2, full: [1] }],
  ])('ends in "%s": %j', (end, lab) => {
    const sentence = labSummary(lab);
    expect(sentence.split('; ').at(-1)).toBe(end);
  });

  it('warns that a cluster of two cannot survive any node failure', () => {
    const sentence = labSummary({ nodes: 2, leader: 2 });
    expect(sentence).toBe('node 2 leads in ballot 4; cannot survive any node failure');
  });

  it('omits the failure tolerance for a cluster of one', () => {
    expect(labSummary({ nodes: 1, leader: 1 })).not.toContain('survive');
  });

  it('has a case for every kind of diagnosis', () => {
    const kinds = new Set(CASES.map(([, lab]) => diagnose(labPicture(lab)).kind));
    const all = ['leads', 'stopped', 'tooFewRun', 'takingOver', 'leaderWithoutQuorum', 'noLeader'];
    expect([...kinds].sort()).toEqual(all.sort());
  });
});

it.each([
  [{ noRoomForBytes: 32e6 }, 'node 2 needs a snapshot of 32.0 MB and is waiting for disk space'],
  [{ fetched: 0 }, 'node 2 is fetching a snapshot and has 0% of the log'],
  [{ fetched: null, isLoading: true }, 'node 2 is loading a snapshot'],
])('a member that reports %o is not considered healthy', (says, words) => {
  const summary = labSummary({ nodes: 3, leader: 1, says: { 2: says } });
  expect(summary).toMatch(new RegExp(`^node 1 leads.*; ${words}`));
});

it('a member without free space for its snapshot does not count towards the accept quorum (X13)', () => {
  const summary = labSummary({
    nodes: 3,
    leader: 1,
    down: [3],
    says: { 2: { noRoomForBytes: 2e9 } },
  });
  expect(summary).toContain('writes are refused');
});
