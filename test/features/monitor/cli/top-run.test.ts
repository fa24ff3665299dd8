/**
 * Repeated drawing: each frame replaces the previous one on a terminal, and follows it elsewhere.
 */

import { describe, expect, it } from 'vitest';
import { Screen } from '../../../../src/cli/terminal/screen.ts';
import { TopRun } from '../../../../src/features/monitor/cli/top-run.ts';
import type { ClusterSample } from '../../../../src/features/monitor/events/watch-cluster.ts';
import { labPicture, labStatus, type Lab } from '../../../support/lab-status.ts';
import { memoryOutput } from '../../../support/memory-output.ts';

function look(atMs: number, lab: Lab): ClusterSample {
  return { status: labStatus(lab), overview: labPicture(lab), atMs };
}

describe('a screen', () => {
  it('is redrawn in place on a terminal, line by line', () => {
    const memory = memoryOutput({ isTerminal: true });
    const screen = new Screen(memory.output);
    screen.show(['one', 'two']);
    screen.show(['three']);
    expect(memory.stdout()).toBe(
      '\u001b[2J\u001b[H\u001b[?7lone\u001b[K\ntwo\u001b[K\n\u001b[?7h\u001b[J' +
        '\u001b[H\u001b[?7lthree\u001b[K\n\u001b[?7h\u001b[J',
    );
  });
});

describe('top', () => {
  const whole: Lab = { nodes: 3, leader: 1 };

  it('prints the diagnosis and one line per event without a terminal', () => {
    const memory = memoryOutput();
    const top = new TopRun(memory.output);
    top.look(look(0, whole));
    top.look(look(500, { ...whole, decided: { 1: 1_504 } }));
    top.look(look(1_000, { ...whole, down: [3], decided: { 1: 1_704 } }));
    expect(memory.stdout()).toBe(
      'all well: node 1 leads in ballot 4; can survive one more node failure\n+  1.0 s  node 3 is down\n',
    );
    expect(top.answer()).toEqual({
      elapsedMs: 1_000,
      leader: 1,
      decidedIdx: 1_704,
      decidedPerSecond: 500,
      eventCount: 1,
      busyClients: [],
    });
  });

  it('estimates the duration of a write outage from its polls', () => {
    const memory = memoryOutput();
    const top = new TopRun(memory.output);
    top.look(look(0, whole));
    top.look(look(500, { ...whole, leader: undefined, down: [1] }));
    top.look(look(900, { nodes: 3, leader: 2, n: 5, down: [1] }));
    expect(memory.stdout()).toContain('writes work again, after 900 ms at most\n');
  });

  it('reports the exact outage if the nodes logged it, even between two polls', () => {
    const memory = memoryOutput();
    const leads = { kind: 'leads', pid: 2, n: 5, before: 1, wasPaused: false, gapMs: 13 } as const;
    const top = new TopRun(memory.output, () => ({
      nowEpochMs: 90_010,
      events: [{ ...leads, atEpochMs: 90_000 }],
    }));
    top.look(look(0, whole));
    top.look(look(500, { nodes: 3, leader: 2, n: 5, down: [1] }));
    expect(memory.stdout()).toContain('writes were unavailable for 13 ms\n');
  });

  it('shows earlier events on a terminal, but no relays', () => {
    const memory = memoryOutput({ isTerminal: true, environment: { NO_COLOR: '1' } });
    const crashed = { kind: 'crashed', pids: [3], atEpochMs: 30_000 } as const;
    const top = new TopRun(memory.output, () => ({ nowEpochMs: 90_000, events: [crashed] }));
    top.look(look(0, whole));
    expect(memory.stdout()).toContain('    60 s ago  node 3 crashed');
    top.look(look(500, { ...whole, cut: ['1-3'], relays: { 3: 2 } }));
    expect(memory.stdout()).toContain('    0 ms ago  link 1-3 cut');
    expect(memory.stdout()).not.toContain('ms  node 3 serves');
  });

  it('prints one object per event under --json', () => {
    const memory = memoryOutput({ isJson: true });
    const top = new TopRun(memory.output);
    top.look(look(0, whole));
    top.look(look(500, { ...whole, cut: ['2-3'] }));
    const text = 'link 2-3 cut';
    expect(JSON.parse(memory.stdout())).toEqual({
      atMs: 500,
      kind: 'linksCut',
      links: ['2-3'],
      text,
    });
  });

  it('is drawn on a terminal, without colours if NO_COLOR is set', () => {
    const memory = memoryOutput({ isTerminal: true, environment: { NO_COLOR: '1' } });
    new TopRun(memory.output).look(look(0, { nodes: 3, leader: 1, down: [3] }));
    expect(memory.stdout()).toContain('node 1 leads in ballot 4; node 3 is down');
    expect(memory.stdout()).not.toContain('\u001b[3');
  });
});
