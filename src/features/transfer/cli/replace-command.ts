/** Runs a replacement for `omnikv undo` and `import --replace`: it asks, shows progress and prints the result. */

import { createHash } from 'node:crypto';

import { advice, again } from '../../../core/base/advice/index.ts';
import { bytesOfText } from '../../../core/base/codec/byte-string.ts';
import { EXIT, OmnikvError } from '../../../core/base/errors.ts';
import { describeShortfall, SHORTFALL_ADVICE } from '../formats/index.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  describeLibraries,
  narrow,
  newReplacementId,
  previewReplacement,
  replaceKeys,
  type ImportData,
  type Preview,
  type Replacement,
  type ReplaceStep,
} from '../import/index.ts';
import { isBucketUrl, resolveLocation } from '../../backup/object-store/index.ts';
import { errorOfRejection, isUrl, RejectionError } from '../../redis/key-readers/index.ts';
import { applyBucketFlags } from '../../backup/cli/bucket-flags.ts';
import {
  contentFlags,
  givenFlags,
  selectionFlags,
  type ReplacementFlags,
  type SourceFlags,
} from './import-flags.ts';
import { typedTimeIn } from '../../backup/cli/moment-flags.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';
import { ask, canAsk } from '../../../cli/terminal/ask.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { runMeasuredStep, runStep } from '../../../cli/terminal/progress.ts';
import {
  countsOf,
  IMPORT_WORDING,
  notePreview,
  renderReplacement,
  type Wording,
} from './render-replacement.ts';
import {
  checkSavedFile,
  fileFor,
  noteTakingBack,
  saveOptionsOf,
  type SaveContext,
} from './save-replaced.ts';

type Flags = SourceFlags & ReplacementFlags & SaveContext['flags'];

interface ReplaceContext extends SaveContext {
  /** The name of the command, and its words as they were typed. */
  readonly name: 'import' | 'undo';
  readonly argv: readonly string[];
  /** The argument that names the source. An undo has none, because the nodes and the archive hold the same past. */
  readonly source?: string;
  /** Up to 0.7.0, the source of an undo is its archive. Returns those that such a run may have read. */
  readonly formerSources?: () => Promise<readonly string[]>;
  readonly wording?: Wording;
  readonly flags: Flags;
  readonly client: Client;
  /** Opens the source, and narrows it with `selectFrom`. */
  readonly open: () => Promise<ImportData>;
  /** Adds to the preview, before the command asks. */
  readonly review?: () => Promise<void>;
  /** Called once this run, or an earlier one, is known to have replaced the keys. */
  readonly onReplaced?: () => void;
  /** Runs when the replaced keys are saved, and returns further fields of the JSON result. */
  readonly followUp?: (replacement: Pick<Replacement, 'id' | 'undo'>) => Promise<JsonObject>;
}

const LABELS: Readonly<Record<ReplaceStep, string>> = {
  waiting: 'waiting for the staging area',
  staging: 'staging',
  comparing: 'comparing',
  exchanging: 'replacing',
};

/** An unset variable in a script must not widen the selection. */
export function checkSelection(command: string, flags: Flags): void {
  const empty = (['only', 'prefix'] as const).find((name) => flags[name] === '');
  if (empty !== undefined)
    throw usageError(command, `--${empty} is empty: omit it to replace all keys`);
}

/**
 * Applies --db and --only, and closes the source if nothing can be replaced by it. A file of replaced keys
 * may be empty, because it names its selection.
 */
export function selectFrom(
  source: ImportData,
  { db, only = '', prefix }: Flags,
  output: Output,
  action: 'replaced' | 'compared' = 'replaced',
): ImportData {
  const reject = (problem: string, ...suggestions: string[]): OmnikvError => {
    source.close();
    return new OmnikvError('OMNIKV_USAGE', `${problem}; nothing was ${action}`, { suggestions });
  };
  const harm = action === 'replaced' ? ', so --replace would remove the others' : '';
  if (source.isPartial === true) {
    throw reject(
      `the source has only a part of its keys${harm}`,
      'Use a whole source. An import with --merge instead of --replace stores this part, and removes no key.',
    );
  }
  if (source.shortfall !== undefined) {
    throw reject(`${describeShortfall(source.shortfall)}${harm}`, ...SHORTFALL_ADVICE);
  }
  const databases = db === undefined ? source.scope.databases : [db];
  let data = narrow(source, { databases, prefix: bytesOfText(only), isNativeOnly: false });
  const isUrlOfDatabase = source.isStore && source.isSaved !== true && databases.length === 1;
  if (isUrlOfDatabase || db !== undefined || only !== '' || prefix !== undefined) {
    if (data.libraries.length > 0)
      output.note(
        `left out ${describeLibraries(data.libraries)}, because only a database or a prefix is ${action}`,
      );
    data = { ...data, libraries: [], libraryOwners: [] };
  }
  if (data.keyCount > 0 || (data.isSaved === true && data.scope.databases.length > 0)) return data;
  if (source.keyCount === 0 && action === 'compared') return data;
  if (source.keyCount === 0)
    throw reject('the source has no keys', 'Check the source, and the moment of an archive.');
  throw reject(
    `the source has ${counted(source.keyCount, 'key')}, but none within --db and --only`,
    '--db and --only match the names in the cluster, which include any --prefix.',
  );
}

/**
 * A dry run needs no cluster, but it fails with a cluster's rejection, as the real run would. `hasAsked`
 * is false if the error arose before the first comparison, as in a directory without a cluster.
 */
