/**
 * A model of the few Redis commands that simulated clients send. It follows the manual of Redis,
 * and shares no code with the real commands. Each key is used with one type only.
 */

import type { Arguments } from '../../keyspace/model/command.js';
import type { Lease } from './leases.js';

export type ModelValue =
  | { readonly type: 'string'; readonly text: string }
  | { readonly type: 'list'; readonly items: readonly string[] }
  | { readonly type: 'hash'; readonly fields: ReadonlyMap<string, string> };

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

/** Increments a counter and then fails. The increment stays, as in Redis. */
export const FAILING_SCRIPT = `redis.call('INCRBY', KEYS[1], 1)
return redis.error_reply('ERR on purpose')`;

/**
 * Increments a counter and then exceeds the work limit of a simulated node, so it is discarded whole.
 * Reversing a string is charged in advance, so the script takes almost no CPU time.
 */
export const GREEDY_SCRIPT = `redis.call('INCRBY', KEYS[1], 1)
return string.rep('x', 1e7):reverse()`;

const NULL = '$-1\r\n';

export class RedisModel {
  /** The keys that commands have changed. */
  readonly changed = new Set<string>();
  readonly #keys: ModelKeys;
  readonly #leaseOf: (ttlMs: number) => Lease;

  /** The commands change `keys` in place. */
  constructor(keys: ModelKeys, leaseOf: (ttlMs: number) => Lease) {
    this.#keys = keys;
    this.#leaseOf = leaseOf;
  }

  /** Returns the reply in RESP2. */
  run([name, key = '', ...rest]: Arguments): string {
    const value = this.#keys.get(key)?.value;
    switch (name) {
      case 'ECHO':
        return bulk(key);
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
      case 'LRANGE':
        return this.#onList(name, key, rest, value?.type === 'list' ? value.items : []);
      case 'HSET':
      case 'HGETALL':
        return this.#onHash(name, key, rest, value?.type === 'hash' ? value.fields : new Map());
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
    return bulk(items[0]);
  }

  #onHash(name: string, key: string, rest: Arguments, fields: ReadonlyMap<string, string>): string {
    if (name === 'HGETALL') return array([...fields].flat());
    const [field = '', text = ''] = rest;
    this.#edit(key, { type: 'hash', fields: new Map(fields).set(field, text) });
    return integer(Number(!fields.has(field)));
  }

  #runScript(script: string, [first = '', second = '', field = '']: Arguments): string {
    if (script === FAILING_SCRIPT) {
      this.run(['INCRBY', first, '1']);
      return '-ERR on purpose\r\n';
    }
    const list = this.#keys.get(first)?.value;
    if (list?.type === 'list') this.run(['HSET', second, field, list.items[0]!]);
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

function integer(value: number): string {
  return `:${value}\r\n`;
}

function bulk(text: string | undefined): string {
  return text === undefined ? NULL : `$${text.length}\r\n${text}\r\n`;
}

function array(items: readonly string[]): string {
  return `*${items.length}\r\n${items.map(bulk).join('')}`;
}
