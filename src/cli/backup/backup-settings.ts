/** Checks, changes and uses `config/backup.toml` for a command. Most commands load this only if they need it. */

import { advice, omnikv } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { readBackupConfig, type BackupConfig } from '../../core/io/config/backup-config.js';
import {
  storeBackupConfig,
  withBackupFlags,
} from '../../core/management/cluster/archiver/backup-setup.js';
import type { ArchiverRecord } from '../../core/management/cluster/directory/archiver-record.js';
import type { PlacedCluster } from '../../core/management/cluster/directory/companion-record.js';
import {
  configuredLocation,
  isBackupConfigured,
  stopArchiver,
  type Cluster,
} from '../../core/management/cluster/index.js';
import {
  checkBackup,
  readBackupAccess,
  setVariables,
  tryBackup,
} from '../../core/tools/archive/index.js';
import {
  isBucketUrl,
  resolveLocation,
  type EncryptionKey,
} from '../../core/tools/object-store/index.js';
import { warnIfGitWouldAdd } from '../base/git-warning.js';
import type { Output } from '../terminal/output.js';

export interface BackupChange {
  /** Resolves to false if the file has these settings already. */
  readonly apply: () => Promise<boolean>;
  readonly revert: () => void;
}

/** Throws if an archiver could not work with the flags. The cluster need not exist yet. */
export async function prepareBackup(
  output: Output,
  cluster: PlacedCluster,
  flags: BackupConfig,
): Promise<BackupChange> {
  const [old, config] = [readBackupConfig(cluster), withBackupFlags(cluster, flags)];
  await checkBackup(cluster.layout, config);
  const apply = async (): Promise<boolean> => {
    if (!storeBackupConfig(cluster, config)) return false;
    if (!isBucketUrl(config.location) && config.keyFile === undefined)
      await warnIfGitWouldAdd(output, `${config.location}/`, "the cluster's data");
    if (usesEnvironment(config) && process.env.AWS_SECRET_ACCESS_KEY)
      output.warn(
        'omnikv does not store AWS_SECRET_ACCESS_KEY, so every start needs it again, unless --backup-credentials-file names a file that has it',
      );
    return true;
  };
  return { apply, revert: () => void storeBackupConfig(cluster, old) };
}

/** Throws unless an archiver could start with the file, which must exist. */
export async function requireValidBackup(cluster: PlacedCluster): Promise<BackupConfig> {
  const config = readBackupConfig(cluster)!;
  await checkBackup(cluster.layout, config);
  return config;
}

/**
 * Throws if a mistake in the settings would end a working backup. Only a command that names the backup
 * reads the store, because a dead mount would block it (Y64).
 */
export async function requireReplaceable(
  cluster: Cluster,
  running: Pick<ArchiverRecord, 'isSupervised' | 'hasInheritedSecret'>,
  namesBackup: boolean,
): Promise<void> {
  const config = readBackupConfig(cluster)!;
  await checkBackup(cluster.layout, config, { readsDirectory: namesBackup });
  // The next archiver of `omnikv run` gets the variables of that process, which this one cannot try.
  if (running.isSupervised) return;
  if (running.hasInheritedSecret) requireInheritedSecret(config);
  if (namesBackup) await tryBackup(config, cluster.clusterId);
}

/** Throws if a new archiver would lack the secret that the running one has got from its terminal. */
function requireInheritedSecret(config: BackupConfig): void {
  if (!usesEnvironment(config) || process.env.AWS_SECRET_ACCESS_KEY) return;
  const message =
    'the archiver was not restarted, because this terminal lacks its AWS_SECRET_ACCESS_KEY';
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
    suggestions: [
      advice`Name a file with the credentials: ${omnikv`start backup --backup ${config.location} --backup-credentials-file FILE`}`,
    ],
  });
}

function usesEnvironment({ location, credentialsFile }: BackupConfig): boolean {
  return isBucketUrl(location) && credentialsFile === undefined;
}

/** Turns the directory's backup off, unless `name` is another archive. Resolves to whether it did. */
export async function turnBackupOff(cluster: Cluster, name: string | undefined): Promise<boolean> {
  if (!isBackupConfigured(cluster)) return false;
  if (name !== undefined && !(await isOwnArchive(cluster, name, cluster.clusterId))) return false;
  storeBackupConfig(cluster, undefined);
  await stopArchiver(cluster);
  return true;
}

/** A restored cluster continues its archive below the configured location. Without an id, any cluster's counts. */
export async function isOwnArchive(
  cluster: PlacedCluster,
  name: string,
  clusterId?: string,
): Promise<boolean> {
  const own = await configuredLocation(cluster);
  if (own === undefined) return false;
  const named = resolveLocation(name).replace(/\/$/, '');
  const id = clusterId ?? /[\da-f]{32}$/.exec(named)?.[0];
  return named === own || (id !== undefined && named === `${own}/${id}`);
}

export interface BorrowedAccess {
  readonly location: string;
  readonly key: EncryptionKey | undefined;
  readonly resetVariables: () => void;
}

/**
 * Lets this command read the directory's archive as its archiver would, unless `name` is in another
 * bucket. If the files are lost, the command goes on, and asks for what it turns out to need.
 */
export async function borrowBackupAccess(
  output: Output,
  cluster: PlacedCluster,
  name: string | undefined,
): Promise<BorrowedAccess | undefined> {
  if (name !== undefined && isBucketUrl(name) && !(await isOwnArchive(cluster, name)))
    return undefined;
  try {
    const config = readBackupConfig(cluster);
    const access = config && (await readBackupAccess(config));
    return (
      access && {
        location: config.location,
        key: access.key,
        resetVariables: setVariables(access.variables),
      }
    );
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    output.warn(error.message);
    return undefined;
  }
}
