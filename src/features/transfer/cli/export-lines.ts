/** Notices that an export which runs line by line has lost records. */

import {
  openSeekable,
  readFromStart,
  type Input,
  type SeekableFile,
} from '../../../core/files/index.ts';
import { cutExportError, StatedRecords, type Shortfall } from '../formats/export-fields.ts';
import type { ParsedOperation } from '../../../cli/verbs/operation-line.ts';
import { MAX_LINE_BYTES, readLines } from '../../../cli/operations/line-reader.ts';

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
