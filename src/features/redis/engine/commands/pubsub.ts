/**
 * Pub/sub at the leader. A message is an effect, which gateways read from the log and deliver. Each
 * gateway records its numbers of subscribers in a hidden database: one hash for each kind of topic,
 * under the key `KIND GATEWAY`, which maps names to counts.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  MAX_REDIS_KEY_BYTES,
  SUBSCRIPTIONS_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import { covers, coversAll, joinPrefixes } from '../../../../core/store/kv/model/prefixes.ts';
import type { Hash } from '../../../../core/store/kv/redis/collections/collection.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import {
  hiddenCommand,
  NO_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../model/command.ts';
import { asCString, CommandError, DiscardError, syntaxError } from '../model/errors.ts';
import { Glob } from '../model/glob.ts';
import { isFilteredTopic, namesKeyOutside } from '../model/notification-channels.ts';
import type { Reply } from '../model/reply.ts';
import { countPatternSubscribers } from './pattern-count.ts';
import { isSentinelChannel, isSentinelPattern } from './sentinel-channels.ts';

const TOPIC_KINDS = ['channel', 'pattern', 'shard'] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];

/** Sharded channels are a name space of their own. In the log, their names end with this. */
const SHARD_SUFFIX = '\0\u00ffshard';
export const MAX_CHANNEL_BYTES = MAX_REDIS_KEY_BYTES - SHARD_SUFFIX.length;
const PAGE_KEYS = 1_000;

/** Returns the sharded channel that a channel of the log stands for, if it stands for one. */
export function shardChannelOf(channel: ByteString): ByteString | undefined {
  return channel.endsWith(SHARD_SUFFIX) ? channel.slice(0, -SHARD_SUFFIX.length) : undefined;
}

/** Returns the keys of the hidden database that begin with `prefix`. Some may be overdue. */
export function hiddenKeys(context: Context, prefix: ByteString): ByteString[] {
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const keys = new Set<ByteString>();
  let cursor = 0;
  do {
    const page = db.page(cursor, PAGE_KEYS, prefix);
    for (const key of page.items) keys.add(key);
    ({ cursor } = page);
  } while (cursor !== 0);
  return [...keys];
}

/** Returns the counts of every gateway. */
function recordsOf(context: Context, kind: TopicKind): readonly Hash[] {
  return context.subscriberRecords.getOrInsertComputed(kind, () => {
    const db = context.database(SUBSCRIPTIONS_DATABASE);
    return hiddenKeys(context, `${kind} `).flatMap((key) => db.collection(key, 'hash') ?? []);
  });
}

function countOf(records: readonly Hash[], name: ByteString, context: Context): number {
  context.charge(10 * (1 + records.length));
  return records.reduce((sum, record) => sum + Number(record.get(name) ?? 0), 0);
}

function namesOf(context: Context, kind: TopicKind): Set<ByteString> {
  const names = new Set<ByteString>();
  for (const record of recordsOf(context, kind)) {
    context.charge(10 * record.size);
    for (const [name] of record.entries()) names.add(name);
  }
  return names;
}

function checkChannel(context: Context, channel: ByteString): void {
  context.checkRights(channel);
  checkLength(channel);
}

function checkLength(name: ByteString): void {
  if (name.length <= MAX_CHANNEL_BYTES) return;
  throw new DiscardError(`ERR a channel or pattern has at most ${MAX_CHANNEL_BYTES} bytes`);
}

/** PUBLISH channel message */
function publish(args: ArgumentCursor, context: Context): Reply {
  const channel = args.next();
  const message = args.next();
  checkChannel(context, channel);
  if (shardChannelOf(channel) !== undefined) {
    throw new DiscardError('ERR omnikv reserves the end of this name for sharded channels');
  }
  if (isSentinelChannel(channel)) {
    throw new DiscardError('NOPERM omnikv reserves this channel for Sentinel discovery');
  }
  const count =
    countOf(recordsOf(context, 'channel'), channel, context) +
    countPatternSubscribers(recordsOf(context, 'pattern'), channel, context);
  // A subscriber of a gateway that may not write is not counted, so a count of 0 proves nothing.
  context.publish(channel, message);
  return count;
}

/** SPUBLISH shardchannel message */
function publishToShard(args: ArgumentCursor, context: Context): Reply {
  const channel = args.next();
  const message = args.next();
  checkChannel(context, channel);
  context.publish(channel + SHARD_SUFFIX, message);
  return countOf(recordsOf(context, 'shard'), channel, context);
}

const HELP = [
  'PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  'CHANNELS [<pattern>]',
  'NUMPAT',
  'NUMSUB [<channel> ...]',
  'SHARDCHANNELS [<pattern>]',
  'SHARDNUMSUB [<channel> ...]',
  'HELP',
];

