/**
 * The frames of a connection that a pre-shared key authenticates. The service defines the payloads.
 *
 *     request: the payload
 *     reply:   0 | length | payload
 *              1 | error id | message | number of suggestions | suggestions
 */

import type { ByteReader } from '../../../core/base/codec/byte-reader.ts';
import { notKnown } from '../../../core/base/codec/decode-failure.ts';
import { decodeAll, type Decoded } from '../../../core/base/codec/decoded.ts';
import { MAX_MESSAGE_BYTES, writeMessage } from '../../../core/base/codec/message-text.ts';
import { isErrorId, OmnikvError } from '../../../core/base/errors.ts';
import { MAX_PSK_FRAME_BYTES } from '../../../core/base/limits.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../../core/log/wire/frame.ts';

const REPLY = { payload: 0, error: 1 } as const;
const MAX_SUGGESTIONS = 8;

export function encodePskRequest(payload: Uint8Array): Uint8Array {
  const writer = beginFrame(payload.length);
  writer.fixedBytes(payload);
  return endFrame(writer, FRAME_KIND.pskRequest, MAX_PSK_FRAME_BYTES);
}

export function encodePskReply(reply: Uint8Array | OmnikvError): Uint8Array {
  const writer = beginFrame(MAX_MESSAGE_BYTES);
  if (reply instanceof OmnikvError) {
    const suggestions = reply.suggestions.slice(0, MAX_SUGGESTIONS);
    writer.u8(REPLY.error);
    writeMessage(writer, reply.code);
    writeMessage(writer, reply.message);
    writer.uint(suggestions.length);
    for (const suggestion of suggestions) writeMessage(writer, suggestion);
  } else {
    writer.u8(REPLY.payload);
    writer.uint(reply.length);
    writer.fixedBytes(reply);
  }
  return endFrame(writer, FRAME_KIND.pskReply, MAX_PSK_FRAME_BYTES);
}

export function decodePskReply(body: Uint8Array): Decoded<Uint8Array | OmnikvError> {
  return decodeAll(body, (reader) => {
    const kind = reader.u8();
    if (kind === REPLY.error) return readError(reader);
    if (kind !== REPLY.payload) throw notKnown(`reply ${kind}`);
    return reader.fixedBytes(reader.uintUpTo(MAX_PSK_FRAME_BYTES, 'payload'));
  });
}

function readError(reader: ByteReader): OmnikvError {
  const text = (): string => reader.text(MAX_MESSAGE_BYTES, 'message');
  const code = text();
  const message = text();
  const suggestions = Array.from({ length: reader.uintUpTo(MAX_SUGGESTIONS, 'suggestions') }, text);
  // A newer node may report an error that this version does not know.
  return new OmnikvError(isErrorId(code) ? code : 'OMNIKV_PROTOCOL', message, { suggestions });
}
