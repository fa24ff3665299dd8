/**
 * The entry point of the wire module, which converts between values and bytes.
 *
 * Encoders return whole frames (or, for a command, the bytes of a log entry) and reject values that
 * exceed a limit, except that scan results and error messages are shortened. Decoders accept any
 * bytes as a frame body and return a value or a typed error; they never throw (N10).
 */

export type { ByteReader } from '../../base/codec/byte-reader.ts';
export { ByteWriter } from '../../base/codec/byte-writer.ts';
export { crc32OfRange } from '../../base/codec/checksum.ts';
export type {
  ClientRequest,
  ClientRequestBody,
  ScanRange,
  ServerReply,
  ServerReplyBody,
} from './client-messages.ts';
export type { ReceivedRequest } from './client-request-codec.ts';
export {
  clientRequestBatch,
  decodeClientRequest,
  decodeClientRequests,
  encodeClientRequest,
} from './client-request-codec.ts';
export { commandStopSigns, decodeCommand, encodeCommand } from '../kv/operations/command-codec.ts';
export type { Decoded } from '../../base/codec/decoded.ts';
export { decodeAll } from '../../base/codec/decoded.ts';
export { MAX_ITEMS_PER_FRAME } from './frame-batch.ts';
export type {
  Acceptance,
  Hello,
  HelloReply,
  Rejection,
  RejectionReason,
} from './handshake-codec.ts';
export {
  decodeHello,
  decodeHelloReply,
  encodeHello,
  encodeHelloReply,
  PROTOCOL_VERSIONS,
} from './handshake-codec.ts';
export type { LinkFault } from './link-fault.ts';
export type { RecoveredStatus } from './node-status.ts';
export type {
  ReceivedRelay,
  ReceivedSideMessage,
  RelayFrameKind,
  RelayMessage,
  SideMessage,
} from './relay-codec.ts';
export { decodeRelay, encodeRelay, isRelayFrameKind } from './relay-codec.ts';
export {
  decodeServerReplies,
  decodeServerReply,
  encodeServerReply,
  serverReplyBatch,
} from './server-reply-codec.ts';
