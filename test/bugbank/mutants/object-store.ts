/** Incidents in which a power cut takes a backup that was reported as stored. */

import { deepStrictEqual } from 'node:assert';
import fs, { existsSync, fstatSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type * as Directory from '../../../src/features/backup/object-store/directory-store.ts';
import type { Load, Mutant } from '../mutant.ts';

const STORE = 'src/features/backup/object-store/directory-store.ts';
const unseenBySimulator = 'the simulator replaces the directory with a store of its own';

async function syncsDataAndThenName(load: Load): Promise<void> {
  const { DirectoryStore } = await load<typeof Directory>(STORE);
  const root = mkdtempSync(join(tmpdir(), 'omnikv-syncs-'));
  const { fsync, fdatasync } = fs;
  const events: string[] = [];
  function record(fd: number, done: (error: null) => void): void {
    const status = fstatSync(fd);
    const directory = status.ino === statSync(root).ino ? 'parent' : 'directory';
    const moment = existsSync(join(root, 'archive', 'a')) ? 'after' : 'before';
    events.push(`${status.isFile() ? `${status.size} bytes` : directory} ${moment} the name`);
    done(null);
  }
  Object.assign(fs, { fsync: record, fdatasync: record });
  try {
    await new DirectoryStore(join(root, 'archive')).put('a', new Uint8Array(5));
  } finally {
    Object.assign(fs, { fsync, fdatasync });
    rmSync(root, { recursive: true });
  }
  deepStrictEqual(events, [
    'parent before the name',
    '5 bytes before the name',
    'directory after the name',
  ]);
}

export const OBJECT_STORE_MUTANTS: readonly Mutant[] = [
  {
    id: 182,
    title: 'a file of an archive gets its name before its data is synced',
    takenFrom: 'rule Y14',
    edits: [
      {
        file: 'src/core/files/synced-file.ts',
        find: 'await syncData(file.fd);\n    return',
        replace: 'return',
      },
    ],
    unseenBySimulator,
    kill: syncsDataAndThenName,
  },
  {
    id: 183,
    title: 'the name of a file of an archive is not synced',
    takenFrom: 'rule Y14',
    edits: [{ file: STORE, find: 'await syncDirectoryIfPossible(this.location);', replace: '' }],
    unseenBySimulator,
    kill: syncsDataAndThenName,
  },
];
