/**
 * omnikv import: stores the keys of a text or RDB file, a running Redis, a backup or an archive.
 *
 * A list of operations runs line by line, as in `batch`, unless a flag needs its keys first. All
 * other input is validated completely before the first key is written.
 */

import { dirname } from 'node:path';

import { string as stringArgument } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { advice, again } from '../core/base/advice/index.ts';
import { reachOwnBucket, readingKey, writingKey } from '../features/backup/cli/directory-access.ts';
import { applyBucketFlags } from '../features/backup/cli/bucket-flags.ts';
import {
  contentFlags,
  dryRunFlag,
  givenFlags,
  redisUrlFlags,
  replacementFlags,
  saveFlags,
  selectionFlags,
  skipFlag,
} from '../features/transfer/cli/import-flags.ts';
import { keyFileFlag, keyOf } from '../features/backup/cli/key-file-flag.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import {
  BatchCommand,
  batchFlags,
  type BatchFlags,
} from '../features/transfer/cli/batch-command.ts';
import { runComparison } from '../features/transfer/cli/compare-command.ts';
import { parseImportLine, ReplacedByLines } from '../features/transfer/cli/import-lines.ts';
import { openSource, type SourceContext } from '../features/transfer/cli/import-sources.ts';
import {
  checkSelection,
  excuseDryRun,
  rehearseReplacement,
  runReplacement,
  selectFrom,
} from '../features/transfer/cli/replace-command.ts';
import {
  saveOverwritten,
  type Saved,
  type SaveContext,
} from '../features/transfer/cli/save-replaced.ts';
import { counted } from '../cli/terminal/counted.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { runMeasuredStep } from '../cli/terminal/progress.ts';
import { noteSkew } from '../features/backup/cli/render-ageing.ts';
import { listKeys, mixingError, resumeAdvice } from '../features/transfer/cli/render-import.ts';
import type { Client } from '../core/client/index.ts';
import { adviceOf, EXIT, OmnikvError } from '../core/base/errors.ts';
import { Input } from '../core/files/index.ts';
import { cutExportError, describeShortfall } from '../features/transfer/formats/index.ts';
import {
  describeLibraries,
  importKeys,
  isCopy,
  keyToRecord,
  recordImport,
  rejectChanged,
  type ImportData,
  type ImportEvent,
  type ImportMode,
  type ImportOptions,
  type ImportOutcome,
  type KeyTally,
  type OverwrittenKeys,
} from '../features/transfer/import/index.ts';
import {
  readLeaderClock,
  type KeyPlace,
  type WallClock,
} from '../features/redis/key-readers/index.ts';

type ImportFlags = InferredFlags<typeof Import.flags> & BatchFlags;

interface Outcome extends ImportOutcome {
  readonly error?: OmnikvError | undefined;
}

const MODES = ['replace', 'keep-existing', 'merge', 'compare'] as const;
const NEED_ALL_KEYS = [...MODES, 'dry-run', 'keep-deadlines'] as const;

