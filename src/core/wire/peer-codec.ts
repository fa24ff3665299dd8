/**
 * Messages between nodes as frames. Decoding is total (N10).
 *
 *     message: from | kind | to | configuration id | the fields of the kind
 *     ballot:  configuration id | n | priority | pid
 *     entries: count, then per entry: entry kind (0 normal) | length | bytes
 *
 * `from` comes first so that the link can compare it with the handshake without decoding (N6).
 * Entries are opaque here, and the last field of every message that has them. An AcceptDecide of a
 * thousand entries is one allocation and one pass.
 *
 * Decoded entries are views, not copies, of one buffer per message. What they keep alive: the log's tail
 * holds entries for minutes, and a view of a shared 64 KiB chunk would hold all of it. So a body
 * that is less than half of its buffer is copied first, once: whatever stays in memory is at most
 * twice the bytes of the message it came with, and entries of one message live and go together.
 */

import { MAX_PEER_FRAME_BYTES, MAX_RECORD_BYTES } from '../limits.js';
import type { Ballot, Pid } from '../omnipaxos/model/ballot.js';
import type { LogSlice, Message, MessageBody } from '../omnipaxos/model/messages.js';
import type { ByteReader } from '../codec/byte-reader.js';
import type { ByteWriter } from '../codec/byte-writer.js';
import { crc32 } from '../codec/checksum.js';
import { DecodeFailure } from '../codec/decode-failure.js';
import { decodeAll, type Decoded } from '../codec/decoded.js';
import {
  bool,
  oneOf,
  optional,
  pid,
  record,
  uint,
  type Field,
  type Fields,
} from '../codec/fields.js';
import { beginFrame, endFrame, FRAME_KIND, type CheckedTail } from './frame.js';

type Body = MessageBody<Uint8Array>;
type Kind = Body['kind'];

/** Numbers are never used twice. An unknown one is a typed error, not a guess (D4, N10). */
const kind = oneOf<Kind>(
  {
    prepare: 1,
    promise: 2,
    prepareRequest: 3,
    acceptSync: 4,
    acceptDecide: 5,
    decide: 6,
    accepted: 7,
    notAccepted: 8,
    proposalForward: 9,
    decidedRequest: 10,
    decidedEntries: 11,
    readRequest: 12,
    readConfirmation: 13,
    heartbeatRequest: 14,
    heartbeatReply: 15,
    handOver: 16,
    snapshotOffer: 17,
  },
  'message kind',
);

/** Room for stop signs: today there is only the normal entry of the owner. */
const NORMAL_ENTRY = 0;

const ballot: Field<Ballot> = {
  write: (writer, { configurationId, n, priority, pid: owner }) => {
    writer.uint(configurationId);
    writer.uint(n);
    writer.uint(priority);
    writer.uint(owner);
  },
  read: (reader) => ({
    configurationId: reader.uint(),
    n: reader.uint(),
    priority: reader.uint(),
    pid: pid.read(reader),
  }),
};

const slice: Fields<LogSlice<Uint8Array>> = {
  firstIdx: uint,
  // `encodePeerMessage` writes them, behind all other fields.
  entries: { write: () => undefined, read: readEntries },
};

const FIELDS: { readonly [K in Kind]: Fields<Omit<Extract<Body, { kind: K }>, 'kind'>> } = {
  prepare: { ballot, acceptedRound: ballot, decidedIdx: uint, acceptedIdx: uint },
  promise: {
    ballot,
    acceptedRound: ballot,
    decidedIdx: uint,
    acceptedIdx: uint,
    suffix: record(slice),
  },
  prepareRequest: { ballot },
  acceptSync: { ballot, decidedIdx: uint, ...slice },
  acceptDecide: { ballot, decidedIdx: uint, ...slice },
  decide: { ballot, decidedIdx: uint },
  accepted: { ballot, acceptedIdx: uint },
  notAccepted: { promise: ballot },
  proposalForward: { entries: slice.entries },
  decidedRequest: { fromIdx: uint },
  decidedEntries: { decidedIdx: uint, decidedRound: ballot, ...slice },
  readRequest: { ballot, readRound: uint },
  readConfirmation: { ballot, readRound: uint },
  heartbeatRequest: {
    heartbeatRound: uint,
    decidedIdx: uint,
    progress: optional(record({ ballot, acceptedIdx: uint, decidedIdx: uint })),
  },
  heartbeatReply: {
    heartbeatRound: uint,
    ballot,
    followed: ballot,
    isHappy: bool,
    accepted: optional(record({ ballot, acceptedIdx: uint })),
  },
  handOver: { ballot, acceptedIdx: uint },
  snapshotOffer: {
    snapshot: record({
      snapshotIdx: uint,
      layout: uint,
      digest: uint,
      chunkCount: uint,
      sizeBytes: uint,
    }),
    isAnswer: bool,
    decidedIdx: uint,
    decidedRound: ballot,
  },
};

const BODIES = Object.fromEntries(
  Object.entries(FIELDS).map(([name, fields]) => {
    // The envelope has it.
    const ofEnvelope = { write: () => undefined, read: () => name };
    return [name, record({ kind: ofEnvelope, ...fields } as Fields<Body>)];
  }),
) as Readonly<Record<Kind, Field<Body>>>;

