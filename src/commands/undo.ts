/** omnikv undo: `import --replace` from the cluster's own past, which finds the moment by itself. */

import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { advice } from '../core/base/advice/index.ts';
import { readingKey, writingKey } from '../features/backup/cli/directory-access.ts';
import {
  borrowBackupAccess,
  isOwnArchive,
  type BorrowedAccess,
} from '../features/backup/cli/backup-settings.ts';
import type { DirectoryFlags } from '../cli/base/cluster-command.ts';
import { byDefault, durationFlag, longTimeoutFlag } from '../cli/base/flags.ts';
import {
  dryRunFlag,
  givenFlags,
  replacementFlags,
  stateFlags,
} from '../features/transfer/cli/import-flags.ts';
import { keyFileFlag, keyOf } from '../features/backup/cli/key-file-flag.ts';
import { momentFlags, selectedMoment } from '../features/backup/cli/moment-flags.ts';
import { checkSelection } from '../features/transfer/cli/replace-command.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import { runForget } from '../features/transfer/cli/undo/forget-command.ts';
import { runUndo } from '../features/transfer/cli/undo/undo-command.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { addressBookOf, connectToCluster, isRemote } from '../core/cluster/index.ts';
import { importBackup } from '../features/backup/archive/index.ts';
import { isArchiveLocation, isBucketUrl } from '../features/backup/object-store/index.ts';

/** The archive of an idle cluster may end a minute in the past. */
const DEFAULT_WAIT_MS = 120_000;

export default class Undo extends StoreCommand {
  static override summary = 'Undo a flush, or go back to an earlier time.';
  static override description =
    'Sets the databases that the last flush emptied back to their state before it. The nodes keep ' +
    'that state for up to 24 hours, so this needs no backup. If other flushes shortly precede the last ' +
    'one, the command asks which to undo. With an archive, --at and --before can choose any moment. All databases ' +
    'then go back, unless --before names a flush, or --db or --only narrows the selection. The ' +
    'selected keys lose every later write, so the command says what would happen to keys and jobs, ' +
    'and asks first. Jobs that arrived after a flush join the restored queues. ' +
    'The command changes all keys in one step, and saves the previous ones in a file. A script must ' +
    'pass --yes, with --at or --before. If the command is interrupted, run it again.';
  static override examples = [
    '<%= config.bin %> undo',
    "<%= config.bin %> undo archive --at '10m ago' --db 0 --dry-run",
    '<%= config.bin %> undo --forget --yes',
  ];
  static override args = {
    archive: string({
      description:
        'the directory or s3:// URL that omnikv backup --follow writes to (the nodes, or the archive that they know)',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    ...momentFlags(),
    ...replacementFlags(),
    'keep-jobs': boolean({
      description: 'insist on carrying the jobs that arrived after the flush, or finish that',
    }),
    'no-keep-jobs': boolean({
      description: 'let the jobs that arrived after the flush leave their queues',
      exclusive: ['keep-jobs'],
    }),
    forget: boolean({
      description: 'undo nothing, and make the nodes delete what they keep of all flushes so far',
    }),
    ...dryRunFlag(),
    ...stateFlags(),
    ...keyFileFlag(),
    wait: durationFlag({
      description: 'how long to wait for the archive to catch up',
      ...byDefault(DEFAULT_WAIT_MS),
    }),
    timeout: longTimeoutFlag(),
  };

  protected override isLong = true;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Undo);
    checkSelection('undo', flags);
    const narrowing = (['at', 'only'] as const).find((name) => flags[name] !== undefined);
    if (flags['keep-jobs'] && narrowing !== undefined)
      throw usageError(
        'undo',
        `--keep-jobs is for the undo of a whole flush, so it excludes --${narrowing}`,
      );
    const { archive } = args;
    if (flags.forget) checkForgetting(archive, flags);
    const stored = flags.forget ? undefined : await this.#borrowAccess(archive, flags);
    const given = await keyOf(flags);
    if (archive !== undefined && !(await isArchiveLocation(archive))) throw noArchive(archive);
    const moment = selectedMoment('undo', flags);
    const cluster = this.reachCluster(flags);
    const savesKeys = !flags.forget && !flags['dry-run'];
    const key = savesKeys ? await writingKey(given, flags, cluster.layout, flags.save) : undefined;
    // No node relays a request for another node's files.
    addressBookOf(cluster).allowForwarders('anyNode');
    const client = await this.openClient(flags);
    const nodeClient = await connectToCluster(cluster);
    const { argv, output, interruption } = this;
    output.keepsSteps = false;
    const context = {
      archive,
      argv,
      flags: { ...flags, 'keep-jobs': flags['no-keep-jobs'] ? false : flags['keep-jobs'] },
      key,
      archiveKey: readingKey(given ?? stored?.key, flags),
      moment,
      cluster,
      client,
      nodeClient,
      output,
      interruption,
    };
    try {
      output.success(await (flags.forget ? runForget(context) : runUndo(context)));
    } finally {
      client.close();
      nodeClient.close();
      stored?.resetVariables();
    }
  }

  /** The settings of `--backup` apply neither to another archive, nor to a bucket for the saved keys. */
  async #borrowAccess(
    archive: string | undefined,
    flags: DirectoryFlags & { readonly save?: string | undefined },
  ): Promise<BorrowedAccess | undefined> {
    const cluster = this.reachCluster(flags);
    if (isRemote(cluster) || isBucketUrl(flags.save ?? '')) return undefined;
    if (archive !== undefined && !(await isOwnArchive(cluster, archive))) return undefined;
    return await borrowBackupAccess(this.output, cluster, archive);
  }
}

/** A flag that seems to select some flushes must not let the nodes forget all of them. */
function checkForgetting(archive: string | undefined, flags: object): void {
  if (archive !== undefined) throw usageError('undo', '--forget changes no archive, so name none');
  const others = {
    ...momentFlags(),
    ...replacementFlags(),
    ...stateFlags(),
    'keep-jobs': true,
    'no-keep-jobs': true,
  };
  const other = givenFlags(flags, others).find(([name]) => name !== 'yes');
  if (other !== undefined)
    throw usageError(
      'undo',
      `--forget applies to all flushes so far, so it excludes --${other[0]}`,
    );
}

function noArchive(path: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${path} is not the directory or bucket of an archive`, {
    suggestions: [
      'Name the place that the archiver writes to, or name none, so that the command asks the cluster.',
      advice`To go back to a backup file: ${importBackup(path)}`,
    ],
  });
}
