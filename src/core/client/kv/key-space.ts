/**
 * Implements `Space`: the keys under one prefix, with values converted by one codec.
 *
 * `get` and `put` add only one promise to the client's. That promise translates errors with
 * `throwForProgram`, so that their stack trace includes the caller.
 */

import { OmnikvError } from '../../base/errors.ts';
import { refuse } from '../../store/kv/model/validate.ts';
import type { Statement } from '../../store/kv/operations/index.ts';
import type { Value, VersionedValue } from '../../store/kv/model/value.ts';
import type { AnswerTo } from '../../store/wire/requests.ts';
import { conditionOf } from '../arguments.ts';
import { checkQuery } from '../callback-client.ts';
import type { Client } from '../client.ts';
import type { WatchEvent, WatchRequest } from '../coordination/watch-stream.ts';
import type {
  CallOptions,
  Change,
  DeleteOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  StateChange,
  Written,
} from '../options.ts';
import { expectReply } from '../results.ts';
import { scanPages } from '../scan-pages.ts';
import { checkKeyType, checkOptions, checkPutOptions, nameOf, ttlOfTouch } from './call-check.ts';
import type { HandleContext } from './handle-context.ts';
import type { LossCheck } from './json-loss.ts';
import type { Entries, Entry, Space, Watch, WatchOptions, Writes } from './kv.ts';
import { throwForProgram, wrongCall } from './program-error.ts';
import { update } from './update.ts';
import type { ValueCodec } from './value-codec.ts';
import { WatchIterator } from './watch-iterator.ts';

type AnyWatchOptions = WatchOptions & { readonly isFromState?: boolean };

export class KeySpace<In, Out> implements Space<In, Out> {
  readonly #context: HandleContext;
  readonly #client: Client;
  readonly #prefix: string;
  readonly #codec: ValueCodec<In, Out>;

