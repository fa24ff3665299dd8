/**
 * The keys behind a prefix, with the values of one codec.
 *
 * `get` and `put` have one promise beside that of the client, and no more: it turns an error into one
 * for programs, whose stack names the caller.
 */

import type { Value, VersionedValue } from '../../kv/model/value.js';
import { conditionOf } from '../arguments.js';
import type { Client } from '../client.js';
import type { CallOptions, PutOptions, ReadOptions, ScanOptions, Written } from '../options.js';
import { expectReply } from '../results.js';
import { scanPages } from '../scan-pages.js';
import { checkKeyType, checkOptions, checkPutOptions } from './call-check.js';
import type { Entry, Space } from './kv.js';
import { throwForProgram } from './program-error.js';
import type { ValueCodec } from './value-codec.js';

export class KeySpace<In, Out> implements Space<In, Out> {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #codec: ValueCodec<In, Out>;

  constructor(client: Client, prefix: string, codec: ValueCodec<In, Out>) {
    this.#client = client;
    this.#prefix = prefix;
    this.#codec = codec;
  }

  get(key: string, options?: ReadOptions): Promise<Out | undefined> {
    return this.#read('get', key, options, ({ value }, name) => this.#codec.decode(value, name));
  }

  entry(key: string, options?: ReadOptions): Promise<Entry<Out> | undefined> {
    return this.#read('entry', key, options, async ({ value, version }, name) => {
      return { key, value: await this.#codec.decode(value, name), version };
    });
  }

  put(key: string, value: In, options?: PutOptions): Promise<Written> {
    try {
      checkPutOptions(options);
      const name = this.#nameOf(key);
      const stored = this.#codec.encode(value, name);
      if (!('then' in stored)) return this.#put(name, stored, options);
      // The caller may change its options while the schema runs.
      const own = { ...options };
      return stored.then((checked) => this.#put(name, checked, own), throwForProgram);
    } catch (error) {
      return rejected(error as Error);
    }
  }

  async delete(keys: string | readonly string[], options?: CallOptions): Promise<number> {
    try {
      checkOptions('delete', options);
      const list: readonly unknown[] = Array.isArray(keys) ? keys : [keys];
      const names = list.map((key) => this.#nameOf(key));
      if (names.length === 0) return 0;
      const reply = await this.#client.send({ kind: 'delete', keys: names }, options);
      return expectReply(reply, 'deleted', names[0]!).count;
    } catch (error) {
      throwForProgram(error);
    }
  }

  scan(options: ScanOptions = {}): AsyncGenerator<Entry<Out>, void, undefined> {
    // A generator starts at its first `next()`, and the caller may change its options before that.
    const isObject = typeof options === 'object' && (options as object | null) !== null;
    return this.#scan(isObject ? { ...options } : options);
  }

  #put(key: string, value: Value, options: PutOptions | undefined): Promise<Written> {
    return this.#client
      .send({ kind: 'put', key, value, condition: conditionOf(options) }, options)
      .then((reply) => ({ version: expectReply(reply, 'stored', key).version }), throwForProgram);
  }

  async *#scan(options: ScanOptions): AsyncGenerator<Entry<Out>, void, undefined> {
    try {
      checkOptions('scan', options);
      const { prefix = '', from, to } = options;
      const range = {
        ...options,
        prefix: this.#prefix + prefix,
        from: from === undefined ? undefined : this.#prefix + from,
        to: to === undefined ? undefined : this.#prefix + to,
      };
      for await (const { items } of scanPages(this.#client, range)) {
        for (const { key: name, value: stored, version } of items) {
          const value = await this.#codec.decode(stored, name);
          yield { key: name.slice(this.#prefix.length), value, version };
        }
      }
    } catch (error) {
      throwForProgram(error);
    }
  }

  #read<T>(
    call: 'get' | 'entry',
    key: string,
    options: ReadOptions | undefined,
    convert: (found: VersionedValue, name: string) => T | Promise<T>,
  ): Promise<T | undefined> {
    try {
      checkOptions(call, options);
      const name = this.#nameOf(key);
      return this.#client
        .send(
          { kind: 'get', key: name, consistency: options?.consistency ?? 'linearizable' },
          options,
        )
        .then(({ found }) => found && convert(found, name), throwForProgram);
    } catch (error) {
      return rejected(error as Error);
    }
  }

  #nameOf(key: unknown): string {
    checkKeyType(key);
    return this.#prefix + key;
  }
}

/** A mistake of the caller ends a call as every error does. */
function rejected(error: Error): Promise<never> {
  return Promise.reject(error);
}
