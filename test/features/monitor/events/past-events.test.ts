/** Past events, reconstructed from the logs of the nodes. */

import { describe, expect, it } from 'vitest';
import { renderPast } from '../../../../src/features/monitor/cli/event-lines.ts';
import { parseLogLine } from '../../../../src/cli/views/render-log-line.ts';
import { describePastEvent } from '../../../../src/features/monitor/events/describe-events.ts';
import { pastEventsOf } from '../../../../src/features/monitor/events/past-events.ts';
import { NO_FAULT } from '../../../../src/core/store/wire/link-fault.ts';

const START_MS = Date.parse('2026-01-01T00:00:00.000Z');

type Logged = readonly [atMs: number, pid: number, event: string, fields?: object];

function lines(logged: readonly Logged[]) {
  return logged.map(([atMs, pid, event, fields]) => {
    const time = new Date(START_MS + atMs).toISOString();
    return parseLogLine(pid, JSON.stringify({ time, level: 'info', event, node: pid, ...fields }));
  });
}

/** `0: nodes 1 and 2 started`, with the time in milliseconds. */
function told(logged: readonly Logged[], nowMs = 1_000_000): string[] {
  return pastEventsOf(lines(logged), START_MS + nowMs).map((event) => {
    return `${event.atEpochMs - START_MS}: ${describePastEvent(event)}`;
  });
}

const ballot = (n: number, pid: number): object => ({ ballot: `c1.n${n}.p0@${pid}` });
const STARTED: readonly Logged[] = [
  [0, 1, 'started'],
  [10, 2, 'started'],
  [20, 3, 'started'],
  [100, 1, 'leader-ready', ballot(1, 1)],
];
const BEGIN = ['0: nodes 1, 2 and 3 started', '100: node 1 leads in ballot 1'];
const cut = (...links: string[]): object => ({
  cutForMs: Object.fromEntries(links.map((link) => [link, null])),
});

