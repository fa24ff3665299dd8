/**
 * Decodes the text files that users write. A byte order mark selects the encoding. Without one, the
 * encoding is the one that the user has named, or else UTF-8. No encoding is ever guessed.
 *
 * Every function removes the mark, and throws a RangeError if `named` is not a known encoding.
 */

type Chunks = AsyncIterable<Uint8Array>;

const MARKS = [
  { encoding: 'utf-8', mark: [0xef, 0xbb, 0xbf] },
  { encoding: 'utf-16le', mark: [0xff, 0xfe] },
  { encoding: 'utf-16be', mark: [0xfe, 0xff] },
];

export class InvalidTextError extends Error {
  /** The line of the first invalid byte, from 1. */
  readonly line: number;

  constructor(line: number, encoding: string) {
    super(`the text is not valid ${encoding.toUpperCase()}`);
    this.line = line;
  }
}

/** Returns a whole file with LF line endings, or undefined if it is not valid text. */
export function textOfFile(bytes: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
    // See `hasNulInFirstLine`. No setting or secret has a NUL in a later line either.
    return text.includes('\0') ? undefined : text.replaceAll('\r\n', '\n');
  } catch {
    return undefined;
  }
}

/**
 * Replaces invalid bytes, and drops an incomplete last character. This suits the start of a longer
 * file, and a file of which only ASCII lines count, whatever its comments hold.
 */
export function decodeLeniently(bytes: Uint8Array, named?: string): string {
  return new TextDecoder(encodingOf(bytes, named)).decode(bytes, { stream: true });
}

/**
 * UTF-16 without a mark is often valid UTF-8, and UTF-32 is often valid UTF-16. Both then have a NUL
 * beside each ASCII character, including the first line break.
 */
export function hasNulInFirstLine(text: string): boolean {
  return /^[^\n\0]*\n?\0/.test(text);
}

/** Throws `InvalidTextError`. With `mayBeCut`, an incomplete last character is dropped instead. */
export async function* decodeChunks(
  chunks: Chunks,
  { named, mayBeCut = false }: { readonly named?: string | undefined; mayBeCut?: boolean } = {},
): AsyncGenerator<string, void> {
  let decoder: StrictDecoder | undefined;
  for await (const chunk of withWholeMark(chunks)) {
    decoder ??= new StrictDecoder(encodingOf(chunk, named));
    yield decoder.decode(chunk);
  }
  if (!mayBeCut) decoder?.end();
}

/**
 * Converts the input to UTF-8, and throws `InvalidTextError` for invalid UTF-16. UTF-8 is passed on
 * unchecked, for a caller that validates each line and continues after an invalid one.
 */
export async function* utf8Chunks(chunks: Chunks): AsyncGenerator<Buffer, void> {
  let isFirst = true;
  let decoder: StrictDecoder | undefined;
  for await (const chunk of withWholeMark(chunks)) {
    const found = isFirst ? markOf(chunk) : undefined;
    isFirst = false;
    if (found !== undefined && found.encoding !== 'utf-8')
      decoder = new StrictDecoder(found.encoding);
    if (decoder !== undefined) yield Buffer.from(decoder.decode(chunk));
    else
      yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).subarray(found?.mark.length);
  }
  decoder?.end();
}

function markOf(head: Uint8Array) {
  return MARKS.find(({ mark }) => mark.every((byte, at) => head[at] === byte));
}

function encodingOf(head: Uint8Array, named = 'utf-8'): string {
  return markOf(head)?.encoding ?? named;
}

/** Joins the first chunks only while they may be part of a mark, so that a typed line never waits. */
async function* withWholeMark(chunks: Chunks): AsyncGenerator<Uint8Array, void> {
  let head: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    const bytes: Uint8Array = head === undefined ? chunk : Buffer.concat([head, chunk]);
    head = head !== undefined && isPartOfMark(bytes) ? bytes : undefined;
    if (head === undefined) yield bytes;
  }
  if (head !== undefined) yield head;
}

function isPartOfMark(head: Uint8Array): boolean {
  return MARKS.some(({ mark }) => {
    return head.length < mark.length && head.every((byte, at) => byte === mark[at]);
  });
}

/** A `TextDecoder` for a stream, whose error names the line. */
class StrictDecoder {
  readonly #encoding: string;
  readonly #decoder: InstanceType<typeof TextDecoder>;
  #line = 1;

  constructor(encoding: string) {
    this.#encoding = encoding;
    this.#decoder = new TextDecoder(encoding, { fatal: true });
  }

  decode(chunk: Uint8Array, stream = true): string {
    try {
      const text = this.#decoder.decode(chunk, { stream });
      this.#line += countLines(text);
      return text;
    } catch {
      // The first bytes may complete a character of the previous chunk.
      const lenient = new TextDecoder(this.#encoding).decode(chunk);
      const invalidAt = lenient.indexOf('\ufffd', this.#line > 1 ? 3 : 0);
      const line = this.#line + countLines(lenient.slice(0, Math.max(0, invalidAt)));
      throw new InvalidTextError(line, this.#encoding);
    }
  }

  end(): void {
    this.decode(new Uint8Array(), false);
  }
}

function countLines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}
