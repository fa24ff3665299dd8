/**
 * omnikv import: stores the keys of a text or RDB file, a running Redis, a backup or an archive.
 *
 * A list of operations runs line by line, as in `batch`, unless a flag needs its keys first. All
 * other input is validated completely before the first key is written.
 */

import { string as stringArgument } from '@oclif/core/args';
import { boolean, option, string } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { keyFileFlag, keyOf } from '../cli/base/key-file-flag.js';
import { momentFlags } from '../cli/base/moment-flags.js';
import { BatchCommand, batchFlags, type BatchFlags } from '../cli/operations/batch-command.js';
import { parseImportLine, ReplacedByLines } from '../cli/operations/import-lines.js';
import { openSource, type SourceContext } from '../cli/operations/import-sources.js';
import {
  checkReplaceFlags,
  rehearseReplace,
  replaceFlags,
  ReplaceRun,
} from '../cli/operations/replace-run.js';
import { counted } from '../cli/terminal/counted.js';
import type { JsonObject } from '../cli/terminal/output.js';
import { progressBar } from '../cli/terminal/progress-bar.js';
import { listKeys, repeatAdvice } from '../cli/views/render-import.js';
import type { Client } from '../core/runtime/client/index.js';
import { EXIT, OmnikvError, reasonOf } from '../core/base/errors.js';
import { Input } from '../core/tools/files/index.js';
import { IMPORT_FORMATS, QUOTINGS } from '../core/tools/formats/index.js';
import {
  compareLibraries,
  describeLibraries,
  storeLibraries,
  findCollections,
  findExisting,
  findExtra,
  PlainImport,
  type ImportData,
  type KeyTally,
} from '../core/tools/import/index.js';
import {
  clusterExchange,
  lacksRedisReads,
  RejectionError,
} from '../core/tools/redis-transfer/index.js';

/** The errors with which a working cluster rejects function libraries. */
const REJECTIONS = ['OMNIKV_UPGRADE_PENDING', 'OMNIKV_NOT_ALLOWED', 'OMNIKV_OPERATIONS_FAILED'];
const PROGRESS_MS = 100;
const FORMATS = [...IMPORT_FORMATS, 'rdb'] as const;

type ImportFlags = InferredFlags<typeof Import.flags> & BatchFlags;

/** A tally is undefined if the cluster was not asked, or did not tell. */
interface Comparison {
  /** The keys of the source that the cluster had. */
  readonly existing?: KeyTally | undefined;
  /** The keys that only the cluster has. */
  readonly extra?: KeyTally | undefined;
}

interface Outcome extends Comparison {
  readonly imported: number;
  readonly error?: OmnikvError | undefined;
}

export default class Import extends BatchCommand {
  static override summary = 'Store the keys of a file, a Redis, a backup or an archive.';
  static override description =
    'The format is detected: JSON Lines, a JSON array or object, CSV, TSV, .env, etcdctl get -w json ' +
    'or consul kv export, plain or gzip. The whole file is validated before the first key is written, ' +
    'and existing keys are named and overwritten. A list of operations, such as the default output of omnikv ' +
    'export, runs line by line as in omnikv batch; --format jsonl validates an export first. ' +
    "Redis's dump.rdb, or the redis:// or rediss:// URL of a running Redis or Valkey, is copied " +
    'with all its types, databases and deadlines, and so is a backup or a moment of an archive. ' +
    'If something cannot be copied, the command names it and writes nothing. ' +
    '--replace also removes the keys that the source lacks, changes all keys in one step, and saves the previous ones.';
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
    format: option({ options: FORMATS })({
      description: `one of ${FORMATS.join(', ')} (detected)`,
      helpValue: 'NAME',
    }),
    prefix: string({ description: 'put this before every key', helpValue: 'TEXT' }),
    'dry-run': boolean({ description: 'validate, count and compare, but write nothing' }),
    'keep-existing': boolean({ description: 'add only the keys that the cluster lacks' }),
    ...replaceFlags(),
    encoding: string({ description: 'such as windows-1252 (UTF-8 or UTF-16)', helpValue: 'NAME' }),
    delimiter: string({ description: 'the separator of a table (detected)', helpValue: 'CHAR' }),
    quoting: option({ options: QUOTINGS })({
      description: 'how a table is quoted: double, backslash or none (detected)',
      helpValue: 'NAME',
    }),
    header: boolean({ description: 'whether a table has a header row (detected)', allowNo: true }),
    'key-column': string({ description: 'the column or field with the keys', helpValue: 'NAME' }),
    'value-column': string({
      description: 'the column or field with the values',
      helpValue: 'NAME',
    }),
    'password-file': string({
      description: 'a file with the password of the Redis (REDISCLI_AUTH)',
      helpValue: 'FILE',
    }),
    'redis-ca': string({ description: 'the authority to trust for rediss://', helpValue: 'FILE' }),
    'skip-unsupported': boolean({ description: 'copy a Redis without what cannot be copied' }),
    ...momentFlags(),
    ...keyFileFlag(),
    'keep-deadlines': boolean({ description: 'do not shorten TTLs by the age of the backup' }),
    ...batchFlags('import'),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    checkReplaceFlags(flags);
    const path = args.file ?? '-';
    const context: SourceContext = {
      flags,
      key: await keyOf(flags),
      output: this.output,
      signal: this.interruption.signal,
      mayStream: !flags['dry-run'] && !flags['keep-existing'] && !flags.replace,
      onStart: () => {
        if (!flags['dry-run']) this.reachCluster(flags);
      },
      askTerminalFor: (what) => this.askTerminalFor(what),
      withProgress: (label, share, work) => this.#withProgress(label, share, work),
    };
    if (flags.replace) {
      this.output.success(await this.#replace(path, flags, context));
      return;
    }
    const source = await openSource(path, context);
    try {
      if (source instanceof Input) {
        await this.runBatch(flags, source, parseImportLine, new ReplacedByLines(this.output));
      } else await this.#import(source, flags);
    } finally {
      source.close();
    }
  }

