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

import { isErrorId } from '../../base/errors.ts';
import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_KEYS_PER_READ,
  MAX_LISTED_TICKETS,
  MAX_PID,
  MAX_REDIS_FRAME_BYTES,
  MAX_SCAN_LIMIT,
  SNAPSHOT_PIECE_BYTES,
} from '../../base/limits.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import type {
  ListedTicket,
  MemberAddress,
  ScanItem,
  ServerReply,
  ServerReplyBody,
  ValueWithTtl,
} from './client-messages.ts';
import { keptFlushesField } from './kept-flushes.ts';
import { ballotText, leadershipField } from './leadership-codec.ts';
import { DecodeFailure, notKnown } from '../../base/codec/decode-failure.ts';
import type { Decoded } from '../../base/codec/decoded.ts';
import { decodeAll, decodeEach, type ProtocolError } from '../../base/codec/decoded.ts';
import {
  bool,
  bytesUpTo,
  list,
  noFields,
  optional,
  pid,
  record,
  text,
  uint,
  uintUpTo,
  type Field,
  type Fields,
} from '../../base/codec/fields.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';
import { FrameBatch, MAX_ITEMS_PER_FRAME } from './frame-batch.ts';
import { MAX_MESSAGE_BYTES, writeMessage } from '../../base/codec/message-text.ts';
import { readCommandReply, ticketState, writeCommandReply } from '../kv/operations/reply-codec.ts';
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
} from '../kv/model/value-codec.ts';
import { addressField, certificateAccessField, usersField } from '../kv/model/access.ts';
import { authorityStateField } from '../kv/model/authority.ts';
import { MAX_LISTED_NODES } from '../kv/model/format-constants.ts';
import { TICKET_FIELDS } from '../kv/model/ticket.ts';

/** Replaces the code of a `redisPart` that has `isUnconfirmed`. */
const UNCONFIRMED_PART = 102;
const MAX_ERROR_ID_BYTES = 64;
const TYPICAL_REPLY_BYTES = 48;
/** An upper bound on the bytes of a scan response other than its items. */
const AROUND_ITEMS_BYTES = 32;

interface ReplyCodec<Body> extends Field<Body> {
  /** The byte that identifies the kind on the wire. */
  readonly code: number;
}

type ReplyOf<Kind> = Extract<ServerReplyBody, { kind: Kind }>;
type ReplyTable = { readonly [Kind in ServerReplyBody['kind']]: ReplyCodec<ReplyOf<Kind>> };

const valueWithTtl = record<ValueWithTtl>({
  version: uint,
  value: { write: writeValue, read: readValue },
  ttlMs: optional(uint),
});
const values = list(optional(valueWithTtl), MAX_KEYS_PER_READ);
const tickets = list(
  record<ListedTicket>({ ...TICKET_FIELDS, timeLeftMs: uint }),
  MAX_LISTED_TICKETS,
);
const member = record<MemberAddress>({ pid, address: optional(addressField), isJoining: bool });

/** Derives a codec from the fields. Frequent responses have faster, hand-written ones. */
function declared<Kind extends ServerReplyBody['kind']>(
  kind: Kind,
  code: number,
  fields: Fields<Omit<ReplyOf<Kind>, 'kind'>>,
): ReplyCodec<ReplyOf<Kind>> {
  const body = record(fields);
  return { ...body, code, read: (reader) => ({ kind, ...body.read(reader) }) as ReplyOf<Kind> };
}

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
  status: declared('status', 4, { json: text(MAX_CLIENT_FRAME_BYTES, 'status') }),
  metrics: declared('metrics', 24, { text: text(MAX_CLIENT_FRAME_BYTES, 'metrics') }),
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
      if (!isErrorId(code)) throw new DecodeFailure('an error id that is not known', 'unsupported');
      const message = reader.text(MAX_MESSAGE_BYTES, 'message');
      return { kind: 'refused', code, message, leader: reader.uintUpTo(MAX_PID, 'leader') };
    },
  },
  unknown: {
    code: 7,
    write: (writer, body) => writeMessage(writer, body.message),
    read: (reader) => ({ kind: 'unknown', message: reader.text(MAX_MESSAGE_BYTES, 'message') }),
  },
  handedOver: declared('handedOver', 8, { leader: uintUpTo(MAX_PID, 'leader') }),
  faultsReloaded: { code: 9, write: noFields, read: () => ({ kind: 'faultsReloaded' }) },
  snapshotMade: declared('snapshotMade', 10, {
    node: uintUpTo(MAX_PID, 'node'),
    snapshotIdx: uint,
  }),
  snapshotBytes: declared('snapshotBytes', 17, {
    sizeBytes: uint,
    bytes: bytesUpTo(SNAPSHOT_PIECE_BYTES, 'piece'),
  }),
  decidedLog: declared('decidedLog', 40, {
    compactedIdx: uint,
    decidedIdx: uint,
    wallMs: uint,
    entries: bytesUpTo(MAX_REDIS_FRAME_BYTES, 'entries'),
  }),
  keptFlushes: declared('keptFlushes', 92, { record: keptFlushesField }),
  events: declared('events', 18, { json: text(MAX_CLIENT_FRAME_BYTES, 'events') }),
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
      const bytes = reader.view(MAX_REDIS_FRAME_BYTES, 'part');
      const busyMs = reader.uint();
      return busyMs === 0
        ? { kind: 'redisPart', bytes, nextId }
        : { kind: 'redisPart', bytes, nextId, busyMs };
    },
  },
  logTime: declared('logTime', 103, { appliedIdx: uint, nowMs: uint, wallMs: uint }),
  confirmedLeader: declared('confirmedLeader', 100, { leadership: optional(leadershipField) }),
  followedBallot: declared('followedBallot', 101, { ballot: optional(ballotText) }),
  ticket: declared('ticket', 13, { state: ticketState }),
  rows: declared('rows', 14, {
    keys: list(keyField, MAX_SCAN_LIMIT),
    nextRow: uint,
    rowCount: uint,
    keyCount: uint,
  }),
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
  tickets: declared('tickets', 20, { tickets, hasMore: bool }),
  members: declared('members', 16, {
    idx: uint,
    leader: pid,
    members: list(member, MAX_LISTED_NODES),
  }),
  accessState: declared('accessState', 21, { state: certificateAccessField }),
  authorityState: declared('authorityState', 56, {
    state: certificateAccessField,
    authority: optional(authorityStateField),
  }),
  renewalStatus: declared('renewalStatus', 58, { phaseIdx: uint, isAwaited: bool }),
  users: declared('users', 33, { users: usersField }),
  invited: declared('invited', 23, {
    invitation: text(MAX_CLIENT_FRAME_BYTES, 'invitation'),
    expiresAtMs: uint,
  }),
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
  writer.u8(body.kind === 'redisPart' && body.isUnconfirmed ? UNCONFIRMED_PART : codec.code);
  codec.write(writer, body);
}

export function readReply(reader: ByteReader): ServerReply {
  const id = reader.uint();
  const code = reader.u8();
  if (code === UNCONFIRMED_PART)
    return { id, body: { isUnconfirmed: true, ...REPLIES.redisPart.read(reader) } };
  const codec = CODECS_BY_CODE[code];
  if (codec === undefined) throw notKnown(`reply kind ${code}`);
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
