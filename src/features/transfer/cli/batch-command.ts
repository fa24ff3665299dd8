/**
 * The base class of `batch` and `import`, whose `runBatch` runs a list of operations and prints one
 * result per line. `import` does not use that method for input that it validates first.
 *
 * The input is read no faster than the cluster responds and the output is consumed. Ctrl-C or a
 * closed output pipe stops the run between operations: operations that were sent are awaited, and
 * the others are reported as not sent.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { readFromStart, rejectOtherKind, type Input } from '../../../core/files/index.ts';
import { cutExportError, describeShortfall, type Shortfall } from '../formats/export-fields.ts';
import { MAX_CLIENT_SESSIONS } from '../../../core/base/limits.ts';
import { countFlag, longTimeoutFlag } from '../../../cli/base/flags.ts';
import type { ParsedOperation } from '../../../cli/verbs/operation-line.ts';
import { BatchRun, type BatchLine } from './batch-run.ts';
import { MAX_LINE_BYTES, readLines } from '../../../cli/operations/line-reader.ts';
import type { Client } from '../../../core/client/index.ts';
import type { KeyOperation } from '../../../cli/verbs/index.ts';
import { runOperation, type Outcome } from '../../../cli/operations/operation-outcome.ts';
import { ScanCheck } from './skipped-keys.ts';
import { StoreCommand, type StoreFlags } from '../../../cli/operations/store-command.ts';
import {
  ExportedLines,
  ExportedPuts,
  openUncutExport,
  parseOperationLine,
} from './export-lines.ts';

export interface BatchFlags extends StoreFlags {
  readonly concurrency: number;
}

export interface BatchObserver {
  /** Calls `run` to execute the operation. */
  around(client: Client, operation: KeyOperation, run: () => Promise<Outcome>): Promise<Outcome>;
  /** Is called before the summary. */
  end(): void;
}

export function batchFlags(command: string) {
  return {
    concurrency: countFlag({
      name: 'concurrency',
      command,
      max: MAX_CLIENT_SESSIONS,
      typical: 64,
      description: 'operations in flight',
    }),
    timeout: longTimeoutFlag(),
  };
}

export abstract class BatchCommand extends StoreCommand {
  protected override isLong = true;

  /** The caller closes `input`. */
  protected async runBatch(
    flags: BatchFlags,
    input: Input,
    parseLine = parseOperationLine,
    observer?: BatchObserver,
  ): Promise<void> {
    const file = await openUncutExport(input, parseLine);
    try {
      await this.#runLines(flags, input, file && readFromStart(file), parseLine, observer);
    } finally {
      file?.close();
    }
  }

  /** `reread` has the bytes of an input that has been read once already. */
  async #runLines(
    flags: BatchFlags,
    input: Input,
    reread: AsyncIterable<Buffer> | undefined,
    parseLine: typeof parseOperationLine,
    observer: BatchObserver | undefined,
  ): Promise<void> {
    const client = await this.openClient(flags);
    const counted = new ExportedLines();
    const scans = new ScanCheck(this.output);
    const exported = new ExportedPuts(client, flags.timeout);
    const batch = new BatchRun({
      concurrency: flags.concurrency,
      run: (line) =>
        exported.run(line, async (operation) => {
          const run = () =>
            runOperation(client, operation, { deadlineMs: flags.timeout, changesAs: 'sessions' });
          const outcome = await (observer?.around(client, operation, run) ?? run());
          return operation.kind === 'scan'
            ? await scans.after(client, operation, outcome)
            : outcome;
        }),
      write: (lines) => this.output.lines(lines),
      onStop: () => input.close(),
    });
    const { signal } = this.interruption;
    signal.addEventListener('abort', () => batch.stop('the batch was interrupted'));
    this.interruption.begin();
    try {
      await batch.run(this.#linesOf(input, reread, parseLine, counted));
    } finally {
      this.interruption.end();
      client.close();
    }
    observer?.end();
    exported.end(this.output);
    this.#conclude(batch, batch.stopReason === undefined ? counted.shortfall : undefined);
  }

  async *#linesOf(
    input: Input,
    reread: AsyncIterable<Buffer> | undefined,
    parseLine: typeof parseOperationLine,
    counted: ExportedLines,
  ): AsyncGenerator<BatchLine, void> {
    try {
      if (reread === undefined) await rejectOtherKind(input, 'export', 'OMNIKV_USAGE');
      for await (const line of readLines(reread ?? input)) {
        const parsed = line.kind === 'text' ? parseLine(line.text) : unreadable(line.kind);
        if (parsed?.kind === 'operation' && parsed.warning !== undefined) {
          this.output.warn(`line ${line.number}, ${parsed.warning}`);
        }
        if (parsed === undefined) continue;
        counted.count(parsed);
        yield { line: line.number, parsed };
      }
    } catch (cause) {
      // Stopping the run closes the input on purpose.
      if (isClosed(cause)) return;
      throw cause;
    }
  }

  #conclude(batch: BatchRun, shortfall: Shortfall | undefined): void {
    const { tally, stopReason } = batch;
    const summary =
      stopReason === undefined ? '' : `; ${stopReason}: the remaining lines were not read`;
    const interrupted = this.interruption.error(`${tally.describe()}${summary}`, [
      'the last line of the output is the last that was read',
    ]);
    const error = tally.error();
    const told = error && new OmnikvError(error.code, `${error.message}${summary}`, error);
    const failure = interrupted ?? told;
    const isCut = failure === undefined && shortfall?.lacksEnd === true;
    if (shortfall !== undefined && !isCut) this.output.warn(describeShortfall(shortfall));
    this.conclude(tally.toJson(), isCut ? cutExportError(shortfall, tally.describe()) : failure);
  }
}

function unreadable(kind: 'notUtf8' | 'tooLong'): ParsedOperation {
  const isLong = kind === 'tooLong';
  const message = isLong
    ? `a line has at most ${MAX_LINE_BYTES} bytes`
    : 'the line is not valid UTF-8; the file may have another encoding, such as Windows-1252';
  const next = isLong
    ? advice`put values that are larger with ${omnikv`put KEY --file PATH`}`
    : 'save the file as UTF-8; bytes are written as base64: put KEY aGVsbG8= --base64';
  const error = new OmnikvError('OMNIKV_USAGE', message, { suggestions: [next] });
  return { kind: 'bad', column: 1, error };
}

function isClosed(cause: unknown): boolean {
  if (!(cause instanceof Error) || !('code' in cause)) return false;
  return cause.code === 'ERR_STREAM_PREMATURE_CLOSE' || cause.code === 'ABORT_ERR';
}
