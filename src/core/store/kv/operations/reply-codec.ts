/**
 * Replies as bytes, in responses and in snapshots: a code, then the fields in the order given here.
 * A code is never reused, and equal replies have equal bytes.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure, notKnown } from '../../../base/codec/decode-failure.ts';
import { list, type Field } from '../../../base/codec/fields.ts';
import { denialField, offerField } from '../model/access.ts';
import { readExpiry, readTtl, writeExpiry } from '../model/expiry.ts';
import {
  MAX_REDIS_ENTRY_BYTES,
  MAX_TICKETS_PER_OPERATION,
  MAX_TRANSACTION_KEYS,
} from '../model/format-constants.ts';
import type { TicketState } from '../model/ticket.ts';
import {
  readKey,
  readOptionalVersioned,
  writeKey,
  writeOptionalVersioned,
} from '../model/value-codec.ts';
import { machineDataField, machineMessageField } from './machine.ts';
import {
  isFailure,
  type CommandReply,
  type OperationReply,
  type StatementReply,
} from './replies.ts';

interface Variant<T> {
  readonly code: number;
  write?(writer: ByteWriter, value: T): void;
  read(reader: ByteReader): T;
}

type Variants<T extends { readonly kind: string }> = {
  readonly [K in T['kind']]: Variant<Extract<T, { readonly kind: K }>>;
};

function union<T extends { readonly kind: string }>(variants: Variants<T>, what: string): Field<T> {
  const byKind = variants as Readonly<Record<string, Variant<T>>>;
  const byCode: (Variant<T> | undefined)[] = [];
  for (const variant of Object.values(byKind)) byCode[variant.code] = variant;
  return {
    write: (writer, value) => {
      const variant = byKind[value.kind]!;
      writer.u8(variant.code);
      variant.write?.(writer, value);
    },
    read: (reader) => {
      const code = reader.u8();
      const variant = byCode[code];
      if (variant === undefined) throw notKnown(`${what} kind ${code}`);
      return variant.read(reader);
    },
  };
}

/** A variant without fields. */
function bare<Kind extends string>(kind: Kind, code: number): Variant<{ readonly kind: Kind }> {
  return { code, read: () => ({ kind }) };
}

export const ticketState = union<TicketState>(
  {
    held: {
      code: 1,
      write: (writer, { fence }) => writer.uint(fence),
      read: (reader) => ({ kind: 'held', fence: reader.uint() }),
    },
    waiting: bare('waiting', 2),
    gone: bare('gone', 3),
  },
  'ticket state',
);

const MAX_TYPE_BYTES = 16;

const STATEMENT_REPLIES: Variants<StatementReply> = {
  stored: {
    code: 1,
    write: (writer, { version }) => writer.uint(version),
    read: (reader) => ({ kind: 'stored', version: reader.uint() }),
  },
  deleted: {
    code: 2,
    write: (writer, { count }) => writer.uint(count),
    read: (reader) => ({ kind: 'deleted', count: reader.uint() }),
  },
  number: {
    code: 3,
    write: (writer, { value, version }) => {
      writer.u64(value);
      writer.uint(version);
    },
    read: (reader) => ({ kind: 'number', value: reader.u64(), version: reader.uint() }),
  },
  swapped: {
    code: 4,
    write: (writer, { version }) => writer.uint(version),
    read: (reader) => ({ kind: 'swapped', version: reader.uint() }),
  },
  conditionFailed: {
    code: 5,
    write: (writer, { actual }) => writeOptionalVersioned(writer, actual),
    read: (reader) => ({ kind: 'conditionFailed', actual: readOptionalVersioned(reader) }),
  },
  notANumber: bare('notANumber', 6),
  overflow: bare('overflow', 7),
  underflow: bare('underflow', 8),
  quotaExceeded: bare('quotaExceeded', 9),
  replyTooLarge: bare('replyTooLarge', 10),
  touched: {
    code: 11,
    write: (writer, { exists }) => writer.bool(exists),
    read: (reader) => ({ kind: 'touched', exists: reader.bool() }),
  },
  found: {
    code: 12,
    write: (writer, { actual, expiry }) => {
      writeOptionalVersioned(writer, actual);
      writeExpiry(writer, expiry);
    },
    read: (reader) => ({
      kind: 'found',
      actual: readOptionalVersioned(reader),
      expiry: readExpiry(reader),
    }),
  },
  guarded: {
    code: 24,
    write: (writer, { isMet, exists, ttlMs }) => {
      writer.bool(isMet);
      writer.bool(exists);
      writer.uint(ttlMs ?? 0);
    },
    read: (reader) => ({
      kind: 'guarded',
      isMet: reader.bool(),
      exists: reader.bool(),
      ttlMs: readTtl(reader),
    }),
  },
  integer: {
    code: 25,
    write: (writer, { value }) => writer.u64(BigInt.asUintN(64, value)),
    read: (reader) => ({ kind: 'integer', value: BigInt.asIntN(64, reader.u64()) }),
  },
  skipped: bare('skipped', 26),
};

/** A transaction's reply contains only these, so decoding never recurses (N10). */
const statementReply = union(STATEMENT_REPLIES, 'statement reply');
const statementReplies = list(statementReply, MAX_TRANSACTION_KEYS);
const ticketStates = list(ticketState, MAX_TICKETS_PER_OPERATION);

