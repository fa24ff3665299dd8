/** The classes of key-space notifications, and the setting that selects them. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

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
export function activeEventFlags(setting: ByteString): number {
  const flags = parseEventFlags(setting) ?? 0;
  return (flags & (KEYSPACE_FLAG | KEYEVENT_FLAG)) === 0 ? 0 : flags;
}
