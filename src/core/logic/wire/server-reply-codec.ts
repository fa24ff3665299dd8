/**
 * Encodes and decodes frames of responses. A frame holds one or more responses in a row.
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     reply: id | code | fields
 *
 * A response always fits in a frame. A scan result that is too large is truncated and sets
 * `hasMore`, like any scan that reaches a limit. Long error messages are shortened.
 */

import { isErrorId } from '../../base/errors.js';
import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_KEYS_PER_READ,
  MAX_LISTED_TICKETS,
  MAX_PID,
  MAX_REDIS_FRAME_BYTES,
  MAX_SCAN_LIMIT,
  SNAPSHOT_PIECE_BYTES,
} from '../../base/limits.js';
import type { ByteReader } from '../../base/codec/byte-reader.js';
import type { ByteWriter } from '../../base/codec/byte-writer.js';
import type {
  ListedTicket,
  MemberAddress,
  ScanItem,
  ServerReply,
  ServerReplyBody,
  ValueWithTtl,
} from './client-messages.js';
import { DecodeFailure } from '../../base/codec/decode-failure.js';
import type { Decoded } from '../../base/codec/decoded.js';
import { decodeAll, decodeEach, type ProtocolError } from '../../base/codec/decoded.js';
import {
  bool,
  list,
  noFields,
  optional,
  pid,
  record,
  uint,
  type Field,
} from '../../base/codec/fields.js';
import { beginFrame, endFrame, FRAME_KIND } from './frame.js';
import { FrameBatch, MAX_ITEMS_PER_FRAME } from './frame-batch.js';
import { MAX_MESSAGE_BYTES, writeMessage } from '../../base/codec/message-text.js';
import { readCommandReply, ticketState, writeCommandReply } from '../kv/operations/reply-codec.js';
import {
  keyField,
  readOptionalVersioned,
  readVersioned,
  writeOptionalVersioned,
  writeVersioned,
  readKey,
  readValue,
  writeValue,
  writeKey,
} from '../kv/model/value-codec.js';
import {
  addressField,
  certificateAccessField,
  MAX_LISTED_NODES,
  usersField,
} from '../kv/model/access.js';
import type { RowPage } from '../kv/model/scan.js';
import { TICKET_FIELDS } from '../kv/model/ticket.js';

const MAX_ERROR_ID_BYTES = 64;
const TYPICAL_REPLY_BYTES = 48;
/** An upper bound on the bytes of a scan response other than its items. */
const AROUND_ITEMS_BYTES = 32;

interface ReplyCodec<Body> extends Field<Body> {
  /** The byte that identifies the kind on the wire. */
  readonly code: number;
}

type ReplyTable = {
  readonly [Kind in ServerReplyBody['kind']]: ReplyCodec<Extract<ServerReplyBody, { kind: Kind }>>;
};

const valueWithTtl = record<ValueWithTtl>({
  version: uint,
  value: { write: writeValue, read: readValue },
  ttlMs: optional(uint),
});
const values = list(optional(valueWithTtl), MAX_KEYS_PER_READ);
const rowPage = record<RowPage>({
  keys: list(keyField, MAX_SCAN_LIMIT),
  nextRow: uint,
  rowCount: uint,
  keyCount: uint,
});
const tickets = list(
  record<ListedTicket>({ ...TICKET_FIELDS, timeLeftMs: uint }),
  MAX_LISTED_TICKETS,
);
const members = record<Omit<Extract<ServerReplyBody, { kind: 'members' }>, 'kind'>>({
  idx: uint,
  leader: pid,
  members: list(
    record<MemberAddress>({ pid, address: optional(addressField), isJoining: bool }),
    MAX_LISTED_NODES,
  ),
});

