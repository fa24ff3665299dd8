/** The events between two polls of a cluster, as the lines that `top` prints. */

import { describe, expect, it } from 'vitest';
import { timedLine } from '../../../../src/features/monitor/cli/event-lines.ts';
import { describeEvent } from '../../../../src/features/monitor/events/describe-events.ts';
import { drawTop, sparkline } from '../../../../src/features/monitor/cli/draw-top.ts';
import {
  decidedPerSecond,
  eventsBetween,
  historyAfter,
  NO_HISTORY,
} from '../../../../src/features/monitor/events/cluster-events.ts';
import { overviewOf } from '../../../../src/core/admin/status/cluster-overview.ts';
import { labPicture, labStatus, labSummary, type Lab } from '../../../support/lab-status.ts';

function events(before: Lab, after: Lab): string[] {
  return eventsBetween(labPicture(before), labPicture(after)).map(describeEvent);
}

const whole: Lab = { nodes: 3, leader: 1 };
const five: Lab = { nodes: 5, leader: 1 };
const star = ['1-2', '1-3', '1-5', '2-3', '2-5', '3-5'];

const CASES: readonly (readonly [string, Lab, Lab, readonly string[]])[] = [
  ['nothing', whole, whole, []],
  ['entries that were decided', whole, { ...whole, decided: { 1: 2_000 } }, []],
  ['a node that goes down', whole, { ...whole, down: [3] }, ['node 3 is down']],
  ['a node that comes back', { ...whole, down: [3] }, whole, ['node 3 is back']],
  ['a pause', whole, { ...whole, paused: [3] }, ['node 3 is paused']],
  ['a resume', { ...whole, paused: [3] }, whole, ['node 3 resumed']],
  ['a disk that fills up', whole, { ...whole, full: [2] }, ['the disk of node 2 is nearly full']],
  ['a disk with room', { ...whole, full: [2] }, whole, ['the disk of node 2 has free space again']],
  [
    'a change of the members',
    { ...whole, configurationId: 1 },
    { ...whole, configurationId: 2 },
    ['the members are 1, 2, 3 now'],
  ],
  ['members that nobody tells', { ...whole, configurationId: 1 }, whole, []],
  ['a cut', whole, { ...whole, cut: ['2-3'] }, ['link 2-3 cut']],
  ['cuts in one direction', whole, { ...whole, cut: ['2>3', '3>1'] }, ['links 2>3, 3>1 cut']],
  ['a heal', { ...whole, cut: ['2-3'] }, whole, ['link 2-3 healed']],
  [
    'a link that becomes slow',
    whole,
    { ...whole, faults: { '2-3': { delayMs: 50 } } },
    ['link 2-3 slow or lossy: delay 50 ms'],
  ],
  [
    'a slow link that is made whole',
    { ...whole, faults: { '2>3': { delayMs: 50 } } },
    whole,
    ['link 2>3 no longer slow or lossy'],
  ],
  [
    'a cut instead of a slow link',
    { ...whole, faults: { '2>3': { delayMs: 50 } } },
    { ...whole, cut: ['2>3'] },
    ['link 2>3 cut'],
  ],
  ['a lost connection', whole, { ...whole, lost: ['2-3'] }, ['link 2-3 lost its connection']],
  ['a connection that is back', { ...whole, lost: ['2-3'] }, whole, ['link 2-3 connected again']],
  [
    'a relay',
    { ...whole, cut: ['1-3'] },
    { ...whole, cut: ['1-3'], relays: { 3: 2 } },
    ['node 3 serves its clients through node 2'],
  ],
  [
    'the end of a relay',
    { ...whole, cut: ['1-3'], relays: { 3: 2 } },
    whole,
    ['link 1-3 healed', 'node 3 no longer relays'],
  ],
  [
    'a leader that crashes, and its successor',
    whole,
    { nodes: 3, leader: 2, n: 5, down: [1] },
    ['node 1 is down', 'node 2 leads in ballot 5 after node 1, which is down'],
  ],
  [
    'a leader that is paused, and nobody leads yet',
    whole,
    { nodes: 3, paused: [1] },
    ['node 1 is paused', 'node 1 no longer leads: it is paused'],
  ],
  [
    'a successor after a time without a leader',
    { nodes: 3, leader: 1, isServing: false, paused: [1] },
    { nodes: 3, leader: 2, n: 5, paused: [1] },
    ['node 2 leads in ballot 5 after node 1, which is paused'],
  ],
  [
    'quorum-loss',
    five,
    { nodes: 5, leader: 4, n: 5, cut: star },
    [
      'links 1-2, 1-3, 1-5, 2-3, 2-5, 3-5 cut',
      'node 4 leads in ballot 5 after node 1, which reaches only 2 of 5',
    ],
  ],
  [
    'a leader that does not answer',
    whole,
    { nodes: 3, leader: 2, n: 5, silent: [1] },
    ['node 2 leads in ballot 5 after node 1, which does not answer'],
  ],
  [
    'a hand-over',
    whole,
    { nodes: 3, leader: 2, n: 5 },
    [
      'node 2 leads in ballot 5 after node 1, which was superseded: ' +
        'it handed over, restarted or had a slow disk',
    ],
  ],
  [
    'a new ballot of the same leader',
    whole,
    { ...whole, n: 6 },
    ['node 1 leads again in ballot 6'],
  ],
  [
    'the nodes of a cluster that starts',
    { nodes: 3, down: [1, 2, 3] },
    whole,
    ['node 1 is back', 'node 2 is back', 'node 3 is back', 'node 1 leads in ballot 4'],
  ],
  [
    'a crash of a node with cut links',
    { ...whole, cut: ['2-3'] },
    { ...whole, down: [3], cut: ['2-3'] },
    ['node 3 is down'],
  ],
  [
    'a cut at a node that is down',
    { ...whole, down: [3] },
    { ...whole, down: [3], cut: ['1-3'] },
    ['link 1-3 cut'],
  ],
  [
    'a heal at a node that is paused',
    { ...whole, paused: [3], cut: ['1-3'] },
    { ...whole, paused: [3] },
    ['link 1-3 healed'],
  ],
  [
    'a delay at a node that does not respond',
    { ...whole, silent: [3] },
    { ...whole, silent: [3], faults: { '1-3': { delayMs: 50 } } },
    ['link 1-3 slow or lossy: delay 50 ms'],
  ],
];

