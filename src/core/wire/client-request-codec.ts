/**
 * Requests of a client as frames, and their limits. A frame holds one or more requests in a row.
 *
 *     request: id | deadline in ms | (8, if it may be relayed) | kind | …
 *     kind:    1 execute, command | 2 get, consistency, key | 3 scan, consistency, range
 *              4 status | 5 ping | 6 hand over, to (0: anybody) | 7 reload faults | 9 snapshot
 *              13 reconfigure, configuration that ends, members, (read quorum, write quorum)?
 *              14 digest, index
 *     range:   prefix | from? | to? | limit | isReverse | isKeysOnly
 *
 * The command comes last in its request, so that its bytes, which are canonical, can go to the log as they are:
 * an entry is encoded once, by the client. A client may not configure the cluster (C3).
 */

import { assert } from '../assert.js';
import { OmnikvError } from '../errors.js';
import { MAX_CLIENT_FRAME_BYTES, MAX_KEY_BYTES, MAX_PID, MAX_SCAN_LIMIT } from '../limits.js';
import type { ByteReader } from '../codec/byte-reader.js';
import type { ByteWriter } from '../codec/byte-writer.js';
import type {
  ClientRequest,
  ClientRequestBody,
  Consistency,
  Reconfiguration,
  ScanRange,
} from './client-messages.js';
import { members, readCommand, writeCommand } from '../kv/operations/command-codec.js';
import { DecodeFailure } from '../codec/decode-failure.js';
import type { Decoded } from '../codec/decoded.js';
import { decodeAll, decodeEach, type ProtocolError } from '../codec/decoded.js';
import { bool, oneOf, optional, record, uint, type Field } from '../codec/fields.js';
import { beginFrame, endFrame, FRAME_KIND } from './frame.js';
import { FrameBatch, MAX_ITEMS_PER_FRAME } from './frame-batch.js';
import { SlabCopies } from '../codec/slab-copies.js';
import type { FlexibleQuorum } from '../membership.js';
import { utf8ByteLength } from '../text.js';
import { readKey, writeKey } from '../kv/model/value-codec.js';

const REQUEST_KIND = {
  execute: 1,
  get: 2,
  scan: 3,
  status: 4,
  ping: 5,
  handOver: 6,
  reloadFaults: 7,
  // 8 is RELAYABLE.
  snapshot: 9,
  reconfigure: 13,
  digest: 14,
} as const satisfies Record<ClientRequestBody['kind'], number>;

/** Comes before the kind if the request may be relayed (X7). */
const RELAYABLE = 8;

const consistency = oneOf<Consistency>({ linearizable: 1, local: 2 }, 'consistency');

/**
 * A bound may be a little longer than a key: the one after the longest key is that key and a zero
 * byte.
 */
const MAX_BOUND_BYTES = MAX_KEY_BYTES + 4;
const TYPICAL_REQUEST_BYTES = 112;

/** It may be empty, and longer than a key by a character. */
function bound(what: string): Field<string> {
  return {
    write: (writer, text) => {
      const sizeBytes = text.length > MAX_BOUND_BYTES ? text.length : utf8ByteLength(text);
      if (sizeBytes < 0 || sizeBytes > MAX_BOUND_BYTES) {
        throw new OmnikvError(
          'OMNIKV_INVALID_KEY',
          'A bound of a scan is well-formed text of at most the length of a key.',
        );
      }
      writer.text(text);
    },
    read: (reader) => reader.text(MAX_BOUND_BYTES, what),
  };
}

const limit: Field<number> = {
  write: (writer, count) => {
    assert(count <= MAX_SCAN_LIMIT, `a scan of ${count}, ${MAX_SCAN_LIMIT} allowed`);
    writer.uint(count);
  },
  read: (reader) => reader.uintUpTo(MAX_SCAN_LIMIT, 'scan limit'),
};

const range = record<ScanRange>({
  prefix: bound('prefix'),
  from: optional(bound('bound')),
  to: optional(bound('bound')),
  limit,
  isReverse: bool,
  isKeysOnly: bool,
});

const reconfiguration = record<Reconfiguration>({
  ends: uint,
  members,
  flexibleQuorum: optional(record<FlexibleQuorum>({ readQuorumSize: uint, writeQuorumSize: uint })),
});

/**
 * Copies of commands that arrive together share a buffer, as they are also released at about the
 * same time.
 */
const copies = new SlabCopies();

/** A request as a server got it. */
export interface ReceivedRequest extends ClientRequest {
  /** For `execute` only: the same bytes as from `encodeCommand`. A copy that may be kept. */
  readonly commandBytes: Uint8Array | undefined;
}

