/**
 * omnikv import: stores the keys of a JSON, CSV, .env, etcd or Consul file.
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
import { runOperation } from '../cli/operations/operation-outcome.js';
import { counted } from '../cli/terminal/counted.js';
import { progressBar } from '../cli/terminal/progress-bar.js';
import { OmnikvError } from '../core/errors.js';
import { Input, rejectOtherKind } from '../core/files/index.js';
import {
  detectFormat,
  IMPORT_FORMATS,
  importError,
  QUOTINGS,
  stageImport,
  type StagedImport,
} from '../core/formats/index.js';
import { printable } from '../core/text.js';

const PROGRESS_MS = 100;
const REPEAT = 'Run the same import again: storing a key twice does no harm.';

export default class Import extends BatchCommand {
  static override summary = 'Store the keys of a JSON, CSV, .env, etcd or Consul file.';
  static override description =
    'The format is detected: JSON Lines, a JSON array or object, CSV, TSV, .env, etcdctl get -w json ' +
    'or consul kv export, plain or gzip. The whole file is validated before the first key is written, ' +
    'and existing keys are overwritten. A list of operations, such as the default output of omnikv ' +
    'export, runs line by line as in omnikv batch; --format jsonl validates an export first.';
  static override examples = [
    '<%= config.bin %> import data.ndjson --dir other',
    "printf 'key,value\\ncity,Berlin\\n' | <%= config.bin %> import --prefix places/",
    "printf 'DB_PORT=5432\\n' | <%= config.bin %> import --dry-run",
  ];
  static override args = {
    file: stringArgument({ description: 'a file, or - for standard input (-)', ignoreStdin: true }),
  };
  static override flags = {
    format: option({ options: IMPORT_FORMATS })({
      description: `one of ${IMPORT_FORMATS.join(', ')} (detected)`,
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
    ...batchFlags('import'),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Import);
    const { prefix, encoding, 'dry-run': isDryRun } = flags;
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
      await rejectOtherKind(input, 'export', 'OMNIKV_USAGE');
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

  /** Stops at the first put that fails. */
  async #store(
    staged: StagedImport,
    flags: BatchFlags,
  ): Promise<{ readonly imported: number; readonly error?: OmnikvError | undefined }> {
    const client = await this.openClient(flags);
    const options = { deadlineMs: flags.timeout, changesAs: 'sessions' } as const;
    let imported = 0;
    let failure: OmnikvError | undefined;
    const batch: BatchRun = new BatchRun({
      concurrency: flags.concurrency,
      run: async (operation) => {
        const outcome = await runOperation(client, operation, options);
        if (outcome.kind === 'ok') imported += 1;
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
    const puts = function* () {
      for (const record of staged.records()) {
        yield { line: 0, parsed: { kind: 'operation', operation: putOf(record) } } as const;
      }
    };
    const { interruption } = this;
    interruption.signal.addEventListener('abort', () => batch.stop('the import was interrupted'));
    interruption.begin();
    try {
      await this.#withProgress('importing', () => imported / staged.keyCount, batch.run(puts()));
    } finally {
      interruption.end();
      client.close();
    }
    if (imported === staged.keyCount) return { imported };
    const done = `${imported} of ${counted(staged.keyCount, 'key')} imported`;
    if (failure === undefined) return { imported, error: interruption.error(done, [REPEAT]) };
    const { code, message, suggestions } = failure;
    const advice = { suggestions: [...suggestions, REPEAT], cause: failure };
    return { imported, error: new OmnikvError(code, `${done}: ${message}`, advice) };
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
