/** The commands that list, acknowledge and claim the pending entries of a consumer group. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Pending } from '../../../../../core/store/kv/redis/stream/edit.ts';
import { MIN_ID, formatId, type StreamId } from '../../../../../core/store/kv/redis/stream/id.ts';
import { incremented } from '../../../../../core/store/kv/redis/stream/stream.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { bigIntegerOf } from '../../model/arguments.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import { endArgument, idArgument, parseId, startArgument, storedCounter } from './arguments.ts';
import { OpenGroup, idleMsSince } from './open-group.ts';
import { RECORD_WORK, chargedEntryReply, quoted, repliesOf } from './replies.ts';

const DEFAULT_AUTOCLAIM_COUNT = 100;
const MAX_AUTOCLAIM_COUNT = 2n ** 59n - 1n;
/** XAUTOCLAIM examines at most this many pending entries for each one that it may claim. */
const EXAMINED_PER_CLAIM = 10;

/** XACK key group id [id ...] */
function xack(args: ArgumentCursor, context: Context): Reply {
  const group = OpenGroup.find(context, args.next(), args.next());
  if (group === undefined) return 0;
  let count = 0;
  for (const id of args.rest().map((text) => idArgument(text))) {
    if (group.pendingAt(id) === undefined) continue;
    group.acknowledge(id);
    count += 1;
  }
  return count;
}

/** XPENDING key group [[IDLE min-idle-time] start end count [consumer]] */
function xpending(args: ArgumentCursor, context: Context): Reply {
  const [key, name] = [args.next(), args.next()];
  if (!args.hasNext()) return summaryOf(OpenGroup.open(context, key, name), context);
  if (args.left < 3 || args.left > 6) throw syntaxError();
  const minIdleMs = args.accept('idle') ? args.integer() : 0;
  const [start, end] = [args.next(), args.next()];
  const count = Math.max(0, args.integer());
  const filter = { from: startArgument(start), to: endArgument(end), consumer: args.optional() };
  const pending = OpenGroup.open(context, key, name).pending(filter);
  const listed: Pending[] = [];
  for (const each of pending.first()) {
    if (listed.length === count) break;
    context.charge(2);
    if (idleMsSince(each.deliveredMs, context) >= minIdleMs) listed.push(each);
  }
  return repliesOf(listed, context, ({ id, consumer, deliveredMs, deliveryCount }) => [
    formatId(id),
    consumer,
    idleMsSince(deliveredMs, context),
    deliveryCount,
  ]);
}

function summaryOf(group: OpenGroup, context: Context): Reply {
  const pending = group.pending();
  const { size } = pending;
  if (size === 0) return [0, null, null, NULL_ARRAY];
  const owners: Reply[] = [];
  for (const { consumer } of group.stream.groups.consumers(group.state.group).first()) {
    context.charge(RECORD_WORK);
    const owned = group.pending({ consumer }).size;
    if (owned > 0) owners.push([consumer, String(owned)]);
  }
  return [size, formatId(pending.at(0)!.id), formatId(pending.at(size - 1)!.id), owners];
}

/** How XCLAIM or XAUTOCLAIM takes over an entry. */
interface Claim {
  readonly consumer: ByteString;
  readonly minIdleMs: number;
  isJustId: boolean;
  /** Whether an entry that is not pending becomes pending. */
  isForced?: boolean;
  deliveredMs?: number | undefined;
  deliveryCount?: number | undefined;
  /** The group advances to this id, if it is not already beyond it. */
  lastId?: StreamId;
}

/** Reads `consumer min-idle-time`. */
function claimOf(args: ArgumentCursor, name: string): Claim {
  const consumer = args.next();
  const minIdleMs = args.integer(`ERR Invalid min-idle-time argument for ${name}`);
  return { consumer, minIdleMs, isJustId: false };
}

