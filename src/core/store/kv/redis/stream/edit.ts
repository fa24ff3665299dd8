/** The edits of a stream and their encoding. Edits carry all ids and times, so applying reads no clock. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { DecodeFailure } from '../../../../base/codec/decode-failure.ts';
import { optional, record, uint, type Field, type Fields } from '../../../../base/codec/fields.ts';
import { MAX_REDIS_KEY_BYTES, MAX_STREAM_ENTRY_BYTES } from '../../model/format-constants.ts';
import { isLeafOfEntries, type StreamEntry } from './entry.ts';
import { ID_BYTES, type StreamId } from './id.ts';

export interface StreamCounters {
  /** The highest id that the stream has had. */
  readonly lastId: StreamId;
  /** The number of entries that were ever added. */
  readonly addedCount: number;
  /** The highest id that XDEL has removed. */
  readonly maxDeletedId: StreamId;
}

export interface Group {
  readonly group: ByteString;
  /** The id of the last entry that was delivered. */
  readonly lastId: StreamId;
  /** How many entries the stream had added up to `lastId`, if that is known. */
  readonly readCount: number | undefined;
}

export interface Consumer {
  readonly group: ByteString;
  readonly consumer: ByteString;
  /** The Unix time at which the consumer last tried to read or claim. */
  readonly seenMs: number;
  /** The Unix time at which it last got a pending entry, if it ever did. */
  readonly activeMs: number | undefined;
}

/** An entry that was delivered to a consumer and is not acknowledged. It outlives the entry itself. */
export interface Pending {
  readonly group: ByteString;
  readonly consumer: ByteString;
  readonly id: StreamId;
  /** The Unix time of the last delivery. */
  readonly deliveredMs: number;
  readonly deliveryCount: number;
}

/** An edit of a group or consumer that does not exist is ignored. */
export type GroupEdit =
  | ({ readonly kind: 'groupPut' } & Group)
  /** Equals `groupPut`, but records a delivery, which gives no other reader anything to read. */
  | ({ readonly kind: 'groupAdvance' } & Group)
  | { readonly kind: 'groupRemove'; readonly group: ByteString }
  /** The consumer was also active when it was seen. */
  | ({ readonly kind: 'consumerPut' } & Omit<Consumer, 'activeMs'>)
  /** Needs feature level 5. */
  | ({ readonly kind: 'consumerSeen' } & Consumer)
  /** Also removes the consumer's pending entries. */
  | { readonly kind: 'consumerRemove'; readonly group: ByteString; readonly consumer: ByteString }
  | ({ readonly kind: 'pendingPut' } & Pending)
  | { readonly kind: 'pendingRemove'; readonly group: ByteString; readonly id: StreamId };

export type StreamEdit =
  /** Is ignored unless the entry's id is above `lastId`. */
  | { readonly kind: 'streamAdd'; readonly entry: StreamEntry }
  /** Adds a small leaf of entries if the first id is above `lastId`, from feature level 6 on. */
  | { readonly kind: 'streamAddAll'; readonly value: ByteString }
  | { readonly kind: 'streamRemove'; readonly id: StreamId }
  /** Removes the oldest entries. */
  | { readonly kind: 'streamTrim'; readonly count: number }
  /** Is ignored if `lastId` is below the id of an entry. */
  | ({ readonly kind: 'streamCounters' } & StreamCounters)
  | GroupEdit;

/** Whether a blocked XREAD or XREADGROUP may have an answer after this edit of its key. */
export function mayWakeReaders({ kind }: { readonly kind: string }): boolean {
  return (
    kind === 'streamAdd' || kind === 'streamAddAll' || kind === 'groupPut' || kind === 'groupRemove'
  );
}

/** Returns the edit that stores a consumer. It has the form of feature level 4 if both times are equal. */
export function consumerEdit({ group, consumer, seenMs, activeMs }: Consumer): GroupEdit {
  return activeMs === seenMs
    ? { kind: 'consumerPut', group, consumer, seenMs }
    : { kind: 'consumerSeen', group, consumer, seenMs, activeMs };
}

function bytes(minBytes: number, maxBytes: number, what: string): Field<ByteString> {
  return {
    write: (writer, value) => writer.byteString(value),
    read(reader) {
      const value = reader.byteString(maxBytes, `${what} length`);
      if (value.length < minBytes) throw new DecodeFailure(`${what} is too short`);
      return value;
    },
  };
}

const id = bytes(ID_BYTES, ID_BYTES, 'stream id');
const entry = bytes(ID_BYTES, MAX_STREAM_ENTRY_BYTES, 'stream entry');
const group = bytes(0, MAX_REDIS_KEY_BYTES, 'group name');
const consumer = bytes(0, MAX_REDIS_KEY_BYTES, 'consumer name');

type EditOf<Kind> = Extract<StreamEdit, { kind: Kind }>;
type Format<Kind> = Field<EditOf<Kind>> & { readonly tag: number; readonly type: 'stream' };

function format<Kind extends StreamEdit['kind']>(
  tag: number,
  kind: Kind,
  fields: Fields<Omit<EditOf<Kind>, 'kind'>>,
): Format<Kind> {
  // The tag stands for the kind, so that field has no bytes.
  const kindField: Field<Kind> = { write: () => undefined, read: () => kind };
  return { tag, type: 'stream', ...record({ kind: kindField, ...fields } as Fields<EditOf<Kind>>) };
}

const groupFields: Fields<Group> = { group, lastId: id, readCount: optional(uint) };

export const STREAM_EDIT_FORMATS: { readonly [Kind in StreamEdit['kind']]: Format<Kind> } = {
  // Job queues add an entry for every event, so this codec avoids the loop over fields.
  streamAdd: {
    tag: 32,
    type: 'stream',
    write: (writer, edit) => writer.byteString(edit.entry),
    read: (reader) => ({ kind: 'streamAdd', entry: entry.read(reader) }),
  },
  streamAddAll: {
    tag: 28,
    type: 'stream',
    write: (writer, edit) => writer.byteString(edit.value),
    read(reader) {
      const value = entry.read(reader);
      if (!isLeafOfEntries(value)) throw new DecodeFailure('an invalid leaf');
      return { kind: 'streamAddAll', value };
    },
  },
  streamRemove: format(33, 'streamRemove', { id }),
  streamTrim: format(34, 'streamTrim', { count: uint }),
  streamCounters: format(35, 'streamCounters', { lastId: id, addedCount: uint, maxDeletedId: id }),
  groupPut: format(36, 'groupPut', groupFields),
  groupAdvance: format(37, 'groupAdvance', groupFields),
  groupRemove: format(38, 'groupRemove', { group }),
  consumerPut: format(39, 'consumerPut', { group, consumer, seenMs: uint }),
  consumerRemove: format(40, 'consumerRemove', { group, consumer }),
  // One read may deliver very many entries, so this codec avoids the loop too.
  pendingPut: {
    tag: 41,
    type: 'stream',
    write(writer, edit) {
      writer.byteString(edit.group);
      writer.byteString(edit.consumer);
      writer.byteString(edit.id);
      writer.uint(edit.deliveredMs);
      writer.uint(edit.deliveryCount);
    },
    read: (reader) => ({
      kind: 'pendingPut',
      group: group.read(reader),
      consumer: consumer.read(reader),
      id: id.read(reader),
      deliveredMs: reader.uint(),
      deliveryCount: reader.uint(),
    }),
  },
  pendingRemove: format(42, 'pendingRemove', { group, id }),
  consumerSeen: format(43, 'consumerSeen', {
    group,
    consumer,
    seenMs: uint,
    activeMs: optional(uint),
  }),
};
