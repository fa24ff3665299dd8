import { expect, it } from 'vitest';

import { renderAll } from '../../../../src/core/base/advice/index.ts';
import { summarizeArchives } from '../../../../src/core/store/wire/archive-summary.ts';
import type { ReportedArchive } from '../../../../src/core/store/wire/node-status.ts';
import { backupNotes } from '../../../../src/features/backup/admin/backup-overview.ts';
import type { ClusterStatus } from '../../../../src/core/admin/index.ts';
import { allSay, three } from '../../../support/finding-examples.ts';

function notesOf(status: ClusterStatus): string {
  return renderAll(backupNotes(status)).join('\n');
}

function archived(path: string, fields: Partial<ReportedArchive> = {}): ClusterStatus {
  const health = { ageMs: 0, reportAgeMs: 0, windowStartMs: 0, gapCount: 0, error: null };
  const location = { path, host: 'db1', isEncrypted: false };
  const report = { id: '0a', isArchiverOlder: false, location, ...health, ...fields };
  return allSay({ archive: { isInherited: false, keptBytes: 0, ...summarizeArchives([report]) } });
}

it.each([
  ['none; to keep one: omnikv start --backup PLACE', allSay({ archive: null })],
  ['unknown', { ...allSay({ archive: null }), leader: undefined }],
  ['unknown', archived('/a', { windowStartMs: null, error: 'it has no state to restore yet' })],
  ['none', archived('/a', { ageMs: null })],
  ['in /a, on the same disk as the nodes', archived('/a', { sharesDisk: true })],
  ['in /a', archived('/a', { sharesDisk: false })],
  ['in /a on db1', archived('/a')],
  ['in the bucket s3://a/b', archived('s3://a/b')],
  ['an archive', archived('/a', { location: undefined })],
])('claims only what was reported about the backup: %s', (text, status) => {
  expect(notesOf(status)).toBe(`backup: ${text}`);
});

it('counts a file as a backup, and gives its age', () => {
  expect(notesOf(allSay({ archive: null, backupFileAgeMs: 7_200_000 }))).toMatch(
    /only a file from 2 ?h/,
  );
});

it('offers an undo only with a leader, and on the word of a node that is up to date', () => {
  const undoableFlush = { index: 5, timeMs: 0, untilMs: 86_400_000, keyCount: 1_200 };
  const status = three({ says: { 3: { undoableFlush } } });
  expect(notesOf(status)).toMatch(/1,200 keys .*until 1970-01-02T00:00:00Z.*omnikv undo$/m);
  expect(notesOf({ ...status, leader: undefined })).not.toContain('undo');
  expect(notesOf(three({ says: { 1: { appliedIdx: 1e6 }, 3: { undoableFlush } } }))).not.toContain(
    'undo',
  );
  expect(notesOf(three({ says: { 3: { undoableFlush, leader: null } } }))).not.toContain('undo');
});

it('does not let an earlier archive hide an archiver that has not caught up', () => {
  const archiver = { location: 's3://a/b', state: 'starting', osPid: 2, problem: null } as const;
  expect(notesOf({ ...archived('/old'), archiver })).toContain('archiver for s3://a/b is starting');
});
