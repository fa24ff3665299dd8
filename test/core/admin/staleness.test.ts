/** Nodes without a quorum present nothing old as current (Y18). */

import { expect, it } from 'vitest';

import { statusNotes } from '../../../src/features/monitor/cli/render-status.ts';
import { archiveLines } from '../../../src/features/backup/admin/archive-health.ts';
import { findingsOf } from '../../../src/features/monitor/findings/findings.ts';
import { statusToJson } from '../../../src/features/monitor/findings/status-json.ts';
import { overviewOf } from '../../../src/core/admin/status/cluster-overview.ts';
import { labStatus } from '../../support/lab-status.ts';

const archive = {
  isInherited: false,
  ageMs: 6_000,
  reportAgeMs: 5_000,
  windowStartMs: 1,
  gapCount: 0,
  error: null,
  keptBytes: 0,
};
const cutOff = { archive, withoutQuorum: { forMs: 5_000, isSinceStart: false } };

it('shows no lag and no current archive if only a node without a quorum responds', () => {
  const status = labStatus({ nodes: 3, down: [1, 2], says: { 3: cutOff } });
  expect(statusToJson(status)).toMatchObject({
    isStale: true,
    archive: { isStale: true },
    nodes: [{}, {}, { lag: null, withoutQuorum: cutOff.withoutQuorum }],
  });
  expect(overviewOf(status).nodes[2]).toMatchObject({ lag: undefined, staleForMs: 5_000 });
  expect(archiveLines(status)).toEqual([expect.stringMatching(/unknown.*came 5.0 s ago$/)]);
  expect(statusNotes(status, findingsOf(status)).flatMap(({ details }) => details)).toEqual([
    'node 3 has heard no leader with a quorum for 5.0 s, so it may lack later writes',
  ]);
});

it.each([
  ['another node has a quorum', { nodes: 5, leader: 1, down: [2], says: { 3: cutOff } }],
  ['every member responds', { nodes: 3, says: { 1: cutOff, 2: cutOff, 3: cutOff } }],
])('shows the lag if %s', (_, lab) => {
  const status = labStatus(lab);
  expect(statusToJson(status).isStale).toBe(false);
  expect(overviewOf(status).nodes[2]!.lag).toBe(0);
  expect(statusNotes(status, findingsOf(status)).flatMap(({ details }) => details)).toEqual([]);
});
