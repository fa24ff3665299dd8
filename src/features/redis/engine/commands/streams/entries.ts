/** The commands that add, list and remove the entries of a stream. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_STREAM_ENTRY_BYTES } from '../../../../../core/store/kv/model/format-constants.ts';
import { packEntry, type StreamEntry } from '../../../../../core/store/kv/redis/stream/entry.ts';
import {
  MAX_ID,
  MIN_ID,
  formatId,
  hasSameTime,
  idOf,
  nextId,
  type StreamId,
} from '../../../../../core/store/kv/redis/stream/id.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError, DiscardError, syntaxError, wrongArity } from '../../model/errors.ts';
import { NULL_ARRAY, OK, type Reply } from '../../model/reply.ts';
import { endArgument, idArgument, startArgument, storedCounter } from './arguments.ts';
import { RECORD_WORK, chargedEntryReply, entryReply, noSuchKey } from './replies.ts';
import { Trimming } from './trimming.ts';

/** The id that XADD asks for. A missing `id` stands for `*`. */
interface WantedId {
  readonly id: StreamId | undefined;
  /** False for `MS-*`. */
  readonly hasSequence: boolean;
}

const ANY_ID: WantedId = { id: undefined, hasSequence: false };

/**
 * XADD key [NOMKSTREAM] [(MAXLEN | MINID) [= | ~] threshold [LIMIT count]] (* | id)
 *   field value [field value ...]
 */
function xadd(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const trimming = new Trimming();
  let mayCreate = true;
  while (args.peek() !== '*') {
    if (trimming.read(args)) continue;
    if (!args.accept('nomkstream')) break;
    mayCreate = false;
  }
  const wanted = wantedIdOf(args.optional() ?? '*');
  trimming.check({ needsThreshold: false });
  const items = args.rest();
  if (items.length === 0 || items.length % 2 === 1) {
    throw new CommandError(`ERR ${wrongArity('xadd')}`);
  }
  if (wanted.hasSequence && wanted.id === MIN_ID) {
    throw new CommandError('ERR The ID specified in XADD must be greater than 0-0');
  }
  const { db } = context;
  const old = db.collection(key, 'stream');
  if (old === undefined && !mayCreate) return null;
  const id = chooseId(wanted, old?.lastId ?? MIN_ID, context.wallMs);
  context.charge(RECORD_WORK + 2 * items.length);
  const stream = db.edit(key, 'stream', { kind: 'streamAdd', entry: checkedEntry(id, items) });
  context.notify('stream', 'xadd', key);
  trimming.trim(context, key, stream);
  return formatId(id);
}

function wantedIdOf(text: ByteString): WantedId {
  if (text === '*') return ANY_ID;
  const hasSequence = !text.endsWith('-*');
  return { id: idArgument(hasSequence ? text : `${text.slice(0, -1)}0`), hasSequence };
}

function chooseId(wanted: WantedId, lastId: StreamId, wallMs: number): StreamId {
  if (lastId === MAX_ID) {
    throw new CommandError(
      'ERR The stream has exhausted the last possible ID, unable to add more items',
    );
  }
  const id = wanted.id ?? idOf(Math.floor(wallMs), 0);
  if (id > lastId) return id;
  const next = nextId(lastId)!;
  if (wanted.id === undefined) return next;
  if (!wanted.hasSequence && hasSameTime(id, lastId) && hasSameTime(id, next)) return next;
  throw new CommandError(
    'ERR The ID specified in XADD is equal or smaller than the target stream top item',
  );
}

function checkedEntry(id: StreamId, items: readonly ByteString[]): StreamEntry {
  const entry = packEntry(id, items);
  if (entry.length > MAX_STREAM_ENTRY_BYTES) {
    throw new DiscardError(
      `ERR a stream entry in omnikv has at most ${MAX_STREAM_ENTRY_BYTES} bytes with its fields, not ${entry.length}`,
    );
  }
  return entry;
}

/** XTRIM key (MAXLEN | MINID) [= | ~] threshold [LIMIT count] */
function xtrim(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const trimming = new Trimming();
  while (args.hasNext()) if (!trimming.read(args)) throw syntaxError();
  trimming.check({ needsThreshold: true });
  const stream = context.db.collection(key, 'stream');
  return stream === undefined ? 0 : trimming.trim(context, key, stream);
}

