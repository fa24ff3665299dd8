/**
 * `config/backup.disks` names the mount point of each archive that has a file system of its own. The
 * file is in the cluster directory, because it is needed exactly when the archive's disk is absent.
 */

import { statSync } from 'node:fs';

import { OmnikvError } from '../../../core/base/errors.ts';
import { isObject, parseJson } from '../../../core/base/json.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import {
  readIfThere,
  removeIfThere,
  writeFileAtomically,
} from '../../../core/cluster/directory/cluster-files.ts';
import { requireNames } from '../../../core/cluster/directory/own-files.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';

/** Returns the mount points by the archives' locations. A damaged file has none. */
export function readMountPoints(layout: ClusterLayout): Map<string, string> {
  const file = readIfThere(nodeFileSystem, layout.backupDisksFile, parseJson);
  const pairs = Object.entries(isObject(file) ? file : {});
  return new Map(pairs.filter((pair): pair is [string, string] => typeof pair[1] === 'string'));
}

/** Undefined removes the record. Returns the earlier mount point. */
export function storeMountPoint(
  { layout, features }: Omit<Place, 'fileSystem'>,
  location: string,
  mountPoint: string | undefined,
): string | undefined {
  const [path, all] = [layout.backupDisksFile, readMountPoints(layout)];
  const earlier = all.get(location);
  if (earlier === mountPoint) return earlier;
  if (mountPoint === undefined) all.delete(location);
  else all.set(location, mountPoint);
  // The owner's archiver could not read a file that root has written.
  if (all.size > 0 && process.getuid?.() === 0 && statSync(layout.configDirectory).uid !== 0)
    throw new OmnikvError('OMNIKV_USAGE', `only the directory's owner may change ${path}`);
  requireNames({ layout, features, fileSystem: nodeFileSystem }, [path]);
  const text = `${JSON.stringify(Object.fromEntries(all))}\n`;
  if (all.size === 0) removeIfThere(nodeFileSystem, path);
  else writeFileAtomically(nodeFileSystem, path, text);
  return earlier;
}
