/** What `status` says about the loss of a zone, on synthetic clusters. */

import { describe, expect, it } from 'vitest';

import { drawCluster } from '../../../src/cli/views/draw-cluster.ts';
import { roundTripTable } from '../../../src/features/monitor/cli/render-status.ts';
import { zonesOf } from '../../../src/core/base/zones.ts';
import { findingsOf } from '../../../src/features/monitor/findings/findings.ts';
import { statusToJson } from '../../../src/features/monitor/findings/status-json.ts';
import { parseLinkSpec } from '../../../src/lab/faults/link-spec.ts';
import { overviewOf } from '../../../src/core/admin/status/cluster-overview.ts';
import type { ClusterStatus } from '../../../src/core/admin/status/cluster-status.ts';
import { labStatus, type Lab } from '../../support/lab-status.ts';

/** Each letter is the zone of one node, and `-` is a node without a zone. */
function statusIn(letters: string, lab: Partial<Lab> = {}): ClusterStatus {
  const status = labStatus({ nodes: letters.length, leader: 1, ...lab });
  const nodes = status.nodes.map((node, at) => {
    return { ...node, zone: letters[at] === '-' ? undefined : letters[at] };
  });
  return { ...status, nodes };
}

function subsetsOf(pids: readonly number[], size: number): (readonly number[])[] {
  if (size === 0) return [[]];
  return pids.flatMap((pid, at) =>
    subsetsOf(pids.slice(at + 1), size - 1).map((rest) => [pid, ...rest]),
  );
}

describe('the cost of losing the worst zone', () => {
  it.each([
    ['abc', 'nothing', 'the loss of any one zone would cost nothing'],
    ['aabbc', 'nothing', 'the loss of any one zone would cost nothing'],
    ['ab', 'outage', 'the loss of zone a or b would stop the cluster until an admin acts'],
    ['aabb', 'outage', 'the loss of zone a or b would stop the cluster until an admin acts'],
    ['aabc', 'outage', 'the loss of zone a would stop the cluster until an admin acts'],
    ['aaa', 'writes', 'the loss of zone a would stop the cluster, and can lose acknowledged'],
    ['abb', 'writes', 'the loss of zone b would stop the cluster, and can lose acknowledged'],
    ['aaabb', 'writes', 'the loss of zone a would stop the cluster, and can lose acknowledged'],
  ])('of %s is %s', (letters, worstLossCost, summary) => {
    const json = statusToJson(statusIn(letters));
    expect(json).toMatchObject({ health: 'healthy', zones: { worstLossCost } });
    expect(json.zones).toHaveProperty('summary', expect.stringContaining(summary));
    expect(String(json.summary).includes('can lose acknowledged')).toBe(worstLossCost === 'writes');
    if (worstLossCost === 'writes') expect(json.summary).not.toContain('all well');
  });

  it('agrees with the quorums that exist, for all sizes of up to six nodes', () => {
    for (let count = 1; count <= 6; count++) {
      const pids = Array.from({ length: count }, (_, at) => at + 1);
      for (const [lostCount, writeQuorumSize, readQuorumSize] of pids.flatMap((lost) =>
        pids.flatMap((w) => pids.filter((r) => r + w > count).map((r) => [lost, w, r] as const)),
      )) {
        const isLost = (pid: number) => pid <= lostCount;
        const members = pids.map((pid) => ({
          pid,
          zone: isLost(pid) ? 'a' : 'b',
          isWorking: true,
        }));
        const canLose = subsetsOf(pids, writeQuorumSize).some((quorum) => quorum.every(isLost));
        const goesOn = [readQuorumSize, writeQuorumSize].every((size) =>
          subsetsOf(pids, size).some((quorum) => !quorum.some(isLost)),
        );
        const [zone] = zonesOf(members, { readQuorumSize, writeQuorumSize })!;
        expect(zone?.lossCost).toBe(canLose ? 'writes' : goesOn ? 'nothing' : 'outage');
      }
    }
  });

  it.each<[string, Partial<Lab>, string]>([
    ['aabbc', { down: [2] }, 'while node 2 is missing, the loss of zone b would leave no quorum'],
    ['aabbc', { full: [2] }, 'while node 2 is missing, the loss of zone b would leave no quorum'],
    [
      'abc',
      { down: [3] },
      'zone c is down or cut off; while node 3 is missing, the loss of zone a or b would leave no quorum',
    ],
    [
      'aabbc',
      { cut: ['1-3', '1-4', '2-3', '2-4', '3-5', '4-5'] },
      'zone b is down or cut off; while nodes 3 and 4 are missing, the loss of zone a or c would leave no quorum',
    ],
    [
      'aabb',
      { down: [1, 2], leader: undefined },
      'zone a is down or cut off; the other nodes have every acknowledged write, but too few work to form a quorum',
    ],
    [
      'aab',
      { down: [1, 2], leader: undefined },
      'zone a is down or cut off, and may have acknowledged writes that the other nodes lack',
    ],
    [
      'abc',
      { down: [1, 2], leader: undefined },
      'zones a and b are down or cut off, and may have acknowledged writes that the other nodes lack',
    ],
    ['abc', { down: [1, 2, 3], leader: undefined }, 'the loss of any one zone would cost nothing'],
  ])('of %s counts the nodes that are missing: %j', (letters, lab, summary) => {
    expect(overviewOf(statusIn(letters, lab)).zones?.summary).toBe(summary);
  });

  it('takes a leader that only its peers can hear for a working one', () => {
    const status = { ...statusIn('abc', { silent: [1] }), leader: 1 };
    expect(overviewOf(status).zones?.worstLossCost).toBe('nothing');
  });

  it('is not claimed while the zone of a member is unknown', () => {
    expect(statusToJson(statusIn('---')).zones).toBeNull();
    expect(statusToJson(statusIn('aa-')).zones).toEqual({
      zones: [],
      worstLossCost: null,
      summary: 'no zone is known for node 3, so the cost of losing a zone is unknown',
      warning: null,
    });
  });
});

