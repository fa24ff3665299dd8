import { lstatSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

import { attempt } from '../../errors.ts';

/** The real paths to which a directory's symbolic links lead, by the name of the link. */
export type DirectoryLinks = ReadonlyMap<string, string>;

/**
 * Reads the links at the top of a cluster directory that lead out of it. A deployment links each release
 * to shared folders, and later deletes the release, while the processes that it has started still run (S12).
 */
export function readDirectoryLinks(directory: string): DirectoryLinks {
  const links = new Map<string, string>();
  const root = attempt(() => realpathSync(directory));
  for (const entry of attempt(() => readdirSync(directory, { withFileTypes: true })) ?? []) {
    if (!entry.isSymbolicLink()) continue;
    const target = attempt(() => realpathSync(join(directory, entry.name)));
    if (target !== undefined && !`${target}/`.startsWith(`${root}/`)) links.set(entry.name, target);
  }
  return links;
}

/** A link that leads nowhere, as to a disk that is not mounted, is not gone. */
export function isLinkGone(directory: string, name: string): boolean {
  const isMissing = (each: string): boolean =>
    attempt(() => lstatSync(join(directory, each), { throwIfNoEntry: false }) === undefined) ===
    true;
  // A write that was under way during the deletion may have created a folder in the link's place.
  return isMissing(name) || isMissing('config');
}
