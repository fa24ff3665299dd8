/** A restart is approved only if the other members can accept a write at once. */

import { expect, it } from 'vitest';

import { quorumLossOf } from '../../../src/core/admin/status/quorum-loss.ts';
import { labStatus, type Lab } from '../../support/lab-status.ts';

const lossOf = (lab: Partial<Lab>, stopped = [2]) =>
  quorumLossOf(labStatus({ nodes: 3, leader: 3, ...lab }), stopped, 1_204);

it.each<[string, Partial<Lab>, string]>([
  ['node 1 is still catching up', { decided: { 1: 7 } }, 'notReady'],
  ['node 1 is still catching up', { says: { 1: { appliedIdx: 7 } } }, 'notReady'],
  ['node 1 is still catching up', { says: { 1: { isLoading: true } } }, 'notReady'],
  ['node 1 does not answer', { silent: [1] }, 'notReady'],
  ['nodes 1, 3 do not reach each other', { cut: ['1>3'], isJustNow: true }, 'notReady'],
  ['nodes 1, 3 do not reach each other', { lost: ['1-3'] }, 'notReady'],
  ['node 1 lacks disk space', { full: [1] }, 'failed'],
  ['node 1 is not running', { down: [1] }, 'missing'],
  ['node 1 is not running', { down: [1], decided: { 3: 7 } }, 'missing'],
])('a node must not stop if %s: %j', (reason, lab, cause) => {
  expect(lossOf(lab)).toEqual({
    cause,
    message: `without node 2 there would be no quorum: ${reason}`,
  });
});

it.each<Partial<Lab>>([
  {},
  { decided: { 2: 7 } },
  { cut: ['1-2', '2-3'] },
  { nodes: 5, decided: { 1: 7 } },
  { nodes: 5, cut: ['1-4', '1-5', '4-5'] },
  { down: [1, 2] },
])('a node may stop if the quorum does not need it: %j', (lab) => {
  expect(lossOf(lab)).toBeUndefined();
});
