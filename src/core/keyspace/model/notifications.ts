/** The classes of key-space notifications, and the letters of `notify-keyspace-events`. */

/** The bit of each class. Redis writes them as `g$lshzxetn`, in this order. */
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
  new: 1 << 9,
} as const;

export type EventClass = keyof typeof EVENT_CLASSES;
