/**
 * Encodes and decodes the protocol messages between nodes. Any input decodes to a message or a
 * typed error (N10).
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     message: from | optionally 18 and a summary | kind | to | configuration id | the fields of the kind
 *     ballot:  configuration id | n | priority | pid
 *     entries: count, then per entry: entry kind (0 normal) | length | bytes
 *
 * `from` comes first so that the link can compare it with the handshake without decoding the rest
 * (N6). Entries are opaque here, and are always the last field of a message. Encoding an
 * AcceptDecide with a thousand entries takes one allocation and one pass.
 *
 * Decoded entries are views of one buffer per message. The in-memory tail of the log holds entries
 * for minutes, and a view of a shared 64 KiB chunk would keep the whole chunk alive. A body that is
 * less than half of its buffer is therefore copied first, so entries retain at most twice the size
 * of their message.
 */

import { MAX_PEER_FRAME_BYTES, MAX_RECORD_BYTES } from '../../base/limits.ts';
import type { Ballot, Pid } from '../omnipaxos/model/ballot.ts';
import type { LogSlice, LogSummary, Message, MessageBody } from '../omnipaxos/model/messages.ts';
import type { EntryComparison } from '../omnipaxos/model/options.ts';
import { hasEqualBytes } from '../../base/bytes.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import { crc32 } from '../../base/codec/checksum.ts';
import { DecodeFailure, notKnown } from '../../base/codec/decode-failure.ts';
import { decodeAll, type Decoded } from '../../base/codec/decoded.ts';
import {
  bool,
  list,
  oneOf,
  optional,
  pid,
  record,
  uint,
  type Field,
  type Fields,
} from '../../base/codec/fields.ts';
import { beginFrame, endFrame, FRAME_KIND, type CheckedTail } from './frame.ts';

type Body = MessageBody<Uint8Array>;
type Kind = Body['kind'];

/**
 * Codes are never reused. An unknown code is a decoding error (D4, N10). The codes from 64 on belong
 * to the library's control messages, which nodes never send.
 */
const kind = oneOf<Kind | 'summary'>(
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
    summary: 18,
  },
  'message kind',
);

/** The only entry kind. Stop signs are encoded as normal entries, and other values are reserved. */
const NORMAL_ENTRY = 0;

export const ballot: Field<Ballot> = {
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

/** The first protocol version whose messages may have a summary. */
export const SUMMARY_VERSION = 18;
const MAX_DIGESTS = 64;

/** `seesFork` is left out, because it matters only if the comparison is not exact. */
const summary = record<Omit<LogSummary, 'seesFork'>>({
  acceptedRound: ballot,
  acceptedIdx: uint,
  decidedRound: ballot,
  decidedIdx: uint,
  firstIdx: uint,
  digests: list(uint, MAX_DIGESTS),
});

/** Nodes store and send entries as the same bytes, so their checksums are exact. */
export const ENTRY_COMPARISON: EntryComparison<Uint8Array> = {
  digestOf: (entry) => crc32(entry),
  isExact: true,
  differ: (own, arrived) => !hasEqualBytes(own, arrived),
};

const slice: Fields<LogSlice<Uint8Array>> = {
  firstIdx: uint,
  // `encodePeerMessage` writes the entries itself, after all other fields.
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
    // The kind is encoded in the envelope, so this field takes no bytes.
    const ofEnvelope = { write: () => undefined, read: () => name };
    return [name, record({ kind: ofEnvelope, ...fields } as Fields<Body>)];
  }),
) as Readonly<Record<Kind, Field<Body>>>;

/** A size estimate for the envelope and all fields except entries. The buffer grows if needed. */
const FIELDS_BYTES = 96;
/** The size of an entry's kind and of a length of up to 2 MiB. */
const ENTRY_OVERHEAD_BYTES = 4;
/** An entry takes at least a kind and a length. */
const MIN_ENTRY_BYTES = 2;
/**
 * Below this size, one checksum over everything is quicker than combining the cached checksum of
 * the entries with that of the rest.
 */
const MIN_TAIL_BYTES = 1_024;

/**
 * Caches the most recently encoded entries during one event loop turn. Up-to-date followers are all
 * sent the same array, so it is encoded and checksummed once and then copied for each of them.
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

  /** Estimates the encoded size of `entries`, for allocating the frame. */
  sizeOf(entries: readonly Uint8Array[]): number {
    if (this.#entries === entries) return this.#bytes.length;
    let sizeBytes = 0;
    for (const entry of entries) sizeBytes += entry.length + ENTRY_OVERHEAD_BYTES;
    return sizeBytes;
  }

  /**
   * Returns the cached size and checksum of `entries`, if they are large enough to be worth
   * reusing.
   */
  tailOf(entries: readonly Uint8Array[]): CheckedTail | undefined {
    const sizeBytes = this.#bytes.length;
    if (this.#entries !== entries || sizeBytes < MIN_TAIL_BYTES) return undefined;
    return { sizeBytes, crc: this.#crc };
  }
}

/** Encodes a message as a complete frame. */
export function encodePeerMessage(
  message: Message<Uint8Array>,
  written = new WrittenEntries(),
): Uint8Array {
  const { body } = message;
  const entries = entriesOf(body);
  const writer = beginFrame(FIELDS_BYTES + (entries === undefined ? 0 : written.sizeOf(entries)));
  writer.uint(message.from);
  if (message.summary !== undefined) {
    kind.write(writer, 'summary');
    summary.write(writer, message.summary);
  }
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
    if (name !== 'summary') return readMessage(reader, from, name);
    const ofSender = summary.read(reader);
    const next = kind.read(reader);
    if (next === 'summary') throw new DecodeFailure('a message has two summaries');
    return { ...readMessage(reader, from, next), summary: ofSender };
  });
}

function readMessage(reader: ByteReader, from: Pid, name: Kind): Message<Uint8Array> {
  const to = pid.read(reader);
  const configurationId = reader.uint();
  return { configurationId, from, to, body: BODIES[name].read(reader) };
}

/** Returns the sender that a body names (N6), or undefined if that field is malformed. */
export function peekPeerSender(body: Uint8Array): Pid | undefined {
  // Ten bytes hold any number. The rest of them is skipped because `decodeAll` rejects trailing
  // bytes.
  const from = decodeAll(body.subarray(0, 10), (reader) => {
    const sender = pid.read(reader);
    reader.skip(reader.remainingBytes);
    return sender;
  });
  return from.ok ? from.value : undefined;
}

function readEntries(reader: ByteReader): readonly Uint8Array[] {
  const count = reader.uint();
  // Check that the remaining bytes can hold this many entries before allocating the array.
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
      throw notKnown(`entry kind ${entryKind}`);
    }
    const length = reader.uintUpTo(MAX_RECORD_BYTES, 'entry length');
    const offset = reader.offset;
    reader.skip(length);
    entries[i] = new Uint8Array(buffer, base + offset, length);
  }
  return entries;
}
