/**
 * Groups lists, sorted sets and streams into queues, by their names and types alone.
 *
 * | Keys                                    | Queue            | Parts                   |
 * |-----------------------------------------|------------------|-------------------------|
 * | `app:mail:wait`, `app:mail:failed`      | `app:mail`       | `wait`, `failed`        |
 * | `app:queue:mail`, `app:failed:mail`     | `app:queue:mail` | `queue`, `failed`       |
 * | `mail`, and `mail` + control bytes + `3`| `mail`           | `list`, `priority 3`    |
 * | The stream `orders`, with a group       | `orders`         | Its lag and its pending |
 */

import { compareBytes, type ByteString } from '../../base/codec/byte-string.js';
import { shapeOf, type QueueKey } from '../../logic/redis-commands/batch/queue-keys.js';

export interface QueuePart extends Pick<QueueKey, 'key' | 'type'> {
  readonly name: ByteString;
  readonly count: number;
  /** Whether the count is of jobs that wait for a worker. */
  readonly isWaiting: boolean;
}

export interface Queue {
  readonly db: number;
  /** A key, a prefix without its colon, or a pattern. */
  readonly name: ByteString;
  readonly waitingCount: number;
  /** The waiting parts come first. */
  readonly parts: readonly QueuePart[];
}

/** The jobs in such a key wait for a worker, even if it is a sorted set. */
const READY = /^(?:wait|waiting|ready|queued|paused|priority|prioriti[sz]ed)$/;
/** The jobs in such a key wait for no worker, even if it is a list. */
const NOT_READY = new RegExp(
  '^(?:active|processing|running|started|working|wip|reserved|intermediate|' +
    'delayed|deferred|scheduled?|retry|retries|waiting-children|' +
    'completed|finished|succeeded|done|failed|dead|dlq|archived|cancell?ed)$',
);
/** Libraries disagree on whether a pending job has started, so the type of its key decides. */
const OTHER_STATES = /^(?:pending|events)$/;
const CONTAINER = /^queues?$/;
const MENTIONS_JOBS = /queue|job|task/i;
const PRIORITY_SUFFIX = /[\0-\x1f]{1,4}(\d+)$/;
/** More lists than this with one shape, such as `chat:17`, share a row, and leave the others to the queues. */
const MAX_ROWS_PER_SHAPE = 20;

/** Where a key belongs. `isPlain` marks a list whose name does not suggest a queue. */
interface Place {
  readonly queue: ByteString;
  readonly part: ByteString;
  readonly isPlain?: boolean;
}

/** Takes the keys of one database. Keys that belong to no queue, such as a leaderboard, are omitted. */
export function queuesOf(db: number, keys: readonly QueueKey[]): Queue[] {
  const names = new Set(keys.map(({ key }) => key));
  const withStates = new Set(
    keys
      .filter(({ key, type, groups }) => type !== 'list' && !groups[0] && isState(split(key).last))
      .map(({ key }) => split(key).parent),
  );
  const places = new Map(keys.map((found) => [found, placeOf(found, names, withStates)]));
  foldFamilies(places);
  const rows = new Map<ByteString, QueuePart[]>();
  for (const place of places.values()) if (place !== undefined) rows.set(place.queue, []);
  for (const [found, place] of places) {
    const { parent, last } = split(found.key);
    if (place !== undefined) rows.get(place.queue)!.push(...partsOf(found, place.part));
    else if (parent !== '' && found.type !== 'list')
      rows.get(parent)?.push(...partsOf(found, last));
  }
  return Array.from(rows, ([name, parts]) => {
    const waitingCount = parts.reduce((sum, part) => sum + (part.isWaiting ? part.count : 0), 0);
    return { db, name, waitingCount, parts: parts.sort(compareParts) };
  });
}

/** Ranks by waiting work. Ties keep the order of the names, so that idle rows do not move. */
export function compareQueues(a: Queue, b: Queue): number {
  return b.waitingCount - a.waitingCount || a.db - b.db || compareBytes(a.name, b.name);
}

function compareParts(a: QueuePart, b: QueuePart): number {
  if (a.isWaiting !== b.isWaiting) return a.isWaiting ? -1 : 1;
  return (a.isWaiting ? b.count - a.count : 0) || compareBytes(a.name, b.name);
}

/** `withStates` has the prefixes below which a sorted set or a stream is named after a state. */
function placeOf(
  { key, type, groups, isBelowHash }: QueueKey,
  names: ReadonlySet<ByteString>,
  withStates: ReadonlySet<ByteString>,
): Place | undefined {
  if (groups.length > 0) return { queue: key, part: type };
  const priority = type === 'list' ? PRIORITY_SUFFIX.exec(key) : null;
  if (priority?.index)
    return { queue: key.slice(0, priority.index), part: `priority ${priority[1]}` };
  const { parent, last } = split(key);
  const outer = split(parent);
  // In `queue:events`, the last word names a queue, although it could name a state.
  if (type === 'list' && CONTAINER.test(outer.last) && !withStates.has(parent))
    return { queue: key, part: outer.last };
  const withMiddle = (word: string) => `${outer.parent}:${word}:${last}`;
  if (outer.parent !== '' && type !== 'stream' && isState(outer.last)) {
    const main = ['queue', 'queues'].map(withMiddle).find((name) => names.has(name));
    if (main !== undefined || (type === 'zset' && !isState(last) && !withStates.has(parent)))
      return { queue: main ?? withMiddle('*'), part: outer.last };
  }
  if (isState(last)) return { queue: parent || key, part: parent === '' ? type : last };
  if (MENTIONS_JOBS.test(last) && !withStates.has(parent)) return { queue: key, part: type };
  if (type !== 'list' || (isBelowHash && outer.parent !== '')) return undefined;
  return { queue: key, part: type, isPlain: !MENTIONS_JOBS.test(key) };
}

function foldFamilies(places: Map<QueueKey, Place | undefined>): void {
  const families = new Map<ByteString, QueueKey[]>();
  for (const [found, place] of places) {
    if (place?.isPlain !== true) continue;
    const shape = shapeOf(found.key);
    if (!families.get(shape)?.push(found)) families.set(shape, [found]);
  }
  for (const [shape, members] of families) {
    if (members.length <= MAX_ROWS_PER_SHAPE) continue;
    for (const found of members) places.set(found, { queue: shape, part: found.key });
  }
}

function partsOf({ key, type, length, groups }: QueueKey, name: ByteString): QueuePart[] {
  const state = name === type ? split(key).last : name;
  const isList = type === 'list' && !NOT_READY.test(state);
  const isWaiting = isList || (type === 'zset' && READY.test(state));
  return [
    { key, type, name, count: length, isWaiting },
    ...groups.flatMap((group) => [
      { key, type, name: `${group.name} lag`, count: group.lag, isWaiting: true },
      { key, type, name: `${group.name} pending`, count: group.pendingCount, isWaiting: false },
    ]),
  ];
}

function isState(word: ByteString): boolean {
  return READY.test(word) || NOT_READY.test(word) || OTHER_STATES.test(word);
}

function split(key: ByteString): { readonly parent: ByteString; readonly last: ByteString } {
  const at = key.lastIndexOf(':');
  return { parent: key.slice(0, Math.max(0, at)), last: key.slice(at + 1) };
}
