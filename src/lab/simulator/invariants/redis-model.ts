/**
 * A model of the few Redis commands that simulated clients send. It follows the manual of Redis,
 * and shares no code with the real commands. Each key is used with one type only.
 */

import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import type { Lease } from './leases.ts';
import { array, blocked, bulk, integer, NULL } from './redis-replies.ts';
import { onSet, onSortedSet, type ScoredMember } from './redis-sets.ts';
import { onStream, streamKeyOf, type ModelStream } from './redis-stream.ts';

type ModelFields = ReadonlyMap<string, { readonly text: string; readonly ttl: Lease | undefined }>;

export type ModelValue =
  | { readonly type: 'string'; readonly text: string }
  | { readonly type: 'list'; readonly items: readonly string[] }
  | { readonly type: 'hash'; readonly fields: ModelFields }
  | { readonly type: 'set'; readonly members: readonly string[] }
  | { readonly type: 'zset'; readonly members: readonly ScoredMember[] }
  | { readonly type: 'stream'; readonly stream: ModelStream };

export interface ModelKey {
  readonly value: ModelValue;
  /** `native` is a TTL that a native write has set. */
  readonly ttl: Lease | 'native' | undefined;
}

/** The keys of database 0. A `ModelKey` never changes, so a shallow copy keeps a state. */
export type ModelKeys = Map<string, ModelKey>;

/** Moves the first item of a list into a field of a hash, and returns it. */
export const TAKE_SCRIPT = `local job = redis.call('LPOP', KEYS[1])
if job then redis.call('HSET', KEYS[2], ARGV[1], job) end
return job`;

/** Moves the lowest member of a sorted set to the end of a list, as a queue promotes a due job. */
export const PROMOTE_SCRIPT = `local job = redis.call('ZPOPMIN', KEYS[1])[1]
return job and redis.call('RPUSH', KEYS[2], job)`;

/** Increments a counter and then fails. The increment stays, as in Redis. */
export const FAILING_SCRIPT = `redis.call('INCRBY', KEYS[1], 1)
return redis.error_reply('ERR on purpose')`;

/**
 * Increments a counter and then exceeds the work limit of a simulated node, so it is discarded whole.
 * Reversing a string is charged in advance, so the script takes almost no CPU time.
 */
export const GREEDY_SCRIPT = `redis.call('INCRBY', KEYS[1], 1)
return string.rep('x', 1e7):reverse()`;

export interface Circumstances {
  /** The real reply. The model takes from it only what Redis leaves to chance or to its clock. */
  readonly actual: string;
  /** Whether a blocking command is tried again after it has waited. */
  readonly isRetry: boolean;
}

const FIRST_ATTEMPT: Circumstances = { actual: '', isRetry: false };

export class RedisModel {
  /** The keys that commands have changed. */
  readonly changed = new Set<string>();
  /** The channels and messages that commands have published, in their order. */
  readonly published: (readonly [channel: string, message: string])[] = [];
  readonly #keys: ModelKeys;
  readonly #leaseOf: (ttlMs: number) => Lease;

  /** The commands change `keys` in place. */
  constructor(keys: ModelKeys, leaseOf: (ttlMs: number) => Lease) {
    this.#keys = keys;
    this.#leaseOf = leaseOf;
  }

  /** Returns the reply in RESP2. */
  run(args: Arguments, circumstances = FIRST_ATTEMPT): string {
    const [name = '', key = '', ...rest] = args;
    if (name.startsWith('X')) return this.#onStream(args, circumstances);
    const value = this.#keys.get(key)?.value;
    switch (name) {
      case 'ECHO':
        return bulk(key);
      case 'PUBLISH':
        // The simulated subscribers do not record themselves, so none is counted.
        this.published.push([key, rest[0]!]);
        return integer(0);
      case 'EVAL':
        return this.#runScript(key, rest.slice(1));
      case 'EXISTS':
        return integer(Number(value !== undefined));
      case 'DEL':
        if (value !== undefined) this.#write(key, undefined);
        return integer(Number(value !== undefined));
      case 'PEXPIRE':
        if (value !== undefined) this.#write(key, { value, ttl: this.#leaseOf(Number(rest[0])) });
        return integer(Number(value !== undefined));
      case 'GET':
      case 'SET':
      case 'INCRBY':
        return this.#onString(name, key, rest, value?.type === 'string' ? value.text : undefined);
      case 'RPUSH':
      case 'LPOP':
      case 'BLPOP':
      case 'LRANGE':
        return this.#onList(name, key, rest, value?.type === 'list' ? value.items : []);
      case 'HSET':
      case 'HSETEX':
      case 'HPEXPIRE':
      case 'HGETALL':
        return this.#onHash(name, key, rest, value?.type === 'hash' ? value.fields : new Map());
      case 'SADD':
      case 'SREM':
      case 'SPOP':
      case 'SCARD':
        return this.#onSet(args, value?.type === 'set' ? value.members : [], circumstances.actual);
      case 'ZADD':
      case 'ZPOPMIN':
      case 'BZPOPMIN':
      case 'ZRANGE':
        return this.#onSortedSet(args, value?.type === 'zset' ? value.members : []);
      default:
        throw new RangeError(`the model has no command ${name}`);
    }
  }

