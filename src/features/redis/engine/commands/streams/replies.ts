/** The replies and errors that several stream commands share. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { itemsOfEntry, type StreamEntry } from '../../../../../core/store/kv/redis/stream/entry.ts';
import { formatId } from '../../../../../core/store/kv/redis/stream/id.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import type { Meter } from '../../model/command.ts';
import { CommandError, asCString } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { ITEM_BYTES } from '../common/costs.ts';

/** The work of one search in a tree, or of formatting one record. */
export const RECORD_WORK = 30;

export function entryReply(entry: StreamEntry): Reply {
  return [formatId(entry), itemsOfEntry(entry)];
}

/** Like `entryReply`, for a reply that is built at once. */
export function chargedEntryReply(entry: StreamEntry, meter: Meter): Reply {
  const items = itemsOfEntry(entry);
  meter.charge(RECORD_WORK + 2 * items.length);
  meter.allocate(ITEM_BYTES * (items.length + 2));
  return [formatId(entry), items];
}

/** Builds a reply for each record, and charges for it. */
export function repliesOf<Item>(
  items: Iterable<Item>,
  meter: Meter,
  replyOf: (item: Item) => Reply,
): Reply[] {
  const replies: Reply[] = [];
  for (const item of items) {
    meter.charge(RECORD_WORK);
    meter.allocate(4 * ITEM_BYTES);
    replies.push(replyOf(item));
  }
  return replies;
}

export function helpReply(name: string, lines: readonly string[]): Reply {
  const heading = `${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`;
  return [heading, ...lines, 'HELP', '    Show this text.'].map((text) => ({
    kind: 'status',
    text,
  }));
}

export function noSuchKey(): CommandError {
  return new CommandError('ERR no such key');
}

export function noKeyOrGroup(key: ByteString, group: ByteString, suffix = ''): CommandError {
  return new CommandError(
    `NOGROUP No such key ${quoted(key)} or consumer group ${quoted(group)}${suffix}`,
  );
}

export function noGroup(key: ByteString, group: ByteString): CommandError {
  return new CommandError(
    `NOGROUP No such consumer group ${quoted(group)} for key name ${quoted(key)}`,
  );
}

export function subcommandSyntaxError({
  all: [name = '', subcommand = ''],
}: ArgumentCursor): CommandError {
  return new CommandError(
    `ERR unknown subcommand or wrong number of arguments for '${asCString(subcommand)}'. ` +
      `Try ${name.toUpperCase()} HELP.`,
  );
}

export function quoted(argument: ByteString): ByteString {
  return `'${asCString(argument, argument.length)}'`;
}
