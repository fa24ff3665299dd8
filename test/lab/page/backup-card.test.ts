import { h } from 'preact';
import { expect, it } from 'vitest';

import { archiveLines } from '../../../src/features/backup/admin/archive-health.ts';
import { BackupCard } from '../../../src/lab/page/overview/status-cards.tsx';
import { labStatus } from '../../support/lab-status.ts';
import { updateOf } from '../../support/made-up-updates.ts';
import { textOf } from '../../support/markup.ts';

const FAILING = {
  isArchiverOlder: false,
  reportAgeMs: 500,
  windowStartMs: 1,
  gapCount: 0,
  error: 'cannot write: EACCES',
};

it.each([
  ['has a problem', { ageMs: 1_000 }],
  ['is behind', { ageMs: 600_000 }],
  [
    'is one of several',
    {
      ageMs: 1_000,
      archives: [
        { ...FAILING, id: 'near', ageMs: 2_000, error: null },
        { ...FAILING, id: 'far', ageMs: 1_000 },
      ],
    },
  ],
])('the backup card has the cause that status prints if the archive %s', (_, facts) => {
  const archive = { ...FAILING, isInherited: false, keptBytes: 0, ...facts };
  const lab = { nodes: 3, leader: 1, says: { 1: { archive } } };
  const cause = archiveLines(labStatus(lab)).find((line) => line.includes('EACCES'))!;
  expect(textOf(h(BackupCard, updateOf(lab)))).toContain(cause.replace('archive', 'Archive'));
});
