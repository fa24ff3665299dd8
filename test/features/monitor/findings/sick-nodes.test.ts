/** `status`, `why`, `top` and the dashboard name a sick node, and count no stalled one as a spare. */

import { describe, expect, it } from 'vitest';

import { renderWhy } from '../../../../src/features/monitor/cli/render-why.ts';
import { sentenceOn, statusToJson } from '../../../../src/features/monitor/findings/status-json.ts';
import { explainStatus } from '../../../../src/features/monitor/why/explain-cluster.ts';
import { blockedWritesError } from '../../../../src/features/monitor/findings/findings.ts';
import { eventsBetween } from '../../../../src/features/monitor/events/cluster-events.ts';
import {
  describeEvent,
  describePastEvent,
} from '../../../../src/features/monitor/events/describe-events.ts';
import { pastEventsOf } from '../../../../src/features/monitor/events/past-events.ts';
import type { ClusterStatus } from '../../../../src/core/admin/status/cluster-status.ts';
import type { LinkStatus, Symptom } from '../../../../src/core/store/wire/node-status.ts';
import { labFindings, labPicture, labStatus, type Lab } from '../../../support/lab-status.ts';

const says = (kind: Symptom['kind'], durationMs: number) => ({ symptoms: [{ kind, durationMs }] });
const STALLED = says('stalledDisk', 8_100);
const SLOW = says('slowDisk', 300);
const THREE = { nodes: 3, leader: 1 };

function whyOf(lab: Lab): string[] {
  return renderWhy(explainStatus(labStatus(lab)));
}

/** Adds what the other nodes report about their link to node 2. */
function seenByPeers(status: ClusterStatus, link: Partial<LinkStatus>): ClusterStatus {
  const nodes = status.nodes.map((node) => {
    const old = node.status?.links[2];
    if (node.status === undefined || old === undefined) return node;
    const links = { ...node.status.links, 2: { ...old, ...link } };
    return { ...node, status: { ...node.status, links } };
  });
  return { ...status, nodes };
}

describe('a node that reports a symptom', () => {
  it.each<[Lab['says'], string]>([
    [
      { 2: STALLED },
      'the disk of node 2 has stalled (a sync has not ended for 8.1 s); may not survive another node failure',
    ],
    [
      { 1: SLOW },
      'the disk of node 1 is slow (a sync took 300 ms); can survive one more node failure',
    ],
    [
      { 1: says('starved', 900) },
      'node 1 is starved of CPU (its event loop waited for up to 900 ms at a time); can survive one more node failure',
    ],
  ])('is named with its time: %j', (reports, text) => {
    const lab = { ...THREE, says: reports };
    expect(sentenceOn(labStatus(lab))).toBe(`node 1 leads in ballot 4; ${text}`);
    expect(whyOf(lab)).toContain(text.split('; ')[0]);
  });

  it('has the symptom in the JSON, without kinds that only a later version knows', () => {
    const symptoms = [...SLOW.symptoms, { kind: 'later', durationMs: 1 } as unknown as Symptom];
    expect(statusToJson(labStatus({ ...THREE, says: { 2: { symptoms } } })).nodes).toMatchObject([
      { symptoms: [] },
      SLOW,
      { symptoms: [] },
    ]);
  });

  it('blocks writes if too few disks work, which slow disks never do', () => {
    const errorOf = (lab: Lab) => {
      return blockedWritesError(labFindings(lab))?.message;
    };
    const waits = 'writes wait, because too few disks work';
    expect(errorOf({ ...THREE, says: { 2: STALLED, 3: STALLED } })).toBe(waits);
    expect(errorOf({ ...THREE, down: [3], says: { 2: STALLED } })).toBe(waits);
    expect(errorOf({ ...THREE, says: { 2: STALLED } })).toBeUndefined();
    expect(errorOf({ ...THREE, says: { 1: SLOW, 2: SLOW, 3: SLOW } })).toBeUndefined();
  });

  it('is named without a leader, and no takeover is promised that needs its disk', () => {
    const lab = { nodes: 3, down: [3], says: { 2: STALLED } };
    expect(sentenceOn(labStatus(lab))).toMatch(/^no leader.*the disk of node 2 has stalled/);
    const why = whyOf(lab).join('\n');
    expect(why).toContain('omnikv recover 3');
    expect(why).not.toContain('will take over');
  });
});

describe('a node that reports nothing', () => {
  function frozen(link: Partial<LinkStatus>, forMs: number, process = {}): string {
    const status = seenByPeers(labStatus({ ...THREE, silent: [2] }), link);
    const nodes = status.nodes.map((node) => {
      return node.pid === 2
        ? { ...node, unresponsive: { forMs, isRunnable: false, ...process } }
        : node;
    });
    return sentenceOn({ ...status, nodes });
  }
  const silence = { isHeard: false, silentForMs: 7_000 };

  it('is blocked if its process runs, wants no CPU and is silent to its peers', () => {
    expect(frozen(silence, 1_000)).toBe(
      'node 1 leads in ballot 4; node 2 has been blocked for 8.0 s, probably in a write to a stalled disk; may not survive another node failure',
    );
    expect(frozen(silence, 1_000, { isRunnable: true })).toContain('is busy or starved of CPU');
    expect(frozen({ isHeard: true }, 1_000, { isStarved: true })).toContain('starved of CPU');
  });

  it('is blocked without a witness if all nodes are frozen', () => {
    const status = labStatus({ nodes: 3, silent: [1, 2, 3] });
    const unresponsive = { forMs: 2_000, isRunnable: false };
    const nodes = status.nodes.map((node) => ({ ...node, unresponsive }));
    expect(sentenceOn({ ...status, nodes }).match(/has been blocked for 2.0 s/g)).toHaveLength(3);
  });

  it('merely does not answer if its peers hear it, or if the silence is short', () => {
    expect(frozen({ isHeard: true }, 5_000)).toContain('node 2 does not answer');
    expect(frozen({ isHeard: false }, 1_000)).toContain('node 2 does not answer');
  });
});

describe('the events', () => {
  const between = (before: Partial<Lab>, after: Partial<Lab>) =>
    eventsBetween(labPicture({ ...THREE, ...before }), labPicture({ ...THREE, ...after })).map(
      describeEvent,
    );

  it('report each beginning and end once', () => {
    const [slow, stalled] = [{ says: { 2: SLOW } }, { says: { 2: STALLED } }];
    expect(between({}, slow)).toEqual(['the disk of node 2 is slow (a sync took 300 ms)']);
    expect(between(slow, { says: { 2: says('slowDisk', 400) } })).toEqual([]);
    expect(between(slow, stalled)).toEqual([expect.stringContaining('has stalled')]);
    expect(between(stalled, {})).toEqual(['the disk of node 2 syncs again']);
    expect(between(stalled, { down: [2] })).toEqual(['node 2 is down']);
  });

  it('are also found in the logs', () => {
    const lines = [
      { time: '2026-01-01T00:00:00Z', event: 'disk-stalled', durationMs: 5_000 },
      { time: '2026-01-01T00:00:09Z', event: 'disk-stalled-ended', longestMs: 14_000 },
    ].map((fields) => ({ pid: 2, fields }));
    expect(pastEventsOf(lines, Infinity).map(describePastEvent)).toEqual([
      'the disk of node 2 has stalled (a sync has not ended for 5.0 s)',
      'the disk of node 2 syncs again',
    ]);
  });
});
