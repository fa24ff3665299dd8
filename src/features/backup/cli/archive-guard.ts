/** Keeps an archive out of the packages that a project publishes. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { projectsAround } from '../../../core/cluster/directory/ignore-files.ts';
import { requireUnlisted } from '../../../core/cluster/directory/package-files.ts';
import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { configuredLocation } from '../cluster/archiver-record.ts';

/** Call this before an archive is configured. */
export async function guardArchive(location: string): Promise<void> {
  await requireUnlisted(['OBJECT.snapshot', 'OBJECT.log'].map((name) => join(location, name)));
}

/**
 * A supervisor repeats the flag of `omnikv run` at every start, so only a new archive is refused.
 * One outside a package around the directory is not examined, because a dead mount must not delay the node (Y64).
 */
export async function guardBackupFlag(
  directory: string,
  location: string | undefined,
): Promise<void> {
  const isPackaged = projectsAround(directory).some((root) => {
    return location?.startsWith(`${root}/`) === true && existsSync(join(root, 'package.json'));
  });
  if (!isPackaged) return;
  const layout = new ClusterLayout({ directory, fileSystem });
  if (location !== (await configuredLocation({ layout, fileSystem })))
    await guardArchive(location!);
}
