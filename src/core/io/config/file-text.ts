/**
 * Decodes a text file saved by any editor. A byte-order mark selects the encoding, which is
 * otherwise UTF-8. Lines may end in LF or CRLF.
 */

export type FileEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** Detects the encoding from the byte-order mark in the first two bytes. */
export function encodingOf(bytes: Uint8Array): FileEncoding {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'utf-16be';
  return 'utf-8';
}

/**
 * Returns the text with LF line endings and without a byte-order mark, or undefined if the bytes
 * are not valid in the detected encoding.
 */
export function textOfFile(bytes: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
    // UTF-16 without a byte-order mark decodes as UTF-8 that contains NUL characters.
    return text.includes('\0') ? undefined : text.replaceAll('\r\n', '\n');
  } catch {
    return undefined;
  }
}
