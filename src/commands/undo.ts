/** omnikv undo: `import --replace` from the cluster's own archive, which finds the moment by itself. */

import { string } from '@oclif/core/args';
import { advice, omnikv } from '../core/base/advice/index.js';
import { byDefault, durationFlag, longTimeoutFlag } from '../cli/base/flags.js';
import { dryRunFlag, replacementFlags, stateFlags } from '../cli/base/import-flags.js';
import { keyFileFlag, keyOf } from '../cli/base/key-file-flag.js';
import { momentFlags, momentOf } from '../cli/base/moment-flags.js';
import {
  checkSelection,
  rehearseReplacement,
  runReplacement,
} from '../cli/operations/replace-command.js';
import { StoreCommand } from '../cli/operations/store-command.js';
import { openUndoSource, type UndoContext } from '../cli/operations/undo-source.js';
import type { JsonObject } from '../cli/terminal/output.js';
import { OmnikvError } from '../core/base/errors.js';
import type { ImportData } from '../core/tools/import/index.js';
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
    'selected keys lose every later write, so the command says what would change and asks first. ' +
    'It then changes all keys in one step, and saves the previous ones in a file. A script must ' +
    'pass --yes, with --at or --before. If the command is interrupted, run it again.';
  static override examples = [
    '<%= config.bin %> undo archive',
    "<%= config.bin %> undo archive --at '10m ago' --db 0 --dry-run",
  ];
  static override args = {
    archive: string({
      description: 'the directory or s3:// URL that omnikv backup --follow writes to',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    ...momentFlags(),
    ...replacementFlags(),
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
    const source = args.archive;
    checkSelection('undo', flags);
    const key = await keyOf(flags);
    if (!(await isArchiveLocation(source))) throw noArchive(source);
    const moment = (await momentOf('undo', source, flags))!;
    const cluster = this.reachCluster(flags);
    const client = await this.openClient(flags);
    const { argv, output, interruption } = this;
    const context = { source, argv, flags, key, moment, cluster, client, output, interruption };
    output.success(await undo(context).finally(() => client.close()));
  }
}

async function undo(context: UndoContext): Promise<JsonObject> {
  let answer: JsonObject = {};
  const open = async (): Promise<ImportData> => {
    const opened = await openUndoSource(context);
    ({ answer } = opened);
    return opened.data;
  };
  const result =
    context.flags['dry-run'] === true
      ? await rehearseReplacement(await open(), context, () => Promise.resolve(context.client))
      : await runReplacement({ ...context, name: 'undo', open });
  return { ...answer, ...result };
}

function noArchive(path: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${path} is not the directory or bucket of an archive`, {
    suggestions: [
      advice`Name the place that the archiver writes to. After a flush, ${omnikv`why`} shows it.`,
      advice`To go back to a backup file: ${omnikv`import ${path} --replace`}`,
    ],
  });
}
