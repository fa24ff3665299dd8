/**
 * Reads one page of keys and locks for the dashboard's key browser.
 *
 * The web page polls instead of watching, because the cost of a poll depends on neither the number
 * of keys nor the write rate, and because nodes without watches can answer it. All reads are
 * linearizable.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Client, ResponseTo, ScanItem, Value } from '../../core/client/index.ts';
import { bytesOfText, textOfBytes } from '../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { Glob } from '../../features/redis/engine/model/glob.ts';
import { clusterExchange, RejectionError } from '../../features/redis/key-readers/index.ts';
import type {
  KeyListing,
  KeyQuery,
  KeyRow,
  LockRow,
  RedisListing,
  ValuePreview,
} from './key-listing.ts';
import { CostlyKeys, listRedisKeys } from './redis-keys.ts';

/** A page is shorter if its values are large, because a node ends a scan at about 1 MiB. */
const KEYS_PER_PAGE = 50;
const MAX_LOCKS = 50;
/** A ticket is one holder or waiter of a lock. The limit applies to each group separately. */
const MAX_TICKETS_PER_LOCK = 5;
const PREVIEW_CHARACTERS = 200;
const PREVIEW_BYTES = 32;
/** The minimum time between the starts of two reads, for all open browser tabs together. */
const READ_INTERVAL_MS = 200;
const MAX_PENDING_READS = 16;
const SEND_OPTIONS = { deadlineMs: 2_000 };
const consistency = 'linearizable';

type Tickets = ResponseTo<{ kind: 'locks'; prefix: string; consistency: typeof consistency }>;

export interface KeyBrowserOptions {
  readonly client: Pick<Client, 'send'>;
  /** A monotonic clock. */
  readonly nowMs: () => number;
  readonly sleep?: (durationMs: number) => Promise<void>;
}

export class KeyBrowser {
  readonly #options: KeyBrowserOptions;
  /** The reads that are waiting or running, by query. Equal queries share one read. */
  readonly #pending = new Map<string, Promise<KeyListing>>();
  readonly #costlyKeys = new CostlyKeys();
  #nextStartMs = Number.NEGATIVE_INFINITY;

  constructor(options: KeyBrowserOptions) {
    this.#options = options;
  }

  /** Rejects with the client's error if the cluster cannot answer, or with OMNIKV_OVERLOADED. */
  async list(query: KeyQuery): Promise<KeyListing> {
    const { prefix, pattern, after, redisDb, redisFrom, only } = query;
    const id = JSON.stringify([prefix, pattern, after, redisDb, redisFrom, only]);
    let listing = this.#pending.get(id);
    if (listing === undefined) {
      if (this.#pending.size >= MAX_PENDING_READS) {
        const message = `the dashboard is already reading ${MAX_PENDING_READS} pages of keys`;
        throw new OmnikvError('OMNIKV_OVERLOADED', message);
      }
      listing = this.#read(query).finally(() => this.#pending.delete(id));
      this.#pending.set(id, listing);
    }
    return await listing;
  }

