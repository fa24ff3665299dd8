import type { ByteString } from '../../../base/codec/byte-string.js';
import { ReplyWriter } from '../../../logic/redis-commands/model/reply-writer.js';
import {
  errorReply,
  type ProtocolVersion,
  type Reply,
} from '../../../logic/redis-commands/model/reply.js';

export const OK_BYTES = '+OK\r\n';

export function encodeReply(reply: Reply, protocol: ProtocolVersion): ByteString {
  let bytes = '';
  const writer = new ReplyWriter((piece) => (bytes += piece));
  writer.protocol = protocol;
  writer.write(reply);
  writer.flush();
  return bytes;
}

export function isError(reply: ByteString): boolean {
  return reply.startsWith('-');
}

/** `text` begins with the error's code. Errors are the same in both protocols. */
export function encodeError(text: ByteString): ByteString {
  return `-${errorReply(text).text}\r\n`;
}