describe('events', () => {
  it.each(CASES)('report %s', (_, before, after, lines) => {
    expect(events(before, after)).toEqual(lines);
  });

  it('report the faults of a remote node once it responds, and do not guess them before', () => {
    const labs: Lab[] = [
      { ...whole, cut: ['2-3'] },
      { ...whole, cut: ['2-3'], silent: [3] },
      { ...whole, cut: ['1-3', '2-3'], silent: [3] },
      { ...whole, cut: ['1-3', '2-3'] },
    ];
    const overviews = labs.map(labStatus).map((status) => {
      const nodes = status.nodes.map((node) => ({ ...node, isRemote: true }));
      return overviewOf({ ...status, nodes, faults: [] });
    });
    let history = NO_HISTORY;
    const lines = overviews.slice(1).map((after, at) => {
      history = historyAfter(history, overviews[at]!);
      return eventsBetween(overviews[at]!, after, history).map(describeEvent);
    });
    expect(lines).toEqual([[], ['link 1>3 cut'], ['link 1-3 cut']]);
  });

  it('report one cut at a node that is down, even before the other end has applied it', () => {
    const before = labStatus({ ...whole, down: [3] });
    const { faults } = labStatus({ ...whole, cut: ['1-3'] });
    const found = eventsBetween(overviewOf(before), overviewOf({ ...before, faults }));
    expect(found.map(describeEvent)).toEqual(['link 1-3 cut']);
  });

  it('are printed with the time since the start', () => {
    expect(timedLine({ atMs: 2_512, text: 'node 3 is down' })).toBe('+  2.5 s  node 3 is down');
  });
});

describe('throughput', () => {
  it('is the number of entries decided per second between the samples', () => {
    expect(decidedPerSecond([])).toBeUndefined();
    expect(decidedPerSecond([{ atMs: 0, decidedIdx: 5 }])).toBeUndefined();
    const samples = [
      { atMs: 0, decidedIdx: 100 },
      { atMs: 500, decidedIdx: 300 },
      { atMs: 1_000, decidedIdx: 1_100 },
    ];
    expect(decidedPerSecond(samples)).toBe(1_000);
    expect(sparkline(samples)).toBe('▃█');
    expect(sparkline(samples.slice(0, 1))).toBe('');
  });

  it('is not negative when the node with the highest decided index goes down', () => {
    const samples = [
      { atMs: 0, decidedIdx: 100 },
      { atMs: 500, decidedIdx: 90 },
    ];
    expect(decidedPerSecond(samples)).toBe(0);
  });
});

describe('top', () => {
  const view = {
    elapsedMs: 12_000,
    samples: [
      { atMs: 11_500, decidedIdx: 1_000 },
      { atMs: 12_000, decidedIdx: 1_204 },
    ],
    writesPerSecond: 408,
    picture: labPicture({ ...whole, down: [3] }),
    summary: labSummary({ ...whole, down: [3] }),
    events: Array.from({ length: 50 }, (_, index) => ({
      atMs: index * 1_000,
      text: 'node 3 is down',
    })),
  };
  const drawing = { paint: (text: string) => text, columns: 80, rows: 24 };

  it('draws throughput, the cluster and the latest events', () => {
    const lines = drawTop(view, drawing);
    expect(lines[0]).toBe('watching for 12 s, Ctrl-C ends  408 entries decided a second  █');
    expect(lines).toContain(
      'node 1 leads in ballot 4; node 3 is down; may not survive another node failure',
    );
    expect(lines.at(-1)).toBe('    0 ms ago  node 3 is down');
    expect(lines.filter((line) => line.includes(' ago  '))).toHaveLength(10);
  });

  it("fits the terminal's height, and always keeps its header", () => {
    for (let rows = 8; rows < 60; rows++) {
      const lines = drawTop(view, { ...drawing, rows });
      expect(lines[0]).toMatch(/^watching for/);
      expect(lines.length).toBeLessThanOrEqual(Math.max(rows - 1, 8));
    }
  });
});

it('a node that has just served is not said to be starting', () => {
  const stopping = { kind: 'nodeState', pid: 3, from: 'running', to: 'starting' } as const;
  expect(describeEvent(stopping)).toBe('node 3 is stopping or restarting');
  expect(describeEvent({ ...stopping, from: 'down' })).toBe('node 3 is starting');
});
