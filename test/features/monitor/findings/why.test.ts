/**
 * `why`: the explanations as text, and the smallest remedies.
 */

import { describe, expect, it } from 'vitest';
import {
  commandsOf,
  renderWhy,
  renderWhyLeader,
  whyToJson,
} from '../../../../src/features/monitor/cli/render-why.ts';
import { smallestRemedies } from '../../../../src/features/monitor/why/remedies.ts';
import { explainLeader } from '../../../../src/features/monitor/why/why-leader.ts';
import { explainStatus } from '../../../../src/features/monitor/why/explain-cluster.ts';
import { renderAll } from '../../../../src/core/base/advice/index.ts';
import { labPicture, labStatus, type Lab } from '../../../support/lab-status.ts';

const whyLeader = (lab: Lab) => renderWhyLeader(explainLeader(labPicture(lab)));
const explain = (lab: Lab) => explainStatus(labStatus(lab));
const whyStuck = (lab: Lab) => renderWhy(explain(lab));
/** Each remedy as one line of commands. */
const remedies = (lab: Lab) => {
  return smallestRemedies(labPicture(lab), 6).sets.map(({ remedies }) =>
    renderAll(commandsOf(remedies)).join(' && '),
  );
};

describe('why a leader leads', () => {
  it('names the nodes that respond to it and follow it', () => {
    expect(whyLeader({ nodes: 3, leader: 2 })).toEqual([
      'node 2 leads in ballot 4',
      '  node 1 answers its heartbeats and follows it',
      '  node 3 answers its heartbeats and follows it',
      '3 of 3 nodes follow it, itself included; to decide it needs 2',
      'nodes 1 and 3 hear it: no reason to take over',
    ]);
  });

  it('is short for a cluster of one', () => {
    expect(whyLeader({ nodes: 1, leader: 1 })).toEqual([
      'node 1 leads in ballot 4',
      '1 of 1 node follows it, itself included; to decide it needs 1',
    ]);
  });

  it('says why the chained cut changes no leader', () => {
    expect(whyLeader({ nodes: 3, leader: 2, cut: ['2-3'], relays: { 3: 1 } })).toEqual([
      'node 2 leads in ballot 4',
      '  node 1 answers its heartbeats and follows it',
      '  node 3 does not answer: 2-3 is cut',
      '2 of 3 nodes follow it, itself included; to decide it needs 2',
      'node 1 hears it: no reason to take over',
      'node 3 has no contact with the leader, but does not take over: node 1 reports that the leader is healthy',
    ]);
  });

  it('names nodes that are down, paused or cut off', () => {
    const lab = { nodes: 7, leader: 1, down: [5], paused: [6], silent: [7] };
    expect(whyLeader({ ...lab, cut: ['1-4', '2-4', '3-4', '4-7'] })).toEqual([
      'node 1 leads in ballot 4',
      '  node 2 answers its heartbeats and follows it',
      '  node 3 answers its heartbeats and follows it',
      '  node 4 does not answer: 1-4 is cut',
      '  node 5 is down',
      '  node 6 is paused',
      '  node 7 answers its heartbeats and follows it',
      '4 of 7 nodes follow it, itself included; to decide it needs 4',
      'nodes 2 and 3 hear it: no reason to take over',
      'node 4 cannot take over: it reaches 1, itself included',
    ]);
  });

  it('says which node will take over from a leader without a quorum', () => {
    const cut = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];
    const lines = whyLeader({ nodes: 5, leader: 1, isServing: false, cut });
    expect(lines[0]).toBe('node 1 leads in ballot 4, but reaches no quorum');
    expect(lines).toContain('2 of 5 nodes follow it, itself included; to decide it needs 3');
    expect(lines.at(-1)).toBe('node 4 is the only quorum-connected node and will take over');
  });

  it('explains for each node why it does not lead when there is no leader', () => {
    expect(whyLeader({ nodes: 3, down: [1], cut: ['2>3'] })).toEqual([
      'no node leads; to take over a node needs answers from 2, itself included',
      '  node 1 is down',
      '  node 2 reaches 1: cut from node 3, node 1 is down',
      '  node 3 reaches 1: cut from node 2, node 1 is down',
    ]);
  });

  it('is JSON with the same sentences', () => {
    const why = explain({ nodes: 3, leader: 2 });
    expect(whyToJson(why)).toMatchObject({
      leader: 2,
      ballot: 'c1.n4.p0@2',
      followCount: 3,
      hasQuorum: true,
      because: renderWhy(why),
    });
    expect(whyToJson(explain({ nodes: 3 }))).toMatchObject({ leader: null });
  });
});

