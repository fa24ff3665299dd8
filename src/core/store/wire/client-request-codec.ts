/**
 * Encodes and decodes frames of client requests. A frame holds one or more requests in a row.
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     request: id | deadline in ms | (8, if it may be relayed) | code | fields
 *
 * requests.ts defines the code and the fields of each kind. The bytes of a command are canonical
 * and go into the log unchanged, unless the node binds the command's nonce to the client's
 * certificate and encodes it again.
 */

import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import { DecodeFailure, notKnown } from '../../base/codec/decode-failure.ts';
import {
  decodeAll,
  decodeEach,
  type Decoded,
  type ProtocolError,
} from '../../base/codec/decoded.ts';
import {
  isSlabSized,
  SLAB_VIEWS,
  SlabCopies,
  withLargeViews,
} from '../../base/codec/slab-copies.ts';
import { OmnikvError } from '../../base/errors.ts';
import { MAX_CLIENT_FRAME_BYTES, MAX_REDIS_FRAME_BYTES } from '../../base/limits.ts';
import type { ClientRequest, ClientRequestBody } from './client-messages.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';
import { FrameBatch, MAX_ITEMS_PER_FRAME } from './frame-batch.ts';
import {
  isHandledBy,
  isRedisRequest,
  REQUESTS,
  type RequestFor,
  type RequestSpec,
} from './requests.ts';

/** Precedes the code if the node may relay the request to the leader (X7). */
const RELAYABLE = 8;
const TYPICAL_REQUEST_BYTES = 112;

const SPECS_BY_CODE: (RequestSpec<ClientRequestBody> | undefined)[] = [];
for (const spec of Object.values(REQUESTS)) SPECS_BY_CODE[spec.code] = spec;

/**
 * Copies of commands and values that arrive together share a buffer, as they are also released
 * at about the same time.
 */
const copies = new SlabCopies();
const largeViews = withLargeViews(copies);

/** A request as decoded by a server. */
export interface ReceivedRequest<
  Body extends ClientRequestBody = ClientRequestBody,
> extends ClientRequest {
  readonly body: Body;
  /**
   * The encoded command of an `execute` request, identical to the output of `encodeCommand`. The
   * caller may keep these bytes. Undefined for other kinds, for a batch of
   * Redis commands, and for a request that did not arrive in a frame.
   */
  readonly commandBytes: Uint8Array | undefined;
}

/** A request that the replica serves. The client service answers all others, such as `ping`. */
export type ReplicaRequest = ReceivedRequest<RequestFor<'proposer' | 'reader' | 'longPolls'>>;

export function isReplicaRequest(request: ReceivedRequest): request is ReplicaRequest {
  return request.body.kind === 'execute' || !isHandledBy(request.body, 'clientService');
}

/** Encodes one request as a frame of its own. Throws the same errors as `clientRequestBatch`. */
export function encodeClientRequest(request: ClientRequest): Uint8Array {
  const writer = beginFrame(TYPICAL_REQUEST_BYTES);
  writeRequest(writer, request);
  return endFrame(writer, FRAME_KIND.clientRequest, MAX_REDIS_FRAME_BYTES);
}

/**
 * Creates a batch whose `add()` throws the errors of `encodeCommand`, and `OMNIKV_VALUE_TOO_LARGE`
 * if a request does not fit in a frame (N5).
 */
export function clientRequestBatch(): FrameBatch<ClientRequest> {
  return new FrameBatch({
    frameKind: FRAME_KIND.clientRequest,
    maxBodyBytes: MAX_REDIS_FRAME_BYTES,
    write: (writer, request) => writeRequest(writer, request),
  });
}

export function decodeClientRequest(body: Uint8Array): Decoded<ReceivedRequest> {
  return decodeAll(body, readRequest);
}

/**
 * Decodes the requests of one frame and passes them to `take` in order. They may refer to `body`,
 * which must not change afterwards.
 */
export function decodeClientRequests(
  body: Uint8Array,
  take: (request: ReceivedRequest) => void,
): ProtocolError | undefined {
  const bytesAs = isSlabSized(body) ? SLAB_VIEWS : largeViews;
  return decodeEach(body, { read: readRequest, maxItems: MAX_ITEMS_PER_FRAME, bytesAs }, take);
}

/** A relaying node passes a slightly larger `maxBytes`, because its own id may be longer (X7). */
export function writeRequest(
  writer: ByteWriter,
  request: ClientRequest,
  maxBytes = MAX_CLIENT_FRAME_BYTES,
): void {
  const from = writer.sizeBytes;
  writer.uint(request.id);
  writer.uint(Math.min(Math.max(0, Math.ceil(request.deadlineMs)), Number.MAX_SAFE_INTEGER));
  if (request.isRelayable === true) writer.u8(RELAYABLE);
  const spec: RequestSpec<ClientRequestBody> = REQUESTS[request.body.kind];
  writer.u8(spec.code);
  spec.write(writer, request.body);
  const sizeBytes = writer.sizeBytes - from;
  // A batch of Redis commands has a higher limit, which its codec has checked.
  if (sizeBytes <= maxBytes || isRedisRequest(request.body)) return;
  // Individually valid fields can still exceed the limit, as with two values or many keys.
  throw new OmnikvError(
    'OMNIKV_VALUE_TOO_LARGE',
    `The request has ${sizeBytes} bytes; ${MAX_CLIENT_FRAME_BYTES} are allowed.`,
  );
}

export function readRequest(reader: ByteReader): ReceivedRequest {
  const id = reader.uint();
  const deadlineMs = reader.uint();
  const first = reader.u8();
  const isRelayable = first === RELAYABLE;
  const code = isRelayable ? reader.u8() : first;
  const spec = SPECS_BY_CODE[code];
  if (spec === undefined) throw notKnown(`request kind ${code}`);
  const from = reader.offset;
  const body = spec.read(reader);
  const isEntry = body.kind === 'execute' && !isRedisRequest(body);
  if (isEntry && reader.offset - from > MAX_CLIENT_FRAME_BYTES) {
    throw new DecodeFailure('a command that is too large');
  }
  const keeper = typeof reader.bytesAs === 'string' ? copies : reader.bytesAs;
  const commandBytes = isEntry ? keeper.copy(reader.source, from, reader.offset) : undefined;
  return { id, deadlineMs, body, isRelayable, commandBytes };
}
