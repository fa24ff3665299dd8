/** The flags with which `init`, `start` and `run` turn the backup on, and `--ignore-successor`. */

import { string } from '@oclif/core/flags';
import { workingDirectory } from '../../../core/base/platform/surroundings.ts';
import type { BackupConfig } from '../cluster/backup-config.ts';

export type BackupFlags = Readonly<
  Record<keyof ReturnType<typeof backupFlags>, string | undefined>
>;

export function backupFlags() {
  const further = (helpValue: string, description: string) =>
    string({ helpValue, description, dependsOn: ['backup'] });
  return {
    backup: string({
      helpValue: 'PLACE',
      description: 'from now on, keep an archive in this directory or at s3://BUCKET/PATH',
    }),
    'backup-key-file': further('FILE', 'encrypt the archive with this key; see omnikv keygen'),
    'backup-credentials-file': further('FILE', "read the bucket's AWS_ variables from this file"),
    'backup-keep': further('TIME', 'how far back the archive reaches (as so far, or 7d)'),
  };
}

export function ignoreSuccessorFlag() {
  return string({
    description: 'keep serving although a mistaken restore with this id has replaced the cluster',
    helpValue: 'ID',
  });
}

/** Checks only the syntax, and resolves to undefined without `--backup`. */
export async function backupOfFlags(flags: BackupFlags): Promise<BackupConfig | undefined> {
  if (flags.backup === undefined) return undefined;
  const { readBackupFlags } = await import('../cluster/backup-config.ts');
  const flag = (name: keyof BackupFlags) => [name, flags[name]] as const;
  const given = {
    location: flag('backup'),
    keyFile: flag('backup-key-file'),
    credentialsFile: flag('backup-credentials-file'),
    keep: flag('backup-keep'),
  };
  return readBackupFlags(given, workingDirectory());
}
