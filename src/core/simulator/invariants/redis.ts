/**
 * The invariants of Redis commands (32 to 35 in invariant-violation.ts), and the expiry of
 * collections (21, 22).
 *
 * The log holds only effects, so each simulated client announces its batches here, and begins each
 * with an ECHO of its id. When the reference state machine executes an entry, a model replays that
 * batch, and must arrive at the same replies and data. The model takes two facts from the entry:
 * which keys were overdue, which is checked against true time, and what native writes have stored.
 */

import type { Unit } from '../../keyspace/batch/batch.js';
import { decodeResults, type UnitResult } from '../../keyspace/batch/results.js';
import type { KvStateMachine } from '../../kv/kv-state-machine.js';
import { NO_EXPIRY } from '../../kv/model/expiry.js';
import type { Command } from '../../kv/operations/command.js';
import { decodeCommand } from '../../kv/operations/command-codec.js';
import type { Effect } from '../../kv/redis/effect.js';
import { bytesOfValue } from '../../kv/redis/native-keys.js';
import type { CoordinationOptions, Execution } from './coordination.js';
import { areBytesEqual } from './entry-bytes.js';
import { InvariantViolation } from './invariant-violation.js';
import { checkLeaseEnd, type Lease } from './leases.js';
import { RedisModel, type ModelKeys, type ModelValue } from './redis-model.js';

/** The keys that Redis commands write. Native writes use them too. */
export const REDIS_KEYS = { counter: 'r/count', lock: 'r/lock', list: 'r/jobs', hash: 'r/taken' };
/** Keys of the other simulated clients, which Redis commands only read and watch. */
export const FOREIGN_KEYS = ['k0', 'c/0'];

const MODELLED_KEYS: ReadonlySet<string> = new Set([...Object.values(REDIS_KEYS), ...FOREIGN_KEYS]);
const ABORTED = '*-1\r\n';
/** A full store or disk must still accept these commands (G12). */
const NEVER_GROWING = new Set(['ECHO', 'GET', 'EXISTS', 'LRANGE', 'HGETALL', 'DEL', 'LPOP']);

interface SentBatch {
  readonly units: readonly Unit[];
  /** The results in the entry that executed the batch. */
  results?: Uint8Array;
  isRejected?: boolean;
}

/** Fails if a node passes effects on to the leader, as it would a client's write (G8). */
export function checkForwarded(pid: number, entries: readonly Uint8Array[]): void {
  for (const entry of entries) {
    const decoded = decodeCommand(entry);
    if (!decoded.ok || decoded.value.kind !== 'effects') continue;
    throw new InvariantViolation(35, `node ${pid} forwards effects for ${decoded.value.index}`);
  }
}

export class RedisCheck {
  readonly #machine: KvStateMachine;
  readonly #options: CoordinationOptions;
  readonly #batches: SentBatch[] = [];
  /** The model's keys, by the number of applied entries. Equal states share one map. */
  readonly #states: ModelKeys[] = [new Map()];
  /** The index of the last entry that changed each key or its TTL. */
  readonly #changedIdx = new Map<string, number>();
  /** What the state machine has reported about the current entry. */
  readonly #reported = new Set<string>();
  readonly #expired = new Set<string>();

  /** `machine` is the reference state machine, which applies the decided log once. */
  constructor(machine: KvStateMachine, options: CoordinationOptions) {
    this.#machine = machine;
    this.#options = options;
  }

  /** The TTLs of the collections. `CoordinationCheck` follows those of strings. */
  get leases(): readonly (readonly [string, Lease])[] {
    return [...this.#states.at(-1)!].flatMap(([key, { value, ttl }]) =>
      value.type !== 'string' && typeof ttl === 'object' ? [[key, ttl] as const] : [],
    );
  }

  /** Registers a batch that may write. `build` must begin its units with an ECHO of the id. */
  announce(build: (id: number) => readonly Unit[]): SentBatch & { readonly id: number } {
    const id = this.#batches.length;
    const batch = { id, units: build(id) };
    this.#batches.push(batch);
    return batch;
  }

