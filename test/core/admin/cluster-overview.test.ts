/** The cluster overview that is derived from the nodes' statuses: leaders, quorums and links. */

import { describe, expect, it } from 'vitest';
import {
  compareShown,
  overviewOf,
  type ClusterOverview,
} from '../../../src/core/admin/status/cluster-overview.ts';
import { diagnose } from '../../../src/core/admin/diagnosis/diagnosis.ts';
import { formatBallot, parseBallot } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { LinkStatus } from '../../../src/core/store/wire/node-status.ts';
import { labPicture, labStatus, type Lab } from '../../support/lab-status.ts';

/** The pids that reach a quorum. */
function connected(lab: Lab): number[] {
  return labPicture(lab).nodes.flatMap((node) => (node.isQuorumConnected ? [node.pid] : []));
}

/** Each link direction that does not work, with its state. */
function links(lab: Lab): string[] {
  return labPicture(lab).links.flatMap(({ from, to, state }) => {
    return state === 'works' ? [] : [`${from}>${to} ${state}`];
  });
}

const star = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];

describe('reaching a quorum', () => {
  it.each<[string, Lab, number[]]>([
    ['one node alone', { nodes: 1, leader: 1 }, [1]],
    ['all of three', { nodes: 3, leader: 1 }, [1, 2, 3]],
    ['all nodes do in the chained cut', { nodes: 3, leader: 1, cut: ['1-3'] }, [1, 2, 3]],
    ['only the hub does in quorum-loss', { nodes: 5, leader: 1, cut: star }, [4]],
    [
      'only the hub does in quorum-loss, even before a heartbeat shows it',
      { nodes: 5, cut: star, isJustNow: true },
      [4],
    ],
    [
      'only the larger half of a split does',
      { nodes: 5, cut: ['1-3', '1-4', '1-5', '2-3', '2-4', '2-5'] },
      [3, 4, 5],
    ],
    ['nobody of minorities', { nodes: 3, cut: ['1-2', '1-3', '2-3'] }, []],
    [
      'a node whose inbound links are cut does not',
      { nodes: 3, leader: 1, cut: ['1>3', '2>3'] },
      [1, 2],
    ],
    ['a node that is down does not count', { nodes: 3, leader: 1, down: [2, 3] }, []],
    [
      'a paused node does not count',
      { nodes: 5, leader: 1, paused: [3, 4, 5], isJustNow: true },
      [],
    ],
    ['four of seven do with three down', { nodes: 7, leader: 1, down: [5, 6, 7] }, [1, 2, 3, 4]],
  ])('%s', (_, lab, pids) => {
    expect(connected(lab)).toEqual(pids);
  });

  it('a leader needs only its accept quorum; other nodes need both quorums', () => {
    const status = labStatus({ nodes: 5, leader: 1, down: [3, 4, 5] });
    const picture = overviewOf({ ...status, quorum: { readQuorumSize: 4, writeQuorumSize: 2 } });
    const pids = picture.nodes.flatMap((node) => (node.isQuorumConnected ? [node.pid] : []));
    expect(pids).toEqual([1]);
  });

  it('a new leader is assumed to reach a quorum until it completes a heartbeat round', () => {
    const status = labStatus({ nodes: 3, leader: 1 });
    const nodes = status.nodes.map((view) => {
      if (view.status === undefined || view.pid !== 1) return view;
      const silent = {
        2: { state: 'connected', isHeard: false },
        3: { state: 'connected', isHeard: false },
      } as const;
      return { ...view, status: { ...view.status, links: silent } };
    });
    expect(overviewOf({ ...status, nodes }).nodes[0]).toMatchObject({
      reaches: [],
      isQuorumConnected: true,
    });
  });
});