describe('why a cluster is stuck', () => {
  it('lists the findings with their actions if the cluster is not stuck', () => {
    expect(whyStuck({ nodes: 3, leader: 2, cut: ['1-3', '2-3'] }).slice(-4)).toEqual([
      'clients of node 3 wait: no route to the leader',
      'node 3 is cut off from all others',
      'links 1-3, 2-3 are cut',
      '  try: omnikv heal',
    ]);
    expect(whyStuck({ nodes: 3, leader: 2, full: [2] })).toContainEqual(
      expect.stringContaining('writes are refused: the disk of node 2 is nearly full'),
    );
    const cut = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];
    expect(whyStuck({ nodes: 5, leader: 1, isServing: false, cut })).toContain(
      'node 4 is the only quorum-connected node and will take over',
    );
  });

  it('names the missing nodes and the smallest remedies', () => {
    expect(whyStuck({ nodes: 3, down: [2, 3] })).toEqual([
      'stuck: no node reaches a quorum, 2 of 3',
      '  down: nodes 2 and 3',
      '  node 1 reaches 1, itself included: node 2 is down, node 3 is down',
      'the smallest remedies, any one of:',
      '  so that node 1 reaches 2: omnikv recover 2',
      '  so that node 1 reaches 2: omnikv recover 3',
    ]);
  });

  it('names the missing links', () => {
    const lab = { nodes: 3, leader: 1, isServing: false, cut: ['1-2', '1>3', '2-3'] };
    expect(whyStuck(lab)).toEqual([
      'stuck: no node reaches a quorum, 2 of 3',
      '  cut: 1-2, 1>3, 2-3',
      '  node 1 reaches 1, itself included: cut from nodes 2 and 3',
      '  node 2 reaches 1, itself included: cut from nodes 1 and 3',
      '  node 3 reaches 1, itself included: cut from nodes 1 and 2',
      'the smallest remedies, any one of:',
      '  so that node 1 reaches 2: omnikv heal 1-2',
      '  so that node 1 reaches 2: omnikv heal 1-3',
      '  so that node 2 reaches 2: omnikv heal 2-3',
    ]);
  });

  it('is JSON with commands', () => {
    const why = explain({ nodes: 3, down: [2], paused: [3] });
    expect(whyToJson(why)).toMatchObject({
      isStuck: true,
      needed: 2,
      down: [2],
      paused: [3],
      remedies: [
        { commands: ['omnikv recover 2'], node: 1 },
        { commands: ['omnikv resume 3'], node: 1 },
      ],
    });
    const moving = explain({ nodes: 3, leader: 1 });
    expect(whyToJson(moving)).toMatchObject({ isStuck: false, leader: 1 });
  });
});

