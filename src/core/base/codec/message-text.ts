/**
 * Encodes human-readable messages inside a frame. A long message is truncated rather than rejected,
 * because a partial explanation is better than none. Keys and values must be exact and never use
 * this encoding (R5).
 */

import type { ByteWriter } from './byte-writer.ts';

export const MAX_MESSAGE_BYTES = 2_048;
/** A UTF-16 code unit takes at most three bytes in UTF-8. */
const MAX_MESSAGE_UNITS = Math.floor(MAX_MESSAGE_BYTES / 3);

export function writeMessage(writer: ByteWriter, message: string): void {
  const text = message.length > MAX_MESSAGE_UNITS ? message.slice(0, MAX_MESSAGE_UNITS) : message;
  // Truncation may have split a surrogate pair, or the message may contain a lone surrogate.
  writer.text(text.replace(/\p{Surrogate}/gu, '\ufffd'));
}