export default class Import extends BatchCommand {
  static override summary = 'Store the keys of a file, a Redis, a backup or an archive.';
  static override description =
    'The format is detected: JSON Lines, a JSON array or object, CSV, TSV, .env, etcdctl get -w json ' +
    'or consul kv export, plain or gzip. The whole file is validated before the first key is written, ' +
    'and its keys are overwritten. A list of operations, such as the default output of omnikv ' +
    'export, runs line by line as in omnikv batch; --format jsonl validates an export first. ' +
    "Redis's dump.rdb, or the socket or the redis:// or rediss:// URL of a running Redis or Valkey, is imported " +
    'with all its types, databases and deadlines, and so is a backup, a moment of an archive, or an export with Redis keys. ' +
    'Each of these is a whole store, whose import writes nothing if the cluster holds other data or has had these keys before, unless --replace, --keep-existing or --merge is given. ' +
    'Nothing is written either if something cannot be imported, or if a Redis changes while it is read. ' +
    '--replace also removes the keys that the source lacks, changes all keys in one step, and saves the previous ones. ' +
    'To take back a flush, use omnikv undo.';
  static override examples = [
    '<%= config.bin %> import data.ndjson --dir other',
    "printf 'key,value\\ncity,Berlin\\n' | <%= config.bin %> import --prefix places/",
    "printf 'DB_PORT=5432\\n' | <%= config.bin %> import --dry-run",
  ];
  static override args = {
    file: stringArgument({
      description: 'a file, an archive, a Redis or s3:// URL, or - for standard input (-)',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    ...dryRunFlag(),
    'keep-existing': boolean({
      description: 'add only the keys that the cluster lacks; resumes an import',
    }),
    merge: boolean({
      description: 'save and overwrite the keys that both have, and keep the others',
    }),
    compare: boolean({
      description: 'write nothing, and succeed only if the selected keys are equal',
    }),
    replace: boolean({ description: "make the selected keys equal to the source's, in one step" }),
    ...replacementFlags(),
    'overwrite-saved': boolean({
      description: 'let --save FILE overwrite the keys that the last --replace has saved there',
      dependsOn: ['replace', 'save'],
    }),
    ...contentFlags(),
    ...redisUrlFlags(),
    ...skipFlag(),
    ...keyFileFlag(),
    ...batchFlags('import'),
  };

  #clock: WallClock = Date.now;
  /** Why the leader's clock is unknown. No key may be written then. */
  #clockFailure: OmnikvError | undefined;
  /** What `--merge` has saved. */
  #saved: Saved | undefined;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    checkModeFlags(flags);
    const path = args.file ?? '-';
    await reachOwnBucket(this.output, flags, path);
    const context: SourceContext = {
      flags,
      key: readingKey(await keyOf(flags, this.output), flags),
      output: this.output,
      signal: this.interruption.signal,
      mayStream: NEED_ALL_KEYS.every((name) => !flags[name]),
      onStart: () => {
        if (!flags['dry-run']) this.reachCluster(flags);
      },
      readClock: () => this.#readClock(flags),
      askTerminalFor: (what) => this.askTerminalFor(what),
    };
    if (flags.replace) {
      this.output.success(await this.#replace(path, flags, context));
      return;
    }
    if (flags.compare) {
      await this.#compare(path, flags, context);
      return;
    }
    if (flags.merge) applyBucketFlags(flags, flags.save);
    const source = await openSource(path, context);
    try {
      if (source instanceof Input) {
        await this.runBatch(flags, source, parseImportLine, new ReplacedByLines(this.output));
      } else await this.#import(source, flags, context);
    } finally {
      source.close();
    }
  }

  /** Without a leader, the source is still validated and counted, by this host's clock. */
  async #readClock(flags: ImportFlags): Promise<WallClock> {
    try {
      const client = await this.openReader(flags);
      this.#clock = await this.step('waiting for the cluster', () =>
        readLeaderClock(client, { deadlineMs: flags.timeout }),
      ).finally(() => client.close());
      noteSkew(this.output, this.#clock());
    } catch (error) {
      if (!(error instanceof OmnikvError) || flags.compare || (flags.replace && !flags['dry-run']))
        throw error;
      this.#clockFailure = error;
    }
    return this.#clock;
  }

  async #replace(source: string, flags: ImportFlags, context: SourceContext): Promise<JsonObject> {
    const { argv, output } = this;
    let recordedKey: KeyPlace | undefined;
    const open = async (): Promise<ImportData> => {
      const data = selectFrom(await openWhole(source, flags, context), flags, output);
      try {
        await this.#rejectChanged(data, 'nothing was replaced');
        if (isCopy(data)) recordedKey = await keyToRecord(data);
        return data;
      } catch (error) {
        data.close();
        throw error;
      }
    };
    const connect = (): Promise<Client> =>
      this.#clockFailure === undefined
        ? this.openClient(flags)
        : Promise.reject(this.#clockFailure);
    if (flags['dry-run'])
      return await rehearseReplacement(await open(), { flags, output }, connect);
    const saving = await this.#saveContext(flags, context);
    const client = await connect();
    const followUp = async (): Promise<JsonObject> => {
      // The keys are replaced and saved, and an error would invite a repeat that replaces them again.
      await recordImport(client, recordedKey, { deadlineMs: flags.timeout }).catch(() => undefined);
      return {};
    };
    const command = { name: 'import', argv, source, flags } as const;
    return await runReplacement({ ...saving, ...command, client, open, followUp }).finally(() =>
      client.close(),
    );
  }

  async #saveContext(flags: ImportFlags, context: SourceContext): Promise<SaveContext> {
    const { output, interruption } = this;
    const cluster = this.reachCluster(flags);
    const given = typeof context.key === 'object' ? context.key : undefined;
    const key = await writingKey(given, flags, cluster.layout, flags.save);
    return { flags, key, cluster, output, interruption };
  }