describe('status', () => {
  it('has a column of zones only if a node has one', () => {
    expect(drawCluster(overviewOf(statusIn('ab-')), '').slice(0, 4)).toEqual(
      [/ZONE$/, / a$/, / b$/, / -$/].map((end): unknown => expect.stringMatching(end)),
    );
    expect(drawCluster(overviewOf(statusIn('---')), '')[0]).not.toContain('ZONE');
  });

  it('says when a node with a higher priority will lead', () => {
    const preferredLeader = { pid: 2, state: 'waiting', waitMs: 20_000, leftMs: 6_400 } as const;
    const status = statusIn('---', { says: { 1: { preferredLeader } } });
    expect(
      findingsOf(status)
        .filter(({ severity }) => severity === 'note')
        .map(({ sentence }) => sentence),
    ).toEqual([
      expect.stringMatching(/^node 2 has a higher priority, and takes over in 7(\.0)? ?s$/),
    ]);
  });

  it('shows the round trips that the nodes report', () => {
    const links = { 2: { state: 'connected', roundTripMs: 40.5 } } as const;
    expect(roundTripTable(statusIn('--', { says: { 1: { links } } }))[2]).toMatch(/- +40.5 ms$/);
    expect(roundTripTable(statusIn('--'))).toEqual([]);
  });
});

describe('a link between zones', () => {
  it.each([
    ['zone:eu-west-1a-others', 'zone:eu-west-1a', 'others'],
    ['zone:eu-1-zone:eu-2', 'zone:eu-1', 'zone:eu-2'],
    ['zone:eu-1>3', 'zone:eu-1', '3'],
    ['1,2-zone:eu-2', '1,2', 'zone:eu-2'],
    ['zone:a-1,zone:b-2-others', 'zone:a-1,zone:b-2', 'others'],
    ['others-zone:a-1,zone:b-2', 'others', 'zone:a-1,zone:b-2'],
  ])('%s keeps the dashes in their names', (text, left, right) => {
    expect(parseLinkSpec(text)).toMatchObject({ left, right });
  });

  it('needs two sides', () => {
    expect(() => parseLinkSpec('zone:eu-1')).toThrow(/a link has two sides/);
  });
});