  constructor(context: HandleContext, prefix: string, codec: ValueCodec<In, Out>) {
    this.#context = context;
    this.#client = context.client;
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

  async getMany(keys: readonly string[], options?: ReadOptions): Promise<Entries<Out>> {
    try {
      checkOptions('getMany', options);
      const names = this.#namesOf('getMany', keys);
      const { found } = await this.#readMany(names, options, { omitsValues: false });
      return await this.#entriesOf(names, found);
    } catch (error) {
      throwForProgram(error);
    }
  }

  async ttl(key: string, options?: ReadOptions): Promise<number | null | undefined> {
    try {
      checkOptions('ttl', options);
      const { found } = await this.#readMany([this.#nameOf(key)], options, { omitsValues: true });
      return found[0] && (found[0].ttlMs ?? null);
    } catch (error) {
      throwForProgram(error);
    }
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

  async delete(keys: string | readonly string[], options?: DeleteOptions): Promise<number> {
    try {
      checkOptions('delete', options);
      const list: readonly unknown[] = Array.isArray(keys) ? keys : [keys];
      const names = list.map((key) => this.#nameOf(key));
      const condition = conditionOf(options);
      if (names.length === 0 && condition === undefined) return 0;
      const reply = await this.#client.send({ kind: 'delete', keys: names, condition }, options);
      return expectReply(reply, 'deleted', names[0]!).count;
    } catch (error) {
      throwForProgram(error);
    }
  }

  async touch(key: string, ttlMs: number | null, options?: CallOptions): Promise<boolean> {
    try {
      checkOptions('touch', options);
      const name = this.#nameOf(key);
      const operation = {
        kind: 'touch',
        key: name,
        ttlMs: ttlOfTouch(ttlMs),
        condition: undefined,
      } as const;
      return expectReply(await this.#client.send(operation, options), 'touched', name).exists;
    } catch (error) {
      throwForProgram(error);
    }
  }

  async update(
    keys: readonly string[],
    change: Parameters<Space<In, Out>['update']>[1],
    options?: CallOptions,
  ): Promise<Written | undefined> {
    checkOptions('update', options);
    const names = this.#namesOf('update', keys);
    if (typeof change !== 'function') {
      throw wrongCall(`update takes a function that returns the writes, not ${nameOf(change)}`);
    }
    return await update(
      this.#context,
      names,
      async (found) => {
        const entries = await this.#entriesOf(names, found);
        const checks = new Map<string, LossCheck | undefined>();
        for (const [at, name] of names.entries()) {
          const entry = entries.get(name.slice(this.#prefix.length));
          checks.set(name, entry && this.#codec.lossCheckOf?.(found[at]!.value, entry.value));
        }
        const writes = await change(withoutUnreadKeys(entries));
        return writes === undefined ? undefined : await this.#statementsOf(writes, checks);
      },
      options,
    );
  }

  watch(options: WatchOptions & { readonly isFromState: true }): Watch<StateChange<Out>>;
  watch(options?: WatchOptions & { readonly isFromState?: false }): Watch<Change<Out>>;
  watch(options?: AnyWatchOptions): Watch<StateChange<Out>>;
  watch(options?: AnyWatchOptions): Watch<StateChange<Out>> {
    const { watches, signal } = this.#context;
    return new WatchIterator(
      (handlers) =>
        watches.open(this.#watchRequestOf(options), handlers, options?.signal ?? signal),
      (event) => this.#changeOf(event),
    );
  }

  scan(options: ScanOptions = {}): AsyncGenerator<Entry<Out>, void, undefined> {
    // A generator starts at its first `next()`, and the caller may change its options before that.
    const isObject = typeof options === 'object' && (options as object | null) !== null;
    return this.#scan(isObject ? { ...options } : options);
  }

  #put(key: string, value: Value, options: PutOptions | undefined): Promise<Written> {
    return this.#client
      .send(
        { kind: 'put', key, value, condition: conditionOf(options), ttlMs: options?.ttlMs },
        options,
      )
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

  #readMany(
    keys: readonly string[],
    options: ReadOptions | undefined,
    { omitsValues }: { readonly omitsValues: boolean },
  ): Promise<AnswerTo<'getMany'>> {
    const consistency = options?.consistency ?? 'linearizable';
    return this.#client.send({ kind: 'getMany', keys, consistency, omitsValues }, options);
  }

  async #entriesOf(
    names: readonly string[],
    found: readonly (VersionedValue | undefined)[],
  ): Promise<Entries<Out>> {
    const entries = new Map<string, Entry<Out> | undefined>();
    for (const [at, name] of names.entries()) {
      const key = name.slice(this.#prefix.length);
      const stored = found[at];
      entries.set(
        key,
        stored && {
          key,
          value: await this.#codec.decode(stored.value, name),
          version: stored.version,
        },
      );
    }
    return entries;
  }

  async #statementsOf(
    writes: Writes<In>,
    checks: ReadonlyMap<string, LossCheck | undefined>,
  ): Promise<readonly Statement[]> {
    const pairs: readonly unknown[] = Symbol.iterator in Object(writes) ? [...writes] : [writes];
    if (!pairs.every((pair) => Array.isArray(pair) && pair.length === 2)) {
      throw wrongCall(
        'the function of an update returns a list of [key, value] pairs, a Map, or undefined',
      );
    }
    const statements = (pairs as [string, In | undefined][]).map(
      async ([key, value]): Promise<Statement> => {
        const name = this.#nameOf(key);
        if (value === undefined) return { kind: 'delete', keys: [name] };
        const stored = await this.#codec.encode(value, name);
        const lost = stored.kind === 'text' ? checks.get(name)?.(stored.value) : undefined;
        if (lost !== undefined) throw droppedData(name, lost);
        return { kind: 'put', key: name, value: stored, condition: undefined, ttlMs: 'keep' };
      },
    );
    return await Promise.all(statements);
  }

  #watchRequestOf(options: AnyWatchOptions | undefined): WatchRequest {
    checkOptions('watch', options);
    const { key, prefix, since, isFromState = false } = options ?? {};
    if (key !== undefined && prefix !== undefined)
      throw wrongCall('a watch takes key or prefix, not both');
    const selector = { key: this.#prefix + (key ?? prefix ?? ''), isPrefix: key === undefined };
    refuse(checkQuery({ kind: 'watch', selector, since: 0, waitMs: 0 }));
    return { selector, since, isFromState };
  }

  async #changeOf(event: WatchEvent): Promise<StateChange<Out>> {
    if (event.type === 'reset' || event.type === 'synced') return event;
    const key = event.key.slice(this.#prefix.length);
    if (event.type === 'delete') return { ...event, key };
    return { ...event, key, value: await this.#codec.decode(event.value, event.key) };
  }

  #namesOf(call: string, keys: unknown): readonly string[] {
    if (!Array.isArray(keys))
      throw wrongCall(`${call} takes an array of keys, not ${nameOf(keys)}`);
    return Array.from(keys, (key) => this.#nameOf(key));
  }

  #nameOf(key: unknown): string {
    checkKeyType(key);
    return this.#prefix + key;
  }
}

/** A key that was not read would look like one without a value, and would then be overwritten. */
function withoutUnreadKeys<V>(entries: Entries<V>): Entries<V> {
  const lookUp = entries.get.bind(entries);
  const get = (key: string): Entry<V> | undefined => {
    if (entries.has(key)) return lookUp(key);
    throw wrongCall(`update has not read the key ${nameOf(key)}: add it to the list of keys`);
  };
  return Object.defineProperty(entries, 'get', { value: get });
}

function droppedData(key: string, lost: string): OmnikvError {
  const message = `the update of ${JSON.stringify(key)} would drop ${lost}, which reading the stored value has lost; nothing was changed`;
  return new OmnikvError('OMNIKV_INVALID_VALUE', message, {
    suggestions: [
      'Use a schema that keeps unknown fields, such as z.looseObject(), and store long integers as strings.',
      'To drop the data on purpose, read it with entry(), and write it with put() and ifVersion.',
    ],
  });
}

/** Reports an invalid argument as a rejected promise, like every other error of a call. */
function rejected(error: Error): Promise<never> {
  return Promise.reject(error);
}
