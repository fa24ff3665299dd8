/** Opens the source of `omnikv import`, and validates all of it. */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { archiveSource, openCatalog } from '../../backup/archive/index.ts';
import { sourceOfBackup, type StateSource } from '../../backup/snapshots/index.ts';
import {
  adviceForDirectory,
  type Input,
  kindOfInput,
  nameOfInput,
  openSeekable,
  rejectOtherKind,
} from '../../../core/files/index.ts';
import { detectFormat, importError, stageImport, type ImportFormat } from '../formats/index.ts';
import {
  checkStore,
  dataOfText,
  StateKeys,
  withSavedSelection,
  type Flushed,
  type ImportData,
} from '../import/index.ts';
import { isBucketUrl, openInput, type ReadingKey } from '../../backup/object-store/index.ts';
import {
  isUrl,
  RdbSource,
  type ImportSource,
  type WallClock,
} from '../../redis/key-readers/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import {
  contentFlags,
  givenFlags,
  redisUrlFlags,
  stateFlags,
  textFlags,
  type SourceFlags,
} from './import-flags.ts';
import { momentFlags, momentOf } from '../../backup/cli/moment-flags.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import { runMeasuredStep } from '../../../cli/terminal/progress.ts';
import { noteAgeing, noteExpired } from '../../backup/cli/render-ageing.ts';
import { noteMoment } from '../../backup/cli/render-archive.ts';
import { isOperation, recordsOfLine } from './import-lines.ts';
import { isSocketFile, openServerSource } from './redis-server-source.ts';

export interface SourceContext {
  readonly flags: SourceFlags;
  readonly key: ReadingKey | undefined;
  readonly output: Output;
  readonly signal: AbortSignal;
  /** Whether a list of operations may run line by line, without validation. */
  readonly mayStream: boolean;
  /** Is called when the flags have been checked, before anything is read. */
  readonly onStart: () => void;
  /** Is called only for a source whose TTLs end at absolute times. */
  readonly readClock: () => Promise<WallClock>;
  readonly askTerminalFor: (what: string) => void;
}

/** What reading a whole store needs. */
type StoreContext = Pick<SourceContext, 'flags' | 'output' | 'signal' | 'readClock'>;

const FILE_FLAGS = { format: contentFlags().format, ...textFlags() };
const A_STATE = 'a backup, an archive or a text export';
/** A failed copy leaves an empty file, which is a valid text file, but never a dump or a backup. */
const NEVER_EMPTY = /\.(?:rdb|omnikv)(?:\.gz)?(?:\.age)?$/i;

