/**
 * omnikv import: stores the keys of a JSON, CSV, .env, etcd, Consul or RDB file, or of a running Redis.
 *
 * A list of operations runs line by line, as in `batch`, unless --prefix, --dry-run or --encoding
 * is given. All other input is validated completely before the first key is written.
 */

import { string as stringArgument } from '@oclif/core/args';
import { boolean, option, string } from '@oclif/core/flags';
import { usageError } from '../cli/base/to-omnikv-error.js';
import { BatchCommand, batchFlags, type BatchFlags } from '../cli/operations/batch-command.js';
import { BatchRun } from '../cli/operations/batch-run.js';
import {
  isOperation,
  parseImportLine,
  putOf,
  recordsOfLine,
} from '../cli/operations/import-lines.js';
import { RedisImport } from '../cli/operations/import-redis.js';
import { runOperation } from '../cli/operations/operation-outcome.js';
import { openServerSource } from '../cli/operations/redis-server-source.js';
import { counted } from '../cli/terminal/counted.js';
import { progressBar } from '../cli/terminal/progress-bar.js';
import type { Client } from '../core/runtime/client/index.js';
import { bytesOfText } from '../core/base/codec/byte-string.js';
import { OmnikvError } from '../core/base/errors.js';
import {
  Input,
  kindOfInput,
  nameOfInput,
  openSeekable,
  rejectOtherKind,
} from '../core/tools/files/index.js';
import {
  detectFormat,
  IMPORT_FORMATS,
  importError,
  QUOTINGS,
  stageImport,
  type StagedImport,
} from '../core/tools/formats/index.js';
import { printable } from '../core/base/text.js';
import {
  isUrl,
  KeyWriter,
  RdbSource,
  type ImportSource,
} from '../core/tools/redis-transfer/index.js';

const PROGRESS_MS = 100;
const REPEAT = 'Run the same import again: storing a key twice does no harm.';
const FORMATS = [...IMPORT_FORMATS, 'rdb'] as const;
const TEXT_FLAGS = [
  'encoding',
  'delimiter',
  'quoting',
  'header',
  'key-column',
  'value-column',
] as const;
const URL_FLAGS = ['password-file', 'redis-ca'] as const;

interface RedisFlags extends BatchFlags {
  readonly prefix: string | undefined;
  readonly 'dry-run': boolean | undefined;
  readonly format: string | undefined;
  readonly 'password-file': string | undefined;
  readonly 'redis-ca': string | undefined;
  readonly 'skip-unsupported': boolean;
}

interface Stored {
  readonly imported: number;
  readonly error?: OmnikvError | undefined;
}

