/** XREAD and XREADGROUP, which may block until a stream has new entries. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { idOfEntry, type StreamEntry } from '../../../../../core/store/kv/redis/stream/entry.ts';
import {
  MAX_ID,
  MIN_ID,
  formatId,
  nextId,
  type StreamId,
} from '../../../../../core/store/kv/redis/stream/id.ts';
import { incremented, type Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf } from '../../model/arguments.ts';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import { mapped } from '../common/elements.ts';
import { idArgument } from './arguments.ts';
import { readCountAfter } from './lag.ts';
import { OpenGroup } from './open-group.ts';
import { RECORD_WORK, chargedEntryReply, noKeyOrGroup } from './replies.ts';

/** A client that has waited gets at most this many entries of a stream, unless it gave COUNT. */
const COUNT_AFTER_WAITING = 1000;
/** Stands for `>`, the entries that the group has not yet delivered. */
const UNDELIVERED = MAX_ID;

interface Options {
  /** The most entries for each stream. */
  count: number;
  timeoutMs: number | undefined;
  reader: { readonly group: ByteString; readonly consumer: ByteString } | undefined;
  needsAck: boolean;
}

interface Request extends Readonly<Options> {
  readonly keys: readonly ByteString[];
  readonly ids: readonly ByteString[];
}

type Found = readonly [key: ByteString, entries: Reply];

function parseRequest(args: ArgumentCursor, context: Context, isForGroup: boolean): Request {
  const options: Options = { count: 0, timeoutMs: undefined, reader: undefined, needsAck: true };
  while (args.left < 2 || !args.accept('streams')) readOption(args, options, context, isForGroup);
  const keyCount = args.left / 2;
  if (!Number.isInteger(keyCount)) {
    throw new CommandError(
      "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.",
    );
  }
  if (isForGroup && options.reader === undefined) {
    throw new CommandError('ERR Missing GROUP option for XREADGROUP');
  }
  if (options.count <= 0) options.count = context.isRetry ? COUNT_AFTER_WAITING : Infinity;
  context.charge(RECORD_WORK * keyCount);
  return { ...options, keys: args.take(keyCount), ids: args.rest() };
}

function readOption(
  args: ArgumentCursor,
  options: Options,
  context: Context,
  isForGroup: boolean,
): void {
  const option = args.oneOf(['count', 'block', 'group', 'noack']);
  if (option === 'count') options.count = args.integer();
  else if (option === 'block') options.timeoutMs = blockingMsOf(args, context);
  else {
    if (option === 'noack') options.needsAck = false;
    else options.reader = { group: args.next(), consumer: args.next() };
    if (isForGroup) return;
    throw new CommandError(
      `ERR The ${option.toUpperCase()} option is only supported by XREADGROUP. ` +
        'You called XREAD instead.',
    );
  }
}

function blockingMsOf(args: ArgumentCursor, { isInScript }: Context): number {
  const timeout = args.next();
  if (isInScript) {
    const [name = ''] = args.all;
    throw new CommandError(`ERR ${name} command is not allowed with BLOCK option from scripts`);
  }
  const timeoutMs = integerOf(timeout, 'ERR timeout is not an integer or out of range');
  if (timeoutMs < 0) throw new CommandError('ERR timeout is negative');
  return timeoutMs;
}

/** XREAD [COUNT count] [BLOCK ms] STREAMS key [key ...] id [id ...] */
function xread(args: ArgumentCursor, context: Context): Reply {
  const request = parseRequest(args, context, false);
  const { keys, ids, count, timeoutMs } = request;
  const sources = keys.map((key, at) => {
    // A client that is already waiting goes on waiting while its key holds another type.
    const stream = context.isRetry ? streamAt(key, context) : context.db.collection(key, 'stream');
    return { key, stream, after: readPosition(ids[at]!, stream) };
  });
  const found: Found[] = [];
  for (const { key, stream, after } of sources) {
    const entries = stream === undefined ? [] : entriesAfter(stream, after, count, context);
    if (entries.length > 0) found.push([key, entries.map((e) => chargedEntryReply(e, context))]);
  }
  if (found.length > 0 || timeoutMs === undefined) return replyOf(found, context);
  const retry =
    ids.includes('$') || ids.includes('+')
      ? [...args.all.slice(0, -ids.length), ...sources.map(({ after }) => formatId(after))]
      : undefined;
  return context.block({ keys, timeoutMs, retry }, NULL_ARRAY);
}

function readPosition(text: ByteString, stream: Stream | undefined): StreamId {
  if (text === '$') return stream?.lastId ?? MIN_ID;
  if (text === '+') {
    // The last entry follows the one before it. Every entry that an empty stream gets is new.
    if (stream === undefined || stream.size < 2) return MIN_ID;
    const [previous] = stream.range(stream.size - 2, stream.size - 1);
    return idOfEntry(previous!);
  }
  if (text !== '>') return idArgument(text);
  throw new CommandError(
    'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> ' +
      '<consumer> option.',
  );
}

