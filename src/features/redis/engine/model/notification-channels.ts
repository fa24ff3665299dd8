/** The channels of key-space notifications, and the subscriptions that may receive them. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../../core/store/kv/model/format-constants.ts';
import { covers, type Prefixes } from '../../../../core/store/kv/model/prefixes.ts';
import { Glob } from './glob.ts';

/** Both kinds of channel begin with this. */
const CHANNEL_START = '__key';
const KEYSPACE_CHANNEL = /^__keyspace@(\d+)__:/;
/** The leader checks a longer name like any other, which includes its length. */
const MAX_FILTERED_TOPIC_BYTES = MAX_REDIS_KEY_BYTES / 2;

export function keyspaceChannel(db: number, key: ByteString): ByteString {
  return `__keyspace@${db}__:${key}`;
}

export function keyeventChannel(db: number, event: string): ByteString {
  return `__keyevent@${db}__:${event}`;
}

/** Whether the channel is named after a key of another database than this one. */
export function namesKeyOutside(db: number, channel: ByteString): boolean {
  return Number(KEYSPACE_CHANNEL.exec(channel)?.[1] ?? db) !== db;
}

/** Whether a subscription of this kind (`channel`, `pattern` or `shard`) may receive notifications. */
export function mayGetNotifications(kind: string, name: ByteString): boolean {
  if (kind !== 'pattern') return kind === 'channel' && name.startsWith(CHANNEL_START);
  return areCompatible(new Glob(name).prefix, CHANNEL_START);
}

/**
 * Whether a user with these prefixes may subscribe to a topic outside them, because its gateway passes
 * on only the events of the user's keys (G34). A topic that names only other keys does not qualify.
 */
export function isFilteredTopic(kind: string, name: ByteString, prefixes: Prefixes): boolean {
  if (kind === 'shard' || name.length > MAX_FILTERED_TOPIC_BYTES) return false;
  const start = kind === 'pattern' ? new Glob(name).prefix : name;
  if (!KEYSPACE_CHANNEL.test(start)) return start.startsWith(CHANNEL_START);
  const key = start.replace(KEYSPACE_CHANNEL, '');
  if (kind !== 'pattern') return covers(prefixes, key);
  return prefixes.some((prefix) => areCompatible(key, prefix));
}

/** Whether a name can begin with both. */
function areCompatible(a: ByteString, b: ByteString): boolean {
  return a.startsWith(b) || b.startsWith(a);
}
