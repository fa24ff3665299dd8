/**
 * Decodes an input as text. A byte that is invalid in the encoding is an error, never replaced.
 */

import { TextDecoder } from 'node:util';

import { FormatError, MAX_RECORD_LENGTH } from './record.js';

export type TextChunks = AsyncIterable<string>;

/** UTF-16 is recognised by its byte-order mark, or by the zero bytes of its first characters. */
export function detectEncoding(head: Buffer): string {
  const start = head.toString('latin1', 0, 4);
  if (/^(?:\xff\xfe|[^\0]\0[^\0]\0)/.test(start)) return 'utf-16le';
  return /^(?:\xfe\xff|\0[^\0]\0[^\0])/.test(start) ? 'utf-16be' : 'utf-8';
}

export function decoderFor(encoding: string, isStrict: boolean): TextDecoder {
  try {
    return new TextDecoder(encoding, { fatal: isStrict });
  } catch {
    const advice = '--encoding takes names such as utf-8, utf-16le, windows-1252 and shift_jis';
    throw new FormatError(undefined, `the encoding ${encoding} is not known`, advice);
  }
}

export async function* decodeText(bytes: AsyncIterable<Buffer>, encoding: string): TextChunks {
  const decoder = decoderFor(encoding, true);
  let line = 1;
  const decode = (chunk: Buffer, stream: boolean): string => {
    try {
      return decoder.decode(chunk, { stream });
    } catch {
      // The first bytes may complete a character of the previous chunk.
      const lenient = decoderFor(encoding, false).decode(chunk);
      const valid = lenient.slice(0, Math.max(0, lenient.indexOf('\ufffd', line > 1 ? 3 : 0)));
      throw new FormatError(
        line + countLines(valid),
        `the text is not valid ${encoding.toUpperCase()}; the file may have another encoding`,
        'Name the encoding, such as --encoding windows-1252, or save the file as UTF-8.',
      );
    }
  };
  for await (const chunk of bytes) {
    const text = decode(chunk, true);
    line += countLines(text);
    yield text;
  }
  yield decode(Buffer.alloc(0), false);
}

function countLines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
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
