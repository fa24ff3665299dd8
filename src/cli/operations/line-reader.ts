/**
 * Splits a byte stream into lines, numbered from 1, and reads only as fast as they are consumed.
 *
 * Invalid UTF-8 is never replaced: such a line is reported as `notUtf8`. A line over the limit is
 * reported as `tooLong`, and is never buffered beyond the limit.
 */

import type { Readable } from 'node:stream';
import { OmnikvError } from '../../core/base/errors.ts';
import { hasNulInFirstLine, InvalidTextError, utf8Chunks } from '../../core/base/text/decode.ts';

export type NumberedLine =
  | { readonly kind: 'text'; readonly number: number; readonly text: string }
  | { readonly kind: 'notUtf8' | 'tooLong'; readonly number: number };

/** Enough for two values of 1 MiB with every character escaped, plus the surrounding syntax. */
export const MAX_LINE_BYTES = 16 * 1024 * 1024;
const ENDS = { newline: 10, zero: 0 } as const;

export interface ReadLinesOptions {
  readonly limitBytes?: number;
  /** `zero`: a line is all bytes up to the next zero byte, as `zeroTerminated` writes them. */
  readonly end?: keyof typeof ENDS;
  /** The first suggestion for an input that is rejected because its first line has a NUL. */
  readonly ifNul?: string;
}

export async function* readLines(
  stream: Readable | AsyncIterable<Uint8Array>,
  { limitBytes = MAX_LINE_BYTES, end = 'newline', ifNul }: ReadLinesOptions = {},
): AsyncGenerator<NumberedLine, void> {
  let number = 0;
  let waiting: Buffer[] = [];
  let waitingBytes = 0;
  let isSkipping = false;
  const take = (): NumberedLine => {
    number += 1;
    const line = toLine(number, isSkipping ? undefined : Buffer.concat(waiting), end);
    if (end === 'newline' && number === 1 && line.kind === 'text') rejectNul(line.text, ifNul);
    waiting = [];
    waitingBytes = 0;
    isSkipping = false;
    return line;
  };
  const input = stream as AsyncIterable<Buffer>;
  for await (const bytes of end === 'zero' ? input : utf8Of(input)) {
    let start = 0;
    while (start < bytes.length) {
      const found = bytes.indexOf(ENDS[end], start);
      const stop = found === -1 ? bytes.length : found;
      waitingBytes += stop - start;
      if (waitingBytes > limitBytes) {
        isSkipping = true;
        waiting = [];
      } else if (stop > start) waiting.push(bytes.subarray(start, stop));
      start = stop + 1;
      if (found !== -1) yield take();
    }
  }
  if (waitingBytes === 0) return;
  // A truncated key may be the name of another key, so an unterminated entry is an error.
  if (end === 'zero') {
    const message = `the input ends within entry ${number + 1}: no zero byte follows it`;
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['If the input is complete, end its last entry with a zero byte, too.'],
    });
  }
  yield take();
}

async function* utf8Of(input: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void> {
  try {
    yield* utf8Chunks(input);
  } catch (cause) {
    if (!(cause instanceof InvalidTextError)) throw cause;
    const suggestions = ['Save the input as UTF-8, then try again.'];
    throw new OmnikvError('OMNIKV_USAGE', `line ${cause.line}: ${cause.message}`, { suggestions });
  }
}

function rejectNul(firstLine: string, suggestion: string | undefined): void {
  if (!hasNulInFirstLine(firstLine)) return;
  const convert = 'If the input is UTF-16, convert it with iconv -f UTF-16LE -t UTF-8';
  throw new OmnikvError('OMNIKV_USAGE', 'line 1 of the input has a NUL character', {
    suggestions: suggestion === undefined ? [convert] : [suggestion, convert],
  });
}

function toLine(number: number, bytes: Buffer | undefined, end: keyof typeof ENDS): NumberedLine {
  if (bytes === undefined) return { kind: 'tooLong', number };
  try {
    // U+FEFF is data here. In newline mode, `utf8Of` has already removed a leading byte-order mark.
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    const text = decoder.decode(end === 'zero' ? withZeros(bytes) : bytes);
    const isCrLf = end === 'newline' && text.endsWith('\r');
    return { kind: 'text', number, text: isCrLf ? text.slice(0, -1) : text };
  } catch {
    return { kind: 'notUtf8', number };
  }
}

/**
 * A zero byte within the text is written as C0 80, as in Java's modified UTF-8. Valid UTF-8 never
 * contains that pair, so a reader cannot mistake the entry for another one.
 */
export function zeroTerminated(text: string): Buffer {
  return Buffer.from(
    `${Buffer.from(text).toString('latin1').replaceAll('\0', '\xc0\x80')}\0`,
    'latin1',
  );
}

function withZeros(bytes: Buffer): Buffer {
  return Buffer.from(bytes.toString('latin1').replaceAll('\xc0\x80', '\0'), 'latin1');
}
