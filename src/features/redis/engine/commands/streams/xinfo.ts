/** XINFO, which describes a stream, its groups and their consumers. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Consumer, Group } from '../../../../../core/store/kv/redis/stream/edit.ts';
import { formatId } from '../../../../../core/store/kv/redis/stream/id.ts';
import type { Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { readCommand, type Command, type Context } from '../../model/command.ts';
import { mapOf, type Reply } from '../../model/reply.ts';
import { lagOf } from './lag.ts';
import { idleMsSince } from './open-group.ts';
import {
  chargedEntryReply,
  helpReply,
  noGroup,
  noSuchKey,
  repliesOf,
  subcommandSyntaxError,
} from './replies.ts';
import { entriesPerNode } from './trimming.ts';

const DEFAULT_FULL_COUNT = 10;

const HELP = helpReply('XINFO', [
  'CONSUMERS <key> <group>',
  '    List the consumers of a group.',
  'GROUPS <key>',
  '    List the consumer groups of a stream.',
  'STREAM <key> [FULL [COUNT <count>]]',
  '    Describe a stream. FULL adds its entries, groups and pending entries.',
]);

/** XINFO CONSUMERS key group */
function consumersInfo(
  stream: Stream,
  key: ByteString,
  group: ByteString,
  context: Context,
): Reply {
  const { groups } = stream;
  if (groups.get(group) === undefined) throw noGroup(key, group);
  return repliesOf(groups.consumers(group).first(), context, ({ consumer, seenMs, activeMs }) =>
    mapOf({
      name: consumer,
      pending: groups.pending(group, { consumer }).size,
      idle: idleMsSince(seenMs, context),
      inactive: activeMs === undefined ? -1 : idleMsSince(activeMs, context),
    }),
  );
}

/** XINFO GROUPS key */
function groupsInfo(stream: Stream, context: Context): Reply {
  const { groups } = stream;
  return repliesOf(groups.all().first(), context, (state) =>
    mapOf({
      name: state.group,
      consumers: groups.consumers(state.group).size,
      pending: groups.pending(state.group).size,
      ...progressOf(stream, state),
    }),
  );
}

function progressOf(stream: Stream, group: Group): Record<string, Reply> {
  return {
    'last-delivered-id': formatId(group.lastId),
    'entries-read': group.readCount ?? null,
    lag: lagOf(stream, group) ?? null,
  };
}

/** XINFO STREAM key [FULL [COUNT count]] */
function streamInfo(stream: Stream, args: ArgumentCursor, context: Context): Reply {
  const { size, groups } = stream;
  // There is no radix tree. The figures count the notional nodes that trimming uses.
  const nodeCount = Math.ceil(size / entriesPerNode(stream));
  const common = {
    length: size,
    'radix-tree-keys': nodeCount,
    'radix-tree-nodes': nodeCount + 1,
    'last-generated-id': formatId(stream.lastId),
    'max-deleted-entry-id': formatId(stream.maxDeletedId),
    'entries-added': stream.addedCount,
    'recorded-first-entry-id': formatId(stream.idAt(0)),
  };
  const entries = (from: number, to: number): Reply[] =>
    Array.from(stream.range(from, to), (entry) => chargedEntryReply(entry, context));
  if (!args.hasNext()) {
    return mapOf({
      ...common,
      groups: groups.all().size,
      'first-entry': entries(0, 1)[0] ?? null,
      'last-entry': entries(size - 1, size)[0] ?? null,
    });
  }
  const count = fullCountOf(args);
  return mapOf({
    ...common,
    entries: entries(0, count),
    groups: repliesOf(groups.all().first(), context, (group) =>
      fullGroupInfo(stream, group, count, context),
    ),
  });
}

/** Reads `FULL [COUNT count]`, and returns how many entries each list has at most. */
function fullCountOf(args: ArgumentCursor): number {
  if (!args.accept('full')) throw subcommandSyntaxError(args);
  if (!args.hasNext()) return DEFAULT_FULL_COUNT;
  if (args.left !== 2 || !args.accept('count')) throw subcommandSyntaxError(args);
  const count = args.integer();
  if (count < 0) return DEFAULT_FULL_COUNT;
  return count === 0 ? Infinity : count;
}

function fullGroupInfo(stream: Stream, group: Group, count: number, context: Context): Reply {
  const pending = stream.groups.pending(group.group);
  return mapOf({
    name: group.group,
    ...progressOf(stream, group),
    'pel-count': pending.size,
    pending: repliesOf(pending.first(count), context, (each) => [
      formatId(each.id),
      each.consumer,
      each.deliveredMs,
      each.deliveryCount,
    ]),
    consumers: repliesOf(stream.groups.consumers(group.group).first(), context, (consumer) =>
      fullConsumerInfo(stream, consumer, count, context),
    ),
  });
}

function fullConsumerInfo(
  stream: Stream,
  { group, consumer, seenMs, activeMs }: Consumer,
  count: number,
  context: Context,
): Reply {
  const pending = stream.groups.pending(group, { consumer });
  return mapOf({
    name: consumer,
    'seen-time': seenMs,
    'active-time': activeMs ?? -1,
    'pel-count': pending.size,
    pending: repliesOf(pending.first(count), context, (each) => [
      formatId(each.id),
      each.deliveredMs,
      each.deliveryCount,
    ]),
  });
}

function xinfo(args: ArgumentCursor, context: Context): Reply {
  const subcommand = args.option();
  if (subcommand === 'help') return HELP;
  const key = args.next();
  const stream = context.db.collection(key, 'stream');
  if (stream === undefined) throw noSuchKey();
  if (subcommand === 'consumers') return consumersInfo(stream, key, args.next(), context);
  return subcommand === 'groups' ? groupsInfo(stream, context) : streamInfo(stream, args, context);
}

export const XINFO: Command = readCommand('xinfo', -2, xinfo, {
  keys: [2, 2, 1],
  subcommands: { consumers: 4, groups: 3, stream: -3, help: 2 },
});
