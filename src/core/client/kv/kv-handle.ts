/**
 * The handle of a program on a cluster: a client with plain values.
 */

import type { Client } from '../client.js';
import type { CallOptions, Written } from '../options.js';
import { expectReply } from '../results.js';
import { checkKeyType, checkOptions, nameOf } from './call-check.js';
import { KeySpace } from './key-space.js';
import type { Kv, KvValue, Space } from './kv.js';
import { invalidValue, throwForProgram, wrongCall } from './program-error.js';
import type { InputOf, OutputOf, StandardSchema } from './standard-schema.js';
import { jsonCodec, plainCodec, plainValue, schemaCodec, type ValueCodec } from './value-codec.js';

type SpaceOptions = { readonly json: true } | { readonly schema: StandardSchema };

export class KvHandle implements Kv {
  readonly #client: Client;
  readonly #all: KeySpace<KvValue, KvValue>;

  /** The handle takes ownership of the client, and closes it. */
  constructor(client: Client) {
    this.#client = client;
    this.#all = new KeySpace(client, '', plainCodec);
  }

  readonly get: Kv['get'] = (key, options) => this.#all.get(key, options);
  readonly entry: Kv['entry'] = (key, options) => this.#all.entry(key, options);
  readonly put: Kv['put'] = (key, value, options) => this.#all.put(key, value, options);
  readonly delete: Kv['delete'] = (keys, options) => this.#all.delete(keys, options);
  readonly scan: Kv['scan'] = (options) => this.#all.scan(options);

  async increment(key: string, by = 1n, options?: CallOptions): Promise<bigint> {
    try {
      checkOptions('increment', options);
      checkKeyType(key);
      if (typeof by !== 'bigint') {
        throw invalidValue(`increment adds a bigint, such as 1n, not ${nameOf(by)}`);
      }
      const reply = await this.#client.send({ kind: 'increment', key, by }, options);
      return expectReply(reply, 'number', key).value;
    } catch (error) {
      throwForProgram(error);
    }
  }

  async compareAndSet(
    key: string,
    expected: KvValue,
    value: KvValue,
    options?: CallOptions,
  ): Promise<Written> {
    try {
      checkOptions('compareAndSet', options);
      checkKeyType(key);
      const [held, replacement] = [plainValue(expected, key), plainValue(value, key)];
      const operation = { kind: 'compareAndSet', key, expected: held, replacement } as const;
      const reply = await this.#client.send(operation, options);
      return { version: expectReply(reply, 'swapped', key).version };
    } catch (error) {
      throwForProgram(error);
    }
  }

  space(prefix: string): Space<KvValue>;
  space<T>(prefix: string, options: { readonly json: true }): Space<T>;
  space<S extends StandardSchema>(
    prefix: string,
    options: { readonly schema: S },
  ): Space<InputOf<S>, OutputOf<S>>;
  space(prefix: string, options?: SpaceOptions): Space<never, unknown> {
    if (typeof prefix !== 'string') {
      throw wrongCall(`the prefix of a space is a string, not ${nameOf(prefix)}`);
    }
    return new KeySpace(this.#client, prefix, codecOf(options));
  }

  async close(): Promise<void> {
    this.#client.close();
    await Promise.resolve();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function codecOf(options: unknown): ValueCodec<never, unknown> {
  if (options === undefined) return plainCodec;
  const { json, schema } = (options ?? {}) as Readonly<Record<string, unknown>>;
  if (json === true && schema === undefined) return jsonCodec;
  if (json === undefined && isStandardSchema(schema)) return schemaCodec(schema);
  throw wrongCall(
    'a space takes { json: true }, or { schema } of a library that follows Standard Schema',
  );
}

/** arktype's are functions. */
function isStandardSchema(schema: unknown): schema is StandardSchema {
  if (typeof schema !== 'function' && typeof schema !== 'object') return false;
  return schema !== null && '~standard' in schema;
}