  onAcknowledged(id: number, results: Uint8Array): void {
    if (areBytesEqual(results, this.#batches[id]!.results)) return;
    throw new InvariantViolation(33, `batch ${id} was answered with results that no entry holds`);
  }

  /** The client has got an error which says that the batch changed nothing. */
  onRejected(id: number): void {
    const batch = this.#batches[id]!;
    batch.isRejected = true;
    if (batch.results === undefined) return;
    throw new InvariantViolation(33, `batch ${id} was rejected, although it took effect`);
  }

  /** Checks a batch of reads that began when `floorIdx` entries were applied on some node. */
  onRead(units: readonly Unit[], floorIdx: number, answer: Uint8Array): void {
    const { results, sinceIdx } = decodeResults(answer);
    const keys = this.#states[sinceIdx];
    if (keys === undefined || sinceIdx < floorIdx) {
      const during = `${floorIdx} to ${this.#states.length - 1}`;
      throw new InvariantViolation(34, `a read from ${during} saw the state at ${sinceIdx}`);
    }
    const model = new RedisModel(keys, readOnly);
    results.forEach((result, at) => {
      const expected = units[at]!.commands.map((args) => model.run(args)).join('');
      if (textOf(result) === expected) return;
      throw new InvariantViolation(34, describe(`at ${sinceIdx}`, units[at]!, result, expected));
    });
    this.#options.mark('Redis read checked');
  }

  onNativeChange(key: string): void {
    if (MODELLED_KEYS.has(key)) this.#reported.add(key);
  }

  onEffect(effect: Effect): void {
    if (effect.kind !== 'drop' || effect.db !== 0 || !MODELLED_KEYS.has(effect.key)) return;
    this.#reported.add(effect.key);
    if (effect.isExpired) this.#expired.add(effect.key);
  }

  onFolded(index: number, command: Command, execution: Execution | undefined): void {
    if (command.kind === 'effects' && command.index !== index) {
      throw new InvariantViolation(35, `entry ${index} holds effects for ${command.index}`);
    }
    // A test may connect a real gateway instead, whose batches the model does not know.
    const isBatch = command.kind === 'effects' && execution && this.#batches.length > 0;
    const last = this.#states.at(-1)!;
    const keys = isBatch || this.#reported.size > 0 ? new Map(last) : last;
    for (const key of this.#batches.length > 0 ? this.#expired : []) {
      this.#expire(keys, key, index);
      if (isBatch) this.#options.mark('overdue key deleted by a round');
    }
    if (isBatch) this.#replay(keys, index, command.results, execution.arrivedUs);
    else for (const key of this.#reported) this.#copyNative(keys, key, index);
    if (keys !== last && this.#batches.length > 0) this.#compareData(keys, index);
    this.#states.push(keys);
    this.#reported.clear();
    this.#expired.clear();
  }

  #expire(keys: ModelKeys, key: string, index: number): void {
    const { value, ttl } = keys.get(key) ?? {};
    if (ttl !== 'native') checkLeaseEnd(`key ${key}`, ttl, { index, nowUs: this.#options.nowUs() });
    if (value?.type !== 'string') this.#options.mark('collection expired');
    keys.delete(key);
    this.#changedIdx.set(key, index);
  }

  #copyNative(keys: ModelKeys, key: string, index: number): void {
    const { store } = this.#machine;
    const found = store.get(key);
    this.#changedIdx.set(key, index);
    if (found === undefined) keys.delete(key);
    else {
      const ttl = store.expiryOf(key) === NO_EXPIRY ? undefined : 'native';
      keys.set(key, { value: { type: 'string', text: bytesOfValue(found.value) }, ttl });
    }
  }

  #replay(keys: ModelKeys, index: number, encoded: Uint8Array, arrivedUs: number): void {
    const { results } = decodeResults(encoded);
    // A batch of only `GREEDY_SCRIPT` has no id. The model's data must stay as it is.
    if (results[0]?.kind === 'discarded') return;
    const id = Number(textOf(results[0]!).split('\r\n')[1]);
    const batch = this.#batches[id];
    if (batch === undefined || batch.results !== undefined || batch.isRejected === true) {
      const what = batch?.results === undefined ? 'is unknown or was rejected' : 'ran before';
      throw new InvariantViolation(33, `entry ${index} executes batch ${id}, which ${what}`);
    }
    batch.results = encoded;
    const appliedUs = this.#options.nowUs();
    const model = new RedisModel(keys, (ttlMs) => ({ ttlMs, arrivedUs, appliedUs }));
    results.forEach((result, at) => {
      const unit = batch.units[at]!;
      const expected = this.#expectedOf(model, unit, result);
      for (const key of model.changed) this.#changedIdx.set(key, index);
      if (textOf(result) === expected) return;
      throw new InvariantViolation(32, describe(`in entry ${index}`, unit, result, expected));
    });
    this.#options.mark('Redis batch executed');
    if (results.length < batch.units.length) this.#options.mark('Redis batch answered in part');
  }

  /** Runs the unit, unless it must or may have no effect. Returns the reply that it must have. */
  #expectedOf(model: RedisModel, { commands, watches }: Unit, result: UnitResult): string {
    const { mark } = this.#options;
    const text = textOf(result);
    if (watches.some(({ key, sinceIdx }) => (this.#changedIdx.get(key) ?? -1) >= sinceIdx)) {
      mark('EXEC aborted by a watched key');
      return ABORTED;
    }
    // A history that is too short aborts an EXEC too (G15).
    if (watches.length > 0 && text === ABORTED) return ABORTED;
    const hasQuota = this.#machine.store.quotaBytes !== undefined;
    const isFull =
      text.startsWith('discarded: MISCONF') || (hasQuota && text.startsWith('discarded: OOM'));
    if (isFull && commands.some(([name]) => !NEVER_GROWING.has(name!))) {
      mark('Redis command rejected by a full store');
      return text;
    }
    if (watches.length > 0) mark('EXEC with watched keys committed');
    return commands.map((args) => model.run(args)).join('');
  }

  #compareData(keys: ModelKeys, index: number): void {
    for (const key of MODELLED_KEYS) {
      const { value, ttl } = keys.get(key) ?? {};
      const expected = JSON.stringify([contentOf(value), ttl !== undefined]);
      const hasTtl = this.#machine.store.expiryOfAnyType(key) !== NO_EXPIRY;
      const found = JSON.stringify([this.#storedContentOf(key), hasTtl]);
      if (found === expected) continue;
      const what = `has the value and TTL ${found} after entry ${index}, not ${expected}`;
      throw new InvariantViolation(32, `key ${key} ${what}`);
    }
  }

  #storedContentOf(key: string): unknown {
    const { store } = this.#machine;
    const value = store.redis.database(0).get(key)?.value;
    if (typeof value === 'object' && value.type === 'list') return [...value.range(0, value.size)];
    if (typeof value === 'object' && value.type === 'hash') return [...value.entries()];
    const found = store.get(key);
    return found && bytesOfValue(found.value);
  }
}

function contentOf(value: ModelValue | undefined): unknown {
  if (value?.type === 'list') return value.items;
  return value?.type === 'hash' ? [...value.fields] : value?.text;
}

function textOf(result: UnitResult): string {
  if (result.kind === 'discarded') return `discarded: ${result.error}`;
  return result.kind === 'transaction' ? result.replies.join('') : result.reply;
}

function describe(where: string, { commands }: Unit, result: UnitResult, expected: string): string {
  const [sent, found, wanted] = [commands, textOf(result), expected].map((each) =>
    JSON.stringify(each),
  );
  return `${sent} ${where} was answered with ${found}, not ${wanted}`;
}

function readOnly(): never {
  throw new RangeError('a read sets no TTL');
}
