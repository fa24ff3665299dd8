/**
 * `data/nodeN/backups.json` holds what clients last told a node about backups and archives.
 *
 * Most reports only advance an archive's times. These go to `backups.latest`, because a `.json` file
 * that keeps changing would restart an application under nodemon. That file has the same fields, and
 * the checksum of the `backups.json` that it supersedes. It is ignored once the checksum differs, as
 * after a rollback to a release that writes only `backups.json`.
 */

import * as z from 'zod/mini';

import { crc32 } from '../../../core/base/codec/checksum.ts';
import { parseJson } from '../../../core/base/json.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';

export const BACKUPS_FILE = 'backups.json';
/** The id of an archive without a valid name, such as the only one in a file of 0.5.0. */
export const UNNAMED_ARCHIVE = 'unnamed';

/** A file of 0.5.0 has these fields at its top, as in `test/compat/releases/da5c3d9a/cluster`. */
const REPORT = {
  /** When the archive last had every write. */
  archive: z.optional(z.int()),
  reportedAtMs: z.optional(z.int()),
  windowStartMs: z.optional(z.int()),
  gapCount: z.optional(z.int()),
  error: z.optional(z.string()),
};

const ARCHIVE = z.object({
  ...REPORT,
  id: z.string(),
  reportedAtMs: z.int(),
  keepFromIdx: z.optional(z.int()),
  /** The protocol version and the credential of the last report. */
  protocol: z.optional(z.int()),
  holder: z.optional(z.string()),
  location: z.optional(z.object({ path: z.string(), host: z.string(), isEncrypted: z.boolean() })),
  histories: z.optional(z.readonly(z.array(z.string()))),
});

const FILE = z.object({
  ...REPORT,
  file: z.optional(z.int()),
  archives: z.optional(z.array(ARCHIVE)),
});

const LATEST_FILE = z.extend(FILE, { supersedes: z.int() });

export type StoredArchive = z.infer<typeof ARCHIVE>;

export interface BackupReports {
  /** When a backup file was completed. */
  readonly file?: number | undefined;
  readonly archives: readonly StoredArchive[];
}

/** Whether an archiver has said where it writes, and that it once had every write. */
export function isArchiveReported({ archives }: BackupReports): boolean {
  return archives.some(({ archive, location }) => archive !== undefined && location !== undefined);
}

/** A file that is missing or invalid holds no reports, because the clients repeat them. */
export function readBackupsFile(fileSystem: FileSystem, path: string): BackupReports {
  try {
    const bytes = fileSystem.readFile(path);
    const latest = readLatestFile(fileSystem, latestFileOf(path));
    const isCurrent = latest?.supersedes === crc32(bytes);
    const { file, archives, ...only } = FILE.parse(isCurrent ? latest : parseJson(bytes));
    const { reportedAtMs = only.archive } = only;
    if (archives !== undefined || reportedAtMs === undefined)
      return { file, archives: archives ?? [] };
    return { file, archives: [{ ...only, id: UNNAMED_ARCHIVE, reportedAtMs }] };
  } catch {
    return { archives: [] };
  }
}

function readLatestFile(fileSystem: FileSystem, path: string) {
  try {
    return LATEST_FILE.parse(parseJson(fileSystem.readFile(path)));
  } catch {
    return undefined;
  }
}

/** The path of `backups.latest`, given that of `backups.json`. */
export function latestFileOf(path: string): string {
  return `${path.replace(/\.json$/, '')}.latest`;
}

/** `superseded` is the present content of `backups.json`. */
export function formatLatestFile(reports: BackupReports, superseded: Uint8Array): string {
  return JSON.stringify({ ...reports, supersedes: crc32(superseded) });
}

export function formatBackupsFile(reports: BackupReports): string {
  return JSON.stringify(reports);
}