  async #compare(source: string, flags: ImportFlags, context: SourceContext): Promise<void> {
    const data = selectFrom(
      await openWhole(source, flags, context),
      flags,
      this.output,
      'compared',
    );
    try {
      const client = await this.openClient(flags);
      const { answer, error } = await runComparison(client, data, this.output, {
        deadlineMs: flags.timeout,
      }).finally(() => client.close());
      this.conclude(answer, error);
    } finally {
      data.close();
    }
  }

  #rejectChanged(data: ImportData, outcome: string): Promise<void> {
    return this.step('checking that the source is unchanged', () => rejectChanged(data, outcome));
  }

  async #import(data: ImportData, flags: ImportFlags, context: SourceContext): Promise<void> {
    if (data.shortfall?.lacksEnd) throw cutExportError(data.shortfall, 'nothing was imported');
    if (data.shortfall !== undefined) this.output.warn(describeShortfall(data.shortfall));
    if (data.obstacleCount > 0 && !flags['skip-unsupported']) {
      this.#report(data, flags, { imported: 0, error: cannotCopy(data) });
    } else if (flags['dry-run']) this.#report(data, flags, await this.#rehearse(data, flags));
    else this.#report(data, flags, await this.#store(data, flags, context));
  }

  async #rehearse(data: ImportData, flags: ImportFlags): Promise<Outcome> {
    let client: Client | undefined;
    try {
      client = await this.openClient(flags);
      const outcome = await this.#copy(client, data, flags);
      if (outcome.failure !== undefined) throw outcome.failure.cause;
      return { ...outcome, error: outcome.refusal };
    } catch (error) {
      excuseDryRun(this.output, error, client !== undefined && error !== this.#clockFailure);
      return { imported: 0 };
    }
  }

  async #store(data: ImportData, flags: ImportFlags, context: SourceContext): Promise<Outcome> {
    await this.#rejectChanged(data, 'nothing was imported');
    const client = await this.openClient(flags);
    const { interruption } = this;
    interruption.begin();
    const save = async (overwritten: OverwrittenKeys): Promise<void> => {
      this.#saved = await saveOverwritten(overwritten, await this.#saveContext(flags, context));
    };
    const outcome = await this.#copy(client, data, flags, flags.merge ? save : undefined).finally(
      () => interruption.end(),
    );
    if (outcome.failure === undefined) return { ...outcome, error: outcome.refusal };
    const { imported } = outcome;
    const { cause, isHalfDone } = outcome.failure;
    const done = `${imported} of ${counted(data.keyCount, 'key')} imported`;
    // The file of this run must stay, so the next one gets a name of its own beside it.
    const place = this.#saved && flags.save !== undefined && `${dirname(this.#saved.file)}/`;
    const advice = isHalfDone
      ? [resumeAdvice(modeOf(data, flags), place ? { save: place } : {})]
      : [];
    const isOwn = cause instanceof OmnikvError;
    if (interruption.isInterrupted && !(isOwn && cause.exit === EXIT.unknownOutcome)) {
      return { imported, error: interruption.error(done, advice) };
    }
    if (!isOwn) throw cause;
    const details = { suggestions: [...adviceOf(cause), ...advice], cause };
    return { imported, error: new OmnikvError(cause.code, `${done}: ${cause.message}`, details) };
  }

  /** Closes the client. */
  async #copy(
    client: Client,
    data: ImportData,
    flags: ImportFlags,
    save?: ImportOptions['save'],
  ): Promise<ImportOutcome> {
    if (this.#clockFailure !== undefined) {
      client.close();
      return { imported: 0, failure: { cause: this.#clockFailure, isHalfDone: false } };
    }
    return await importKeys(client, data, {
      deadlineMs: flags.timeout,
      clock: this.#clock,
      concurrency: flags.concurrency,
      mode: modeOf(data, flags),
      save,
      replacesAnyType: flags.merge,
      refuse: (reason) => mixingError(reason, data),
      isDryRun: flags['dry-run'],
      skipsUnsupported: flags['skip-unsupported'],
      signal: this.interruption.signal,
      onExisting: (existing, collections) => this.#noteExisting(existing, collections, flags),
      step: (label, work, share) => runMeasuredStep(this.output, label, work, share),
      report: (event) => this.#noteEvent(event, data, flags),
    }).finally(() => client.close());
  }

  #noteExisting(existing: KeyTally, collections: KeyTally | undefined, flags: ImportFlags): void {
    if (collections !== undefined && collections.count > 0) {
      const message = `a file without Redis types cannot replace ${listKeys(collections, 'Redis collection')}`;
      const suggestions = [
        advice`Delete those keys, add --prefix, or leave them as they are: ${again({ 'keep-existing': true })}`,
        advice`To save them in a file, and overwrite them: ${again({ merge: true })}`,
      ];
      throw new OmnikvError('OMNIKV_INVALID_KEY', message, { suggestions });
    }
    this.output.note(
      `${flags['dry-run'] ? 'would replace' : 'replaces'} ${listKeys(existing, 'existing key')}`,
    );
  }

  #noteEvent(event: ImportEvent, data: ImportData, flags: ImportFlags): void {
    if (event.kind === 'notCompared') {
      const what = event.keys === 'existing' ? 'exist already' : 'only the cluster has';
      this.output.note(`cannot tell which keys ${what}: ${event.reason}`);
    } else if (event.kind === 'libraries') {
      const action = flags['dry-run'] ? `would ${event.action}` : `${event.action}s`;
      this.output.note(`${action} ${describeLibraries(event.libraries)}`);
    } else this.output.warn(`cannot import ${describeLibraries(data.libraries)}: ${event.reason}`);
  }

  #report(
    data: ImportData,
    flags: ImportFlags,
    { imported, error, existing, equalCount = 0, extra, refusal }: Outcome,
  ): void {
    const { format, keyCount: keys, duplicateCount: duplicates, obstacleCount: skipped } = data;
    // oclif leaves a switch undefined if it is not given.
    const dryRun = (flags['dry-run'] as boolean | undefined) === true;
    const kept = flags['keep-existing'] ? existing : undefined;
    if (kept !== undefined && kept.count > 0) {
      this.output.note(`${dryRun ? 'would keep' : 'kept'} ${listKeys(kept, 'existing key')}`);
    }
    if (extra !== undefined && extra.count > 0 && refusal === undefined) {
      this.output.note(
        `only the cluster has ${listKeys(extra)}; such keys stay unless you import with --replace`,
      );
    }
    const details = [format];
    if (duplicates > 0) details.push(counted(duplicates, 'duplicate'));
    if (skipped > 0) details.push(`${skipped} skipped`);
    if (equalCount > 0) details.push(`${equalCount} already equal`);
    const done = dryRun
      ? `would import ${counted(keys - (kept?.count ?? 0) - equalCount, 'key')}`
      : `imported ${counted(imported, 'key')}`;
    if (error === undefined) this.output.line(`${done} (${details.join(', ')})`);
    const counts = {
      ...(!data.isStore && { duplicates }),
      skipped,
      ...(refusal && { refused: true }),
      ...(equalCount > 0 && { unchanged: equalCount }),
      ...(data.libraries.length > 0 && { libraries: data.libraries.length }),
      ...(existing && { [kept === undefined ? 'replaced' : 'kept']: existing.count }),
      ...(extra && { onlyInCluster: extra.count }),
      ...this.#saved,
    };
    this.conclude({ format, keys, imported, ...counts, dryRun }, error);
  }
}

