/** Reads an input as text, and explains a wrong encoding in terms of `--encoding`. */

import { advice, again } from '../../../core/base/advice/index.ts';
import {
  decodeChunks,
  decodeLeniently,
  hasNulInFirstLine,
  InvalidTextError,
} from '../../../core/base/text/decode.ts';
import { FormatError, MAX_RECORD_LENGTH } from './record.ts';

export type TextChunks = AsyncIterable<string>;

const UTF16_LINE = /^(?:\0|(?:[^\0]\0){3})/;
const MIXED_ADVICE =
  "Type the appended lines again, and save the file as UTF-8. Windows PowerShell's >> writes UTF-16, and Add-Content -Encoding UTF8 does not.";

/** Decodes the first bytes of an input. Throws FormatError if the encoding is unknown or must be named. */
export function decodeHead(head: Buffer, encoding: string | undefined): string {
  let text: string;
  try {
    text = decodeLeniently(head, encoding);
  } catch {
    const names = '--encoding takes names such as utf-8, utf-16le, windows-1252 and shift_jis';
    throw new FormatError(undefined, `the encoding ${encoding} is not known`, names);
  }
  if (!hasNulInFirstLine(text) || /^utf-?8$/i.test(encoding ?? '')) return text;
  throw new FormatError(
    1,
    'the text has a NUL character; the file may have another encoding',
    advice`if it is UTF-16 from Windows: ${again({ encoding: 'utf-16le' })}`,
    'Otherwise try --encoding utf-16be, or save the file as UTF-8.',
    'If the file is UTF-8 and the NUL is data, add --encoding utf-8.',
  );
}

/** `decodeHead` must have accepted the input. An invalid byte is an error, and is never replaced. */
export async function* decodeText(bytes: AsyncIterable<Buffer>, named?: string): TextChunks {
  try {
    yield* decodeChunks(bytes, { named });
  } catch (error) {
    if (!(error instanceof InvalidTextError)) throw error;
    throw new FormatError(
      error.line,
      `${error.message}; the file may have another encoding`,
      'Name the encoding, such as --encoding windows-1252, or save the file as UTF-8.',
    );
  }
}

/**
 * Finds the first line of UTF-16 in a text that is otherwise UTF-8. Windows PowerShell's `>>` appends
 * such lines, which decode without an error, but have a NUL beside each character.
 */
export class AppendedUtf16 {
  #foundLine: number | undefined;
  #line = 1;
  /** The beginning of the line that the last chunk has left unfinished. */
  #head = '';

  async *watch(chunks: TextChunks): TextChunks {
    for await (const chunk of chunks) {
      if (this.#foundLine === undefined) this.#search(chunk);
      yield chunk;
    }
  }

  /** Throws FormatError if a record begins in UTF-16. Inside a quoted value, the same characters are data. */
  check(line: number): void {
    if (line === this.#foundLine) throw this.#error();
  }

  /** Returns the cause of a reader's error, which comes one line later if the UTF-16 is a comment. */
  explain({ line = 0 }: FormatError): FormatError | undefined {
    return [line, line - 1].includes(this.#foundLine ?? NaN) ? this.#error() : undefined;
  }

  #error(): FormatError {
    const message = 'this line is UTF-16, but the lines before it are not';
    return new FormatError(this.#foundLine, message, MIXED_ADVICE);
  }

  #search(chunk: string): void {
    const lines = (this.#head + chunk).split('\n');
    const at = lines.findIndex((line) => UTF16_LINE.test(line));
    if (at !== -1) this.#foundLine = this.#line + at;
    this.#line += lines.length - 1;
    this.#head = lines.at(-1)!.slice(0, 6);
  }
}

/** Calls `visit` with each line, without its LF, CRLF or CR. */
export async function forEachLine(
  chunks: TextChunks,
  visit: (text: string, line: number) => void,
): Promise<void> {
  let rest = '';
  let line = 0;
  for await (const chunk of chunks) {
    const lines = (rest + chunk).split(/\r?\n|\r(?!$)/);
    rest = lines.pop()!;
    for (const text of lines) visit(text, (line += 1));
    if (rest.length > MAX_RECORD_LENGTH) throw new FormatError(line + 1, 'the line is too long');
  }
  if (rest !== '') visit(rest.replace(/\r$/, ''), line + 1);
}