/** XREADGROUP GROUP group consumer [COUNT count] [BLOCK ms] [NOACK] STREAMS key [key ...] id [id ...] */
function xreadgroup(args: ArgumentCursor, context: Context): Reply {
  const request = parseRequest(args, context, true);
  const { keys, ids, timeoutMs } = request;
  const name = request.reader!.group;
  const positions = keys.map((key, at) => {
    checkGroup(key, name, context);
    return groupPosition(ids[at]!);
  });
  const found: Found[] = [];
  for (const [at, key] of keys.entries()) {
    const group = OpenGroup.open(context, key, name);
    const after = positions[at]!;
    if (after !== UNDELIVERED) found.push([key, deliverAgain(group, after, request, context)]);
    else {
      const entries = deliverNew(group, request, context);
      if (entries !== undefined) found.push([key, entries]);
    }
  }
  if (found.length > 0 || timeoutMs === undefined) return replyOf(found, context);
  return context.block({ keys, timeoutMs }, NULL_ARRAY);
}

function checkGroup(key: ByteString, name: ByteString, context: Context): void {
  if (context.isRetry && streamAt(key, context) === undefined) {
    throw new CommandError('UNBLOCKED the stream key no longer exists');
  }
  if (OpenGroup.find(context, key, name) !== undefined) return;
  throw context.isRetry
    ? new CommandError('NOGROUP the consumer group this client was blocked on no longer exists')
    : noKeyOrGroup(key, name, ' in XREADGROUP with GROUP option');
}

function groupPosition(text: ByteString): StreamId {
  if (text === '>') return UNDELIVERED;
  if (text !== '$') return idArgument(text);
  throw new CommandError(
    'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of ' +
      'this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID ' +
      'would just return an empty result set.',
  );
}

function deliverNew(group: OpenGroup, request: Request, context: Context): Reply | undefined {
  const { consumer } = request.reader!;
  const { state } = group;
  const entries = entriesAfter(group.stream, state.lastId, request.count, context);
  if (entries.length === 0) {
    // A new entry wakes all blocked readers, and those that come too late should not each write.
    if (!context.isRetry) group.noteAttempt(consumer);
    return undefined;
  }
  group.see(consumer, { isActive: request.needsAck });
  const ids = entries.map(idOfEntry);
  const [lastId, readCount] = [ids.at(-1)!, readCountAfter(group.stream, state, ids)];
  if (request.needsAck) group.deliver(ids, consumer);
  group.advance(lastId, readCount);
  const items = mapped(entries, (entry) => chargedEntryReply(entry, context));
  // A write's reply is encoded at once. Building each item only then spares the garbage collector.
  if (context.isInScript) return [...items];
  return { kind: 'lazy', aggregate: 'array', length: entries.length, items };
}

/** Returns the consumer's pending entries. An entry that was deleted has no fields. */
function deliverAgain(
  group: OpenGroup,
  after: StreamId,
  request: Request,
  context: Context,
): Reply[] {
  const { consumer } = request.reader!;
  group.see(consumer, { isActive: false });
  const pending = group.pending({ consumer, from: nextId(after)! });
  context.charge(RECORD_WORK * Math.min(pending.size, request.count));
  return [...pending.first(request.count)].map(({ id, deliveryCount }) => {
    const entry = group.stream.get(id);
    if (entry === undefined) return [formatId(id), NULL_ARRAY];
    group.assign(id, consumer, incremented(deliveryCount));
    return chargedEntryReply(entry, context);
  });
}

function entriesAfter(
  stream: Stream,
  after: StreamId,
  count: number,
  context: Context,
): StreamEntry[] {
  const from = stream.countUpTo(after);
  const length = Math.min(count, stream.size - from);
  context.charge(2 * length);
  return [...stream.range(from, from + length)];
}

function streamAt(key: ByteString, { db }: Context): Stream | undefined {
  const value = db.get(key);
  return typeof value === 'object' && value.type === 'stream' ? value : undefined;
}

function replyOf(found: readonly Found[], { protocol }: Context): Reply {
  if (found.length === 0) return NULL_ARRAY;
  return protocol === 3 ? { kind: 'map', items: found.flat() } : found;
}

const BLOCKS: Partial<Command> = { keys: NO_KEYS, mayBlock: true, blocksOnlyWith: 'block' };

export const READ_COMMANDS: readonly Command[] = [
  readCommand('xread', -4, xread, { ...BLOCKS, movableKeys: { kind: 'streams', from: 1 } }),
  writeCommand('xreadgroup', -7, xreadgroup, {
    ...BLOCKS,
    movableKeys: { kind: 'streams', from: 4 },
    hints: ['RO access'],
  }),
];