/**
 * Room for the envelope and all fields but entries. Rarely too small, and then the buffer grows.
 */
const FIELDS_BYTES = 96;
/** Entry kind and a length of up to 2 MiB. */
const ENTRY_OVERHEAD_BYTES = 4;
/** An entry takes at least a kind and a length. */
const MIN_ENTRY_BYTES = 2;
/** Below this size, one checksum over everything is quicker than joining two. */
const MIN_TAIL_BYTES = 1_024;

/**
 * The entries that were written last. Followers in step are sent the same array: its bytes are copied
 * for the next one, not written again, and their checksum is made once. For the messages of one turn.
 */
export class WrittenEntries {
  #entries: readonly Uint8Array[] | undefined;
  #bytes: Uint8Array = new Uint8Array(0);
  #crc = 0;

  write(writer: ByteWriter, entries: readonly Uint8Array[]): void {
    if (this.#entries === entries) {
      writer.fixedBytes(this.#bytes);
      return;
    }
    const from = writer.sizeBytes;
    writer.uint(entries.length);
    for (const entry of entries) {
      writer.u8(NORMAL_ENTRY);
      writer.bytes(entry);
    }
    if (entries.length === 0) return;
    this.#entries = entries;
    this.#bytes = writer.view(from);
    if (this.#bytes.length >= MIN_TAIL_BYTES) this.#crc = crc32(this.#bytes);
  }

  /** The size of these entries, but at most this much. */
  sizeOf(entries: readonly Uint8Array[]): number {
    if (this.#entries === entries) return this.#bytes.length;
    let sizeBytes = 0;
    for (const entry of entries) sizeBytes += entry.length + ENTRY_OVERHEAD_BYTES;
    return sizeBytes;
  }

  /** Of the body that these entries were written to the end of. */
  tailOf(entries: readonly Uint8Array[]): CheckedTail | undefined {
    const sizeBytes = this.#bytes.length;
    if (this.#entries !== entries || sizeBytes < MIN_TAIL_BYTES) return undefined;
    return { sizeBytes, crc: this.#crc };
  }
}

/** The whole frame. */
export function encodePeerMessage(
  message: Message<Uint8Array>,
  written = new WrittenEntries(),
): Uint8Array {
  const { body } = message;
  const entries = entriesOf(body);
  const writer = beginFrame(FIELDS_BYTES + (entries === undefined ? 0 : written.sizeOf(entries)));
  writer.uint(message.from);
  kind.write(writer, body.kind);
  writer.uint(message.to);
  writer.uint(message.configurationId);
  BODIES[body.kind].write(writer, body);
  if (entries !== undefined) written.write(writer, entries);
  const tail = entries && written.tailOf(entries);
  return endFrame(writer, FRAME_KIND.peerMessage, MAX_PEER_FRAME_BYTES, tail);
}

function entriesOf(body: Body): readonly Uint8Array[] | undefined {
  if (body.kind === 'promise') return body.suffix.entries;
  return 'entries' in body ? body.entries : undefined;
}

export function decodePeerMessage(bytes: Uint8Array): Decoded<Message<Uint8Array>> {
  return decodeAll(bytes, (reader) => {
    const from = pid.read(reader);
    const name = kind.read(reader);
    const to = pid.read(reader);
    const configurationId = reader.uint();
    return { configurationId, from, to, body: BODIES[name].read(reader) };
  });
}

/** The node that claims to have sent this body (N6); undefined if not even that can be read. */
export function peekPeerSender(body: Uint8Array): Pid | undefined {
  // Ten bytes hold any number. Without the cut, the rest of the body would count as trailing bytes.
  const from = decodeAll(body.subarray(0, 10), (reader) => {
    const sender = pid.read(reader);
    reader.skip(reader.remainingBytes);
    return sender;
  });
  return from.ok ? from.value : undefined;
}

function readEntries(reader: ByteReader): readonly Uint8Array[] {
  const count = reader.uint();
  // Before the array is allocated: the bytes left must be enough for this many entries.
  if (count * MIN_ENTRY_BYTES > reader.remainingBytes) {
    throw new DecodeFailure(`${count} entries announced, ${reader.remainingBytes} bytes left`);
  }
  if (count === 0) return [];
  const { source } = reader;
  const isMostlyOurs = source.buffer.byteLength <= 2 * source.byteLength;
  const owned = isMostlyOurs ? source : Uint8Array.prototype.slice.call(source);
  const buffer = owned.buffer;
  const base = owned.byteOffset;
  const entries: Uint8Array[] = new Array<Uint8Array>(count);
  for (let i = 0; i < count; i++) {
    const entryKind = reader.u8();
    if (entryKind !== NORMAL_ENTRY) {
      throw new DecodeFailure(`entry kind ${entryKind} is not known`);
    }
    const length = reader.uintUpTo(MAX_RECORD_BYTES, 'entry length');
    const offset = reader.offset;
    reader.skip(length);
    entries[i] = new Uint8Array(buffer, base + offset, length);
  }
  return entries;
}