/** One request as a frame of its own. Throws what the batch throws. */
export function encodeClientRequest(request: ClientRequest): Uint8Array {
  const writer = beginFrame(TYPICAL_REQUEST_BYTES);
  writeRequest(writer, request);
  return endFrame(writer, FRAME_KIND.clientRequest, MAX_CLIENT_FRAME_BYTES);
}

/** `add` throws the errors of `encodeCommand`, and `OMNIKV_VALUE_TOO_LARGE` (N5). */
export function clientRequestBatch(): FrameBatch<ClientRequest> {
  return new FrameBatch({
    frameKind: FRAME_KIND.clientRequest,
    maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
    write: (writer, request) => writeRequest(writer, request),
  });
}

export function decodeClientRequest(body: Uint8Array): Decoded<ReceivedRequest> {
  return decodeAll(body, readRequest);
}

/** The requests of one frame, in order. */
export function decodeClientRequests(
  body: Uint8Array,
  take: (request: ReceivedRequest) => void,
): ProtocolError | undefined {
  return decodeEach(body, { read: readRequest, maxItems: MAX_ITEMS_PER_FRAME }, take);
}

/** `maxBytes` is a little larger for a relayed request, which has another id in front (X7). */
export function writeRequest(
  writer: ByteWriter,
  request: ClientRequest,
  maxBytes = MAX_CLIENT_FRAME_BYTES,
): void {
  const from = writer.sizeBytes;
  writer.uint(request.id);
  writer.uint(Math.min(Math.max(0, Math.ceil(request.deadlineMs)), Number.MAX_SAFE_INTEGER));
  if (request.isRelayable === true) writer.u8(RELAYABLE);
  writeBody(writer, request.body);
  const sizeBytes = writer.sizeBytes - from;
  if (sizeBytes <= maxBytes) return;
  // An operation may carry two values, or many keys.
  throw new OmnikvError(
    'OMNIKV_VALUE_TOO_LARGE',
    `The request has ${sizeBytes} bytes; ${MAX_CLIENT_FRAME_BYTES} are allowed.`,
  );
}

function writeBody(writer: ByteWriter, body: ClientRequestBody): void {
  writer.u8(REQUEST_KIND[body.kind]);
  switch (body.kind) {
    case 'execute':
      writeCommand(writer, body.command);
      return;
    case 'get':
      consistency.write(writer, body.consistency);
      writeKey(writer, body.key);
      return;
    case 'scan':
      consistency.write(writer, body.consistency);
      range.write(writer, body.range);
      return;
    case 'handOver':
      writer.uint(body.to);
      return;
    case 'digest':
      writer.uint(body.atIdx);
      return;
    case 'reconfigure':
      reconfiguration.write(writer, body);
      return;
    case 'status':
    case 'ping':
    case 'reloadFaults':
    case 'snapshot':
      return;
  }
}

export function readRequest(reader: ByteReader): ReceivedRequest {
  const id = reader.uint();
  const deadlineMs = reader.uint();
  const first = reader.u8();
  const isRelayable = first === RELAYABLE;
  const kind = isRelayable ? reader.u8() : first;
  if (kind === REQUEST_KIND.execute) {
    const from = reader.offset;
    const command = readCommand(reader);
    if (command.kind === 'configure' || command.kind === 'stopSign') {
      throw new DecodeFailure(`a client may not ask for ${command.kind}`);
    }
    // Copied, because in the log's tail a view of one put would keep its whole chunk alive.
    const commandBytes = copies.copy(reader.source, from, reader.offset);
    return { id, deadlineMs, body: { kind: 'execute', command }, isRelayable, commandBytes };
  }
  const body = readOtherBody(reader, kind);
  return { id, deadlineMs, body, isRelayable, commandBytes: undefined };
}

function readOtherBody(reader: ByteReader, kind: number): ClientRequestBody {
  switch (kind) {
    case REQUEST_KIND.get:
      return { kind: 'get', consistency: consistency.read(reader), key: readKey(reader) };
    case REQUEST_KIND.scan:
      return { kind: 'scan', consistency: consistency.read(reader), range: range.read(reader) };
    case REQUEST_KIND.status:
      return { kind: 'status' };
    case REQUEST_KIND.handOver:
      return { kind: 'handOver', to: reader.uintUpTo(MAX_PID, 'pid') };
    case REQUEST_KIND.ping:
      return { kind: 'ping' };
    case REQUEST_KIND.reloadFaults:
      return { kind: 'reloadFaults' };
    case REQUEST_KIND.snapshot:
      return { kind: 'snapshot' };
    case REQUEST_KIND.digest:
      return { kind: 'digest', atIdx: reader.uint() };
    case REQUEST_KIND.reconfigure:
      return { kind: 'reconfigure', ...reconfiguration.read(reader) };
    default:
      throw new DecodeFailure(`request kind ${kind} is not known`);
  }
}
