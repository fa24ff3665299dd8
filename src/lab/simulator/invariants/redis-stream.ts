/**
 * The streams of the Redis model. A stream has at most one consumer group, and each entry has one
 * field. The model knows each command only in the form that `STREAM_COMMANDS` builds.
 */

import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import { array, blocked, bulk, integer, nested, NULL_ARRAY, textOfBulk } from './redis-replies.ts';

export const GROUP = 'workers';
const FIELD = 'job';
/** Trimming deletes entries that are still pending, or that the group has not read. */
const MAX_LENGTH = 6;
/** The most entries that one command reads or claims. */
const COUNT = 2;
const NO_ID = '0-0';

export const STREAM_COMMANDS = {
  add: (key, value) => ['XADD', key, 'MAXLEN', `${MAX_LENGTH}`, '*', FIELD, value],
  range: (key) => ['XRANGE', key, '-', '+'],
  awaitNew: (key) => ['XREAD', 'BLOCK', '0', 'STREAMS', key, '$'],
  createGroup: (key) => ['XGROUP', 'CREATE', key, GROUP, '0', 'MKSTREAM'],
  readGroup: (key, consumer, ...options) => {
    const reader = ['GROUP', GROUP, consumer];
    return ['XREADGROUP', ...reader, 'COUNT', `${COUNT}`, ...options, 'STREAMS', key, '>'];
  },
  acknowledge: (key, id) => ['XACK', key, GROUP, id],
  claim: (key, consumer) => ['XAUTOCLAIM', key, GROUP, consumer, '0', '-', 'COUNT', `${COUNT}`],
} satisfies Record<string, (...args: string[]) => Arguments>;

type Entry = readonly [id: string, value: string];
type Pending = readonly [id: string, consumer: string, deliveryCount: number];

export interface ModelStream {
  readonly entries: readonly Entry[];
  readonly lastId: string;
  readonly group: { readonly lastId: string; readonly pending: readonly Pending[] } | undefined;
}

/** The stream is returned only if it changed. */
type Outcome = [reply: string, stream?: ModelStream];

const EMPTY: ModelStream = { entries: [], lastId: NO_ID, group: undefined };

export function streamKeyOf(args: Arguments): string {
  if (args[0]!.startsWith('XREAD')) return args.at(-2)!;
  return args[args[0] === 'XGROUP' ? 2 : 1]!;
}

/** `actual` is the real reply, from which XADD takes the id that the leader's clock has determined. */
export function onStream(
  args: Arguments,
  found: ModelStream | undefined,
  { actual, isRetry }: { readonly actual: string; readonly isRetry: boolean },
): Outcome {
  const stream = found ?? EMPTY;
  const key = streamKeyOf(args);
  const noGroup = `-NOGROUP No such key '${key}' or consumer group '${GROUP}'`;
  switch (args[0]) {
    case 'XADD':
      return add(stream, textOfBulk(actual), args.at(-1)!);
    case 'XRANGE':
      return [entriesReply(stream.entries)];
    case 'XREAD': {
      const isFromEnd = args.at(-1) === '$';
      if (isFromEnd) return [blocked(key, stream.lastId)];
      const entries = stream.entries.filter(([id]) => isAfter(id, args.at(-1)!));
      return [entries.length === 0 ? blocked(key) : readReply(key, entries)];
    }
    case 'XGROUP':
      if (stream.group) return ['-BUSYGROUP Consumer Group name already exists\r\n'];
      return ['+OK\r\n', { ...stream, group: { lastId: NO_ID, pending: [] } }];
    case 'XACK':
      return acknowledge(stream, args[3]!);
    case 'XAUTOCLAIM':
      return stream.group ? claim(stream, args[3]!) : [`${noGroup}\r\n`];
    default:
      if (stream.group) return deliver(stream, args);
      if (!isRetry) return [`${noGroup} in XREADGROUP with GROUP option\r\n`];
      if (found === undefined) return ['-UNBLOCKED the stream key no longer exists\r\n'];
      return ['-NOGROUP the consumer group this client was blocked on no longer exists\r\n'];
  }
}

function add(stream: ModelStream, id: string, value: string): Outcome {
  if (!isAfter(id, stream.lastId)) return [`an id after ${stream.lastId}`];
  const entries = [...stream.entries, [id, value] as const].slice(-MAX_LENGTH);
  return [bulk(id), { ...stream, entries, lastId: id }];
}

function deliver(stream: ModelStream, args: Arguments): Outcome {
  const { lastId, pending } = stream.group!;
  const key = streamKeyOf(args);
  const entries = stream.entries.filter(([id]) => isAfter(id, lastId)).slice(0, COUNT);
  if (entries.length === 0) return [args.includes('BLOCK') ? blocked(key) : NULL_ARRAY];
  const delivered = entries.map(([id]): Pending => [id, args[3]!, 1]);
  const group = { lastId: entries.at(-1)![0], pending: [...pending, ...delivered] };
  return [readReply(key, entries), { ...stream, group }];
}

function acknowledge(stream: ModelStream, acknowledged: string): Outcome {
  const { group } = stream;
  if (!group?.pending.some(([id]) => id === acknowledged)) return [integer(0)];
  const pending = group.pending.filter(([id]) => id !== acknowledged);
  return [integer(1), { ...stream, group: { ...group, pending } }];
}

/** A pending entry that was trimmed away is reported as deleted, and is no longer pending. */
function claim(stream: ModelStream, consumer: string): Outcome {
  const group = stream.group!;
  const [examined, rest] = [group.pending.slice(0, COUNT), group.pending.slice(COUNT)];
  const values = new Map(stream.entries);
  const claimed = examined.filter(([id]) => values.has(id));
  const reply = nested([
    bulk(rest[0]?.[0] ?? NO_ID),
    entriesReply(claimed.map(([id]) => [id, values.get(id)!])),
    array(examined.map(([id]) => id).filter((id) => !values.has(id))),
  ]);
  if (examined.length === 0) return [reply];
  const pending = [...claimed.map(([id, , count]): Pending => [id, consumer, count + 1]), ...rest];
  return [reply, { ...stream, group: { ...group, pending } }];
}

function isAfter(id: string, other: string): boolean {
  const [[ms, sequence], [otherMs, otherSequence]] = [partsOf(id), partsOf(other)];
  return ms === otherMs ? sequence! > otherSequence! : ms! > otherMs!;
}

function partsOf(id: string): number[] {
  return id.split('-').map(Number);
}

function entriesReply(entries: readonly Entry[]): string {
  return nested(entries.map(([id, value]) => nested([bulk(id), array([FIELD, value])])));
}

function readReply(key: string, entries: readonly Entry[]): string {
  return nested([nested([bulk(key), entriesReply(entries)])]);
}
