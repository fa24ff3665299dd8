/** `data/nodeN/backups.json` holds what clients last told a node about backups and the archive. */

import * as z from 'zod/mini';

import type { FileSystem } from '../platform/ports/index.js';

export const BACKUPS_FILE = 'backups.json';

const FILE = z.partial(
  z.object({
    /** When a backup file was completed, and when the archive last had every write. */
    file: z.int(),
    archive: z.int(),
    reportedAtMs: z.int(),
    windowStartMs: z.int(),
    gapCount: z.int(),
    error: z.string(),
    /** The protocol version of the last report. Release 0.5.0 did not store it. */
    protocol: z.int(),
    location: z.object({ path: z.string(), host: z.string(), isEncrypted: z.boolean() }),
  }),
);

export type BackupReports = z.infer<typeof FILE>;

/** Whether an archiver has said where it writes, and that it once had every write. */
export function isArchiveReported({ archive, location }: BackupReports): boolean {
  return archive !== undefined && location !== undefined;
}

/** A file that is missing or invalid holds no reports, because the clients repeat them. */
export function readBackupsFile(fileSystem: FileSystem, path: string): BackupReports {
  try {
    return FILE.parse(JSON.parse(new TextDecoder().decode(fileSystem.readFile(path))));
  } catch {
    return {};
  }
}
