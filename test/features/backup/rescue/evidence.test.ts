import { expect, it } from 'vitest';

import { ArchiverReports } from '../../../../src/features/backup/rescue/archiver-reports.ts';
import { decideBeside, problemsOfCopy, REMOTE } from './evidence.ts';

const WAITING = 'waiting for the cluster';

// prettier-ignore
it.each<[string, Parameters<typeof decideBeside>[0], string]>([
  ['stops while a quorum confirms the archive', (now) => ({ ageMs: now % 4_000, reportAgeMs: now % 4_000, error: null }), 'growing 8'],
  ['stops although that archiver reports another problem', () => ({ ageMs: 0, reportAgeMs: 0, error: 'old objects are kept' }), 'growing 6'],
  ['stops beside an archiver with a long interval', (now) => ({ ageMs: 99_000 + now, reportAgeMs: 0, error: null }), 'growing 21'],
  ['waits for 30 s after the last confirmation', (now) => ({ ageMs: 10_000 + now, reportAgeMs: 0, error: WAITING }), 'restore 20'],
  ['waits no longer if the archiver is slow to notice the loss', (now) => ({ ageMs: now, reportAgeMs: 0, error: now < 12_000 ? null : WAITING }), 'restore 30'],
  ['takes a delayed report for no sign of life', (now) => ({ ageMs: Math.max(0, now - 2_000), reportAgeMs: 0, error: WAITING }), 'restore 32'],
  ['does not wait for an archiver that was lost too', (now) => ({ ageMs: 40_000 + now, reportAgeMs: 40_000 + now, error: null }), 'restore 0'],
])('M31: a rescue %s', (_, archiver, decision) => {
  expect(decideBeside(archiver)).toBe(decision);
});

it('keeps the later index and time when a stopped node offers only its older file', () => {
  const reports = new ArchiverReports(() => 0);
  const stored = { id: 'ab', location: REMOTE, reportedAtMs: 0 };
  reports.noteFile([{ ...stored, keepFromIdx: 9, archive: 59_000 }], 60_000);
  reports.noteFile([{ ...stored, keepFromIdx: 4, archive: 1_000 }], 60_000);
  expect([reports.known, reports.facts]).toMatchObject([
    [{ keepFromIdx: 9 }],
    [{ quietMs: 1_000 }],
  ]);
});

it('M30: accepts a copy only if it is of that archive, and has the reported entry', async () => {
  expect(await problemsOfCopy(0)).toEqual([]);
  expect(await problemsOfCopy(1)).toEqual([expect.stringContaining('ends before that')]);
  expect(await problemsOfCopy(0, false)).toEqual(['it is on the host another-host']);
});

it.each([
  ['no report', undefined, ['/new']],
  ['the report of an earlier location', '/new-old', ['/new-old', '/new']],
  ['its own report', '/new', ['/new']],
  ['the report of its continuation after a restore', '/new/abc', ['/new/abc']],
])('M30: knows the configured archive once, with %s', (_, path, paths) => {
  const reports = new ArchiverReports(() => 0);
  reports.noteConfigured({ ...REMOTE, path: '/new' });
  if (path) reports.noteFile([{ id: 'ab', location: { ...REMOTE, path }, reportedAtMs: 0 }]);
  expect(reports.known.map(({ location }) => location?.path)).toEqual(paths);
});
