import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import { archiveProblemOf } from '../../../../src/features/backup/admin/archive-health.ts';
import { BackupWatch } from '../../../../src/features/backup/node/backup-watch.ts';
import { Exposition } from '../../../../src/core/node/server/exposition.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { ARCHIVE_STORIES } from './archive-stories.ts';

const HEALTHY = { keepFromIdx: 7, ageMs: 1_000, windowStartMs: 5_000, gapCount: 1 };

function setUp(stampMs = 1_000, level = 6) {
  const directory = testDirectory();
  const path = join(directory, 'backups.json');
  writeFileSync(path, '{"file":');
  const node = { nowMs: 1_000_000, keptFromIdx: 0 };
  const start = () =>
    new BackupWatch({
      path,
      stateMachine: { stampMs, level, store: new KvStateMachine().store },
      kept: { keepFrom: (idx) => void (node.keptFromIdx = idx), archiveBytes: 0, limitBytes: 0 },
      wallMs: () => node.nowMs,
    });
  return { node, path, start, watch: start() };
}

function samplesOf(watch: BackupWatch, isWithoutQuorum = false): string[] {
  const out = new Exposition();
  watch.writeMetrics(out, isWithoutQuorum);
  return (
    out.toString().match(/(?<=^omnikv_)(?!archive_kept|archive_age|archive_assertion).*/gm) ?? []
  );
}

it('shows what was reported of backups and the archive, also after a restart', async () => {
  const { node, start, watch } = setUp();
  expect(samplesOf(watch)).toEqual(['archive_expected 1']);
  await watch.record('file');
  node.nowMs += 5_000;
  await watch.recordArchive({ ...HEALTHY, error: 'no\nspace\u001b' });
  node.nowMs += 2_000;
  const expected = [
    'backup_age_seconds{kind="file"} 7',
    'backup_age_seconds{kind="archive"} 3',
    'archive_expected 1',
    'archive_window_start_timestamp_seconds 5',
    'archive_gaps 1',
    String.raw`archive_error{message="no space\\u001b"} 1`,
  ];
  expect(samplesOf(watch)).toEqual(expected);
  node.keptFromIdx = 0;
  expect(samplesOf(start())).toEqual(expected);
  expect(node.keptFromIdx).toBe(7);
});

it('keeps the times of a healthy archive through a restart without rewriting backups.json', async () => {
  const { node, path, start, watch } = setUp();
  await watch.recordArchive(HEALTHY);
  const first = readFileSync(path, 'utf8');
  node.nowMs += 3_600_000;
  await watch.recordArchive({ ...HEALTHY, keepFromIdx: 9, windowStartMs: 8_000 });
  expect(readFileSync(path, 'utf8')).toBe(first);
  expect(start().archive).toMatchObject({ ageMs: 1_000, windowStartMs: 8_000 });

  // A release that knows only backups.json has run in between.
  writeFileSync(path, JSON.stringify({ archive: node.nowMs - 50 }));
  expect(start().archive).toMatchObject({ ageMs: 50, windowStartMs: null });
});

it('warns at once of an archive that can restore nothing, whose age goes on growing', async () => {
  const { node, watch } = setUp();
  await watch.recordArchive(HEALTHY);
  expect(archiveProblemOf(watch.archive!)?.text).toBeUndefined();
  node.nowMs += 5_000;
  await watch.recordArchive({ gapCount: 0 });
  expect(watch.archive).toMatchObject({ ageMs: 6_000, windowStartMs: null });
  expect(archiveProblemOf(watch.archive!)?.text).toBe('the archive has a problem');
});

it.each([600_000, -600_000])(
  'warns if the clock moves by %i ms without a report',
  async (stepMs) => {
    const { node, watch } = setUp();
    await watch.recordArchive({ ...HEALTHY, ageMs: 0 });
    node.nowMs += stepMs;
    expect(archiveProblemOf(watch.archive!)?.text).toBe('the archive is 10 min behind');
  },
);

it('shows no age of an archive that the cluster does not have', async () => {
  const { watch } = setUp(0);
  await watch.recordArchive(HEALTHY);
  expect(samplesOf(watch)).toEqual(['archive_expected 0']);
});

const LOCATION = { path: 's3://acme/shop', host: 'backup', isEncrypted: true };

const NAME = { id: 'a1', location: LOCATION, histories: [] };

it('remembers the archive and its location through a restart that forgets the first stamp', async () => {
  const { start, watch } = setUp(0);
  await watch.recordArchive({ gapCount: 0 }, { name: NAME });
  expect(watch.archive).toBeNull();
  await watch.recordArchive(HEALTHY, { name: NAME });
  expect(start().archive?.location).toEqual(LOCATION);
});

it.each(['--force', 'relative', '/a\nomnikv destroy'])('ignores the location %j', async (path) => {
  const { watch } = setUp();
  await watch.recordArchive(HEALTHY, { name: { ...NAME, location: { ...LOCATION, path } } });
  expect(watch.archive?.location).toBeUndefined();
});

it('exports no window and no count of gaps without a quorum', async () => {
  const { watch } = setUp();
  await watch.recordArchive(HEALTHY);
  expect(samplesOf(watch, true)).toEqual([
    'backup_age_seconds{kind="archive"} 1',
    'archive_expected 1',
  ]);
});

it('knows of an older archiver until it has gone and a current one has reported', async () => {
  const { start, watch } = setUp();
  const older = { version: 12, isClosed: false };
  await watch.recordArchive(HEALTHY, { reporter: older });
  expect(start().archive).toMatchObject({ isArchiverOlder: true });
  await watch.recordArchive(HEALTHY, { name: NAME });
  expect(watch.archive?.isArchiverOlder).toBe(true);
  older.isClosed = true;
  await watch.recordArchive(HEALTHY, { name: NAME });
  expect(watch.archive?.isArchiverOlder).toBe(false);
  expect(start().archive?.isArchiverOlder).toBe(false);
});

it('warns of an archiver that cannot read the snapshots of the feature level', async () => {
  const { watch } = setUp(1_000, 7);
  await watch.recordArchive(HEALTHY, { reporter: { version: 12, isClosed: false } });
  expect(watch.archive?.error).toContain('its archiver runs an older omnikv');
});

it("counts an archiver's failed assertion beyond the next healthy report", async () => {
  const { watch } = setUp();
  watch.recordAssertion();
  await watch.recordArchive(HEALTHY);
  const out = new Exposition();
  watch.writeMetrics(out, false);
  expect(out.toString()).toContain('\nomnikv_archive_assertion_failures_total 1\n');
  expect(watch.archive).toMatchObject({ assertionFailureCount: 1, error: null });
});

it.each(Object.entries(ARCHIVE_STORIES))('%s', (_, story) => story());

it.each([
  ['a standby beside the writer', false, 0, null],
  ['a standby beside a silent writer', false, 15_000, 'no store'],
  ['the writer itself', true, 0, 'no store'],
])("lets no standby overwrite the writer's health: %s", async (_, isWriter, silenceMs, error) => {
  const { node, watch } = setUp();
  const writer = { version: 17, isClosed: false };
  await watch.recordArchive(HEALTHY, { reporter: writer });
  node.nowMs += silenceMs;
  const reporter = isWriter ? writer : { ...writer };
  await watch.recordArchive({ gapCount: 0, error: 'no store' }, { reporter });
  expect(watch.archive).toMatchObject({ error, windowStartMs: error === null ? 5_000 : null });
});
