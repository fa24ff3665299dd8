import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { BackupWatch } from '../../../src/core/runtime/server/monitor/backup-watch.js';
import { Exposition } from '../../../src/core/runtime/server/monitor/exposition.js';

function samplesOf(watch: BackupWatch): string[] {
  const out = new Exposition();
  watch.writeMetrics(out);
  return out.toString().match(/^omnikv.*/gm) ?? [];
}

it('shows the age of each kind of backup that was reported, also after a restart', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'backups.json');
  writeFileSync(path, '{"file":');
  let nowMs = 1_000_000;
  const watch = new BackupWatch(path, () => nowMs);
  expect(samplesOf(watch)).toEqual([]);
  await watch.record('file');
  nowMs += 5_000;
  await watch.record('archive');
  nowMs += 2_000;
  const expected = [
    'omnikv_backup_age_seconds{kind="file"} 7',
    'omnikv_backup_age_seconds{kind="archive"} 2',
  ];
  expect(samplesOf(watch)).toEqual(expected);
  expect(samplesOf(new BackupWatch(path, () => nowMs))).toEqual(expected);
});
