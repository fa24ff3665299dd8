/**
 * What Lua keeps for each user from one call to the next: the variables of libraries, the state of
 * `math.random` and the settings of `cjson`. It is only in the leader's memory.
 *
 * A call whose effects or reply are thrown away must leave no trace here, or a later call would take
 * its writes for done (G63). Settings return to their earlier values. Variables are too large to copy
 * for each call, so they are reset.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { MAX_NODE_VARIABLE_BYTES } from '../../../base/limits.js';
import { keyOfPrefixes } from '../../kv/model/prefixes.js';
import { headOfOwner } from '../../kv/redis/libraries.js';
import type { RunState } from '../../lua/index.js';
import type { Rights } from '../model/rights.js';
import { Variables } from './variables.js';

/** As in Redis, scripts and functions share `math.random`, but each has its own `cjson`. */
export type Engine = 'scripts' | 'functions';

type Settings = Readonly<Pick<RunState, 'random'> & Partial<Record<Engine, RunState['cjson']>>>;

/** Only the identity of a compiled library matters here. */
type Library = object;

interface Entry {
  readonly library: Library;
  readonly user: ByteString;
  readonly variables: Variables;
  /** What the sum counts for the variables. */
  sizeBytes: number;
}

const NO_SETTINGS: Settings = {};
const states = new WeakMap<object, KeptState>();

export function keptStateOf(node: object): KeptState {
  return states.get(node) ?? states.set(node, new KeptState()).get(node)!;
}

/** A gateway may narrow a user's rights, and variables must not carry data around that. */
function userOf(rights: Rights): ByteString {
  return `${headOfOwner(rights)}${rights.mayWrite} ${keyOfPrefixes(rights.prefixes)}`;
}

export class KeptState {
  readonly #settings = new Map<ByteString, Settings>();
  readonly #libraries = new Map<Library, Map<ByteString, Entry>>();
  #sizeBytes = 0;
  /** Each step removes the traces of one call of the latest batch. */
  readonly #undo: (() => void)[] = [];

  beginBatch(): void {
    if (this.#undo.length > 0) this.#undo.length = 0;
  }

  mark(): number {
    return this.#undo.length;
  }

  /** Removes the traces of the calls since the mark, or of the whole latest batch. */
  rewind(mark = 0): void {
    while (this.#undo.length > mark) this.#undo.pop()!();
  }

  withSettings<Result>(rights: Rights, engine: Engine, run: (state: RunState) => Result): Result {
    const stored = this.#settings.size > 0 ? this.#settings.get(userOf(rights)) : undefined;
    const before = stored ?? NO_SETTINGS;
    const state: RunState = { random: before.random, cjson: before[engine], addresses: undefined };
    const result = run(state);
    if (state.random === before.random && state.cjson === before[engine]) return result;
    const user = userOf(rights);
    this.#settings.set(user, { ...before, random: state.random, [engine]: state.cjson });
    this.#undo.push(() => this.#settings.set(user, before));
    return result;
  }

  withVariables<Result>(
    rights: Rights,
    library: Library,
    call: (variables: Variables) => Result,
  ): Result {
    const user = userOf(rights);
    const entries = this.#libraries.get(library) ?? new Map<ByteString, Entry>();
    let entry = entries.get(user);
    if (entry === undefined) {
      entry = { library, user, variables: new Variables(), sizeBytes: 0 };
      this.#libraries.set(library, entries.set(user, entry));
    }
    this.#undo.push(() => this.#reset(library, user));
    const result = call(entry.variables);
    if (entry.variables.sizeBytes === Infinity) this.#reset(library, user);
    else this.#count(entry);
    return result;
  }

  resetCjson(rights: Rights, engine: Engine): void {
    this.withSettings(rights, engine, (state) => (state.cjson = undefined));
  }

  resetLibrary(library: Library): void {
    for (const user of this.#libraries.get(library)?.keys() ?? []) this.#reset(library, user);
  }

  resetUser(name: ByteString): void {
    const isOfUser = (user: ByteString): boolean => user.startsWith(`${name} `);
    for (const user of this.#settings.keys()) if (isOfUser(user)) this.#settings.delete(user);
    for (const { library, user } of this.#entries()) if (isOfUser(user)) this.#reset(library, user);
  }

  resetAll(): void {
    this.#settings.clear();
    this.#libraries.clear();
    this.#sizeBytes = this.#undo.length = 0;
  }

  /** The largest variables go first, so that one user's cache does not reset the counter of another. */
  #count(entry: Entry): void {
    this.#sizeBytes += entry.variables.sizeBytes - entry.sizeBytes;
    entry.sizeBytes = entry.variables.sizeBytes;
    while (this.#sizeBytes > MAX_NODE_VARIABLE_BYTES) {
      const largest = this.#entries().reduce((a, b) => (b.sizeBytes > a.sizeBytes ? b : a));
      this.#reset(largest.library, largest.user);
    }
  }

  #entries(): Entry[] {
    return [...this.#libraries.values()].flatMap((entries) => [...entries.values()]);
  }

  #reset(library: Library, user: ByteString): void {
    const entries = this.#libraries.get(library);
    this.#sizeBytes -= entries?.get(user)?.sizeBytes ?? 0;
    entries?.delete(user);
    if (entries?.size === 0) this.#libraries.delete(library);
  }
}
