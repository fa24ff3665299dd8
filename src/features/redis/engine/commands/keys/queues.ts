/** The hidden commands that find and measure the keys in which jobs can wait. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_KEY_BYTES } from '../../../../../core/base/limits.ts';
import { isQueueType } from '../../../../../core/store/kv/redis/directory/record.ts';
import { isCollection } from '../../../../../core/store/kv/redis/model/values.ts';
import type { Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import { HIDDEN } from '../../batch/hidden-commands.ts';
import { thinOut, type GroupFigures } from '../../batch/queue-keys.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  ALL_KEYS,
  hiddenCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import type { Reply } from '../../model/reply.ts';
import { shorten } from '../../statistics/slow-log.ts';
import { cursorOf } from '../common/scanning.ts';

const MAX_REPORTED_KEYS = 1_000;
const MAX_EXAMINED_GROUPS = 10_000;
const MAX_REPORTED_GROUPS = 16;
const GROUP_WORK = 150;

export const QUEUE_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.findQueues, find),
  hiddenCommand(HIDDEN.measureQueues, (args, context) => describeAll(args.rest(), context), {
    keys: ALL_KEYS,
  }),
];

function find(args: ArgumentCursor, context: Context): Reply {
  const { items, cursor } = context.db.queuePage(cursorOf(args.next()), args.next());
  const candidates = items
    .filter(({ key }) => key.length <= MAX_KEY_BYTES)
    .map(({ key, type, length, stream }) => {
      return { key, type, length, groups: stream === undefined ? [] : groupsOf(stream, context) };
    });
  const keys = thinOut(candidates, MAX_REPORTED_KEYS).map(({ key }) => key);
  return [cursor, items.length - keys.length, describeAll(keys, context)];
}

function describeAll(keys: readonly ByteString[], context: Context): Reply {
  return keys.flatMap((key): Reply[] => {
    const value = context.db.peek(key);
    if (!isCollection(value) || !isQueueType(value.type)) return [];
    const groups = value.type === 'stream' ? groupsOf(value, context) : [];
    const rows = groups.map(({ name, lag, pendingCount }) => [shorten(name), lag, pendingCount]);
    return [[key, value.type, value.size, 0, rows]];
  });
}

/** The entries are counted, because the lag of XINFO is unknown after XDEL and XGROUP SETID. */
function groupsOf(stream: Stream, meter: Meter): GroupFigures[] {
  const groups = [...stream.groups.all().first(MAX_EXAMINED_GROUPS)];
  meter.charge(GROUP_WORK * groups.length);
  return groups
    .map(({ group, lastId }) => ({
      name: group,
      lag: stream.size - stream.countUpTo(lastId),
      pendingCount: stream.groups.pending(group).size,
    }))
    .sort((a, b) => b.lag - a.lag || b.pendingCount - a.pendingCount)
    .slice(0, MAX_REPORTED_GROUPS);
}