  async #read(query: KeyQuery): Promise<KeyListing> {
    const { pattern, after } = query;
    const glob = pattern === undefined ? undefined : new Glob(bytesOfText(pattern));
    const prefix = glob === undefined ? query.prefix : (textOfBytes(glob.prefix) ?? '');
    const { client } = this.#options;
    await this.#throttle();
    const range = {
      prefix,
      // The successor of a key is that key with a zero byte appended.
      from: after === undefined ? undefined : `${after}\0`,
      to: undefined,
      limit: KEYS_PER_PAGE,
      isReverse: false,
      isKeysOnly: false,
    };
    const hasNative = glob === undefined && query.only !== 'redis' && (query.redisDb ?? 0) === 0;
    const { items, hasMore } = hasNative
      ? await client.send({ kind: 'scan', range, consistency }, SEND_OPTIONS)
      : { items: [], hasMore: false };
    const [keys, tickets, redis] = await Promise.all([
      this.#withTtls(items),
      client.send({ kind: 'locks', prefix, consistency }, SEND_OPTIONS),
      this.#redisKeys(query),
    ]);
    const locks = locksOf(tickets).filter(({ name }) => glob?.matches(bytesOfText(name)) ?? true);
    return {
      keys,
      next: hasMore ? items.at(-1)?.key : undefined,
      locks: locks.slice(0, MAX_LOCKS),
      hasMoreLocks: tickets.hasMore || locks.length > MAX_LOCKS,
      redis,
    };
  }

  async #redisKeys(query: KeyQuery): Promise<RedisListing | undefined> {
    if (query.only === 'native') return { keys: [], next: undefined };
    try {
      const exchange = clusterExchange(this.#options.client, SEND_OPTIONS);
      return await listRedisKeys(exchange, query, this.#costlyKeys);
    } catch (error) {
      if (!(error instanceof RejectionError)) throw error;
      if (error.code === 'NOPERM') return undefined;
      throw new OmnikvError(
        'OMNIKV_OPERATIONS_FAILED',
        `cannot list the Redis keys: ${error.message}`,
      );
    }
  }

  async #throttle(): Promise<void> {
    const nowMs = this.#options.nowMs();
    const startMs = Math.max(nowMs, this.#nextStartMs);
    this.#nextStartMs = startMs + READ_INTERVAL_MS;
    if (startMs > nowMs) await (this.#options.sleep ?? sleep)(startMs - nowMs);
  }

  /** A scan has no TTLs, so a second read fetches them. A key that is gone by then is omitted. */
  async #withTtls(items: readonly ScanItem[]): Promise<readonly KeyRow[]> {
    if (items.length === 0) return [];
    const keys = items.map(({ key }) => key);
    const request = { kind: 'getMany', keys, consistency, omitsValues: true } as const;
    const current = await this.#options.client.send(request, SEND_OPTIONS);
    return items.flatMap(({ key, value, version }, index) => {
      const found = current.found[index];
      if (found === undefined) return [];
      return [{ key, value: previewOf(value), version, ttlMs: found.ttlMs }];
    });
  }
}

function previewOf({ kind, value }: Value): ValuePreview {
  switch (kind) {
    case 'u64':
      return { kind, text: value.toString(), isTruncated: false, sizeBytes: 8 };
    case 'text': {
      // Do not end in the first half of a surrogate pair.
      const text = value.slice(0, PREVIEW_CHARACTERS).replace(/[\ud800-\udbff]$/, '');
      const isTruncated = text.length < value.length;
      return { kind, text, isTruncated, sizeBytes: Buffer.byteLength(value) };
    }
    case 'bytes': {
      const text = Buffer.from(value.subarray(0, PREVIEW_BYTES)).toString('hex');
      return { kind, text, isTruncated: value.length > PREVIEW_BYTES, sizeBytes: value.length };
    }
  }
}

function locksOf({ tickets, hasMore }: Tickets): readonly LockRow[] {
  const queues = new Map<string, Tickets['tickets'][number][]>();
  for (const ticket of tickets) {
    const queue = queues.get(ticket.name);
    if (queue === undefined) queues.set(ticket.name, [ticket]);
    else queue.push(ticket);
  }
  return Array.from(queues, ([name, queue]) => {
    const holders = queue.filter(({ fence }) => fence !== undefined);
    const waiters = queue.filter(({ fence }) => fence === undefined);
    const shown = [holders, waiters].flatMap((group) => group.slice(0, MAX_TICKETS_PER_LOCK));
    return {
      name,
      limit: queue[0]!.limit,
      tickets: shown.map(({ id, label, fence, timeLeftMs }) => ({ id, label, fence, timeLeftMs })),
      holderCount: holders.length,
      waiterCount: waiters.length,
      isPartial: hasMore && name === tickets.at(-1)?.name,
    };
  });
}
