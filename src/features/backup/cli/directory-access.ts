/** Lets a command that reads or writes a backup use the key and the bucket of `config/backup.toml`. */

import { resolve } from 'node:path';

import { advice, again, type Advice } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { BackupConfig } from '../cluster/backup-config.ts';
import { endpointIn } from '../cluster/bucket-variables.ts';
import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import { homeOf, locateCluster } from '../../../core/cluster/index.ts';
import { isBackupConfigured } from '../cluster/archiver-record.ts';
import { requireAnswer } from '../../../core/files/index.ts';
import {
  isBucketUrl,
  readKeyFiles,
  requireKeyFor,
  type EncryptionKey,
  type ReadingKey,
} from '../object-store/index.ts';
import type { DirectoryFlags } from '../../../cli/base/cluster-command.ts';
import type { KeyFileFlags } from './key-file-flag.ts';
import type { Output } from '../../../cli/terminal/output.ts';

/** The directory that --dir names, and then the cluster in which the command runs, whose backup it may be reading. */
export function nearbyDirectories({ dir }: DirectoryFlags): ClusterLayout[] {
  const layoutOf = (path: string) =>
    new ClusterLayout({ directory: homeOf(resolve(workingDirectory(), path)), fileSystem });
  const named = dir === undefined ? [] : [layoutOf(dir)];
  try {
    // Only the paths are needed, which no feature changes.
    return [...named, locateCluster({ features: [] }).layout!];
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    // The settings of the backup may be all that is left of a cluster.
    return [...named, layoutOf('')];
  }
}

/** Throws OMNIKV_INVALID_CONFIG. A cluster that is reached by a URL has no directory. */
export async function backupSettingsOf(
  layout: ClusterLayout | undefined,
): Promise<BackupConfig | undefined> {
  if (layout === undefined || !isBackupConfigured({ layout, fileSystem })) return undefined;
  const { readBackupConfig } = await import('../cluster/backup-config.ts');
  return readBackupConfig({ layout, fileSystem });
}

/** `given` is the key of --key-file. The directories' keys are read only if a source is encrypted. */
export function readingKey(given: EncryptionKey | undefined, flags: DirectoryFlags): ReadingKey {
  let found: Promise<EncryptionKey | undefined> | undefined;
  const find = async () => {
    const settings = await Promise.all(nearbyDirectories(flags).map(backupSettingsOf));
    return await readKeys([...new Set(settings.flatMap((each) => each?.keyFile ?? []))]);
  };
  const explain = (error: unknown): never => {
    throw unreadable(error, 'the source is encrypted', []);
  };
  return given ?? (() => (found ??= find().catch(explain)));
}

/** Returns the key for what the command writes to `target`. Call it before anything is changed. */
export async function writingKey(
  given: EncryptionKey | undefined,
  flags: KeyFileFlags,
  layout: ClusterLayout | undefined,
  target = '',
): Promise<EncryptionKey | undefined> {
  let key = given;
  try {
    if (key === undefined && flags['no-encrypt'] !== true) {
      const { keyFile } = (await backupSettingsOf(layout)) ?? {};
      key = await readKeys(keyFile === undefined ? [] : [keyFile]);
    }
  } catch (error) {
    const plain = advice`To write plain data: ${again({ 'no-encrypt': true })}`;
    throw unreadable(error, 'nothing was written', [plain]);
  }
  requireKeyFor(target, key);
  return key;
}

async function readKeys(paths: readonly string[]): Promise<EncryptionKey | undefined> {
  if (paths.length === 0) return undefined;
  await Promise.all(paths.map(requireAnswer));
  return await readKeyFiles(paths);
}

function unreadable(cause: unknown, outcome: string, ways: readonly Advice[]): unknown {
  if (!(cause instanceof OmnikvError)) return cause;
  const message = `${outcome}, and the key of config/backup.toml cannot be used: ${cause.message}`;
  const copy = advice`With a copy of the key: ${again({ 'key-file': 'FILE' })}`;
  return new OmnikvError('OMNIKV_KEY_FILE', message, { suggestions: [copy, ...ways], cause });
}

/**
 * If `name` is the archive of a nearby directory, this process gets that bucket's variables. An endpoint or
 * credentials in the environment take precedence, because the stored ones may be lost or revoked.
 */
export async function reachOwnBucket(
  output: Output,
  flags: DirectoryFlags,
  name: string | undefined,
): Promise<void> {
  if (name === undefined || !isBucketUrl(name) || endpointIn(process.env) !== undefined) return;
  const { borrowBackupAccess } = await import('./backup-settings.ts');
  const hasCredentials = Boolean(process.env.AWS_ACCESS_KEY_ID ?? process.env.AWS_PROFILE);
  const omitted = hasCredentials
    ? (['keyFile', 'credentialsFile'] as const)
    : (['keyFile'] as const);
  for (const layout of nearbyDirectories(flags))
    if (await borrowBackupAccess(output, { layout, fileSystem }, name, omitted)) return;
}
