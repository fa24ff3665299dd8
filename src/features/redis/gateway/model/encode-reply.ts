import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ReplyWriter } from '../../engine/model/reply-writer.ts';
import { errorReply, type ProtocolVersion, type Reply } from '../../engine/model/reply.ts';

export const OK_BYTES = '+OK\r\n';

export function encodeReply(reply: Reply, protocol: ProtocolVersion): ByteString {
  let bytes = '';
  const writer = new ReplyWriter((piece) => (bytes += piece));
  writer.protocol = protocol;
  writer.write(reply);
  writer.flush();
  return bytes;
}

/** The RESP bytes of one reply. A long one stays in the pieces in which it has left the leader. */
export type ReplyBytes = ByteString | readonly Uint8Array[];

/** This much of a reply shows whether it is an error, and which one. */
const START_BYTES = 64;

export function startOf(reply: ReplyBytes): ByteString {
  if (typeof reply === 'string') return reply;
  // The first part of an answer may end before the reply begins.
  return reply
    .slice(0, 2)
    .map((piece) => readByteString(piece.subarray(0, START_BYTES)))
    .join('');
}

export function isError(reply: ByteString): boolean {
  return reply.startsWith('-');
}

/** `text` begins with the error's code. Errors are the same in both protocols. */
export function encodeError(text: ByteString): ByteString {
  return `-${errorReply(text).text}\r\n`;
}