  #onString(name: string, key: string, rest: Arguments, text: string | undefined): string {
    if (name === 'GET') return bulk(text);
    if (name === 'INCRBY') {
      const sum = Number(text ?? 0) + Number(rest[0]);
      this.#edit(key, { type: 'string', text: String(sum) });
      return integer(sum);
    }
    if (rest.includes('NX') && text !== undefined) return NULL;
    const ttl = rest.includes('PX') ? this.#leaseOf(Number(rest.at(-1))) : undefined;
    this.#write(key, { value: { type: 'string', text: rest[0]! }, ttl });
    return '+OK\r\n';
  }

  #onList(name: string, key: string, rest: Arguments, items: readonly string[]): string {
    if (name === 'LRANGE') return array(items);
    if (name === 'RPUSH') {
      this.#edit(key, { type: 'list', items: [...items, ...rest] });
      return integer(items.length + rest.length);
    }
    if (items.length > 1) this.#edit(key, { type: 'list', items: items.slice(1) });
    else if (items.length === 1) this.#write(key, undefined);
    if (name === 'LPOP') return bulk(items[0]);
    return items.length === 0 ? blocked(key) : array([key, items[0]!]);
  }

  #onHash(name: string, key: string, rest: Arguments, fields: ModelFields): string {
    if (name === 'HGETALL') return array([...fields].flatMap(([field, { text }]) => [field, text]));
    const field = rest.at(name === 'HPEXPIRE' ? -1 : -2)!;
    const old = fields.get(field);
    const put = (text: string, ttl?: Lease): void =>
      this.#edit(key, { type: 'hash', fields: new Map(fields).set(field, { text, ttl }) });
    if (name === 'HPEXPIRE') {
      if (old !== undefined) put(old.text, this.#leaseOf(Number(rest[0])));
      return `*1\r\n${integer(old === undefined ? -2 : 1)}`;
    }
    if (name === 'HSET') put(rest[1]!);
    else put(rest.at(-1)!, rest[0] === 'PX' ? this.#leaseOf(Number(rest[1])) : old?.ttl);
    return integer(Number(name === 'HSETEX' || old === undefined));
  }

  #onSet(args: Arguments, old: readonly string[], actual: string): string {
    const [reply, members] = onSet(args, old, actual);
    if (members?.length === 0) this.#write(args[1]!, undefined);
    else if (members !== undefined) this.#edit(args[1]!, { type: 'set', members });
    return reply;
  }

  #onSortedSet(args: Arguments, old: readonly ScoredMember[]): string {
    const [reply, members] = onSortedSet(args, old);
    if (members?.length === 0) this.#write(args[1]!, undefined);
    else if (members !== undefined) this.#edit(args[1]!, { type: 'zset', members });
    return reply;
  }

  #onStream(args: Arguments, circumstances: Circumstances): string {
    const key = streamKeyOf(args);
    const value = this.#keys.get(key)?.value;
    const old = value?.type === 'stream' ? value.stream : undefined;
    const [reply, stream] = onStream(args, old, circumstances);
    if (stream !== undefined) this.#edit(key, { type: 'stream', stream });
    return reply;
  }

  #runScript(script: string, [first = '', second = '', field = '']: Arguments): string {
    if (script === FAILING_SCRIPT) {
      this.run(['INCRBY', first, '1']);
      return '-ERR on purpose\r\n';
    }
    const source = this.#keys.get(first)?.value;
    if (script === PROMOTE_SCRIPT) {
      if (source?.type !== 'zset') return NULL;
      this.run(['ZPOPMIN', first]);
      return this.run(['RPUSH', second, source.members[0]![0]]);
    }
    if (source?.type === 'list') this.run(['HSET', second, field, source.items[0]!]);
    return this.run(['LPOP', first]);
  }

  /** Replaces the value, and keeps the TTL. */
  #edit(key: string, value: ModelValue): void {
    this.#write(key, { value, ttl: this.#keys.get(key)?.ttl });
  }

  #write(key: string, entry: ModelKey | undefined): void {
    if (entry === undefined) this.#keys.delete(key);
    else this.#keys.set(key, entry);
    this.changed.add(key);
  }
}