/** PUBSUB subcommand [argument ...] */
function describe(args: ArgumentCursor, context: Context): Reply {
  const word = args.next();
  const subcommand = word.toLowerCase();
  if (subcommand === 'help') return HELP.map((text) => ({ kind: 'status', text }));
  if (subcommand === 'numpat') {
    const { prefixes } = context.rights;
    const patterns = [...namesOf(context, 'pattern')];
    return patterns.filter((name) => {
      if (coversAll(prefixes)) return true;
      context.charge(name.length);
      return covers(prefixes, new Glob(name).prefix);
    }).length;
  }
  const kind = subcommand.startsWith('shard') ? 'shard' : 'channel';
  if (subcommand.endsWith('numsub')) {
    const records = recordsOf(context, kind);
    return args.rest().flatMap((channel) => {
      context.checkRights(channel);
      return [channel, countOf(records, channel, context)];
    });
  }
  if (args.left > 1) {
    const name = asCString(word);
    throw new CommandError(
      `ERR unknown subcommand or wrong number of arguments for '${name}'. Try PUBSUB HELP.`,
    );
  }
  const glob = new Glob(args.optional() ?? '*');
  context.checkRights(glob.prefix);
  const { db } = context.rights;
  // A user with a database must not learn the keys of another from their channels (G34).
  return [...namesOf(context, kind)].filter(
    (name) => glob.matches(name, context) && (db === undefined || !namesKeyOutside(db, name)),
  );
}

/**
 * Whether a gateway may record a topic beyond its prefix. `CHECK_TOPICS` rejects these topics, because
 * a gateway of 0.3.0 would not filter their messages.
 */
function isExempt(context: Context, kind: ByteString, name: ByteString): boolean {
  const { prefixes } = context.rights;
  if (coversAll(prefixes)) return false;
  return (
    isFilteredTopic(kind, name, prefixes) ||
    (kind === 'pattern' && isSentinelPattern(name, context))
  );
}

function checkTopic(context: Context, kind: ByteString, name: ByteString): void {
  checkLength(name);
  if (coversAll(context.rights.prefixes) || (kind === 'channel' && isSentinelChannel(name))) return;
  context.charge(name.length);
  context.checkRights(kind === 'pattern' ? new Glob(name).prefix : name);
}

function checkTopics(args: ArgumentCursor, context: Context): Reply {
  const kind = args.next();
  while (args.hasNext()) checkTopic(context, kind, args.next());
  return joinPrefixes(context.rights.prefixes);
}

function recordSubscribers(args: ArgumentCursor, context: Context): Reply {
  const gateway = args.next();
  const ttlMs = args.integer();
  const mode = args.next();
  if (ttlMs < 1 || args.left % 3 !== 0) throw syntaxError();
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const keys = TOPIC_KINDS.map((kind) => `${kind} ${gateway}`);
  const topicCount = (): number =>
    keys.reduce((sum, key) => sum + (db.collection(key, 'hash')?.size ?? 0), 0);
  const before = topicCount();
  if (mode === 'replace') for (const key of keys) db.delete(key);
  while (args.hasNext()) {
    const [kind, field, count] = [args.next(), args.next(), args.next()];
    const key = `${kind} ${gateway}`;
    if (!keys.includes(key) || !/^\d{1,9}$/.test(count)) throw new DiscardError('ERR syntax error');
    // The hidden database checks no rights, and every user's PUBLISH examines what is stored there.
    if (!isExempt(context, kind, field)) checkTopic(context, kind, field);
    if (count !== '0') db.edit(key, 'hash', { kind: 'hashPut', field, value: count });
    else if (db.has(key)) db.edit(key, 'hash', { kind: 'hashRemove', field });
  }
  for (const key of keys) if (db.has(key)) db.expire(key, ttlMs);
  return [before, topicCount()];
}

export const PUBSUB_COMMANDS: readonly Command[] = [
  writeCommand('publish', 3, publish, { keys: NO_KEYS, countsSubscribers: true, hints: ['fast'] }),
  writeCommand('spublish', 3, publishToShard, {
    countsSubscribers: true,
    hints: ['fast', 'not_key'],
  }),
  readCommand('pubsub', -2, describe, {
    keys: NO_KEYS,
    countsSubscribers: true,
    subcommands: {
      channels: -2,
      numpat: 2,
      numsub: -2,
      shardchannels: -2,
      shardnumsub: -2,
      help: 2,
    },
  }),
  hiddenCommand(HIDDEN.checkTopics, checkTopics),
  hiddenCommand(HIDDEN.recordSubscribers, recordSubscribers),
];