export const REPLIES: ReplyTable = {
  executed: {
    code: 1,
    write: (writer, body) => writeCommandReply(writer, body.reply),
    read: (reader) => ({ kind: 'executed', reply: readCommandReply(reader) }),
  },
  value: {
    code: 2,
    write: (writer, body) => {
      writer.uint(body.appliedIdx);
      writeOptionalVersioned(writer, body.found);
    },
    read: (reader) => {
      const appliedIdx = reader.uint();
      return { kind: 'value', found: readOptionalVersioned(reader), appliedIdx };
    },
  },
  items: {
    code: 3,
    write: (writer, body) => {
      writer.uint(body.appliedIdx);
      writeItems(writer, body.items, body.hasMore);
    },
    read: (reader) => {
      const appliedIdx = reader.uint();
      const items = readItems(reader);
      return { kind: 'items', items, appliedIdx, hasMore: reader.bool() };
    },
  },
  status: {
    code: 4,
    write: (writer, body) => writer.text(body.json),
    read: (reader) => ({ kind: 'status', json: reader.text(MAX_CLIENT_FRAME_BYTES, 'status') }),
  },
  metrics: {
    code: 24,
    write: (writer, body) => writer.text(body.text),
    read: (reader) => ({ kind: 'metrics', text: reader.text(MAX_CLIENT_FRAME_BYTES, 'metrics') }),
  },
  pong: { code: 5, write: noFields, read: () => ({ kind: 'pong' }) },
  refused: {
    code: 6,
    write: (writer, body) => {
      writer.text(body.code);
      writeMessage(writer, body.message);
      writer.uint(body.leader);
    },
    read: (reader) => {
      const code = reader.text(MAX_ERROR_ID_BYTES, 'error id');
      if (!isErrorId(code)) throw new DecodeFailure('an error id that is not known');
      const message = reader.text(MAX_MESSAGE_BYTES, 'message');
      return { kind: 'refused', code, message, leader: reader.uintUpTo(MAX_PID, 'leader') };
    },
  },
  unknown: {
    code: 7,
    write: (writer, body) => writeMessage(writer, body.message),
    read: (reader) => ({ kind: 'unknown', message: reader.text(MAX_MESSAGE_BYTES, 'message') }),
  },
  handedOver: {
    code: 8,
    write: (writer, body) => writer.uint(body.leader),
    read: (reader) => ({ kind: 'handedOver', leader: reader.uintUpTo(MAX_PID, 'leader') }),
  },
  faultsReloaded: { code: 9, write: noFields, read: () => ({ kind: 'faultsReloaded' }) },
  snapshotMade: {
    code: 10,
    write: (writer, body) => {
      writer.uint(body.node);
      writer.uint(body.snapshotIdx);
    },
    read: (reader) => {
      const node = reader.uintUpTo(MAX_PID, 'node');
      return { kind: 'snapshotMade', node, snapshotIdx: reader.uint() };
    },
  },
  snapshotBytes: {
    code: 17,
    write: (writer, body) => {
      writer.uint(body.sizeBytes);
      writer.bytes(body.bytes);
    },
    read: (reader) => {
      const sizeBytes = reader.uint();
      return {
        kind: 'snapshotBytes',
        sizeBytes,
        bytes: reader.bytes(SNAPSHOT_PIECE_BYTES, 'piece'),
      };
    },
  },
  decidedLog: {
    code: 40,
    write: (writer, body) => {
      writer.uint(body.compactedIdx);
      writer.uint(body.decidedIdx);
      writer.uint(body.wallMs);
      writer.bytes(body.entries);
    },
    read: (reader) => ({
      kind: 'decidedLog',
      compactedIdx: reader.uint(),
      decidedIdx: reader.uint(),
      wallMs: reader.uint(),
      entries: reader.bytes(MAX_REDIS_FRAME_BYTES, 'entries'),
    }),
  },
  events: {
    code: 18,
    write: (writer, body) => writer.text(body.json),
    read: (reader) => ({ kind: 'events', json: reader.text(MAX_CLIENT_FRAME_BYTES, 'events') }),
  },
  reconfiguring: { code: 11, write: noFields, read: () => ({ kind: 'reconfiguring' }) },
  changes: {
    code: 12,
    write: (writer, body) => {
      writer.uint(body.next);
      writer.bytes(body.changes);
    },
    read: (reader) => {
      const next = reader.uint();
      return { kind: 'changes', changes: reader.bytes(MAX_REDIS_FRAME_BYTES, 'changes'), next };
    },
  },
  redisPart: {
    code: 30,
    write: (writer, body) => {
      writer.uint(body.nextId);
      writer.bytes(body.bytes);
      writer.uint(body.busyMs ?? 0);
    },
    read: (reader) => {
      const nextId = reader.uint();
      const bytes = reader.bytes(MAX_REDIS_FRAME_BYTES, 'part');
      const busyMs = reader.uint();
      return busyMs === 0
        ? { kind: 'redisPart', bytes, nextId }
        : { kind: 'redisPart', bytes, nextId, busyMs };
    },
  },
  ticket: {
    code: 13,
    write: (writer, body) => ticketState.write(writer, body.state),
    read: (reader) => ({ kind: 'ticket', state: ticketState.read(reader) }),
  },
  rows: {
    code: 14,
    write: (writer, body) => rowPage.write(writer, body),
    read: (reader) => ({ kind: 'rows', ...rowPage.read(reader) }),
  },
  values: {
    code: 15,
    write: (writer, body) => {
      writer.uint(body.appliedIdx);
      values.write(writer, body.found);
    },
    read: (reader) => {
      const appliedIdx = reader.uint();
      return { kind: 'values', found: values.read(reader), appliedIdx };
    },
  },
  tickets: {
    code: 20,
    write: (writer, body) => {
      tickets.write(writer, body.tickets);
      writer.bool(body.hasMore);
    },
    read: (reader) => ({ kind: 'tickets', tickets: tickets.read(reader), hasMore: reader.bool() }),
  },
  members: {
    code: 16,
    write: (writer, body) => members.write(writer, body),
    read: (reader) => ({ kind: 'members', ...members.read(reader) }),
  },
  accessState: {
    code: 21,
    write: (writer, body) => certificateAccessField.write(writer, body.state),
    read: (reader) => ({ kind: 'accessState', state: certificateAccessField.read(reader) }),
  },
  users: {
    code: 33,
    write: (writer, body) => usersField.write(writer, body.users),
    read: (reader) => ({ kind: 'users', users: usersField.read(reader) }),
  },
  invited: {
    code: 23,
    write: (writer, body) => {
      writer.text(body.invitation);
      writer.uint(body.expiresAtMs);
    },
    read: (reader) => ({
      kind: 'invited',
      invitation: reader.text(MAX_CLIENT_FRAME_BYTES, 'invitation'),
      expiresAtMs: reader.uint(),
    }),
  },
};

