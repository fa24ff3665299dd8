/** Key-space notifications: their classes, the setting that selects them, and their channels. */

import type { ByteString } from '../../codec/byte-string.js';
import { MAX_REDIS_KEY_BYTES } from '../../kv/model/format-constants.js';
import { Glob } from './glob.js';

/** The name of the stored setting, whose value is a result of `formatEventFlags`. */
export const NOTIFY_SETTING = 'notify-keyspace-events';

export const EVENT_CLASSES = {
  generic: 1 << 0,
  string: 1 << 1,
  list: 1 << 2,
  set: 1 << 3,
  hash: 1 << 4,
  zset: 1 << 5,
  expired: 1 << 6,
  evicted: 1 << 7,
  stream: 1 << 8,
  module: 1 << 9,
  new: 1 << 10,
} as const;

export type EventClass = keyof typeof EVENT_CLASSES;

/** These flags select the channel that is named after the key, and the one named after the event. */
export const KEYSPACE_FLAG = 1 << 11;
export const KEYEVENT_FLAG = 1 << 12;

/** The letter of each bit. */
const LETTERS = 'g$lshzxetdnKE';
/** The letter `A` stands for all classes before `new`. */
const ALL_CLASSES = EVENT_CLASSES.new - 1;

/** Returns undefined if a letter is unknown. */
export function parseEventFlags(text: ByteString): number | undefined {
  let flags = 0;
  for (const letter of text) {
    const bit = LETTERS.indexOf(letter);
    if (bit < 0 && letter !== 'A') return undefined;
    flags |= bit < 0 ? ALL_CLASSES : 1 << bit;
  }
  return flags;
}

export function formatEventFlags(flags: number): ByteString {
  const hasAll = (flags & ALL_CLASSES) === ALL_CLASSES;
  const listed = hasAll ? flags & ~ALL_CLASSES : flags;
  return (
    (hasAll ? 'A' : '') + LETTERS.replace(/./g, (one, bit) => ((listed >> bit) & 1 ? one : ''))
  );
}

/** Returns the flags of a stored setting, or 0 if it selects no channel. */
export function activeEventFlags(setting: ByteString | undefined): number {
  const flags = parseEventFlags(setting ?? '') ?? 0;
  return (flags & (KEYSPACE_FLAG | KEYEVENT_FLAG)) === 0 ? 0 : flags;
}

/** Both kinds of channel begin with this. */
const CHANNEL_START = '__key';
const KEYSPACE_CHANNEL = /^__keyspace@\d+__:/;
/** The leader checks a longer name like any other, which includes its length. */
const MAX_FILTERED_TOPIC_BYTES = MAX_REDIS_KEY_BYTES / 2;

export function keyspaceChannel(db: number, key: ByteString): ByteString {
  return `__keyspace@${db}__:${key}`;
}

export function keyeventChannel(db: number, event: string): ByteString {
  return `__keyevent@${db}__:${event}`;
}

/** Whether a subscription of this kind (`channel`, `pattern` or `shard`) may receive notifications. */
export function mayGetNotifications(kind: string, name: ByteString): boolean {
  if (kind !== 'pattern') return kind === 'channel' && name.startsWith(CHANNEL_START);
  return areCompatible(new Glob(name).prefix, CHANNEL_START);
}

/**
 * Whether a user with this prefix may subscribe to a topic outside of it, because its gateway passes
 * on only the events of the user's keys (G34). A topic that names only other keys does not qualify.
 */
export function isFilteredTopic(kind: string, name: ByteString, prefix: ByteString): boolean {
  if (kind === 'shard' || name.length > MAX_FILTERED_TOPIC_BYTES) return false;
  const start = kind === 'pattern' ? new Glob(name).prefix : name;
  if (!KEYSPACE_CHANNEL.test(start)) return start.startsWith(CHANNEL_START);
  const key = start.replace(KEYSPACE_CHANNEL, '');
  return kind === 'pattern' ? areCompatible(key, prefix) : key.startsWith(prefix);
}

/** Whether a name can begin with both. */
function areCompatible(a: ByteString, b: ByteString): boolean {
  return a.startsWith(b) || b.startsWith(a);
}
