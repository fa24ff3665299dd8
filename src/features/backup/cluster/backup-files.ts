/** The files of the archiver and of a rescue, and the proofs that they are the cluster's own (S15). */

import { readlinkSync } from 'node:fs';

import { attempt } from '../../../core/base/errors.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import {
  byContentOr,
  fileRules,
  isMarker,
  isSettings,
  LOG_LINE,
  logOf,
  ownIf,
  type FileInspector,
} from '../../../core/cluster/directory/file-proofs.ts';
import { requireNames, withRotated } from '../../../core/cluster/directory/own-files.ts';
import { isSettingsCopy } from '../../hosts/cluster/host-files.ts';

/** The keys of the settings in backup-config.ts, which this file must not load because of its TOML parser. */
export const BACKUP_KEYS = [
  'location',
  'key_file',
  'credentials_file',
  'variables',
  'keep',
  'interval',
  'max_size',
  'append_only',
  'origin',
] as const;

/** The suffix of a file or a data directory that is still being written. */
const TEMPORARY = /(?:\.[0-9a-f]+)?\.tmp$/;

const archiverFile = byContentOr(hasArchiver);
const rescueFile = byContentOr((inspector) =>
  isMarker(inspector, 'data/rescue/new/config/cluster.toml'),
);

export const BACKUP_FILES = fileRules([
  ['config/backup.toml', 'settings', (inspector) => ownIf(hasSettings(inspector))],
  ['config/backup.disks', 'settings', archiverFile(/^\{"\/[^"]*":"\//)],
  ['data/rescue/committed.json', 'rescue', rescueFile(/^\{"aside":/)],
  ['data/rescue/(?:new|old)', 'rescue', (inspector, name) => ownIf(isStaged(inspector, name))],
  ['logs/backup.log(?:.1)?', 'runtime', logOf(hasArchiver)],
  ['logs/backup.log.stderr', 'runtime', logOf(hasArchiver, true)],
  ['run/backup.state', 'runtime', archiverFile(/"osPid"/)],
]);

/** Call this before a backup is configured. */
export function requireBackupNames(place: Place): void {
  requireNames(place, [place.layout.backupConfigFile, ...archiverNames(place.layout)]);
}

/** The paths that a running archiver writes. */
export function archiverNames(layout: ClusterLayout): readonly string[] {
  return [layout.backupRunFile, layout.backupDisksFile, ...withRotated(layout.backupLogFile)];
}

function hasSettings(inspector: FileInspector): boolean {
  return isSettings(inspector, 'config/backup.toml', BACKUP_KEYS);
}

function hasArchiver(inspector: FileInspector): boolean {
  return hasSettings(inspector) || inspector.matches('logs/backup.log', LOG_LINE);
}

/**
 * Whether the folder holds all or part of a cluster that has never run, and nothing else. `data/rescue/`
 * is an obvious place for a recovered disk, which a rescue must not take for its own leftovers.
 */
function isStaged(inspector: FileInspector, name: string): boolean {
  // A staged node is behind a link if its predecessor is.
  const isFolder = (folder: string): boolean =>
    inspector.isFolder(folder) &&
    (!inspector.isLink(folder) || /\/node\d+(?:\.next)?$/.test(folder));
  const holdsOnly = (folder: string, isOwn: (each: string, path: string) => boolean): boolean =>
    isFolder(folder) &&
    inspector.list(folder)?.every((each) => {
      return each === '.gitignore' || isOwn(each.replace(TEMPORARY, ''), `${folder}/${each}`);
    }) === true;
  // A command may have died after it removed the folder on the node's disk, and before its link.
  const isLostNode = (link: string): boolean =>
    !inspector.exists(link) &&
    /\/node\d+-[0-9a-f]{8}$/.test(attempt(() => readlinkSync(inspector.pathOf(link))) ?? '');
  // Only a node that runs writes its clock, or a file in `logs/`.
  const isNewNode = (each: string, folder: string): boolean =>
    /^node\d+(?:\.next)?$/.test(each) &&
    (isLostNode(folder) || holdsOnly(folder, (inner) => inner !== 'CLOCK'));
  return holdsOnly(name, (each, folder) => {
    if (each === 'config' || each === 'tls') return holdsOnly(folder, isSettingsCopy);
    if (each === 'data') return holdsOnly(folder, isNewNode);
    if (each === 'run') return isFolder(folder);
    return each === 'logs' && holdsOnly(folder, () => false);
  });
}