describe('the smallest remedies', () => {
  it('are empty if a node reaches a quorum', () => {
    expect(remedies({ nodes: 3, leader: 1 })).toEqual([]);
    expect(remedies({ nodes: 1, leader: 1 })).toEqual([]);
  });

  it('bring back the node of a cluster of one', () => {
    expect(remedies({ nodes: 1, down: [1] })).toEqual(['omnikv recover 1']);
  });

  it('bring back as many nodes as are missing', () => {
    expect(remedies({ nodes: 5, down: [3, 4, 5] })).toEqual([
      'omnikv recover 3',
      'omnikv recover 4',
      'omnikv recover 5',
    ]);
    expect(remedies({ nodes: 5, down: [2, 3], paused: [4, 5] })).toHaveLength(6);
    expect(remedies({ nodes: 5, down: [2, 3], paused: [4, 5] })).toContain(
      'omnikv recover 2 && omnikv resume 4',
    );
  });

  it('include both a node and its link if both are needed', () => {
    const lab: Lab = { nodes: 3, down: [2, 3], cut: ['1-2', '1-3'] };
    expect(remedies(lab)).toEqual([
      'omnikv recover 2 && omnikv heal 1-2',
      'omnikv recover 3 && omnikv heal 1-3',
      'omnikv recover 2,3',
    ]);
  });

  it('never name a node whose data is gone, because it cannot start', () => {
    expect(remedies({ nodes: 3, down: [2, 3], withoutData: [2] })).toEqual(['omnikv recover 3']);
    expect(remedies({ nodes: 3, down: [2, 3], withoutData: [2, 3] })).toEqual([]);
  });

  it('prefer one link that helps to several nodes', () => {
    const lab: Lab = { nodes: 5, down: [4, 5], cut: ['1-2', '1-3'] };
    expect(remedies(lab)).toEqual([
      'omnikv heal 1-2',
      'omnikv heal 1-3',
      'omnikv recover 4',
      'omnikv recover 5',
    ]);
  });

  it('heal a link that is so lossy that nothing comes through', () => {
    const faults = { '1-2': { dropProbability: 1 } };
    const picture = labPicture({ nodes: 3, down: [3], faults });
    const nodes = picture.nodes.map((node) => ({ ...node, reaches: [], isQuorumConnected: false }));
    const { sets } = smallestRemedies({ ...picture, nodes }, 6);
    expect(sets.map(({ remedies }) => renderAll(commandsOf(remedies)).join())).toEqual([
      'omnikv heal 1-2',
      'omnikv recover 3',
    ]);
  });

  it('are unknown if the nodes lost contact without an injected fault', () => {
    const lab: Lab = { nodes: 3, lost: ['1-2', '1-3', '2-3'] };
    expect(remedies(lab)).toEqual([]);
    expect(whyStuck(lab).at(-1)).toMatch(/have not answered one another yet/);
  });

  it('are listed up to a limit, with a note that there are more', () => {
    const pids = [1, 2, 3, 4, 5, 6, 7];
    const cut = pids.flatMap((a) => pids.filter((b) => b > a).map((b) => `${a}-${b}`));
    const { sets, isCut } = smallestRemedies(labPicture({ nodes: 7, cut }), 6);
    expect(sets).toHaveLength(6);
    expect(isCut).toBe(true);
    expect(sets.every(({ remedies }) => remedies.length === 3)).toBe(true);
    expect(whyStuck({ nodes: 7, cut }).at(-1)).toBe('  … and more of this size');
  });

  it('are as small as those that an exhaustive search finds', () => {
    const pids = [1, 2, 3, 4, 5];
    const pairs = pids.flatMap((a) => pids.filter((b) => b > a).map((b) => `${a}-${b}`));
    // A fixed sequence of clusters, in which each bit represents a link or a node.
    for (let seed = 1; seed <= 60; seed += 1) {
      const bits = (seed * 2_654_435_761) % 2 ** 32;
      const cut = pairs.filter((_, index) => (bits >>> index) & 1);
      const down = pids.filter((_, index) => (bits >>> (12 + index)) & 1);
      const lab: Lab = { nodes: 5, cut, down };
      const { sets } = smallestRemedies(labPicture(lab), 6);
      expect(sets[0]?.remedies.length ?? 0, JSON.stringify(lab)).toBe(smallestByTrying(cut, down));
    }
  });
});

function smallestByTrying(cut: readonly string[], down: readonly number[]): number {
  const items = [...cut, ...down];
  let smallest = items.length;
  for (let mask = 0; mask < 2 ** items.length; mask += 1) {
    const left = items.filter((_, index) => !((mask >> index) & 1));
    const size = items.length - left.length;
    if (size < smallest && reachesQuorum(left)) smallest = size;
  }
  return smallest;
}

function reachesQuorum(broken: readonly (string | number)[]): boolean {
  const up = [1, 2, 3, 4, 5].filter((pid) => !broken.includes(pid));
  return up.some((pid) => {
    const reached = up.filter((other) => {
      return !broken.includes(`${Math.min(pid, other)}-${Math.max(pid, other)}`);
    });
    return reached.length >= 3;
  });
}