export const operationReply = union<OperationReply>(
  {
    ...STATEMENT_REPLIES,
    committed: {
      code: 13,
      write: (writer, { version, replies }) => {
        writer.uint(version);
        statementReplies.write(writer, replies);
      },
      read: (reader) => ({
        kind: 'committed',
        version: reader.uint(),
        replies: statementReplies.read(reader),
      }),
    },
    checkFailed: {
      code: 14,
      write: (writer, { at, actual }) => {
        writer.uint(at);
        writeOptionalVersioned(writer, actual);
      },
      read: (reader) => ({
        kind: 'checkFailed',
        at: reader.uint(),
        actual: readOptionalVersioned(reader),
      }),
    },
    aborted: {
      code: 15,
      write: (writer, { at, reply }) => {
        writer.uint(at);
        statementReply.write(writer, reply);
      },
      read: (reader) => {
        const at = reader.uint();
        const reply = statementReply.read(reader);
        if (!isFailure(reply))
          throw new DecodeFailure(`${reply.kind} does not abort a transaction`);
        return { kind: 'aborted', at, reply };
      },
    },
    held: {
      code: 16,
      write: (writer, { ticket }) => writer.uint(ticket),
      read: (reader) => ({ kind: 'held', ticket: reader.uint() }),
    },
    waiting: {
      code: 17,
      write: (writer, { ticket, ahead }) => {
        writer.uint(ticket);
        writer.uint(ahead);
      },
      read: (reader) => ({ kind: 'waiting', ticket: reader.uint(), ahead: reader.uint() }),
    },
    busy: bare('busy', 18),
    limitDiffers: {
      code: 19,
      write: (writer, { limit }) => writer.uint(limit),
      read: (reader) => ({ kind: 'limitDiffers', limit: reader.uint() }),
    },
    tooManyTickets: bare('tooManyTickets', 20),
    renewed: {
      code: 21,
      write: (writer, { states }) => ticketStates.write(writer, states),
      read: (reader) => ({
        kind: 'renewed',
        states: ticketStates.read(reader),
      }),
    },
    released: {
      code: 22,
      write: (writer, { count }) => writer.uint(count),
      read: (reader) => ({ kind: 'released', count: reader.uint() }),
    },
    wrongType: {
      code: 71,
      write: (writer, { key, type }) => {
        writeKey(writer, key);
        writer.text(type);
      },
      read: (reader) => ({
        kind: 'wrongType',
        key: readKey(reader),
        type: reader.text(MAX_TYPE_BYTES, 'type'),
      }),
    },
    quotaSet: {
      code: 23,
      write: (writer, { usedBytes }) => writer.uint(usedBytes),
      read: (reader) => ({ kind: 'quotaSet', usedBytes: reader.uint() }),
    },
    accessChanged: bare('accessChanged', 40),
    accessDenied: {
      code: 41,
      write: (writer, { reason }) => denialField.write(writer, reason),
      read: (reader) => ({ kind: 'accessDenied', reason: denialField.read(reader) }),
    },
    applied: {
      code: 60,
      write: (writer, { result }) => machineDataField.write(writer, result),
      read: (reader) => ({ kind: 'applied', result: machineDataField.read(reader) }),
    },
    threw: {
      code: 61,
      write: (writer, { message }) => machineMessageField.write(writer, message),
      read: (reader) => ({ kind: 'threw', message: machineMessageField.read(reader) }),
    },
    threwValue: {
      code: 63,
      write: (writer, { message, thrown }) => {
        machineMessageField.write(writer, message);
        machineDataField.write(writer, thrown);
      },
      read: (reader) => ({
        kind: 'threwValue',
        message: machineMessageField.read(reader),
        thrown: machineDataField.read(reader),
      }),
    },
    enrolled: {
      code: 62,
      write: (writer, { isAccepted }) => writer.bool(isAccepted),
      read: (reader) => ({ kind: 'enrolled', isAccepted: reader.bool() }),
    },
    redisResults: {
      code: 70,
      write: (writer, { results }) => writer.bytes(results),
      read: (reader) => ({
        kind: 'redisResults',
        results: reader.fixedBytes(reader.uintUpTo(MAX_REDIS_ENTRY_BYTES, 'results length')),
      }),
    },
    reserved: {
      code: 43,
      write: (writer, { pid }) => writer.uint(pid),
      read: (reader) => ({ kind: 'reserved', pid: reader.uint() }),
    },
    redeemed: {
      code: 42,
      write: (writer, { offer, serial, pid }) => {
        offerField.write(writer, offer);
        writer.uint(serial);
        writer.uint(pid);
      },
      read: (reader) => ({
        kind: 'redeemed',
        offer: offerField.read(reader),
        serial: reader.uint(),
        pid: reader.uint(),
      }),
    },
  },
  'operation reply',
);

const EXECUTED = 3;

const commandReply = union<CommandReply>(
  {
    configured: bare('configured', 1),
    registered: {
      code: 2,
      write: (writer, { sessionId }) => writer.uint(sessionId),
      read: (reader) => ({ kind: 'registered', sessionId: reader.uint() }),
    },
    executed: {
      code: EXECUTED,
      read: (reader) => ({ kind: 'executed', reply: operationReply.read(reader) }),
    },
    stale: bare('stale', 4),
    gap: bare('gap', 5),
    sessionExpired: bare('sessionExpired', 6),
    requestExpired: bare('requestExpired', 7),
  },
  'reply',
);

export function writeCommandReply(writer: ByteWriter, reply: CommandReply): void {
  // `executed` is by far the most common reply, so it is written without a lookup in the table.
  if (reply.kind === 'executed') {
    writer.u8(EXECUTED);
    operationReply.write(writer, reply.reply);
  } else commandReply.write(writer, reply);
}

export function readCommandReply(reader: ByteReader): CommandReply {
  return commandReply.read(reader);
}
