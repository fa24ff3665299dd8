/**
 * What Lua keeps for each user from one call to the next: the variables of libraries, the state of
 * `math.random` and the settings of `cjson`. It is only in the leader's memory.
 *
 * A call whose effects or reply are thrown away must leave no trace here, or a later call would take
 * its writes for done (G63). Every change since the last `commit` can therefore be undone.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_NODE_VARIABLE_BYTES } from '../../../../core/base/limits.ts';
import { keyOfPrefixes } from '../../../../core/store/kv/model/prefixes.ts';
import { headOfOwner } from '../../../../core/store/kv/redis/libraries.ts';
import type { RunState, Undo } from '../../lua/index.ts';
import type { Rights } from '../model/rights.ts';
import { Turns, type Place, type Turn } from './turns.ts';
import { Variables } from './variables.ts';

/** As in Redis, scripts and functions share `math.random`, but each has its own `cjson`. */
export type Engine = 'scripts' | 'functions';

type Settings = Readonly<Pick<RunState, 'random'> & Partial<Record<Engine, RunState['cjson']>>>;

/** Only the identity of a compiled library matters here. */
type Library = object;

interface Entry {
  readonly library: Library;
  readonly user: ByteString;
  readonly turn: Turn;
  variables: Variables;
  /** What the sum counts for the variables. */
  sizeBytes: number;
}

const NO_SETTINGS: Settings = {};
const states = new WeakMap<object, KeptState>();

export function keptStateOf(node: object): KeptState {
  return states.getOrInsertComputed(node, () => new KeptState());
}

/** A gateway may narrow a user's rights, and variables must not carry data around that. */
function userOf(rights: Rights): ByteString {
  return `${headOfOwner(rights)}${rights.mayWrite} ${keyOfPrefixes(rights.prefixes)}`;
}

export class KeptState {
  readonly #settings = new Map<ByteString, Settings>();
  readonly #libraries = new Map<Library, Map<ByteString, Entry>>();
  #sizeBytes = 0;
  /** The steps that undo the changes since the last commit, and where those of the latest batch begin. */
  readonly #undo: Undo[] = [];
  #batchMark = 0;
  /** The entries whose size may have changed since the last commit. */
  readonly #changed = new Set<Entry>();
  readonly turns = new Turns(this.#undo);

  beginBatch(place: Place): void {
    this.turns.place = place;
    this.#batchMark = this.#undo.length;
  }

  /** Makes the changes final. The limits on memory apply only now, so an undone call resets nothing. */
  commit(): void {
    if (this.#undo.length > 0) this.#undo.length = 0;
    if (this.#changed.size === 0) return;
    for (const entry of this.#changed) this.#count(entry);
    this.#changed.clear();
  }

  mark(): number {
    return this.#undo.length;
  }

  /** Undoes the changes since the mark, or since the last commit. */
  rewind(mark = 0): void {
    while (this.#undo.length > mark) this.#undo.pop()!();
  }

  rewindBatch(): void {
    this.rewind(this.#batchMark);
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

  /** `call` must append to `changes` the steps that undo what it does to the variables. */
  withVariables<Result>(
    rights: Rights,
    library: Library,
    call: (variables: Variables, changes: Undo[]) => Result,
  ): Result {
    const user = userOf(rights);
    const entry = this.#libraries.get(library)?.get(user) ?? this.#add(library, user);
    if (entry.variables.topLevel === undefined) this.#changed.add(entry);
    this.turns.enter(entry.turn);
    const changes: Undo[] = [];
    try {
      const result = call(entry.variables, changes);
      this.turns.leave(entry.turn, changes.length > 0);
      return result;
    } finally {
      if (changes.length > 0) this.#changed.add(entry);
      for (const step of changes) this.#undo.push(step);
    }
  }

  /** Gives every user new variables, as a change of the running round. */
  reload(library: Library): void {
    for (const entry of this.#libraries.get(library)?.values() ?? []) {
      const { turn, variables } = entry;
      this.turns.enter(turn);
      this.turns.leave(turn, true);
      this.#undo.push(() => (entry.variables = variables));
      entry.variables = new Variables();
      this.#changed.add(entry);
    }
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

  /**
   * Resets what committed calls have left, if the log will not hold their batch after all. That batch
   * is the latest of the last round, and was executed for the entry at `index`.
   */
  dropBatch(index: number): void {
    this.#settings.clear();
    for (const { library, user, turn } of this.#entries()) {
      if (turn.changedIdx > index) this.#reset(library, user);
      turn.usedIdx = Math.min(turn.usedIdx, index);
    }
    this.turns.restartAt(index);
  }

  /** The new variables fit the state after the first `idx` entries of the log. */
  resetAll(idx: number): void {
    this.#settings.clear();
    this.#libraries.clear();
    this.#changed.clear();
    this.#sizeBytes = this.#undo.length = 0;
    this.turns.restartAt(idx);
  }

  #add(library: Library, user: ByteString): Entry {
    const turn = this.turns.create();
    const entry = { library, user, turn, variables: new Variables(), sizeBytes: 0 };
    this.#libraries.getOrInsert(library, new Map()).set(user, entry);
    // The turn may refer to an earlier batch of this round, which can be undone as well.
    if (this.turns.place.mode === 'round') this.#undo.push(() => this.#reset(library, user));
    return entry;
  }

  /** The largest variables go first, so that one user's cache does not reset the counter of another. */
  #count(entry: Entry): void {
    const sizeBytes = entry.variables.measure();
    if (sizeBytes === Infinity) {
      this.#reset(entry.library, entry.user);
      return;
    }
    this.#sizeBytes += sizeBytes - entry.sizeBytes;
    entry.sizeBytes = sizeBytes;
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
    const entry = entries?.get(user);
    if (entries === undefined || entry === undefined) return;
    this.#sizeBytes -= entry.sizeBytes;
    this.#changed.delete(entry);
    entries.delete(user);
    if (entries.size === 0) this.#libraries.delete(library);
  }
}