describe('a node that has just started', () => {
  /** Node 3 of three follows node 1, and has received no heartbeat reply yet. */
  function pictureOfThird(uptimeMs: number, lab: Partial<Lab> = {}): ClusterOverview {
    const status = labStatus({ nodes: 3, leader: 1, ...lab });
    const nodes = status.nodes.map((view) => {
      if (view.status === undefined) return view;
      const links = Object.entries(view.status.links).map(([pid, link]): [string, LinkStatus] => {
        const isSilent = view.pid === 3 || pid === '3';
        return [pid, isSilent ? { ...link, isHeard: false } : link];
      });
      const { election } = view.status;
      const changed = { ...view.status, links: Object.fromEntries(links) };
      if (view.pid !== 3 || election === undefined) return { ...view, status: changed };
      return {
        ...view,
        status: { ...changed, uptimeMs, election: { ...election, isHappy: false } },
      };
    });
    return overviewOf({ ...status, nodes });
  }

  it('is not reported as cut off before a heartbeat reply can arrive, and hears its leader', () => {
    const picture = pictureOfThird(200);
    expect(picture.nodes[2]).toMatchObject({ reaches: [], isCutOff: false, hearsLeader: true });
    expect(diagnose(picture)).toMatchObject({ kind: 'leads', pid: 1 });
  });

  it('is reported as cut off once a reply is overdue, or at once if its links are cut', () => {
    expect(pictureOfThird(1_000).nodes[2]).toMatchObject({ isCutOff: true, hearsLeader: false });
    const cut = pictureOfThird(200, { cut: ['1-3', '2-3'] });
    expect(cut.nodes[2]).toMatchObject({ isCutOff: true, hearsLeader: false });
  });
});

describe('links', () => {
  it('are tracked per direction, and a round trip proves both directions', () => {
    expect(links({ nodes: 3, leader: 1 })).toEqual([]);
    expect(links({ nodes: 3, leader: 1, isOld: true })).toEqual([]);
    expect(links({ nodes: 3, leader: 1, cut: ['1>2'] })).toEqual(['1>2 cut']);
    expect(links({ nodes: 3, leader: 1, cut: ['1-2'] })).toEqual(['1>2 cut', '2>1 cut']);
    expect(links({ nodes: 3, leader: 1, faults: { '1>2': { delayMs: 5 } } })).toEqual([
      '1>2 faulty',
    ]);
    expect(links({ nodes: 3, leader: 1, lost: ['1-2'] })).toEqual(['1>2 down', '2>1 down']);
  });

  it('are down if their node is down, and their faults are read from the file', () => {
    const lab: Lab = { nodes: 3, leader: 1, down: [3], cut: ['3>1'] };
    expect(links(lab)).toEqual(['1>3 down', '2>3 down', '3>1 down', '3>2 down']);
    const link = labPicture(lab).links.find(({ from, to }) => from === 3 && to === 1);
    expect(link).toMatchObject({ areEndsUp: false, fault: { isCut: true } });
  });

  it('of an unresponsive node are reported from the other end', () => {
    expect(links({ nodes: 3, leader: 1, silent: [3] })).toEqual([]);
    expect(links({ nodes: 3, leader: 1, silent: [3], cut: ['3>1'] })).toEqual(['3>1 cut']);
    expect(links({ nodes: 2, silent: [1, 2] })).toEqual(['1>2 unknown', '2>1 unknown']);
  });
});

describe('ballots', () => {
  it('are parsed from their text form, and other strings are rejected', () => {
    expect(parseBallot('c1.n4.p0@2')).toEqual({ configurationId: 1, n: 4, priority: 0, pid: 2 });
    for (const text of [undefined, '', 'c1.n0.p0@2', 'c1.n4.p0', 'n4@2']) {
      expect(parseBallot(text)).toBeUndefined();
    }
  });

  it('are ordered by configuration, n, priority, pid (E1)', () => {
    const texts = ['c1.n4.p0@2', 'c1.n4.p0@3', 'c1.n4.p1@1', 'c1.n10.p0@1', 'c2.n1.p0@1'];
    const mixed = [...texts].reverse().map(parseBallot);
    expect(mixed.sort(compareShown).map((ballot) => ballot && formatBallot(ballot))).toEqual(texts);
    expect(compareShown(undefined, parseBallot('c1.n1.p0@1'))).toBeLessThan(0);
    expect(compareShown(undefined, undefined)).toBe(0);
  });
});