/** Returns an `Input` for a list of operations that is to run line by line. The caller closes the result. */
export async function openSource(
  path: string,
  context: SourceContext,
): Promise<ImportData | Input> {
  const { flags } = context;
  if (isUrl(path) ? !isBucketUrl(path) : isSocketFile(path)) return await openUrl(path, context);
  rejectFlags(flags, redisUrlFlags(), 'a Redis URL');
  if (!/^[^"\r\n]+$/.test(flags.delimiter ?? ',')) {
    throw usageError('import', "--delimiter takes a separator, such as ';' or tab");
  }
  const moment = await momentOf('import', path, flags);
  context.onStart();
  if (moment !== undefined && adviceForDirectory(path) === undefined) {
    return await openState('archive', context, async () => {
      const state = await archiveSource(
        await openCatalog(path, context.key, flags.cluster),
        moment,
      );
      noteMoment(context.output, state);
      return state;
    });
  }
  const input = await openInput(path, {
    key: context.key,
    hint: advice`name a file, or - for standard input: ${omnikv`import FILE`}`,
  });
  let opened: ImportData | Input | undefined;
  try {
    return (opened = await openFile(input, context));
  } catch (error) {
    throw importError(input, error);
  } finally {
    if (opened !== input) input.close();
  }
}

async function openUrl(url: string, context: SourceContext): Promise<ImportData> {
  const { flags, signal } = context;
  rejectFlags(flags, FILE_FLAGS, 'a file');
  rejectFlags(flags, momentFlags(), 'an archive');
  rejectFlags(flags, stateFlags(), A_STATE);
  context.onStart();
  const options = {
    passwordFile: flags['password-file'],
    authorityFile: flags['redis-ca'],
    signal,
    clock: await context.readClock(),
  };
  return await openStore(await openServerSource(url, options), 'redis', context, options.clock);
}

async function openFile(input: Input, context: SourceContext): Promise<ImportData | Input> {
  const { flags } = context;
  const isTyped = input.path === '-' && process.stdin.isTTY;
  if (isTyped) context.askTerminalFor(flags.format ?? 'operations, one per line');
  const kind = await kindOfInput(input, 'export');
  if (kind === 'backup')
    return await openState('backup', context, async () =>
      sourceOfBackup({ file: await openSeekable(input), name: nameOfInput(input.path) }),
    );
  if (NEVER_EMPTY.test(input.path) && (await input.peek((head) => head.length > 0)).length === 0) {
    throw new OmnikvError(
      'OMNIKV_CORRUPT_DATA',
      `${nameOfInput(input.path)} is empty; nothing was imported`,
      {
        suggestions: ['The copy of the file has probably failed. Copy it again.'],
      },
    );
  }
  const { format } = flags;
  if (format === 'rdb' || kind === 'redisDump') return await openRdb(input, context);
  await rejectOtherKind(input, 'export', 'OMNIKV_USAGE');
  if (format === undefined && /\.rdb(?:\.gz)?$/i.test(input.path))
    return await openRdb(input, context);
  return await openText(input, context, format, isTyped);
}

async function openText(
  input: Input,
  context: SourceContext,
  named: ImportFormat | undefined,
  isTyped: boolean,
): Promise<ImportData | Input> {
  const { flags } = context;
  const hasColumns = (flags.header ?? flags['key-column'] ?? flags['value-column']) !== undefined;
  const { prefix, encoding, quoting } = flags;
  const delimiter = ['tab', '\\t'].includes(flags.delimiter ?? '') ? '\t' : flags.delimiter;
  const format =
    named ??
    ((delimiter ?? quoting) === undefined ? undefined : 'csv') ??
    (isTyped ? 'operations' : await detectFormat(input, { encoding, hasColumns, isOperation }));
  if (format === 'operations' && context.mayStream && (prefix ?? encoding) === undefined)
    return input;
  const staged = await runMeasuredStep(
    context.output,
    'validating',
    () =>
      stageImport(input, {
        format,
        isFormatNamed: named !== undefined,
        quoting,
        prefix,
        encoding,
        delimiter,
        hasHeader: flags.header,
        keyColumn: flags['key-column'],
        valueColumn: flags['value-column'],
        readOperation: recordsOfLine,
        keepsDeadlines: flags['keep-deadlines'],
        readTime: async () => (await context.readClock())(),
      }),
    () => (input.sizeBytes === undefined ? undefined : input.readBytes / input.sizeBytes),
  );
  for (const note of staged.notes) context.output.note(printable(note));
  for (const each of staged.obstacles) context.output.note(printable(`cannot import ${each}`));
  return dataOfText(staged, prefix ?? '');
}

async function openRdb(input: Input, context: SourceContext): Promise<ImportData> {
  const { flags } = context;
  const name = nameOfInput(input.path);
  rejectFlags(flags, textFlags(), 'a text file');
  rejectFlags(flags, stateFlags(), A_STATE);
  if (flags.format !== undefined && flags.format !== 'rdb') {
    throw usageError('import', `${name} is an RDB file: omit --format`);
  }
  await rejectOtherKind(input, 'redisDump', 'OMNIKV_USAGE');
  const clock = await context.readClock();
  return await openStore(new RdbSource(await openSeekable(input), name, clock), 'rdb', context);
}

/** `flushed` is set if the state is opened to undo the flush that has ended it. */
export async function openState(
  format: string,
  context: StoreContext & { readonly flushed?: Flushed | undefined },
  open: () => Promise<StateSource>,
): Promise<ImportData> {
  const { flags, output } = context;
  rejectFlags(flags, FILE_FLAGS, 'a text file');
  const clock = flags['keep-deadlines'] === true ? undefined : await context.readClock();
  const keys = new StateKeys(await open(), clock?.(), context.flushed);
  const data = await openStore(keys, format, context);
  const wording = clock === Date.now ? {} : { clockOwner: 'the leader' };
  if (context.flushed === undefined) noteAgeing(output, keys, 'will not be imported', wording);
  else noteExpired(output, keys);
  return withSavedSelection(data, keys.notes);
}

function openStore(
  source: ImportSource,
  format: string,
  context: StoreContext,
  clock?: WallClock,
): Promise<ImportData> {
  const { flags, output, signal } = context;
  const note = (text: string): void => {
    output.endLine();
    output.note(text);
  };
  const allowsChanges = flags['dry-run'] === true || flags['allow-changes'] === true;
  const options = { format, prefix: flags.prefix ?? '', allowsChanges, clock, signal, note };
  return runMeasuredStep(
    output,
    'checking',
    () => checkStore(source, options),
    () => source.checkedShare,
  );
}

/** `owner` is the kind of input that the group of flags applies to. */
function rejectFlags(flags: object, group: object, owner: string): void {
  const [given] = givenFlags(flags, group);
  if (given !== undefined) throw usageError('import', `--${given[0]} is only for ${owner}`);
}