export default class Import extends BatchCommand {
  static override summary = 'Store the keys of JSON, CSV, .env, etcd, Consul or Redis.';
  static override description =
    'The format is detected: JSON Lines, a JSON array or object, CSV, TSV, .env, etcdctl get -w json ' +
    'or consul kv export, plain or gzip. The whole file is validated before the first key is written, ' +
    'and existing keys are overwritten. A list of operations, such as the default output of omnikv ' +
    'export, runs line by line as in omnikv batch; --format jsonl validates an export first. ' +
    "Redis's dump.rdb, or the redis:// or rediss:// URL of a running Redis or Valkey, is copied " +
    'with all its types, databases and TTLs. ' +
    'If something cannot be copied, the command names it and writes nothing.';
  static override examples = [
    '<%= config.bin %> import data.ndjson --dir other',
    "printf 'key,value\\ncity,Berlin\\n' | <%= config.bin %> import --prefix places/",
    "printf 'DB_PORT=5432\\n' | <%= config.bin %> import --dry-run",
  ];
  static override args = {
    file: stringArgument({
      description: 'a file, a Redis URL, or - for standard input (-)',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    format: option({ options: FORMATS })({
      description: `one of ${FORMATS.join(', ')} (detected)`,
      helpValue: 'NAME',
    }),
    prefix: string({ description: 'put this before every key', helpValue: 'TEXT' }),
    'dry-run': boolean({ description: 'validate and count, but write nothing' }),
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
    ...batchFlags('import'),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    const { prefix, encoding, 'dry-run': isDryRun } = flags;
    if (isUrl(args.file ?? '')) {
      await this.#importUrl(args.file!, flags);
      return;
    }
    rejectFlags(flags, URL_FLAGS, 'a Redis URL');
    const delimiter = ['tab', '\\t'].includes(flags.delimiter ?? '') ? '\t' : flags.delimiter;
    if (delimiter !== undefined && !/^[^"\r\n]+$/.test(delimiter)) {
      throw usageError('import', "--delimiter takes a separator, such as ';' or tab");
    }
    if (!isDryRun) this.reachCluster(flags);
    const input = new Input(
      args.file ?? '-',
      'omnikv import FILE names a file, - is standard input',
    );
    try {
      const isTyped = input.path === '-' && process.stdin.isTTY;
      if (isTyped) this.askTerminalFor(flags.format ?? 'operations, one per line');
      if (flags.format === 'rdb' || (await kindOfInput(input, 'export')) === 'redisDump') {
        await this.#importRdb(input, flags);
        return;
      }
      await rejectOtherKind(input, 'export', 'OMNIKV_USAGE');
      rejectFlags(flags, ['skip-unsupported'], 'a Redis URL or an RDB file');
      const format =
        flags.format ??
        ((delimiter ?? flags.quoting) === undefined ? undefined : 'csv') ??
        (isTyped ? 'operations' : await detectFormat(input, { encoding, isOperation }));
      if (format === 'operations' && !isDryRun && prefix === undefined && encoding === undefined) {
        await this.runBatch(flags, input, parseImportLine);
        return;
      }
      const staged = await this.#withProgress(
        'validating',
        () => (input.sizeBytes === undefined ? undefined : input.readBytes / input.sizeBytes),
        stageImport(input, {
          format,
          isFormatNamed: flags.format !== undefined,
          quoting: flags.quoting,
          prefix,
          encoding,
          delimiter,
          hasHeader: flags.header,
          keyColumn: flags['key-column'],
          valueColumn: flags['value-column'],
          readOperation: recordsOfLine,
        }),
      );
      await this.#import(staged, flags, isDryRun).finally(() => staged.close());
    } catch (error) {
      throw importError(input, error);
    } finally {
      input.close();
    }
  }

  async #import(staged: StagedImport, flags: BatchFlags, isDryRun = false): Promise<void> {
    const { format, keyCount, duplicateCount } = staged;
    for (const note of staged.notes) this.output.note(printable(note));
    const { imported, error } = isDryRun ? { imported: 0 } : await this.#store(staged, flags);
    if (error === undefined) {
      const duplicates = duplicateCount > 0 ? `, ${counted(duplicateCount, 'duplicate')}` : '';
      const verb = isDryRun ? 'would import' : 'imported';
      this.output.line(`${verb} ${counted(keyCount, 'key')} (${format}${duplicates})`);
    }
    const answer = {
      format,
      keys: keyCount,
      imported,
      duplicates: duplicateCount,
      dryRun: isDryRun,
    };
    this.conclude(answer, error);
  }

  /** Stops at the first write that fails. */
  async #store(staged: StagedImport, flags: BatchFlags): Promise<Stored> {
    const { signal } = this.interruption;
    const puts = { count: 0 };
    return await this.#write(flags, staged, puts, async (client, writer) => {
      await this.#putRecords(staged, client, flags, puts);
      for (const piece of staged.pieces()) {
        signal.throwIfAborted();
        await writer.write(piece);
      }
      await writer.flush();
    });
  }

  async #putRecords(
    staged: StagedImport,
    client: Client,
    flags: BatchFlags,
    puts: { count: number },
  ): Promise<void> {
    const options = { deadlineMs: flags.timeout, changesAs: 'sessions' } as const;
    let failure: OmnikvError | undefined;
    const batch: BatchRun = new BatchRun({
      concurrency: flags.concurrency,
      run: async (operation) => {
        const outcome = await runOperation(client, operation, options);
        if (outcome.kind === 'ok') puts.count += 1;
        else {
          // An unknown outcome decides the exit status, as it does in a batch.
          if (failure === undefined || outcome.kind === 'unknown') failure = outcome.error;
          batch.stop('a put failed');
        }
        return outcome;
      },
      write: () => undefined,
      onStop: () => undefined,
    });
    const lines = function* () {
      for (const record of staged.records()) {
        yield { line: 0, parsed: { kind: 'operation', operation: putOf(record) } } as const;
      }
    };
    const { signal } = this.interruption;
    signal.addEventListener('abort', () => batch.stop('the import was interrupted'));
    await batch.run(lines());
    if (failure !== undefined) throw failure;
    signal.throwIfAborted();
  }

  async #importUrl(url: string, flags: RedisFlags): Promise<void> {
    rejectFlags(flags, ['format', ...TEXT_FLAGS], 'a file');
    if (flags['dry-run'] !== true) this.reachCluster(flags);
    const source = await openServerSource(url, {
      passwordFile: flags['password-file'],
      authorityFile: flags['redis-ca'],
      signal: this.interruption.signal,
    });
    await this.#importRedis(source, 'redis', flags);
  }

  async #importRdb(input: Input, flags: RedisFlags): Promise<void> {
    rejectFlags(flags, TEXT_FLAGS, 'a text file');
    if (flags.format !== undefined && flags.format !== 'rdb') {
      throw usageError('import', `${nameOfInput(input.path)} is an RDB file: omit --format`);
    }
    await rejectOtherKind(input, 'redisDump', 'OMNIKV_USAGE');
    const source = new RdbSource(await openSeekable(input), nameOfInput(input.path));
    await this.#importRedis(source, 'rdb', flags);
  }

  /** Closes the source. */
  async #importRedis(source: ImportSource, format: string, flags: RedisFlags): Promise<void> {
    const isDryRun = flags['dry-run'] === true;
    const copy = new RedisImport(source, {
      prefix: bytesOfText(flags.prefix ?? ''),
      signal: this.interruption.signal,
      note: (text) => {
        this.output.endLine();
        this.output.note(text);
      },
    });
    try {
      await this.#withProgress('checking', () => source.checkedShare, copy.survey());
      const isAccepted = (): boolean => copy.obstacleCount === 0 || flags['skip-unsupported'];
      const mayCopy = isAccepted() && !isDryRun;
      const { imported, error } = mayCopy ? await this.#copy(copy, source, flags) : { imported: 0 };
      const { keyCount: keys, obstacleCount: skipped } = copy;
      const failure = error ?? (isAccepted() ? undefined : cannotCopy(skipped, imported));
      if (failure === undefined) {
        const done = isDryRun
          ? `would import ${counted(keys, 'key')}`
          : `imported ${counted(imported, 'key')}`;
        this.output.line(`${done} (${format}${skipped > 0 ? `, ${skipped} skipped` : ''})`);
      }
      this.conclude({ format, keys, imported, skipped, dryRun: isDryRun }, failure);
    } finally {
      source.close();
    }
  }

  async #copy(copy: RedisImport, source: ImportSource, flags: BatchFlags): Promise<Stored> {
    let count = 0;
    const stored = await this.#write(flags, copy, { count: 0 }, async (_client, writer) => {
      await copy.copy(writer);
      count = writer.keyCount;
      const warning = await source.changeWarning();
      if (warning === undefined) return;
      this.output.endLine();
      this.output.warn(warning);
    });
    return stored.error === undefined ? { imported: count } : stored;
  }

  /** Runs `work` with a progress bar. If it fails or is interrupted, the error says how far it got. */
  async #write(
    flags: BatchFlags,
    total: { readonly keyCount: number; readonly work: number },
    puts: { readonly count: number },
    work: (client: Client, writer: KeyWriter) => Promise<void>,
  ): Promise<Stored> {
    const client = await this.openClient(flags);
    const writer = new KeyWriter(client, { deadlineMs: flags.timeout });
    const { interruption } = this;
    interruption.begin();
    try {
      const share = (): number => (puts.count + writer.doneWork) / total.work;
      await this.#withProgress('importing', share, work(client, writer));
      return { imported: total.keyCount };
    } catch (cause) {
      await writer.settle();
      const imported = Math.min(puts.count + writer.keyCount, total.keyCount);
      const done = `${imported} of ${counted(total.keyCount, 'key')} imported`;
      const isOwn = cause instanceof OmnikvError;
      // An interruption closes the connection to a Redis, which is no failure of that server.
      if (interruption.isInterrupted && (!isOwn || cause.code === 'OMNIKV_UNREACHABLE')) {
        return { imported, error: interruption.error(done, [REPEAT]) };
      }
      if (!isOwn) throw cause;
      const advice = { suggestions: [...cause.suggestions, REPEAT], cause };
      return { imported, error: new OmnikvError(cause.code, `${done}: ${cause.message}`, advice) };
    } finally {
      interruption.end();
      client.close();
    }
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

/** `owner` is the kind of input that the flags apply to. */
function rejectFlags(flags: object, names: readonly string[], owner: string): void {
  const given = Object.entries(flags).find(
    ([name, value]) => names.includes(name) && value !== undefined,
  );
  if (given !== undefined) throw usageError('import', `--${given[0]} is only for ${owner}`);
}

function cannotCopy(obstacleCount: number, imported: number): OmnikvError {
  const outcome = imported === 0 ? 'nothing was imported' : `${counted(imported, 'key')} imported`;
  const message = `${counted(obstacleCount, 'item')} of the Redis cannot be copied; ${outcome}`;
  return new OmnikvError('OMNIKV_INVALID_VALUE', message, {
    suggestions: ['Change or delete them in Redis, or add --skip-unsupported to copy the rest.'],
  });
}
