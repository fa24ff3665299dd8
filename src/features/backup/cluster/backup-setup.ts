/** Turns the flags of `--backup` into `config/backup.toml`. */

import { isAbsolute, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { readBackupConfig, renderBackupFile, type BackupConfig } from './backup-config.ts';
import { PATH_VARIABLES, PLAIN_VARIABLES, type Variables } from './bucket-variables.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { removeIfThere, writeSettings } from '../../../core/cluster/directory/cluster-files.ts';
import {
  renewIdentity,
  requireSeparate,
} from '../../../core/cluster/directory/cluster-identity.ts';
import { requireBackupNames } from './backup-files.ts';
import { requireNames } from '../../../core/cluster/directory/own-files.ts';

/** A flag that is omitted keeps its setting, so that no command ends the encryption or shortens `keep` by accident. */
export function withBackupFlags(cluster: Place, flags: BackupConfig): BackupConfig {
  requireBackupNames(cluster);
  const { variables: stored, ...old }: Partial<BackupConfig> = readBackupConfig(cluster) ?? {};
  const config = { ...old, ...flags };
  if (isAbsolute(config.location)) return config;
  const variables = { ...stored, ...plainVariables() };
  return Object.keys(variables).length === 0 ? config : { ...config, variables };
}

/** Returns false if the file has these settings already. Undefined turns the backup off. */
export function storeBackupConfig(cluster: Place, config: BackupConfig | undefined): boolean {
  const { layout, fileSystem } = cluster;
  if (config !== undefined && isDeepStrictEqual(config, readBackupConfig(cluster))) return false;
  requireOwner(layout, layout.pids());
  const path = layout.backupConfigFile;
  requireNames(cluster, [path]);
  const identity = requireSeparate(cluster, 'config');
  const archive = identity.copy === undefined ? config?.location : undefined;
  renewIdentity(cluster, { ...identity, archive: archive ?? identity.archive });
  if (config === undefined) removeIfThere(fileSystem, path);
  else writeSettings(fileSystem, path, renderBackupFile(cluster, config));
  return true;
}

function plainVariables(): Variables {
  const pairs = PLAIN_VARIABLES.flatMap((name) => {
    const value = process.env[name];
    if (!value) return [];
    const withoutLogin = value.replace(/(?<=:\/\/).*@/, '');
    return [
      [
        name,
        PATH_VARIABLES.includes(name) ? resolve(workingDirectory(), value) : withoutLogin,
      ] as const,
    ];
  });
  return Object.fromEntries(pairs);
}
