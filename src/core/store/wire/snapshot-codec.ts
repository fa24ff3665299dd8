/**
 * The snapshot format: a sequence of chunks, each of which has its own checksums and can be decoded
 * independently. FORMATS.md has the layout of each kind of chunk.
 *
 * A one-shot is a request with an idempotency key (its nonce), whose reply is kept to detect
 * retries. A row is a numbered slot of the store, with a fixed-size record for one key. A ticket is
 * one client's place in a lock's queue, as a holder or a waiter. The feature level is a number in
 * the log that says which operations and formats all nodes support.
 *
 * Nodes with the same log write the same bytes. The digest is the checksum of the body checksums,
 * in order, so two snapshots with the same index and digest are interchangeable. `layout`
 * identifies the format of the row records, and any change to that format needs a new number (D4).
 */

import { bytesOfHex, hexOf } from '../../base/bytes.ts';
import type { BesideRecord, RowsPart } from '../kv/table/frozen-rows.ts';
import { RECORD_BYTES } from '../kv/model/record.ts';
import type { Coordination, StagedRowsPart, StateHead, StatePart } from '../kv/frozen-state.ts';
import { NONCE_BYTES, nonceBytes, nonceKey } from '../kv/model/nonce.ts';
import type { EncodedValue } from '../kv/model/value.ts';
import { isUtf8 } from '../../base/codec/utf8.ts';
import {
  MAX_SNAPSHOT_CHUNK_BYTES,
  MAX_SNAPSHOT_CHUNK_ITEMS,
  MAX_VALUE_BYTES,
} from '../../base/limits.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import { ByteWriter } from '../../base/codec/byte-writer.ts';
import { readU32, writeU32 } from '../../base/codec/fixed-width.ts';
import { crc32, crc32OfRange, joinCrc32 } from '../../base/codec/checksum.ts';
import { configuration } from '../kv/operations/command-codec.ts';
import { machineNameField } from '../kv/operations/machine.ts';
import { DecodeFailure, notKnown } from '../../base/codec/decode-failure.ts';
import { decodeAll, protocolError, type Decoded } from '../../base/codec/decoded.ts';
import { optional, record, uint, uintUpTo } from '../../base/codec/fields.ts';
import { readCommandReply, writeCommandReply } from '../kv/operations/reply-codec.ts';
import { readKey, VALUE_KIND, writeKey, writeEncodedValue } from '../kv/model/value-codec.ts';
import { accessStateField } from '../kv/model/access.ts';
import {
  EFFECTS_LEVEL,
  LARGE_DATA_LEVEL,
  LEVEL_9,
  OPERATOR_LEVEL,
  RECOVERY_LEVEL,
  REDIS_LEVEL,
  TABLE_SWAP_LEVEL,
} from '../kv/model/format-constants.ts';
import { readExpiry, writeExpiry } from '../kv/model/expiry.ts';
import { TICKET_FIELDS, type Ticket } from '../kv/model/ticket.ts';
import { FragmentJoiner, readFragment, writeFragment } from '../kv/redis/snapshot-fragments.ts';
import { readRedisPart, writeRedisPart } from '../kv/redis/snapshot-parts.ts';
import { isSparse, readSparseRecords, writeSparseRecords } from './sparse-rows.ts';

/** The version of the row record layout. */
export const SNAPSHOT_LAYOUT = 1;
/**
 * Increment this whenever the same state would be encoded as different chunks. Digests of different
 * formats are never compared (D38).
 */
export const DIGEST_FORMAT = 1;
export const CHUNK_HEADER_BYTES = 32;

const optionalConfiguration = optional(configuration);
const optionalAccess = optional(accessStateField);
const coordination = record<Coordination>({
  level: uintUpTo(EFFECTS_LEVEL, 'feature level'),
  nowMs: uint,
  wallMs: uint,
  quotaBytes: {
    write: (writer, quotaBytes) => writer.uint(quotaBytes ?? 0),
    read: (reader) => reader.uint() || undefined,
  },
});
const ticket = record<Ticket>({
  ...TICKET_FIELDS,
  expiry: { write: writeExpiry, read: readExpiry },
});
const MAGIC = Uint8Array.from('OMNIKVSN', (letter) => letter.charCodeAt(0));
/**
 * A state is written in the version of its feature level, so that its digest equals that of a node of
 * any release (O10). `test/compat/releases/220eb36/state.backup` has version 1, and the folders
 * `test/fixtures/level-2` and following have the later ones.
 */
