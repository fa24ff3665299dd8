/** Faults as text, for commands and for status. */

import { faultToJson } from '../../../src/features/monitor/findings/status-json.ts';
import { describe, expect, it } from 'vitest';

import { faultLines, healedLines, renderFaults } from '../../../src/lab/cli/render-faults.ts';
import {
  renderBrokenLinks,
  renderHealed,
  renderScenario,
} from '../../../src/lab/cli/render-links.ts';
import {
  CUT,
  NO_FAULT,
  type DirectedFault,
  type LinkFault,
} from '../../../src/core/store/wire/link-fault.ts';
import { memoryOutput } from '../../support/memory-output.ts';

const NOW = 1_000_000;

function fault(
  from: number,
  to: number,
  fields: Partial<LinkFault>,
  expiresAtEpochMs?: number,
): DirectedFault {
  return { from, to, fault: { ...NO_FAULT, ...fields }, expiresAtEpochMs };
}

describe('faults as text', () => {
  it('merges two directions with the same fault, in node order', () => {
    const faults = [fault(3, 1, CUT), fault(1, 3, CUT), fault(3, 2, CUT)];
    expect(renderFaults(faults, NOW)).toEqual(['1-3 cut', '3>2 cut']);
    expect(faultLines(faults, NOW)).toEqual(['node 1 - node 3: cut', 'node 3 > node 2: cut']);
  });

  it('lists two directions with different faults separately', () => {
    const faults = [fault(3, 1, { delayMs: 5 }), fault(1, 3, CUT)];
    expect(renderFaults(faults, NOW)).toEqual(['1>3 cut', '3>1 delay 5 ms']);
    expect(healedLines(faults)).toEqual(['node 1 - node 3: healed']);
  });

  it('lists every fault and its duration', () => {
    const everything = {
      isCut: true,
      delayMs: 50,
      jitterMs: 10,
      dropProbability: 0.05,
      duplicateProbability: 0.01,
      reorderProbability: 0.02,
      bytesPerSecond: 102_400,
    };
    expect(renderFaults([fault(1, 3, everything, NOW + 12_000)], NOW)).toEqual([
      '1>3 cut, delay 50 ms ± 10 ms, drop 5 %, duplicate 1 %, reorder 2 %, at most 100 KiB/s, heals in 12 s',
    ]);
    expect(renderFaults([fault(1, 3, CUT, NOW - 5)], NOW)).toEqual(['1>3 cut, heals in 0 ms']);
    expect(renderFaults([fault(1, 3, {})], NOW)).toEqual(['1>3 whole']);
  });

  it('as JSON has every field', () => {
    expect(faultToJson(fault(1, 2, CUT))).toEqual({
      ...{ from: 1, to: 2, ...CUT },
      bytesPerSecond: null,
      expiresAtEpochMs: null,
    });
  });
});

describe('the output of the fault commands', () => {
  const faults = [fault(1, 2, CUT)];
  const unreached = [{ pid: 2, problem: 'it is paused' }];

  it('lists the faults, and the nodes that have not applied the change', () => {
    const { output, stdout, stderr } = memoryOutput();
    renderBrokenLinks(output, { changed: faults, faults, unreached }, undefined);
    expect(stdout()).toBe('node 1 > node 2: cut\n');
    expect(stderr()).toContain('node 2 has not applied the change: it is paused');
  });

  it('lists what was healed, or says that there was nothing to heal', () => {
    const healed = memoryOutput();
    renderHealed(healed.output, { changed: faults, faults: [], healedDisks: [], unreached: [] });
    expect(healed.stdout()).toBe('node 1 > node 2: healed\n');
    const whole = memoryOutput();
    renderHealed(whole.output, { changed: [], faults: [], healedDisks: [], unreached: [] });
    expect(whole.stdout()).toBe('');
    expect(whole.stderr()).toContain('nothing to heal: no link was cut, slow or lossy');
  });

  it('lists the nodes that a scenario chose and why, one per line, also as JSON', () => {
    const roles = [{ role: 'leader', pid: 1, why: 'serves now' }] as const;
    const report = { scenario: 'constrained', roles, changed: faults, faults, unreached: [] };
    const lag = { hubIdx: 3, leaderIdx: 5 };
    const text = memoryOutput();
    renderScenario(text.output, { ...report, scenario: 'constrained', lag });
    expect(text.stdout().split('\n')).toEqual([
      'leader: node 1 (serves now)',
      'the hub has 0..3, the leader had decided 0..5',
      'node 1 > node 2: cut',
      '',
    ]);
    const json = memoryOutput({ isJson: true });
    renderScenario(json.output, { ...report, scenario: 'constrained', lag: undefined });
    const answer = JSON.parse(json.stdout()) as Record<string, unknown>;
    expect(answer).toMatchObject({ ok: true, scenario: 'constrained', roles, lag: null });
    expect(answer.faults).toHaveLength(1);
    expect(answer.notes).toEqual([
      'nothing was written meanwhile: the log of the hub is not behind',
    ]);
  });
});
