/** What each release has left in releases/. test/fixtures/README.md describes the data. */

import { chmodSync, cpSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

import { TempCluster } from '../support/temp-cluster.ts';
import { releaseFile } from './package-under-test.ts';

export interface Release {
  readonly commit: string;
  /** The release stored no reading of a clock, so its TTLs run only while its cluster does. */
  readonly lacksClock?: true;
  readonly backups?: readonly string[];
  readonly exports?: readonly string[];
  /** Its exports as lines say from when each TTL counts, so an import keeps the deadlines. */
  readonly hasDatedLines?: true;
  readonly archive?: string;
  /** The index of a flush in the archive. */
  readonly flushIdx?: number;
  readonly keyFile?: string;
  /** The user and password of each Redis login. They protect nothing else. */
  readonly logins?: readonly (readonly [string, string])[];
}

const logins = [['shop', 'the password of the fixture']] as const;
const LEVEL_7 = { backups: ['level-7.backup'], archive: 'archive', keyFile: 'backup.key', logins };
const LEVEL_8 = {
  backups: ['level-8.backup'],
  archive: 'cluster/archive',
  keyFile: 'cluster/backup.key',
  logins,
};

export const RELEASES: readonly Release[] = [
  { commit: '35b0596', lacksClock: true },
  { commit: '220eb36', lacksClock: true, backups: ['state.backup'] },
  { commit: '18c3494f', lacksClock: true, backups: ['level-2.backup', 'level-3.backup'] },
  {
    commit: '38d8db21',
    lacksClock: true,
    backups: ['level-4.backup'],
    exports: ['level-4.ndjson'],
    logins: [
      ['reports', '9e0cf4514334dae9cccaf290852e3c2b3e5e247e018a9439'],
      ['worker', 'e0b384ea8f192bdf5c7e428742a411a3aea8acab4379ce35'],
    ],
  },
  {
    commit: '7d7b0918',
    backups: ['level-5.backup.gz'],
    exports: ['level-5.ndjson.gz', 'level-5.rdb.gz'],
    archive: 'archive',
    flushIdx: 122,
    logins: [['shop', 'a password of the fixture']],
  },
  {
    commit: 'da5c3d9a',
    backups: ['level-6.backup'],
    exports: ['level-6.ndjson.gz', 'level-6.rdb.gz'],
    archive: 'archive',
    flushIdx: 99,
    keyFile: 'backup.key',
    logins: [
      ['shop', 'the old password of the fixture'],
      ['shop', 'the new password of the fixture'],
    ],
  },
  { commit: '22742a1d', ...LEVEL_7, flushIdx: 35 },
  { commit: '0a76e47e', ...LEVEL_7, backups: ['level-7.backup', 'replaced.omnikv'] },
  { commit: '5d88333b', ...LEVEL_8 },
  { commit: 'd025f619', ...LEVEL_8 },
  { commit: '9e744f66', ...LEVEL_8, exports: ['level-8.ndjson', 'level-8.rdb'], flushIdx: 36 },
  {
    commit: '2967d478',
    ...LEVEL_8,
    backups: ['level-9.backup'],
    exports: ['level-9.ndjson', 'level-9.ndjson.age', 'level-9.rdb'],
    hasDatedLines: true,
    flushIdx: 45,
  },
];

/** Git keeps neither modes nor empty directories. */
function restoreAttributes(directory: string): void {
  chmodSync(directory, 0o700);
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) restoreAttributes(path);
    else if (entry.isFile()) chmodSync(path, 0o600);
    if (entry.name === 'IDENTITY') mkdirSync(join(directory, 'snap'), { recursive: true });
  }
}

/** Copies a release's data for one test. Commands run in the copy's root, and name a cluster with --dir. */
export function copyOf(commit: string, process: 'own' | 'shared' = 'shared'): TempCluster {
  const copy = new TempCluster('', { process });
  onTestFinished(() => copy.dispose());
  cpSync(releaseFile(commit, ''), copy.root, { recursive: true });
  restoreAttributes(copy.root);
  return copy;
}

/** Starts the cluster in `dir`, and stops it when the test ends. */
export async function startIn(copy: TempCluster, dir: string): Promise<void> {
  onTestFinished(async () => void (await copy.run(['stop', '--force', '--dir', dir])));
  await copy.ok('start', '--dir', dir);
}