const BASE_VERSION = 1;
const COORDINATION_VERSION = 2;
/** Only a cluster that uses the network has access state, and so needs this version. */
const ACCESS_VERSION = 3;
/** From feature level 4 on, a snapshot may hold Redis keys and the replies to Redis commands. */
const REDIS_VERSION = 4;
/** From feature level 5 on, a snapshot may hold large Redis values. */
const LARGE_DATA_VERSION = 5;
/** From feature level 6 on, each level has its own version, so that an older release rejects it by name. */
const RECOVERY_VERSION = 6;
const OPERATOR_VERSION = 7;
const TABLE_SWAP_VERSION = 8;
const LEVEL_9_VERSION = 9;
const EFFECTS_VERSION = 10;
const CLUSTER_ID_BYTES = 16;
const BODY_CRC_AT = 24;
const HEADER_CRC_AT = 28;
const KIND = {
  head: 1,
  sessions: 2,
  oneShots: 3,
  rows: 4,
  end: 5,
  rowsWithExpiries: 6,
  tickets: 7,
  sparseRows: 8,
  redisKeys: 9,
  fragment: 10,
  rowsWithUnixTimes: 11,
  stampedHead: 12,
  stagedRows: 13,
  machineHead: 20,
  machineState: 21,
} as const;

type ChunkKind = keyof typeof KIND;

/** The first chunk of a snapshot: the state's header and the snapshot's own metadata. */
export interface SnapshotHead extends StateHead {
  /** The cluster id as 32 hex digits. */
  readonly clusterId: string;
  /** The total encoded size of the log entries that the snapshot covers. */
  readonly loggedBytes: number;
}

export interface SnapshotEnd {
  readonly kind: 'end';
  /** The number of chunks, including this one. */
  readonly chunkCount: number;
  readonly digest: number;
}

export type SnapshotPart = SnapshotHead | Exclude<StatePart, StateHead> | SnapshotEnd;

/** The position of a chunk in its snapshot, and its size. */
export interface ChunkHeader {
  /** The size of the header, body and padding together. */
  readonly sizeBytes: number;
  readonly snapshotIdx: number;
  /** The zero-based position of the chunk in the snapshot. */
  readonly number: number;
  readonly bodyBytes: number;
  readonly bodyCrc: number;
}

/** Encodes the chunks of one snapshot, in order. */
export class SnapshotEncoder {
  readonly #snapshotIdx: number;
  #memory: Uint8Array = new Uint8Array(1_024);
  #chunkCount = 0;
  #digest = 0;
  /** Nodes that know only version 1 cannot read sparse rows. */
  #allowsSparseRows = false;

  constructor(snapshotIdx: number) {
    this.#snapshotIdx = snapshotIdx;
  }

  /** Returns the next chunk. The following call reuses its memory. */
  encode(part: Exclude<SnapshotPart, SnapshotEnd>): Uint8Array {
    const chunk = this.#chunkOf(part);
    this.#digest = nextDigest(this.#digest, readU32(chunk, BODY_CRC_AT));
    return chunk;
  }

  /** Returns the final chunk, which holds the chunk count and the digest. */
  end(): Uint8Array {
    const chunkCount = this.#chunkCount + 1;
    return this.#chunkOf({ kind: 'end', chunkCount, digest: this.#digest });
  }

  /** The digest of all chunks encoded so far. The final chunk is not included. */
  get digest(): number {
    return this.#digest;
  }

  #kindOf(part: SnapshotPart): ChunkKind {
    if (part.kind === 'head' && part.machineName !== undefined) return 'machineHead';
    if (part.kind === 'head' && part.stampMs !== undefined) return 'stampedHead';
    if (part.kind !== 'rows') return part.kind;
    if (part.unixTimes !== undefined) return 'rowsWithUnixTimes';
    if (this.#allowsSparseRows && isSparse(part)) return 'sparseRows';
    return part.expiries === undefined ? 'rows' : 'rowsWithExpiries';
  }

