/** Implements `Kv`, the public handle, on top of the internal `Client`. */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../base/limits.ts';
import { Client } from '../client.ts';
import { Watches } from '../coordination/watches.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import type { CallOptions, Written } from '../options.ts';
import { realPorts } from '../real-ports.ts';
import { expectReply } from '../results.ts';
import { checkAmount, checkKeyType, checkOptions, nameOf } from './call-check.ts';
import type { HandleContext } from './handle-context.ts';
import { KeySpace } from './key-space.ts';
import type { Kv, KvValue, Space } from './kv.ts';
import { Locks } from './locks.ts';
import { throwForProgram, wrongCall } from './program-error.ts';
import type { InputOf, OutputOf, StandardSchema } from './standard-schema.ts';
import { TransactionBuilder } from './transaction-builder.ts';
import { jsonCodec, plainCodec, plainValue, schemaCodec, type ValueCodec } from './value-codec.ts';

type SpaceOptions = { readonly json: true } | { readonly schema: StandardSchema };

/** `deadlineMs`, `signal` and `isPersistent` must be those that the client was opened with. */
export interface KvHandleOptions extends CallOptions {
  readonly ports?: ClientPorts;
  readonly isPersistent?: boolean;
}

export class KvHandle implements Kv {
  readonly #context: HandleContext;
  readonly #client: Client;
  readonly #all: KeySpace<KvValue, KvValue>;
  readonly #locks: Locks;
  #closed: Promise<void> | undefined;

  /** The handle takes ownership of the client, and closes it. */
  constructor(client: Client, options: KvHandleOptions = {}) {
    const { ports = realPorts, deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS, signal } = options;
    const watches = new Watches(client.sender, ports);
    this.#client = new Client(watches.sender);
    this.#context = { client: this.#client, ports, watches, deadlineMs, signal };
    this.#all = new KeySpace(this.#context, '', plainCodec);
    this.#locks = new Locks(this.#context, options.isPersistent === true);
    this.watch = this.#all.watch.bind(this.#all);
  }

  readonly get: Kv['get'] = (key, options) => this.#all.get(key, options);
  readonly entry: Kv['entry'] = (key, options) => this.#all.entry(key, options);
  readonly getMany: Kv['getMany'] = (keys, options) => this.#all.getMany(keys, options);
  readonly ttl: Kv['ttl'] = (key, options) => this.#all.ttl(key, options);
  readonly put: Kv['put'] = (key, value, options) => this.#all.put(key, value, options);
  readonly delete: Kv['delete'] = (keys, options) => this.#all.delete(keys, options);
  readonly touch: Kv['touch'] = (key, ttlMs, options) => this.#all.touch(key, ttlMs, options);
  readonly update: Kv['update'] = (keys, change, options) =>
    this.#all.update(keys, change, options);
  readonly scan: Kv['scan'] = (options) => this.#all.scan(options);
  readonly watch: Kv['watch'];
  readonly transaction: Kv['transaction'] = () => new TransactionBuilder(this.#client);
  readonly lock: Kv['lock'] = (name, options) => this.#locks.lock('lock', name, 1, options);
  readonly tryLock: Kv['tryLock'] = (name, options) => this.#locks.tryLock(name, options);
  readonly semaphore: Kv['semaphore'] = (name, limit, options) =>
    this.#locks.lock('semaphore', name, limit, options);
  readonly lead: Kv['lead'] = (name, run, options) => this.#locks.lead(name, run, options);

  increment(key: string, by = 1n, options?: CallOptions): Promise<bigint> {
    return this.#count('increment', key, by, options);
  }

  decrement(key: string, by = 1n, options?: CallOptions): Promise<bigint> {
    return this.#count('decrement', key, by, options);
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
    return new KeySpace(this.#context, prefix, codecOf(options));
  }

  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => {
      this.#locks.close(() => {
        this.#context.watches.stopAll();
        this.#client.close();
        resolve();
      });
    });
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #count(
    kind: 'increment' | 'decrement',
    key: string,
    by: bigint,
    options: CallOptions | undefined,
  ): Promise<bigint> {
    try {
      checkOptions(kind, options);
      checkKeyType(key);
      const reply = await this.#client.send({ kind, key, by: checkAmount(kind, by) }, options);
      return expectReply(reply, 'number', key).value;
    } catch (error) {
      throwForProgram(error);
    }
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

/** Accepts functions as well as objects, because arktype's schemas are functions. */
function isStandardSchema(schema: unknown): schema is StandardSchema {
  if (typeof schema !== 'function' && typeof schema !== 'object') return false;
  return schema !== null && '~standard' in schema;
}
