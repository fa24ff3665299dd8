/**
 * Converts text input to UTF-8 without a byte-order mark. Input that begins with a UTF-16 mark is
 * transcoded; any other input is passed on without validation.
 *
 * Only bytes that may be part of a mark are buffered, so a typed line is passed on immediately.
 */

import { TextDecoder } from 'node:util';
import { encodingOf } from '../../core/io/config/file-text.js';
import { OmnikvError } from '../../core/base/errors.js';

const UTF8_MARK = Buffer.from([0xef, 0xbb, 0xbf]);

export async function* utf8Of(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void> {
  let head: Buffer | undefined = Buffer.alloc(0);
  let decoder: TextDecoder | undefined;
  for await (const chunk of stream) {
    let bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    if (head !== undefined) {
      head = Buffer.concat([head, bytes]);
      if (mayBecomeMark(head)) continue;
      const encoding = encodingOf(head);
      if (encoding !== 'utf-8') decoder = new TextDecoder(encoding, { fatal: true });
      bytes = head.indexOf(UTF8_MARK) === 0 ? head.subarray(UTF8_MARK.length) : head;
      head = undefined;
    }
    yield decoder === undefined ? bytes : fromUtf16(decoder, bytes, true);
  }
  if (head !== undefined && !head.equals(UTF8_MARK)) yield head;
  if (decoder !== undefined) yield fromUtf16(decoder, Buffer.alloc(0), false);
}

function mayBecomeMark(head: Buffer): boolean {
  const isUtf8 = head.length < 3 && UTF8_MARK.subarray(0, head.length).equals(head);
  return isUtf8 || (head.length === 1 && head[0]! >= 0xfe);
}

function fromUtf16(decoder: TextDecoder, bytes: Buffer, isStreaming: boolean): Buffer {
  try {
    return Buffer.from(decoder.decode(bytes, { stream: isStreaming }));
  } catch (cause) {
    throw new OmnikvError(
      'OMNIKV_USAGE',
      'the input is marked as UTF-16, but is not valid UTF-16',
      {
        suggestions: ['save it as UTF-8, then try again'],
        cause,
      },
    );
  }
}