  #chunkOf(part: SnapshotPart): Uint8Array {
    this.#memory.fill(0, 0, CHUNK_HEADER_BYTES);
    const writer = new ByteWriter(this.#memory);
    writer.leave(CHUNK_HEADER_BYTES);
    if (part.kind === 'head') this.#allowsSparseRows = part.coordination !== undefined;
    const kind = this.#kindOf(part);
    if (part.kind === 'rows') writeRows(writer, part, kind);
    else if (part.kind === 'stagedRows') writeStagedRows(writer, part, this.#kindOf(part.rows));
    else writeBody(writer, part);
    const bodyBytes = writer.sizeBytes - CHUNK_HEADER_BYTES;
    while (writer.sizeBytes % 8 !== 0) writer.u8(0);
    const chunk = writer.finish();
    if (chunk.buffer !== this.#memory.buffer) this.#memory = new Uint8Array(chunk.buffer);
    const bodyEnd = CHUNK_HEADER_BYTES + bodyBytes;
    const bodyCrc = crc32OfRange(chunk, CHUNK_HEADER_BYTES, bodyEnd);
    writeU32(chunk, 0, bodyBytes);
    chunk[4] = KIND[kind];
    writeU32(chunk, 8, (this.#snapshotIdx % 2 ** 32) | 0);
    writeU32(chunk, 12, Math.floor(this.#snapshotIdx / 2 ** 32));
    writeU32(chunk, 16, this.#chunkCount);
    chunk[20] = SNAPSHOT_LAYOUT;
    writeU32(chunk, BODY_CRC_AT, bodyCrc);
    writeU32(chunk, HEADER_CRC_AT, crc32OfRange(chunk, 0, HEADER_CRC_AT));
    this.#chunkCount += 1;
    return chunk;
  }
}

/**
 * Decodes the chunks of one snapshot, and checks their order, index, count and digest. For the last
 * fragment of a part it returns that whole part, so callers can ignore fragments.
 */
export class SnapshotDecoder {
  /** The expected index. If the caller gave none, it is taken from the first chunk. */
  #snapshotIdx: number | undefined;
  #chunkCount = 0;
  #digest = 0;
  readonly #fragments = new FragmentJoiner();

  constructor(snapshotIdx?: number) {
    this.#snapshotIdx = snapshotIdx;
  }

  get snapshotIdx(): number {
    return this.#snapshotIdx ?? 0;
  }

  decode(chunk: Uint8Array): Decoded<SnapshotPart> {
    const decoded = decodeChunk(chunk);
    if (!decoded.ok) return decoded;
    const { number, snapshotIdx, bodyCrc } = readChunkHeader(chunk)!;
    this.#snapshotIdx ??= snapshotIdx;
    const part = decoded.value;
    const belongs =
      snapshotIdx === this.#snapshotIdx &&
      number === this.#chunkCount &&
      (part.kind === 'head') === (number === 0) &&
      (part.kind === 'fragment' || !this.#fragments.isOpen);
    this.#chunkCount += 1;
    if (part.kind !== 'end') this.#digest = nextDigest(this.#digest, bodyCrc);
    const isEndRight =
      part.kind !== 'end' || (part.chunkCount === this.#chunkCount && part.digest === this.#digest);
    if (belongs && part.kind === 'fragment') {
      return decodeAll(new Uint8Array(0), () => this.#fragments.add(part) ?? part);
    }
    if (belongs && isEndRight) return decoded;
    return {
      ok: false,
      error: protocolError(`chunk ${number} is out of order or belongs to another snapshot`),
    };
  }
}

/** Extends a digest with the body checksum of one more chunk. */
export function nextDigest(digest: number, bodyCrc: number): number {
  const bytes = new Uint8Array(4);
  writeU32(bytes, 0, bodyCrc);
  return crc32(bytes, digest);
}

/** Computes `crc32(chunk, seed)` for an intact chunk without reading its body again. */
export function crc32OfChunk(chunk: Uint8Array, seed: number): number {
  const bodyBytes = readU32(chunk, 0);
  const withHeader = crc32OfRange(chunk, 0, CHUNK_HEADER_BYTES, seed);
  const withBody = joinCrc32(withHeader, readU32(chunk, BODY_CRC_AT), bodyBytes);
  return crc32OfRange(chunk, CHUNK_HEADER_BYTES + bodyBytes, chunk.length, withBody);
}

/**
 * Reads the header at `offset`, or returns undefined if it is corrupt. The caller ensures that at
 * least CHUNK_HEADER_BYTES are available.
 */
export function readChunkHeader(bytes: Uint8Array, offset = 0): ChunkHeader | undefined {
  const headerCrc = crc32OfRange(bytes, offset, offset + HEADER_CRC_AT);
  if (readU32(bytes, offset + HEADER_CRC_AT) !== headerCrc) return undefined;
  const bodyBytes = readU32(bytes, offset);
  return {
    sizeBytes: CHUNK_HEADER_BYTES + Math.ceil(bodyBytes / 8) * 8,
    snapshotIdx: readU32(bytes, offset + 8) + readU32(bytes, offset + 12) * 2 ** 32,
    number: readU32(bytes, offset + 16),
    bodyBytes,
    bodyCrc: readU32(bytes, offset + BODY_CRC_AT),
  };
}

/** Verifies and decodes a chunk. Decoded rows are views of `chunk`. */
export function decodeChunk(chunk: Uint8Array): Decoded<SnapshotPart> {
  const refuse = (reason: string, kind?: DecodeFailure['kind']): Decoded<SnapshotPart> => ({
    ok: false,
    error: protocolError(reason, kind),
  });
  const header = chunk.length < CHUNK_HEADER_BYTES ? undefined : readChunkHeader(chunk);
  if (header?.sizeBytes !== chunk.length) return refuse('a chunk with a damaged header');
  const layout = chunk[20]! | (chunk[21]! << 8);
  if (layout !== SNAPSHOT_LAYOUT)
    return refuse(`layout ${layout} is not known to this version`, 'unsupported');
  const body = chunk.subarray(CHUNK_HEADER_BYTES, CHUNK_HEADER_BYTES + readU32(chunk, 0));
  const padding = chunk.subarray(CHUNK_HEADER_BYTES + body.length);
  if (crc32(body) !== header.bodyCrc || padding.some((byte) => byte !== 0)) {
    return refuse(`chunk ${header.number} is damaged`);
  }
  return decodeAll(body, (reader) => readBody(reader, chunk[4]!));
}

function writeBody(
  writer: ByteWriter,
  part: Exclude<SnapshotPart, RowsPart | StagedRowsPart>,
): void {
  switch (part.kind) {
    case 'head':
      if (part.machineName !== undefined) machineNameField.write(writer, part.machineName);
      else if (part.stampMs !== undefined) writer.uint(part.stampMs);
      writer.fixedBytes(MAGIC);
      writer.uint(versionOf(part));
      writer.fixedBytes(bytesOfHex(part.clusterId));
      writer.uint(part.loggedBytes);
      writer.uint(part.sessionLimit);
      writer.uint(part.oneShotLimit);
      writer.uint(part.evictedIdx + 1);
      writer.uint(part.rowCount);
      writer.uint(part.firstFreeRow + 1);
      optionalConfiguration.write(writer, part.configuration);
      if (part.coordination !== undefined) coordination.write(writer, part.coordination);
      if (versionOf(part) >= RECOVERY_VERSION) writer.uint(part.replayWork ?? 0);
      if (versionOf(part) >= REDIS_VERSION) optionalAccess.write(writer, part.access);
      else if (part.access !== undefined) accessStateField.write(writer, part.access);
      return;
    case 'sessions':
      for (const session of part.sessions) {
        writer.uint(session.id);
        writer.fixedBytes(nonceBytes(session.nonce));
        writer.uint(session.lastSequence);
        writer.uint(session.lastCommittedIdx);
        writer.bool(session.lastReply !== undefined);
        if (session.lastReply !== undefined) writeCommandReply(writer, session.lastReply);
      }
      return;
    case 'oneShots':
      for (const oneShot of part.oneShots) {
        writer.uint(oneShot.index);
        writer.fixedBytes(nonceBytes(oneShot.nonce));
        writeCommandReply(writer, oneShot.reply);
      }
      return;
    case 'tickets':
      for (const each of part.tickets) ticket.write(writer, each);
      return;
    case 'redisKeys':
      writeRedisPart(writer, part);
      return;
    case 'fragment':
      writeFragment(writer, part);
      return;
    case 'machineState':
      writer.bytes(part.bytes);
      return;
    case 'end':
      writer.uint(part.chunkCount);
      writer.uint(part.digest);
  }
}

function versionOf(head: SnapshotHead): number {
  const level = head.coordination?.level ?? 0;
  if (level >= EFFECTS_LEVEL) return EFFECTS_VERSION;
  if (level >= LEVEL_9) return LEVEL_9_VERSION;
  if (level >= TABLE_SWAP_LEVEL) return TABLE_SWAP_VERSION;
  if (level >= OPERATOR_LEVEL) return OPERATOR_VERSION;
  if (level >= RECOVERY_LEVEL) return RECOVERY_VERSION;
  if (level >= LARGE_DATA_LEVEL) return LARGE_DATA_VERSION;
  if (level >= REDIS_LEVEL) return REDIS_VERSION;
  if (head.access !== undefined) return ACCESS_VERSION;
  return head.coordination === undefined ? BASE_VERSION : COORDINATION_VERSION;
}

function readBody(reader: ByteReader, kind: number): SnapshotPart {
  switch (kind) {
    case KIND.head:
      return readHead(reader);
    case KIND.stampedHead:
      return { stampMs: reader.uint(), ...readHead(reader) };
    case KIND.machineHead:
      return { machineName: machineNameField.read(reader), ...readHead(reader) };
    case KIND.machineState:
      return { kind: 'machineState', bytes: reader.view(MAX_SNAPSHOT_CHUNK_BYTES, 'state') };
    case KIND.sessions:
      return { kind: 'sessions', sessions: readItems(reader, readSession) };
    case KIND.oneShots:
      return { kind: 'oneShots', oneShots: readItems(reader, readOneShot) };
    case KIND.rows:
    case KIND.sparseRows:
      return readRows(reader, kind === KIND.sparseRows);
    case KIND.rowsWithExpiries:
      return readRowsWithColumn(reader, 'expiries', readRows);
    case KIND.rowsWithUnixTimes:
      return readRowsWithColumn(reader, 'unixTimes', () =>
        readRowsWithColumn(reader, 'expiries', readRows),
      );
    case KIND.stagedRows:
      return readStagedRows(reader);
    case KIND.tickets:
      return { kind: 'tickets', tickets: readItems(reader, () => ticket.read(reader)) };
    case KIND.redisKeys:
      return readRedisPart(reader);
    case KIND.fragment:
      return readFragment(reader);
    case KIND.end:
      return { kind: 'end', chunkCount: reader.uint(), digest: reader.uint() };
    default:
      throw notKnown(`chunk kind ${kind}`);
  }
}

function readHead(reader: ByteReader): SnapshotHead {
  const magic = reader.fixedBytes(MAGIC.length);
  if (hexOf(magic) !== hexOf(MAGIC)) throw new DecodeFailure('not a snapshot: wrong magic number');
  const version = reader.uint();
  if (version < BASE_VERSION || version > EFFECTS_VERSION) {
    throw notKnown(`version ${version} of snapshots`);
  }
  return {
    kind: 'head',
    clusterId: hexOf(reader.fixedBytes(CLUSTER_ID_BYTES)),
    loggedBytes: reader.uint(),
    sessionLimit: reader.uint(),
    oneShotLimit: reader.uint(),
    evictedIdx: reader.uint() - 1,
    rowCount: reader.uint(),
    firstFreeRow: reader.uint() - 1,
    // The earliest snapshots end before this field.
    configuration: reader.remainingBytes === 0 ? undefined : optionalConfiguration.read(reader),
    ...(version >= COORDINATION_VERSION && { coordination: coordination.read(reader) }),
    ...(version >= RECOVERY_VERSION && { replayWork: reader.uint() || undefined }),
    ...((version === ACCESS_VERSION || (version >= REDIS_VERSION && reader.bool())) && {
      access: accessStateField.read(reader),
    }),
  };
}

type SessionsPart = Extract<SnapshotPart, { kind: 'sessions' }>;
type OneShotsPart = Extract<SnapshotPart, { kind: 'oneShots' }>;

function readSession(reader: ByteReader): SessionsPart['sessions'][number] {
  return {
    id: reader.uint(),
    nonce: nonceKey(reader.fixedBytes(NONCE_BYTES)),
    lastSequence: reader.uint(),
    lastCommittedIdx: reader.uint(),
    lastReply: reader.bool() ? readCommandReply(reader) : undefined,
  };
}

function readOneShot(reader: ByteReader): OneShotsPart['oneShots'][number] {
  const index = reader.uint();
  const nonce = nonceKey(reader.fixedBytes(NONCE_BYTES));
  return { index, nonce, reply: readCommandReply(reader) };
}

function writeRows(writer: ByteWriter, part: RowsPart, kind: ChunkKind): void {
  const { firstRow, records, beside, expiries, unixTimes } = part;
  if (unixTimes !== undefined) writeColumn(writer, unixTimes);
  if (expiries !== undefined && kind !== 'sparseRows') writeColumn(writer, expiries);
  writer.uint(firstRow);
  if (kind === 'sparseRows') writeSparseRecords(writer, part);
  else writer.bytes(records);
  for (const { row, key, value } of beside) {
    writer.uint(row - firstRow);
    writer.bool(key !== undefined);
    if (key !== undefined) writeKey(writer, key);
    writer.bool(value !== undefined);
    if (value !== undefined) writeEncodedValue(writer, value);
  }
}

function readRows(reader: ByteReader, areSparse = false): RowsPart {
  const firstRow = reader.uint();
  const records = areSparse
    ? readSparseRecords(reader, firstRow)
    : { records: reader.view(MAX_SNAPSHOT_CHUNK_BYTES, 'records') };
  const beside = readItems(reader, () => readBeside(reader, firstRow));
  return { kind: 'rows', firstRow, ...records, beside };
}

function writeStagedRows(writer: ByteWriter, part: StagedRowsPart, kind: ChunkKind): void {
  writer.uint(part.rowCount);
  writer.uint(part.firstFreeRow + 1);
  writer.u8(KIND[kind]);
  writeRows(writer, part.rows, kind);
}

function readStagedRows(reader: ByteReader): StagedRowsPart {
  const [rowCount, firstFreeRow, kind] = [reader.uint(), reader.uint() - 1, reader.u8()];
  const rows = kind === KIND.stagedRows ? undefined : readBody(reader, kind);
  if (rows?.kind !== 'rows') throw new DecodeFailure('a chunk of staged rows has no rows');
  return { kind: 'stagedRows', rowCount, firstFreeRow, rows };
}

function writeColumn(writer: ByteWriter, column: Float64Array): void {
  writer.bytes(new Uint8Array(column.buffer, column.byteOffset, column.byteLength));
}

function readRowsWithColumn(
  reader: ByteReader,
  name: 'expiries' | 'unixTimes',
  readRest: (reader: ByteReader) => RowsPart,
): RowsPart {
  // The copy is aligned, as a Float64Array requires.
  const bytes = new Uint8Array(reader.view(MAX_SNAPSHOT_CHUNK_BYTES, name));
  const rows = readRest(reader);
  if (
    bytes.length / Float64Array.BYTES_PER_ELEMENT !==
    Math.floor(rows.records.length / RECORD_BYTES)
  ) {
    throw new DecodeFailure(`the number of ${name} is not the number of rows`);
  }
  return { ...rows, [name]: new Float64Array(bytes.buffer) };
}

function readBeside(reader: ByteReader, firstRow: number): BesideRecord {
  const row = firstRow + reader.uintUpTo(MAX_SNAPSHOT_CHUNK_ITEMS - 1, 'row');
  const key = reader.bool() ? readKey(reader) : undefined;
  const value = reader.bool() ? readEncodedValue(reader) : undefined;
  return { row, key, value };
}

/** The returned bytes are a view of the reader's source. */
function readEncodedValue(reader: ByteReader): EncodedValue {
  const kind = reader.u8();
  if (kind !== VALUE_KIND.text && kind !== VALUE_KIND.bytes) {
    throw new DecodeFailure(`value kind ${kind} is neither text nor bytes`);
  }
  const bytes = reader.view(MAX_VALUE_BYTES, 'value');
  if (kind === VALUE_KIND.bytes) return { kind: 'bytes', bytes };
  if (!isUtf8(bytes)) throw new DecodeFailure('text is not UTF-8');
  return { kind: 'text', bytes };
}

function readItems<T>(reader: ByteReader, readItem: (reader: ByteReader) => T): readonly T[] {
  const items: T[] = [];
  while (reader.remainingBytes > 0) items.push(readItem(reader));
  return items;
}

/** No file has this index, so in a `snapshotBytes` request it selects the state in the node's memory. */
export const MEMORY_SNAPSHOT_IDX = 0;
