/** omnikv undo: `import --replace` from the cluster's own archive, which finds the moment by itself. */

import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { advice } from '../core/base/advice/index.js';
import { byDefault, durationFlag, longTimeoutFlag } from '../cli/base/flags.js';
import { dryRunFlag, replacementFlags, stateFlags } from '../cli/base/import-flags.js';
import { keyFileFlag, keyOf } from '../cli/base/key-file-flag.js';
import { momentFlags, momentOf } from '../cli/base/moment-flags.js';
import { checkSelection } from '../cli/operations/replace-command.js';
import { StoreCommand } from '../cli/operations/store-command.js';
import { findOwnArchive, importBackup } from '../cli/undo/undo-archive.js';
import { runUndo } from '../cli/undo/undo-command.js';
import { usageError } from '../cli/base/to-omnikv-error.js';
import { OmnikvError } from '../core/base/errors.js';
import { isArchiveLocation } from '../core/tools/object-store/index.js';

/** The archive of an idle cluster may end a minute in the past. */
const DEFAULT_WAIT_MS = 120_000;

export default class Undo extends StoreCommand {
  static override summary = 'Undo a flush, or go back to an earlier time.';
  static override description =
    "Lists the latest flushes in the cluster's archive, and proposes to set the databases that " +
    'the last one emptied back to their state before it. If other flushes shortly precede that ' +
    'one, the command asks which to undo. --at and --before choose another moment. All databases ' +
    'then go back, unless --before names a flush, or --db or --only narrows the selection. The ' +
    'selected keys lose every later write, so the command says what would happen to keys and jobs, ' +
    'and asks first. Jobs that arrived after a flush leave their queues, unless you pass --keep-jobs. ' +
    'The command changes all keys in one step, and saves the previous ones in a file. A script must ' +
    'pass --yes, with --at or --before. If the command is interrupted, run it again.';
  static override examples = [
    '<%= config.bin %> undo archive',
    "<%= config.bin %> undo archive --at '10m ago' --db 0 --dry-run",
  ];
  static override args = {
    archive: string({
      description:
        'the directory or s3:// URL that omnikv backup --follow writes to (the one that the cluster knows)',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    ...momentFlags(),
    ...replacementFlags(),
    'keep-jobs': boolean({
      description: 'add the jobs that arrived after the flush to the restored queues',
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
    const key = await keyOf(flags);
    const source =
      args.archive ?? (await findOwnArchive(this.reachCluster(flags), flags, this.output));
    if (!(await isArchiveLocation(source))) throw noArchive(source);
    const moment = (await momentOf('undo', source, flags))!;
    const cluster = this.reachCluster(flags);
    const client = await this.openClient(flags);
    const { argv, output, interruption } = this;
    const context = { source, argv, flags, key, moment, cluster, client, output, interruption };
    output.success(await runUndo(context).finally(() => client.close()));
  }
}

function noArchive(path: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${path} is not the directory or bucket of an archive`, {
    suggestions: [
      'Name the place that the archiver writes to, or name none, so that the command asks the cluster.',
      advice`To go back to a backup file: ${importBackup(path)}`,
    ],
  });
}
