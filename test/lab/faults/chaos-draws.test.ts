/** The faults that `chaos` draws from a seed. */

import { describe, expect, it } from 'vitest';

import {
  chooseVictim,
  DEFAULT_CHAOS_MIX,
  drawFault,
  parseChaosKinds,
  type PlannedFault,
} from '../../../src/lab/faults/chaos-draws.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';

function faultsOf(seed: string, count = 500, mix = DEFAULT_CHAOS_MIX): readonly PlannedFault[] {
  const prng = new Prng(seed);
  return Array.from({ length: count }, () => drawFault(prng, parseChaosKinds(mix)!));
}

describe('the draws of chaos', () => {
  it('include slow and stalled disks only if the mix names them', () => {
    expect(new Set(faultsOf('a').map(({ kind }) => kind))).toEqual(new Set(['crash', 'pause']));
    const kinds = faultsOf('a', 100, 'pause,disk').map(({ kind, disk }) => `${kind} ${disk?.kind}`);
    expect(new Set(kinds)).toEqual(new Set(['pause undefined', 'disk stall', 'disk delay']));
  });

  it('use the listed fault kinds, and reject unknown names', () => {
    expect(parseChaosKinds('pause')).toEqual(['pause']);
    expect(parseChaosKinds(' crash, pause')).toEqual(['crash', 'pause']);
    for (const text of ['', 'crash,', 'Crash', 'crash pause', 'cut']) {
      expect(parseChaosKinds(text)).toBeUndefined();
    }
  });

  it('A1: are the same for the same seed, and differ for another', () => {
    expect(faultsOf('a')).toEqual(faultsOf('a'));
    expect(faultsOf('a')).not.toEqual(faultsOf('b'));
  });

  it('last both shorter and longer than an election timeout, and cover all kinds', () => {
    const faults = faultsOf('mix');
    const share = (isIt: (fault: PlannedFault) => boolean) => faults.filter(isIt).length / 500;
    expect(share(({ holdMs }) => holdMs < 300)).toBeGreaterThan(0.3);
    expect(share(({ holdMs }) => holdMs > 600)).toBeGreaterThan(0.2);
    expect(share(({ kind }) => kind === 'pause')).toBeGreaterThan(0.4);
    expect(share(({ aim }) => aim === 'leader')).toBeGreaterThan(0.3);
    expect(Math.max(...faults.map(({ waitMs }) => waitMs))).toBeLessThanOrEqual(1_000);
  });

  it('pick the leader if it is targeted and available, and never an unavailable node', () => {
    for (const fault of faultsOf('victim')) {
      expect(chooseVictim(fault, [], 1)).toBeUndefined();
      expect([2, 5]).toContain(chooseVictim(fault, [2, 5], 3));
      if (fault.aim === 'leader') expect(chooseVictim(fault, [1, 2, 3], 3)).toBe(3);
    }
    const hit = faultsOf('victim').map((fault) => chooseVictim(fault, [1, 2, 3], undefined));
    expect(new Set(hit)).toEqual(new Set([1, 2, 3]));
  });
});