function checkModeFlags(flags: ImportFlags): void {
  const [mode, second = flags.compare && flags['dry-run'] ? 'dry-run' : undefined] = MODES.filter(
    (name) => flags[name],
  );
  if (second !== undefined)
    throw usageError('import', `--${mode} and --${second} exclude each other`);
  for (const [name] of flags.replace ? [] : givenFlags(flags, replacementFlags())) {
    const other = name in selectionFlags() ? 'compare' : name in saveFlags() ? 'merge' : undefined;
    if (other === undefined) throw usageError('import', `--${name} is only for --replace`);
    if (!flags[other]) throw usageError('import', `--${name} is only for --replace and --${other}`);
  }
  if (flags.replace || flags.compare) checkSelection('import', flags);
}

/** A file of settings overwrites its keys, but the keys of a Redis depend on each other. */
function modeOf(data: ImportData, flags: ImportFlags): ImportMode {
  if (flags['keep-existing']) return 'keep';
  return flags.merge || !isCopy(data) ? 'merge' : 'copy';
}

/** Opens a source for a mode in which no list of operations runs line by line. */
async function openWhole(
  source: string,
  flags: ImportFlags,
  context: SourceContext,
): Promise<ImportData> {
  const data = (await openSource(source, context)) as ImportData;
  if (data.obstacleCount === 0 || flags['skip-unsupported']) return data;
  data.close();
  throw cannotCopy(data);
}

function cannotCopy({ format, isStore, obstacleCount, isDamaged }: ImportData): OmnikvError {
  const isRedis = format === 'redis' || format === 'rdb';
  const items = `${counted(obstacleCount, 'item')} of the ${isRedis ? 'Redis' : isStore ? format : 'file'}`;
  const remedy = isRedis
    ? 'Change or delete them in Redis'
    : isStore
      ? 'Use a shorter --prefix'
      : 'Change the file';
  return new OmnikvError(
    isDamaged === true ? 'OMNIKV_CORRUPT_DATA' : 'OMNIKV_INVALID_VALUE',
    `${items} cannot be imported; nothing was imported`,
    {
      suggestions: [advice`${remedy}, or import the rest: ${again({ 'skip-unsupported': true })}`],
    },
  );
}
