/** What a gateway learns from the log for its blocked clients and subscribers, and its encoding. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { decodeAll, type Decoded } from '../../../../core/base/codec/decoded.ts';
import { oneOf } from '../../../../core/base/codec/fields.ts';
import {
  MAX_EVENT_NAME_BYTES,
  MAX_REDIS_KEY_BYTES,
} from '../../../../core/store/kv/model/format-constants.ts';
import { MAX_VALUE_BYTES } from '../../../../core/base/limits.ts';

/** A key-space event, and the channels on which it is published. */
export interface Notification {
  readonly kind: 'notification';
  readonly index: number;
  readonly db: number;
  readonly key: ByteString;
  readonly event: string;
  readonly isForKeyspace: boolean;
  readonly isForKeyevent: boolean;
}

/**
 * A `database` event with this number says that the rest of the response stands for changes that the
 * node cannot list, and not for a flush.
 */
export const UNLISTED_CHANGES = 255;

/** `index` is that of the log entry. */
export type RedisEvent = { readonly index: number } & (
  | /** The key has changed, so a blocking command on it may have an answer now. */
    {
      readonly kind: 'key';
      readonly db: number;
      readonly key: ByteString;
      /** The key has expired or was evicted. Only the response to an extended poll says so. */
      readonly isLost?: true;
    }
  /** The database was flushed or swapped, so the same holds for all its keys. */
  | { readonly kind: 'database'; readonly db: number }
  | { readonly kind: 'message'; readonly channel: ByteString; readonly message: ByteString }
  | Notification
);

/**
 * Ends a response in the middle of an entry's messages, which go on at byte `offset` of message
 * `number`. If `offset` is not 0, the next response begins with more of this one's last message.
 */
export interface MoreMessages {
  readonly kind: 'more';
  readonly index: number;
  readonly number: number;
  readonly offset: number;
}

const eventKind = oneOf(
  { key: 1, database: 2, message: 3, more: 4, notification: 5, lost: 6 },
  'event kind',
);

export function writeEvent(writer: ByteWriter, event: RedisEvent | MoreMessages): void {
  writer.uint(event.index);
  eventKind.write(writer, event.kind === 'key' && event.isLost ? 'lost' : event.kind);
  if (event.kind === 'message') {
    writer.byteString(event.channel);
    writer.byteString(event.message);
  } else if (event.kind === 'more') {
    writer.uint(event.number);
    writer.uint(event.offset);
  } else {
    writer.u8(event.db);
    if (event.kind !== 'database') writer.byteString(event.key);
    if (event.kind !== 'notification') return;
    writer.byteString(event.event);
    writer.bool(event.isForKeyspace);
    writer.bool(event.isForKeyevent);
  }
}

/** Decodes the events of one response, which follow each other without a count. */
export function decodeEvents(bytes: Uint8Array): Decoded<readonly (RedisEvent | MoreMessages)[]> {
  return decodeAll(bytes, (reader) => {
    const name = (): ByteString => reader.byteString(MAX_REDIS_KEY_BYTES, 'name length');
    const events: (RedisEvent | MoreMessages)[] = [];
    while (reader.remainingBytes > 0) {
      const index = reader.uint();
      const kind = eventKind.read(reader);
      if (kind === 'database') events.push({ index, kind, db: reader.u8() });
      else if (kind === 'key') events.push({ index, kind, db: reader.u8(), key: name() });
      else if (kind === 'lost')
        events.push({ index, kind: 'key', db: reader.u8(), key: name(), isLost: true });
      else if (kind === 'more')
        events.push({ index, kind, number: reader.uint(), offset: reader.uint() });
      else if (kind === 'notification') {
        events.push({
          index,
          kind,
          db: reader.u8(),
          key: name(),
          event: reader.recurringByteString(MAX_EVENT_NAME_BYTES, 'event length'),
          isForKeyspace: reader.bool(),
          isForKeyevent: reader.bool(),
        });
      } else {
        const channel = name();
        const message = reader.byteString(MAX_VALUE_BYTES, 'message length');
        events.push({ index, kind, channel, message });
      }
    }
    return events;
  });
}