const CODECS_BY_CODE: (ReplyCodec<ServerReplyBody> | undefined)[] = [];
for (const codec of Object.values(REPLIES)) CODECS_BY_CODE[codec.code] = codec;

/** Encodes one response as a frame of its own. */
export function encodeServerReply(reply: ServerReply): Uint8Array {
  const writer = beginFrame(TYPICAL_REPLY_BYTES);
  writeReply(writer, reply);
  return endFrame(writer, FRAME_KIND.serverReply, MAX_REDIS_FRAME_BYTES);
}

export function serverReplyBatch(): FrameBatch<ServerReply> {
  return new FrameBatch({
    frameKind: FRAME_KIND.serverReply,
    maxBodyBytes: MAX_REDIS_FRAME_BYTES,
    write: writeReply,
  });
}

export function decodeServerReply(body: Uint8Array): Decoded<ServerReply> {
  return decodeAll(body, readReply);
}

/** Decodes the responses of one frame and passes them to `take` in order. */
export function decodeServerReplies(
  body: Uint8Array,
  take: (reply: ServerReply) => void,
): ProtocolError | undefined {
  return decodeEach(body, { read: readReply, maxItems: MAX_ITEMS_PER_FRAME }, take);
}

export function writeReply(writer: ByteWriter, { id, body }: ServerReply): void {
  // V8 looks up a varying name through a slow, shared cache, which the reply to a write avoids.
  const codec: ReplyCodec<ServerReplyBody> =
    body.kind === 'executed' ? REPLIES.executed : REPLIES[body.kind];
  writer.uint(id);
  writer.u8(codec.code);
  codec.write(writer, body);
}

export function readReply(reader: ByteReader): ServerReply {
  const id = reader.uint();
  const code = reader.u8();
  const codec = CODECS_BY_CODE[code];
  if (codec === undefined) throw new DecodeFailure(`reply kind ${code} is not known`);
  return { id, body: codec.read(reader) };
}

function writeItems(writer: ByteWriter, items: readonly ScanItem[], hasMore: boolean): void {
  const from = writer.sizeBytes;
  let isComplete = true;
  for (const item of items) {
    const before = writer.sizeBytes;
    writer.u8(1);
    writeKey(writer, item.key);
    writeVersioned(writer, item);
    if (writer.sizeBytes - from + AROUND_ITEMS_BYTES > MAX_CLIENT_FRAME_BYTES) {
      writer.rewind(before);
      isComplete = false;
      break;
    }
  }
  writer.u8(0);
  writer.bool(hasMore || !isComplete);
}

function readItems(reader: ByteReader): readonly ScanItem[] {
  const items: ScanItem[] = [];
  while (reader.bool()) {
    if (items.length === MAX_SCAN_LIMIT) throw new DecodeFailure('too many items');
    const key = readKey(reader);
    items.push({ key, ...readVersioned(reader) });
  }
  return items;
}
