/**
 * What `batch` and `import` do for an export that runs line by line: they give its puts their deadlines,
 * and notice if it has lost records.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  openSeekable,
  readFromStart,
  type Input,
  type SeekableFile,
} from '../../../core/files/index.ts';
import { MAX_LINE_BYTES, readLines } from '../../../cli/operations/line-reader.ts';
import type { Outcome } from '../../../cli/operations/operation-outcome.ts';
import { LineError } from '../../../cli/syntax/line-error.ts';
import type { Output } from '../../../cli/terminal/output.ts';
import type { KeyOperation } from '../../../cli/verbs/index.ts';
import {
  badLine,
  parsePlainLine,
  type ParsedOperation,
} from '../../../cli/verbs/operation-line.ts';
import { readLeaderClock, type WallClock } from '../../redis/key-readers/leader-clock.ts';
import {
  cutExportError,
  describeExpired,
  splitExportFields,
  StatedRecords,
  type Shortfall,
} from '../formats/export-fields.ts';
import { FormatError } from '../formats/record.ts';

/** Like `parsePlainLine`, but also accepts the fields that an export adds to a put. */
export function parseOperationLine(line: string): ParsedOperation | undefined {
  try {
    const { text, expiresAtMs, recordCount } = splitExportFields(line, 1);
    const parsed = parsePlainLine(text);
    if (text === line || parsed?.kind !== 'operation' || parsed.operation.kind !== 'change')
      return parsed;
    return {
      ...parsed,
      operation: { ...parsed.operation, expiresAtMs },
      exportedCount: recordCount,
    };
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    return badLine(line, new LineError(0, error.message, error.advice));
  }
}

export class ExportedPuts {
  readonly #client: Client;
  readonly #deadlineMs: number;
  #clock: Promise<WallClock> | undefined;
  #expiredCount = 0;

  constructor(client: Client, deadlineMs: number) {
    this.#client = client;
    this.#deadlineMs = deadlineMs;
  }

  /** An expired put is not sent, because it would end a key that a client has written since. */
  async run(line: KeyOperation, run: (line: KeyOperation) => Promise<Outcome>): Promise<Outcome> {
    if (line.kind !== 'change' || line.operation.kind !== 'put' || line.expiresAtMs === undefined)
      return await run(line);
    let ttlMs: number;
    try {
      this.#clock ??= readLeaderClock(this.#client, { deadlineMs: this.#deadlineMs });
      ttlMs = line.expiresAtMs - (await this.#clock)();
    } catch (error) {
      this.#clock = undefined;
      if (!(error instanceof OmnikvError)) throw error;
      return { kind: 'failed', error, facts: {} };
    }
    if (ttlMs > 0) return await run({ ...line, operation: { ...line.operation, ttlMs } });
    this.#expiredCount += 1;
    return { kind: 'ok', answer: { json: { expired: true } } };
  }

  end(output: Output): void {
    if (this.#expiredCount > 0) output.note(describeExpired(this.#expiredCount));
  }
}

export class ExportedLines {
  readonly #stated = new StatedRecords();
  #foundCount = 0;

  get shortfall(): Shortfall | undefined {
    return this.#stated.shortfallOf(this.#foundCount);
  }

  /** A line that cannot be parsed is no record, because a cut may have gone through it. */
  count(parsed: ParsedOperation | undefined): void {
    if (parsed?.kind !== 'operation') return;
    this.#foundCount += 1;
    if (parsed.exportedCount !== undefined) this.#stated.add(parsed.exportedCount);
  }
}

/**
 * If the input is a file that begins like an export, reads it to its end, and throws if it is cut.
 * The caller then reads and closes the returned file. Any other input is left unread.
 */
export async function openUncutExport(
  input: Input,
  parseLine: (text: string) => ParsedOperation | undefined,
): Promise<SeekableFile | undefined> {
  if (!input.isStored) return undefined;
  const head = await input.peek((bytes) => bytes.includes('\n') || bytes.length > MAX_LINE_BYTES);
  // Without its zero bytes, the ASCII of a UTF-16 file reads as it does in UTF-8.
  const [firstLine] = head.toString('latin1').replaceAll('\0', '').split('\n', 1);
  if (!firstLine!.includes('"exportedRecords"')) return undefined;
  const file = await openSeekable(input);
  try {
    const lines = new ExportedLines();
    for await (const line of readLines(readFromStart(file)))
      if (line.kind === 'text') lines.count(parseLine(line.text));
    if (lines.shortfall?.lacksEnd) throw cutExportError(lines.shortfall, 'nothing was written');
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}
