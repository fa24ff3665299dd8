/** Checks, changes and uses `config/backup.toml` for a command. Most commands load this only if they need it. */

import { isDeepStrictEqual } from 'node:util';

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../../core/base/errors.ts';
import { readBackupConfig, type BackupConfig } from '../cluster/backup-config.ts';
import { endpointIn } from '../cluster/bucket-variables.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import { runTrial } from '../cluster/archiver-trial.ts';
import { storeBackupConfig, withBackupFlags } from '../cluster/backup-setup.ts';
import type { ArchiverRecord } from '../cluster/archiver-record.ts';
import type { Place, ClusterFiles } from '../../../core/cluster/directory/cluster-handle.ts';
import { configuredLocation, isBackupConfigured } from '../cluster/archiver-record.ts';
import { ownerOf, type Cluster } from '../../../core/cluster/index.ts';
import { stopArchiver } from '../cluster/archiver-process.ts';
import { readBackupAccess, setVariables } from '../archive/index.ts';
import { requireAnswer } from '../../../core/files/index.ts';
import { isBucketUrl, resolveLocation, type EncryptionKey } from '../object-store/index.ts';
import { guardArchive } from './archive-guard.ts';
import type { Output } from '../../../cli/terminal/output.ts';

export interface BackupChange {
  /** Returns false if the file has these settings already. */
  readonly apply: () => boolean;
  readonly revert: () => void;
}

/** Throws if an archiver could not work with the flags. The cluster need not exist yet. */
export async function prepareBackup(
  output: Output,
  cluster: Place,
  flags: BackupConfig,
  running?: ArchiverRecord,
): Promise<BackupChange> {
  const config = withBackupFlags(cluster, flags);
  const old = readBackupConfig(cluster);
  if (running === undefined || isDeepStrictEqual(old, config))
    await requireValidBackup(cluster, config);
  else await requireReplaceable(cluster, running, config);
  if (!isBucketUrl(config.location) && config.location !== old?.location)
    await guardArchive(config.location);
  const apply = (): boolean => {
    if (!storeBackupConfig(cluster, config)) return false;
    if (usesEnvironment(config) && process.env.AWS_SECRET_ACCESS_KEY)
      output.warn(
        'omnikv does not store AWS_SECRET_ACCESS_KEY, so every start needs it again, unless --backup-credentials-file names a file that has it',
      );
    const endpoint = endpointIn(config.variables);
    if (old?.location === config.location && endpoint !== endpointIn(old.variables))
      output.warn(
        `the backup's settings now have another endpoint, from this terminal: ${endpoint}`,
      );
    return true;
  };
  return { apply, revert: () => void storeBackupConfig(cluster, old) };
}

/** Throws unless an archiver could start with the settings. It sends no request to a bucket. */
export async function requireValidBackup(
  cluster: Place,
  config: BackupConfig = readBackupConfig(cluster)!,
): Promise<BackupConfig> {
  await runTrial(cluster.layout.directory, { config, usesStore: false });
  return config;
}

/** Throws if a restart would end a working backup, or lose a secret that only the archiver has. */
export async function requireReplaceable(
  cluster: Place,
  { isSupervised, hasInheritedSecret, failure }: ArchiverRecord,
  config: BackupConfig = readBackupConfig(cluster)!,
): Promise<void> {
  // Another user's trial would prove nothing, and could create a directory that the owner cannot write.
  requireOwner(cluster.layout, cluster.layout.pids());
  const losesSecret = hasInheritedSecret && !isSupervised && !process.env.AWS_SECRET_ACCESS_KEY;
  // The next archiver of `omnikv run` gets the variables of that process, which this one cannot try.
  const canTry = !isSupervised || !usesEnvironment(config);
  const usesStore = canTry && (failure === undefined || losesSecret);
  await runTrial(cluster.layout.directory, { config, usesStore }).catch((error: unknown) => {
    if (!(error instanceof OmnikvError) || !usesStore) throw error;
    let message = `${error.message}; the archiver was not restarted`;
    const suggestions = [...adviceOf(error)];
    if (losesSecret && usesEnvironment(config)) {
      message += ', and this terminal lacks its AWS_SECRET_ACCESS_KEY';
      suggestions.push(
        advice`Name a file with the credentials: ${omnikv`start backup --backup ${config.location} --backup-credentials-file FILE`}`,
      );
    }
    throw new OmnikvError(error.code, message, { suggestions });
  });
}

function usesEnvironment({ location, credentialsFile }: BackupConfig): boolean {
  return isBucketUrl(location) && credentialsFile === undefined;
}

/** Turns the directory's backup off, unless `name` is another archive. Resolves to whether it did. */
export async function turnBackupOff(cluster: Cluster, name: string | undefined): Promise<boolean> {
  if (!isBackupConfigured(cluster)) return false;
  if (ownerOf(cluster, cluster.layout.backupConfigFile) === 'foreign') return false;
  if (name !== undefined && !(await isOwnArchive(cluster, name, cluster.clusterId))) return false;
  storeBackupConfig(cluster, undefined);
  await stopArchiver(cluster);
  return true;
}

/** A restored cluster continues its archive below the configured location. Without an id, any cluster's counts. */
export async function isOwnArchive(
  cluster: ClusterFiles,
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
  cluster: ClusterFiles,
  name: string | undefined,
  omitted: readonly ('keyFile' | 'credentialsFile')[] = [],
): Promise<BorrowedAccess | undefined> {
  if (name !== undefined && isBucketUrl(name) && !(await isOwnArchive(cluster, name)))
    return undefined;
  try {
    const config = readBackupConfig(cluster);
    if (config !== undefined)
      for (const setting of omitted) Reflect.deleteProperty(config, setting);
    const files = [config?.keyFile, config?.credentialsFile].flatMap((path) => path ?? []);
    await Promise.all(files.map(requireAnswer));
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
