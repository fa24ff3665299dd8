/** The commands that add, list and remove the entries of a stream. */

import type { ByteString } from '../../../codec/byte-string.js';
import { MAX_STREAM_ENTRY_BYTES } from '../../../kv/model/format-constants.js';
import { packEntry, type StreamEntry } from '../../../kv/redis/stream/entry.js';
import {
  MAX_ID,
  MIN_ID,
  formatId,
  hasSameTime,
  idOf,
  nextId,
  type StreamId,
} from '../../../kv/redis/stream/id.js';
import { integerOf, optionOf } from '../../model/arguments.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError, DiscardError, syntaxError, wrongArity } from '../../model/errors.js';
import { NULL_ARRAY, OK, type Reply } from '../../model/reply.js';
import { endArgument, idArgument, startArgument, storedCounter } from './arguments.js';
import { RECORD_UNITS, chargedEntryReply, entryReply, noSuchKey } from './replies.js';
import { Trimming } from './trimming.js';

/** The id that XADD asks for. A missing `id` stands for `*`. */
interface WantedId {
  readonly id: StreamId | undefined;
  /** False for `MS-*`. */
  readonly hasSequence: boolean;
}

const ANY_ID: WantedId = { id: undefined, hasSequence: false };

function xadd(args: Arguments, context: Context): Reply {
  const key = args[1]!;
  const trimming = new Trimming();
  let mayCreate = true;
  let at = 2;
  while (at < args.length && args[at] !== '*') {
    const next = trimming.parse(args, at);
    if (next > at) at = next;
    else if (optionOf(args[at]) === 'nomkstream') [mayCreate, at] = [false, at + 1];
    else break;
  }
  const wanted = wantedIdOf(args[at] ?? '*');
  trimming.check({ needsThreshold: false });
  const items = args.slice(at + 1);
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
  context.charge(RECORD_UNITS + 2 * items.length);
  const stream = db.edit(key, 'stream', { kind: 'streamAdd', entry: checkedEntry(id, items) });
  trimming.trim(db, key, stream);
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

function checkedEntry(id: StreamId, items: Arguments): StreamEntry {
  const entry = packEntry(id, items);
  if (entry.length > MAX_STREAM_ENTRY_BYTES) {
    throw new DiscardError(
      `ERR a stream entry in omnikv has at most ${MAX_STREAM_ENTRY_BYTES} bytes with its fields, not ${entry.length}`,
    );
  }
  return entry;
}

function xtrim(args: Arguments, { db }: Context): Reply {
  const trimming = new Trimming();
  for (let at = 2; at < args.length;) {
    const next = trimming.parse(args, at);
    if (next === at) throw syntaxError();
    at = next;
  }
  trimming.check({ needsThreshold: true });
  const stream = db.collection(args[1]!, 'stream');
  return stream === undefined ? 0 : trimming.trim(db, args[1]!, stream);
}

function xrange(args: Arguments, context: Context, isReversed: boolean): Reply {
  const start = startArgument(args[isReversed ? 3 : 2]!);
  const end = endArgument(args[isReversed ? 2 : 3]!);
  let count = Infinity;
  for (let at = 4; at < args.length; at += 2) {
    if (optionOf(args[at]) !== 'count' || at + 1 === args.length) throw syntaxError();
    count = integerOf(args[at + 1]!);
  }
  const stream = context.db.collection(args[1]!, 'stream');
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

function xdel(args: Arguments, context: Context): Reply {
  const key = args[1]!;
  let stream = context.db.collection(key, 'stream');
  if (stream === undefined) return 0;
  context.charge(RECORD_UNITS * args.length);
  const { size } = stream;
  for (const id of args.slice(2).map((text) => idArgument(text))) {
    if (stream.get(id) === undefined) continue;
    stream = context.db.edit(key, 'stream', { kind: 'streamRemove', id });
  }
  return size - stream.size;
}

function xsetid(args: Arguments, { db }: Context): Reply {
  const lastId = idArgument(args[2]!);
  let addedCount: number | undefined;
  let maxDeletedId = MIN_ID;
  for (let at = 3; at < args.length; at += 2) {
    const option = at + 1 < args.length ? optionOf(args[at]) : undefined;
    if (option === 'entriesadded') {
      addedCount = integerOf(args[at + 1]!);
      if (addedCount < 0) throw new CommandError('ERR entries_added must be positive');
    } else if (option === 'maxdeletedid') {
      maxDeletedId = idArgument(args[at + 1]!);
      if (lastId < maxDeletedId) throw tooSmall('ID', 'provided max_deleted_entry_id');
    } else throw syntaxError();
  }
  const stream = db.collection(args[1]!, 'stream');
  if (stream === undefined) throw noSuchKey();
  if (lastId < stream.idAt(stream.size - 1)) throw tooSmall('ID', 'target stream top item');
  addedCount ??= stream.addedCount;
  if (addedCount < stream.size) throw tooSmall('entries_added', 'target stream length');
  db.edit(args[1]!, 'stream', {
    kind: 'streamCounters',
    lastId,
    addedCount: storedCounter(addedCount),
    maxDeletedId: maxDeletedId === MIN_ID ? stream.maxDeletedId : maxDeletedId,
  });
  return OK;
}

function tooSmall(what: string, bound: string): CommandError {
  return new CommandError(`ERR The ${what} specified in XSETID is smaller than the ${bound}`);
}

export const ENTRY_COMMANDS: readonly Command[] = [
  writeCommand('xadd', -5, xadd),
  writeCommand('xtrim', -4, xtrim),
  writeCommand('xdel', -3, xdel),
  writeCommand('xsetid', -3, xsetid),
  readCommand('xlen', 2, (args, { db }) => db.collection(args[1]!, 'stream')?.size ?? 0),
  readCommand('xrange', -4, (args, context) => xrange(args, context, false)),
  readCommand('xrevrange', -4, (args, context) => xrange(args, context, true)),
];