/**
 * XRANGE key start end [COUNT count]
 * XREVRANGE key end start [COUNT count]
 */
function xrange(args: ArgumentCursor, context: Context, isReversed: boolean): Reply {
  const key = args.next();
  const first = args.next();
  const second = args.next();
  const start = startArgument(isReversed ? second : first);
  const end = endArgument(isReversed ? first : second);
  let count = Infinity;
  while (args.accept('count')) count = args.integer();
  args.end();
  const stream = context.db.collection(key, 'stream');
  if (stream === undefined) return [];
  if (count <= 0) return NULL_ARRAY;
  const from = stream.countBelow(start);
  const to = stream.countUpTo(end);
  const length = Math.max(0, Math.min(count, to - from));
  const entries = isReversed
    ? stream.range(to - length, to, true)
    : stream.range(from, from + length);
  // Items that are built after this command has returned are sent in parts, outside its budget.
  let isRunning = true;
  const replies = function* (): Iterable<Reply> {
    for (const entry of entries)
      yield isRunning ? chargedEntryReply(entry, context) : entryReply(entry);
  };
  const reply = context.items('array', length, replies());
  isRunning = false;
  return reply;
}

/** XDEL key id [id ...] */
function xdel(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  let stream = context.db.collection(key, 'stream');
  if (stream === undefined) return 0;
  context.charge(RECORD_WORK * args.all.length);
  const { size } = stream;
  for (const id of args.rest().map((text) => idArgument(text))) {
    if (stream.get(id) === undefined) continue;
    stream = context.db.edit(key, 'stream', { kind: 'streamRemove', id });
  }
  if (stream.size < size) context.notify('stream', 'xdel', key);
  return size - stream.size;
}

/** XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id] */
function xsetid(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const key = args.next();
  const lastId = idArgument(args.next());
  let addedCount: number | undefined;
  let maxDeletedId = MIN_ID;
  while (args.hasNext()) {
    const option = args.option();
    if (option === 'entriesadded') {
      addedCount = args.integer();
      if (addedCount < 0) throw new CommandError('ERR entries_added must be positive');
    } else if (option === 'maxdeletedid') {
      maxDeletedId = idArgument(args.next());
      if (lastId < maxDeletedId) throw tooSmall('ID', 'provided max_deleted_entry_id');
    } else throw syntaxError();
  }
  const stream = db.collection(key, 'stream');
  if (stream === undefined) throw noSuchKey();
  // Unlike Redis 7.2, this accepts an id below the highest deleted one. An import needs that to
  // rebuild a stream that Redis 7.0 has rewound.
  if (lastId < stream.idAt(stream.size - 1)) throw tooSmall('ID', 'target stream top item');
  addedCount ??= stream.addedCount;
  if (addedCount < stream.size) throw tooSmall('entries_added', 'target stream length');
  db.edit(key, 'stream', {
    kind: 'streamCounters',
    lastId,
    addedCount: storedCounter(addedCount),
    maxDeletedId: maxDeletedId === MIN_ID ? stream.maxDeletedId : maxDeletedId,
  });
  context.notify('stream', 'xsetid', key);
  return OK;
}

function tooSmall(what: string, bound: string): CommandError {
  return new CommandError(`ERR The ${what} specified in XSETID is smaller than the ${bound}`);
}

export const ENTRY_COMMANDS: readonly Command[] = [
  writeCommand('xadd', -5, xadd, { hints: ['fast', 'denyoom', 'RW update'] }),
  writeCommand('xtrim', -4, xtrim, { hints: ['RW delete'] }),
  writeCommand('xdel', -3, xdel, { hints: ['fast', 'RW delete'] }),
  writeCommand('xsetid', -3, xsetid, { hints: ['fast', 'denyoom', 'RW update'] }),
  // XLEN key
  readCommand('xlen', 2, (args, { db }) => db.collection(args.next(), 'stream')?.size ?? 0, {
    hints: ['fast', 'RO'],
  }),
  readCommand('xrange', -4, (args, context) => xrange(args, context, false)),
  readCommand('xrevrange', -4, (args, context) => xrange(args, context, true)),
];