export function excuseDryRun(output: Output, cause: unknown, hasAsked: boolean): void {
  const error = cause instanceof RejectionError ? errorOfRejection('cannot compare', cause) : cause;
  if (!(error instanceof OmnikvError) || error.code === 'OMNIKV_ABORTED') throw error;
  if (hasAsked && error.exit !== EXIT.unavailable) throw error;
  output.note(`compared nothing with a cluster: ${error.message}`);
}

/** A dry run stages nothing, and succeeds without a cluster. Closes the data, and returns the JSON result. */
export async function rehearseReplacement(
  data: ImportData,
  context: Pick<ReplaceContext, 'flags' | 'output' | 'review' | 'wording'>,
  connect: () => Promise<Client>,
): Promise<JsonObject> {
  const { output } = context;
  let client: Client | undefined;
  let preview: Preview | undefined;
  try {
    client = await connect();
    preview = await showPreview(data, { ...context, client });
  } catch (error) {
    client?.close();
    excuseDryRun(output, error, client !== undefined);
  } finally {
    data.close();
  }
  try {
    if (preview !== undefined) await context.review?.();
  } finally {
    client?.close();
  }
  return {
    ...renderReplacement(output, data, true, context.wording),
    ...(preview && countsOf(data, preview)),
  };
}

/** Returns the JSON result. */
export async function runReplacement(context: ReplaceContext): Promise<JsonObject> {
  const { source, flags, client, output, interruption } = context;
  applyBucketFlags(flags, flags.save);
  const id = newReplacementId();
  const file = fileFor(id, flags.save);
  if (flags['overwrite-saved'] === true && file !== resolveLocation(flags.save ?? '.'))
    throw usageError(context.name, '--overwrite-saved needs --save with the name of a file');
  let result: JsonObject = { resumed: true };
  let replacement: Pick<Replacement, 'id' | 'undo'> = { id };
  try {
    const saved = await replaceKeys({
      ...saveOptionsOf(context),
      client,
      deadlineMs: flags.timeout,
      id,
      command: digestOf(context),
      formerCommands: async () =>
        ((await context.formerSources?.()) ?? []).map((each) =>
          digestOf({ ...context, source: each }),
        ),
      isRepeatable: source !== '-',
      interruption,
      open: () => openForReplacement(file, context),
      confirm: async (data, preview) => {
        notePreview(output, data, preview, context.wording);
        await context.review?.();
        return await confirm(file, preview, context);
      },
      step: (step, work, share) => runMeasuredStep(output, LABELS[step], work, share),
      report: (event) => {
        context.onReplaced?.();
        if (event.kind === 'exchanged') {
          const rendered = renderReplacement(output, event.data, false, context.wording);
          result = { ...rendered, ...countsOf(event.data, event.preview), resumed: false };
          replacement = { id, undo: event.data.undo };
        } else {
          ({ replacement } = event);
          output.note(
            'an earlier run of this command has replaced the keys; this one saves the previous ones',
          );
        }
      },
    });
    const more = await context.followUp?.(replacement);
    noteTakingBack(context, saved.file, context.name);
    return { ...result, ...saved, ...more };
  } finally {
    interruption.end();
  }
}

/** Fails before anything is staged if the keys could not be saved, or if no person can be asked. */
async function openForReplacement(file: string, context: ReplaceContext): Promise<ImportData> {
  const { source, flags, output, interruption } = context;
  await checkSavedFile(file, context);
  const data = await context.open();
  if (flags.yes === true || (source !== '-' && canAsk(output))) {
    interruption.begin();
    return data;
  }
  await showPreview(data, context).finally(() => data.close());
  await context.review?.();
  const message = 'nothing was replaced, because there is no terminal to ask on';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [advice`To replace these keys: ${again({ yes: true })}`],
  });
}

async function confirm(file: string, preview: Preview, context: ReplaceContext): Promise<boolean> {
  const { flags, output, wording = IMPORT_WORDING } = context;
  const { signal } = context.interruption;
  if (flags.yes === true) return true;
  for (const line of wording.cautions(preview, file)) output.note(line);
  if (!(await ask(`${wording.question(preview)} [y/N] `, signal))) return false;
  // The question may have been open for long.
  await checkSavedFile(file, context, signal);
  return true;
}

async function showPreview(
  data: ImportData,
  {
    client,
    flags,
    output,
    wording,
  }: Pick<ReplaceContext, 'client' | 'flags' | 'output' | 'wording'>,
): Promise<Preview> {
  const preview = await runStep(output, LABELS.comparing, () =>
    previewReplacement(client, data, { deadlineMs: flags.timeout }),
  );
  notePreview(output, data, preview, wording);
  return preview;
}

/**
 * A command with the same source, content and selection is a repeat. The digest is stored in the cluster,
 * so it leaves out the user and the password of a URL.
 */
function digestOf({ name, source, argv, flags }: ReplaceContext): string {
  const place = source === undefined ? undefined : placeOf(source);
  // The time counts as it was typed, because "10m ago" is another moment in each run.
  const at = typedTimeIn(argv);
  const given = givenFlags({ ...flags, at }, { ...contentFlags(), ...selectionFlags() });
  const identity = [name, place, given.sort(([a], [b]) => (a < b ? -1 : 1))];
  return createHash('sha256').update(JSON.stringify(identity)).digest('hex');
}

function placeOf(source: string): string {
  const isRedis = isUrl(source) && !isBucketUrl(source);
  return isRedis || source === '-' ? source.replace(/\/\/.*@/s, '//') : resolveLocation(source);
}