  async #replace(source: string, flags: ImportFlags, context: SourceContext): Promise<JsonObject> {
    const { argv, output, interruption } = this;
    const withSource = async (use: (data: ImportData) => Promise<JsonObject>) => {
      const data = (await openSource(source, context)) as ImportData;
      try {
        if (data.obstacleCount > 0 && !flags['skip-unsupported']) throw cannotCopy(data);
        return await use(data);
      } finally {
        data.close();
      }
    };
    const connect = (): Promise<Client> => this.openClient(flags);
    if (flags['dry-run'])
      return await withSource((data) => rehearseReplace(data, flags, output, connect));
    const cluster = this.reachCluster(flags);
    const client = await connect();
    try {
      return await new ReplaceRun({
        ...context,
        source,
        argv,
        flags,
        cluster,
        client,
        interruption,
      }).run(withSource);
    } finally {
      interruption.end();
      client.close();
    }
  }

  async #import(data: ImportData, flags: ImportFlags): Promise<void> {
    if (data.obstacleCount > 0 && !flags['skip-unsupported']) {
      this.#report(data, flags, { imported: 0, error: cannotCopy(data) });
    } else if (flags['dry-run']) this.#report(data, flags, await this.#rehearse(data, flags));
    else this.#report(data, flags, await this.#store(data, flags));
  }

  async #rehearse(data: ImportData, flags: ImportFlags): Promise<Outcome> {
    let client: Client | undefined;
    try {
      client = await this.openClient(flags);
      await this.#copyLibraries(client, data, flags);
      return { imported: 0, ...(await this.#compare(client, data, flags)) };
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code === 'OMNIKV_ABORTED') throw error;
      this.output.note(`compared nothing with a cluster: ${error.message}`);
      return { imported: 0 };
    } finally {
      client?.close();
    }
  }

  /** Names the keys that will be replaced before the first of them is. */
  async #compare(client: Client, data: ImportData, flags: ImportFlags): Promise<Comparison> {
    const { signal } = this.interruption;
    const cluster = clusterExchange(client, { deadlineMs: flags.timeout, signal });
    const attempt = (what: string, search: Promise<KeyTally>) =>
      this.step('comparing', () => search).catch((error: unknown) => {
        if (!(error instanceof RejectionError || lacksRedisReads(error))) throw error;
        this.output.note(`cannot tell which keys ${what}: ${reasonOf(error)}`);
        return undefined;
      });
    const existing = await attempt('exist already', findExisting(cluster, data.keys()));
    if (existing !== undefined && existing.count > 0 && !flags['keep-existing']) {
      const blocking = data.scope.isNativeOnly
        ? await findCollections(cluster, data.keys())
        : undefined;
      if (blocking !== undefined && blocking.count > 0) {
        const message = `a file without Redis types cannot replace ${listKeys(blocking, 'Redis collection')}`;
        const suggestions = [
          'Delete those keys with omnikv del, or add --prefix or --keep-existing.',
        ];
        if (!flags['dry-run'])
          throw new OmnikvError('OMNIKV_INVALID_KEY', message, { suggestions });
        this.output.warn(`the import would fail: ${message}`);
      }
      this.output.note(
        `${flags['dry-run'] ? 'would replace' : 'replaces'} ${listKeys(existing, 'existing key')}`,
      );
    }
    if (!data.isStore) return { existing };
    return { existing, extra: await attempt('only the cluster has', findExtra(cluster, data)) };
  }

  /** --prefix puts a copy beside the live keys, so it must not replace the live code either. */
  async #copyLibraries(
    client: Client,
    { libraries }: ImportData,
    flags: ImportFlags,
  ): Promise<void> {
    const options = { deadlineMs: flags.timeout, signal: this.interruption.signal };
    const keeps = flags['keep-existing'] || (flags.prefix ?? '') !== '';
    try {
      const { add, replace } = await compareLibraries(clusterExchange(client, options), {
        libraries,
      });
      for (const [verb, list] of Object.entries({ add, [keeps ? 'keep' : 'replace']: replace })) {
        const action = flags['dry-run'] ? `would ${verb}` : `${verb}s`;
        if (list.length > 0) this.output.note(`${action} ${describeLibraries(list)}`);
      }
      if (flags['dry-run']) return;
      await storeLibraries(client, { libraries: keeps ? add : [...add, ...replace] }, options);
    } catch (error) {
      const isRejected = error instanceof OmnikvError && REJECTIONS.includes(error.code);
      if (!isRejected || !flags['skip-unsupported']) throw error;
      this.output.warn(`cannot copy ${describeLibraries(libraries)}: ${error.message}`);
    }
  }

  async #store(data: ImportData, flags: ImportFlags): Promise<Outcome> {
    const client = await this.openClient(flags);
    const { interruption } = this;
    const { timeout: deadlineMs, concurrency, 'keep-existing': keepsExisting } = flags;
    const copy = new PlainImport(client, {
      deadlineMs,
      concurrency,
      keepsExisting,
      signal: interruption.signal,
    });
    let hasBegun = false;
    interruption.begin();
    try {
      const { existing, extra } = await this.#compare(client, data, flags);
      await this.#copyLibraries(client, data, flags);
      hasBegun = true;
      await this.#withProgress('importing', () => copy.doneWork / data.work, copy.store(data));
      const warning = await data.changeWarning();
      if (warning !== undefined) this.output.warn(warning);
      return { imported: copy.keyCount, existing: keepsExisting ? copy.kept : existing, extra };
    } catch (cause) {
      const imported = copy.keyCount;
      const done = `${imported} of ${counted(data.keyCount, 'key')} imported`;
      const advice = hasBegun ? [repeatAdvice(keepsExisting)] : [];
      const isOwn = cause instanceof OmnikvError;
      if (interruption.isInterrupted && !(isOwn && cause.exit === EXIT.unknownOutcome)) {
        return { imported, error: interruption.error(done, advice) };
      }
      if (!isOwn) throw cause;
      const details = { suggestions: [...cause.suggestions, ...advice], cause };
      return { imported, error: new OmnikvError(cause.code, `${done}: ${cause.message}`, details) };
    } finally {
      interruption.end();
      client.close();
    }
  }

  #report(
    data: ImportData,
    flags: ImportFlags,
    { imported, error, existing, extra }: Outcome,
  ): void {
    const { format, keyCount: keys, duplicateCount: duplicates, obstacleCount: skipped } = data;
    // oclif leaves a switch undefined if it is not given.
    const dryRun = (flags['dry-run'] as boolean | undefined) === true;
    const kept = flags['keep-existing'] ? existing : undefined;
    if (kept !== undefined && kept.count > 0) {
      this.output.note(`${dryRun ? 'would keep' : 'kept'} ${listKeys(kept, 'existing key')}`);
    }
    if (extra !== undefined && extra.count > 0) {
      this.output.note(
        `only the cluster has ${listKeys(extra)}; such keys stay unless you import with --replace`,
      );
    }
    const details = [format];
    if (duplicates > 0) details.push(counted(duplicates, 'duplicate'));
    if (skipped > 0) details.push(`${skipped} skipped`);
    const done = dryRun
      ? `would import ${counted(keys - (kept?.count ?? 0), 'key')}`
      : `imported ${counted(imported, 'key')}`;
    if (error === undefined) this.output.line(`${done} (${details.join(', ')})`);
    const counts = {
      ...(data.isStore ? { skipped } : { duplicates }),
      ...(data.libraries.length > 0 && { libraries: data.libraries.length }),
      ...(existing && { [kept === undefined ? 'replaced' : 'kept']: existing.count }),
      ...(extra && { onlyInCluster: extra.count }),
    };
    this.conclude({ format, keys, imported, ...counts, dryRun }, error);
  }

  /** `share` is how much is done, from 0 to 1, or undefined if the total is not known. */
  async #withProgress<Result>(
    label: string,
    share: () => number | undefined,
    work: Promise<Result>,
  ): Promise<Result> {
    return await this.step(label, async (tell) => {
      const timer = setInterval(() => {
        const done = share();
        if (done !== undefined) tell(progressBar(done, this.output.isStderrTerminal));
      }, PROGRESS_MS);
      return await work.finally(() => clearInterval(timer));
    });
  }
}

function cannotCopy({ format, obstacleCount, isDamaged }: ImportData): OmnikvError {
  const isRedis = format === 'redis' || format === 'rdb';
  const items = `${counted(obstacleCount, 'item')} of the ${isRedis ? 'Redis' : format}`;
  const remedy = isRedis ? 'Change or delete them in Redis' : 'Use a shorter --prefix';
  return new OmnikvError(
    isDamaged === true ? 'OMNIKV_CORRUPT_DATA' : 'OMNIKV_INVALID_VALUE',
    `${items} cannot be copied; nothing was imported`,
    {
      suggestions: [`${remedy}, or add --skip-unsupported to copy the rest.`],
    },
  );
}
