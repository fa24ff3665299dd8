import { expect, it } from 'vitest';

import { healthOf } from '../../../../src/lab/page/draw/health.ts';
import type { Lab } from '../../../support/lab-status.ts';
import { updateOf } from '../../../support/made-up-updates.ts';

it.each<[fault: Partial<Lab>, health: string]>([
  [{}, 'serving'],
  [{ down: [5] }, 'degraded'],
  [{ paused: [5] }, 'degraded'],
  [{ silent: [5] }, 'degraded'],
  [{ full: [5] }, 'degraded'],
  [{ says: { 5: { symptoms: [{ kind: 'stalledDisk', durationMs: 8_000 }] } } }, 'degraded'],
  [{ cut: ['4>5'] }, 'degraded'],
  [{ faults: { '4-5': { delayMs: 50 } } }, 'degraded'],
  [{ says: { 5: { authority: { formerKeyHolders: [], problem: 'no key' } } } }, 'degraded'],
  [
    { says: { 1: { preferredLeader: { pid: 2, state: 'behind', waitMs: 1, leftMs: null } } } },
    'serving',
  ],
  [{ down: [3, 4, 5] }, 'unavailable'],
])('the badge of five nodes with %j says %s', (fault, health) => {
  expect(healthOf(updateOf({ nodes: 5, leader: 1, ...fault }))).toBe(health);
});