/** Returns the reply for the entry if it was claimed. The pending record of a deleted entry goes. */
function claimEntry(
  group: OpenGroup,
  id: StreamId,
  claim: Claim,
  context: Context,
): Reply | undefined {
  const pending = group.pendingAt(id);
  const entry = group.stream.get(id);
  if (entry === undefined) {
    if (pending !== undefined) group.acknowledge(id);
    return undefined;
  }
  const isClaimable = pending
    ? idleMsSince(pending.deliveredMs, context) >= claim.minIdleMs
    : claim.isForced;
  if (!isClaimable) return undefined;
  const oldCount = pending?.deliveryCount ?? 1;
  const count = claim.deliveryCount ?? (claim.isJustId ? oldCount : incremented(oldCount));
  group.see(claim.consumer, { isActive: true });
  group.assign(id, claim.consumer, count, claim.deliveredMs);
  return claim.isJustId ? formatId(id) : chargedEntryReply(entry, context);
}

/**
 * XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-ms] [RETRYCOUNT count]
 *   [FORCE] [JUSTID] [LASTID id]
 */
function xclaim(args: ArgumentCursor, context: Context): Reply {
  const group = OpenGroup.open(context, args.next(), args.next());
  const claim = claimOf(args, 'XCLAIM');
  const ids: StreamId[] = [];
  for (let id; (id = parseId(args.peek() ?? '')) !== undefined; args.next()) ids.push(id);
  readClaimOptions(args, claim, context);
  const { lastId, readCount } = group.state;
  if (claim.lastId !== undefined && claim.lastId > lastId) group.advance(claim.lastId, readCount);
  const replies = ids.map((id) => claimEntry(group, id, claim, context));
  group.noteAttempt(claim.consumer);
  return replies.filter((reply) => reply !== undefined);
}

function readClaimOptions(args: ArgumentCursor, claim: Claim, { wallMs }: Context): void {
  while (args.hasNext()) {
    const word = args.next();
    const option = word.toUpperCase();
    const hasValue = args.hasNext();
    const integer = (): number => args.integer(`ERR Invalid ${option} option argument for XCLAIM`);
    if (option === 'FORCE') claim.isForced = true;
    else if (option === 'JUSTID') claim.isJustId = true;
    else if (hasValue && (option === 'IDLE' || option === 'TIME')) {
      const atMs = option === 'IDLE' ? wallMs - integer() : integer();
      claim.deliveredMs = atMs >= 0 && atMs <= wallMs ? atMs : undefined;
    } else if (hasValue && option === 'RETRYCOUNT') {
      const count = integer();
      claim.deliveryCount = count < 0 ? undefined : storedCounter(count);
    } else if (hasValue && option === 'LASTID') claim.lastId = idArgument(args.next());
    else throw new CommandError(`ERR Unrecognized XCLAIM option ${quoted(word)}`);
  }
}

/** XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID] */
function xautoclaim(args: ArgumentCursor, context: Context): Reply {
  const [key, name] = [args.next(), args.next()];
  const claim = claimOf(args, 'XAUTOCLAIM');
  const from = startArgument(args.next());
  let count = DEFAULT_AUTOCLAIM_COUNT;
  while (args.hasNext()) {
    if (args.oneOf(['count', 'justid']) === 'count') count = autoclaimCountOf(args.next());
    else claim.isJustId = true;
  }
  const group = OpenGroup.open(context, key, name);
  const claimed: Reply[] = [];
  const deleted: Reply[] = [];
  let next = group.pending({ from }).at(0);
  let left = count * EXAMINED_PER_CLAIM;
  for (; next !== undefined && left > 0 && claimed.length + deleted.length < count; left--) {
    const { id } = next;
    next = group.pending({ from: id }).at(1);
    const reply = claimEntry(group, id, claim, context);
    if (reply !== undefined) claimed.push(reply);
    else if (group.stream.get(id) === undefined) deleted.push(formatId(id));
  }
  group.noteAttempt(claim.consumer);
  return [formatId(next?.id ?? MIN_ID), claimed, deleted];
}

function autoclaimCountOf(text: ByteString): number {
  const error = 'ERR COUNT must be > 0';
  const count = bigIntegerOf(text, error);
  if (count < 1n || count > MAX_AUTOCLAIM_COUNT) throw new CommandError(error);
  return Number(count);
}

export const PENDING_COMMANDS: readonly Command[] = [
  writeCommand('xack', -4, xack, { hints: ['fast', 'RW update'] }),
  readCommand('xpending', -3, xpending),
  writeCommand('xclaim', -6, xclaim, { hints: ['fast', 'RW update'] }),
  writeCommand('xautoclaim', -6, xautoclaim, { hints: ['fast', 'RW delete'] }),
];