describe('the logs of the nodes', () => {
  it('show a crash across a network only if the node started again', () => {
    const kinds = (more: readonly Logged[]) => {
      const logged = lines([...STARTED, [5_000, 2, 'peer-down', { peer: 1 }], ...more]);
      return pastEventsOf(logged, START_MS + 10_000, true).map(({ kind }) => kind);
    };
    expect(kinds([])).not.toContain('crashed');
    expect(kinds([[9_000, 1, 'starting']])).toContain('crashed');
  });

  it('show that the leader crashed, and how long writes were unavailable', () => {
    const crashed: readonly Logged[] = [
      ...STARTED,
      [5_000, 2, 'peer-down', { peer: 1 }],
      [5_001, 3, 'peer-down', { peer: 1 }],
      [5_020, 2, 'leader-ready', ballot(2, 2)],
      [9_000, 1, 'starting'],
      [9_100, 1, 'started'],
    ];
    expect(told(crashed)).toEqual([
      ...BEGIN,
      '5000: node 1 crashed',
      '5020: node 2 leads in ballot 2 after node 1; no writes for 20 ms',
      '9100: node 1 started',
    ]);
  });

  it('do not merge crashes or starts across a recovery', () => {
    const inTurn: readonly Logged[] = [
      ...STARTED,
      [200, 1, 'peer-down', { peer: 2 }],
      [300, 2, 'starting'],
      [400, 2, 'started'],
      [500, 2, 'peer-down', { peer: 3 }],
      [600, 3, 'starting'],
      [700, 3, 'started'],
    ];
    expect(told(inTurn)).toEqual([
      ...BEGIN,
      '200: node 2 crashed',
      '400: node 2 started',
      '500: node 3 crashed',
      '700: node 3 started',
    ]);
  });

  it('do not merge cuts across a heal, but merge those that the nodes log in turn', () => {
    const inTurn: readonly Logged[] = [
      [0, 1, 'link-faults', cut('1>2')],
      [1, 2, 'link-faults', cut('2>1')],
      [100, 1, 'link-faults', cut('1>3')],
      [101, 2, 'link-faults', cut()],
      [102, 3, 'link-faults', cut('3>1')],
    ];
    expect(told(inTurn)).toEqual(['0: link 1-2 cut', '100: link 1-2 healed', '100: link 1-3 cut']);
  });

  it('show a crash that no peer saw, but no crash after a clean stop', () => {
    const restarted: readonly Logged[] = [
      ...STARTED,
      [5_000, 3, 'stopping'],
      ...[1, 2, 3].map((pid): Logged => [9_000, pid, 'starting']),
    ];
    expect(told(restarted).slice(2)).toEqual([
      '5000: node 3 stopped',
      '9000: nodes 1 and 2 had crashed at some earlier time',
    ]);
  });

  it('show each membership change once', () => {
    const entered = { configurationId: 2, members: '1,3,4' };
    const changed: readonly Logged[] = [
      ...STARTED,
      [500, 1, 'configuration-entered', entered],
      [501, 3, 'configuration-entered', entered],
      [900, 3, 'configuration-entered', { configurationId: 3, members: '3' }],
    ];
    expect(told(changed)).toEqual([
      ...BEGIN,
      '500: the members are 1, 3, 4 now',
      '900: node 3 is the only member now',
    ]);
  });

  it("show a crash even if they no longer contain the node's start", () => {
    const late: readonly Logged[] = [
      [0, 1, 'peer-up', { peer: 2 }],
      [5_000, 2, 'peer-down', { peer: 1 }],
    ];
    expect(told(late)).toEqual(['5000: node 1 crashed']);
  });

  it('do not report a closed connection as a crash if both nodes keep running', () => {
    const reset: readonly Logged[] = [
      ...STARTED,
      [5_000, 1, 'peer-down', { peer: 2 }],
      [5_001, 2, 'peer-down', { peer: 1 }],
    ];
    expect(told(reset)).toEqual(BEGIN);
  });

  it('measure the write outage from the cut, not from when the leader notices it', () => {
    const isolated: readonly Logged[] = [
      ...STARTED,
      [5_000, 1, 'link-faults', cut('1>2', '1>3')],
      [5_001, 2, 'link-faults', cut('2>1')],
      [5_002, 3, 'link-faults', cut('3>1')],
      [5_400, 1, 'quorum-lost', ballot(1, 1)],
      [5_800, 3, 'leader-ready', ballot(2, 3)],
    ];
    expect(told(isolated)).toEqual([
      ...BEGIN,
      '5000: links 1-2, 1-3 cut',
      '5400: node 1, the leader, lost its quorum',
      '5800: node 3 leads in ballot 2 after node 1; no writes for 800 ms',
    ]);
  });

  it('show that a leader regained its quorum', () => {
    const back: readonly Logged[] = [
      ...STARTED,
      [5_000, 1, 'quorum-lost', ballot(1, 1)],
      [8_000, 1, 'quorum-back', ballot(1, 1)],
    ];
    expect(told(back).at(-1)).toBe('8000: node 1 has its quorum again; no writes for 3.0 s');
  });

  it('show when a timed cut expired, and that a cut found at startup is not new', () => {
    const limited: readonly Logged[] = [
      ...STARTED,
      [5_000, 1, 'link-faults', { cutForMs: { '1>2': 2_000 } }],
    ];
    expect(told(limited, 6_000)).toEqual([...BEGIN, '5000: link 1>2 cut']);
    expect(told(limited)).toEqual([...BEGIN, '5000: link 1>2 cut', '7000: link 1>2 healed']);
    const found: readonly Logged[] = [...STARTED, [5_000, 1, 'link-faults-found', cut('1>2')]];
    expect(told(found)).toEqual(BEGIN);
    expect(told([...found, [6_000, 1, 'link-faults', cut()]]).at(-1)).toBe('6000: link 1>2 healed');
  });

  it('show that a leader was paused, although it can log that only afterwards', () => {
    const paused: readonly Logged[] = [
      ...STARTED,
      [5_800, 3, 'leader-ready', ballot(2, 3)],
      [9_000, 1, 'resumed', { pausedForMs: 4_000 }],
    ];
    expect(told(paused).slice(2)).toEqual([
      '5000: node 1 paused',
      '5800: node 3 leads in ballot 2 after node 1, which was paused; no writes for 800 ms',
      '9000: node 1 resumed',
    ]);
  });

  it('name paused nodes as the cause of a lost quorum', () => {
    const paused: readonly Logged[] = [
      ...STARTED,
      [5_500, 1, 'quorum-lost', ballot(1, 1)],
      [9_000, 2, 'resumed', { pausedForMs: 4_000 }],
      [9_001, 3, 'resumed', { pausedForMs: 4_000 }],
      [9_100, 1, 'quorum-back', ballot(1, 1)],
    ];
    expect(told(paused).slice(2)).toEqual([
      '5000: nodes 2 and 3 paused',
      '5500: node 1, the leader, lost its quorum',
      '9000: nodes 2 and 3 resumed',
      '9100: node 1 has its quorum again; no writes for 4.1 s',
    ]);
  });

  it('show links that became slow or lossy, and links that were healed', () => {
    const slow = { shaped: { '1>2': { forMs: null, fault: { ...NO_FAULT, delayMs: 50 } } } };
    const back = { shaped: { '2>1': { forMs: null, fault: { ...NO_FAULT, delayMs: 50 } } } };
    const shaped: readonly Logged[] = [
      ...STARTED,
      [5_000, 1, 'link-faults', { ...cut(), ...slow }],
      [5_001, 2, 'link-faults', { ...cut(), ...back }],
      [6_500, 1, 'link-faults', { ...cut('1>3'), ...slow }],
      [8_000, 1, 'link-faults', cut()],
      [8_001, 2, 'link-faults', cut()],
    ];
    expect(told(shaped).slice(2)).toEqual([
      '5000: link 1-2 slow or lossy: delay 50 ms',
      '6500: link 1>3 cut',
      '8000: links 1-2, 1>3 healed',
    ]);
  });

  it('show that the leader lost its quorum because other nodes were stopped', () => {
    const stopped: readonly Logged[] = [
      ...STARTED,
      [5_000, 2, 'stopping'],
      [5_001, 3, 'stopping'],
      [5_010, 1, 'quorum-lost', ballot(1, 1)],
      [9_000, 3, 'started'],
      [9_010, 1, 'quorum-back', ballot(1, 1)],
    ];
    expect(told(stopped).at(-1)).toBe('9010: node 1 has its quorum again; no writes for 4.0 s');
  });

  it('report no failure when the whole cluster was stopped', () => {
    const stopped: readonly Logged[] = [
      ...STARTED,
      [5_000, 2, 'stopping'],
      [5_001, 3, 'stopping'],
      [5_010, 1, 'quorum-lost', ballot(1, 1)],
      [5_020, 1, 'stopping'],
      [90_000, 1, 'started'],
      [90_000, 2, 'started'],
      [90_100, 2, 'leader-ready', ballot(2, 2)],
    ];
    expect(told(stopped).slice(2)).toEqual([
      '5000: nodes 1, 2 and 3 stopped',
      '90000: nodes 1 and 2 started',
      '90100: node 2 leads in ballot 2 after node 1',
    ]);
  });

  it('may contain lines in another format', () => {
    const odd = [parseLogLine(1, 'Segmentation fault'), parseLogLine(1, '{"time":5}')];
    expect(pastEventsOf([...odd, ...lines(STARTED)], START_MS + 200)).toHaveLength(2);
  });
});

describe('why', () => {
  it('ends with the past events and how long ago they happened', () => {
    const events = pastEventsOf(lines(STARTED), START_MS + 60_000);
    const past = { events, nowEpochMs: START_MS + 60_000 };
    expect(renderPast(past, 6)).toEqual([
      '',
      'what happened last:',
      '    60 s ago  nodes 1, 2 and 3 started',
      '    60 s ago  node 1 leads in ballot 1',
    ]);
    expect(renderPast(past, 1)).toEqual([
      '',
      'what happened last (omnikv why --all: everything):',
      '    60 s ago  node 1 leads in ballot 1',
    ]);
    expect(renderPast({ events: [], nowEpochMs: START_MS }, 6)).toEqual([]);
  });
});
