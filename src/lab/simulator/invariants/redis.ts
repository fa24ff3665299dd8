/**
 * The invariants of Redis commands (32 to 37 in invariant-violation.ts), and the expiry of
 * collections and hash fields (21, 22).
 *
 * The log holds only effects, so each simulated client announces its batches here, and begins each
 * with an ECHO of its id. When the reference state machine executes an entry, a model replays that
 * batch, and must arrive at the same replies and data. The model takes two facts from the entry:
 * which keys were overdue, which is checked against true time, and what native writes have stored.
 * From the replies it takes the member that SPOP chose and the id that XADD chose, and checks both.
 * The model's states and messages then say what a blocked client and a subscriber must be told.
 */

import { ByteReader } from '../../../core/base/codec/byte-reader.ts';
import { WOULD_WRITE } from '../../../core/base/error-texts.ts';
import type { Unit } from '../../../features/redis/engine/batch/batch.ts';
import type { RedisEvent } from '../../../features/redis/engine/batch/events.ts';
import {
  decodeResults,
  nextStepOf,
  type UnitResult,
} from '../../../features/redis/engine/batch/results.ts';
import type { Arguments } from '../../../features/redis/engine/model/command.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { isDue, NO_EXPIRY, type Expiry } from '../../../core/store/kv/model/expiry.ts';
import type { Command } from '../../../core/store/kv/operations/command.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import type { Collection, Effect } from '../../../core/store/kv/redis/model/effect.ts';
import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import { idOfEntry, itemsOfEntry } from '../../../core/store/kv/redis/stream/entry.ts';
import { formatId } from '../../../core/store/kv/redis/stream/id.ts';
import type { Stream } from '../../../core/store/kv/redis/stream/stream.ts';
import type { CoordinationOptions, Execution } from './coordination.ts';
import { areBytesEqual } from './entry-bytes.ts';
import { InvariantViolation } from './invariant-violation.ts';
import { checkLeaseEnd, type Lease } from './leases.ts';
import { RedisModel, type ModelKeys, type ModelValue } from './redis-model.ts';
import { blocked, isBlocked, NULL_ARRAY } from './redis-replies.ts';
import { GROUP, type ModelStream } from './redis-stream.ts';
import { isOfReplacement, ReplacementCheck, typesSwappedBy } from './replacement.ts';
import { isCollection, lifetimeOfField } from '../../../core/store/kv/redis/model/values.ts';

/** The keys that Redis commands write. Native writes use them too. */
export const REDIS_KEYS = {
  counter: 'r/count',
  lock: 'r/lock',
  list: 'r/jobs',
  hash: 'r/taken',
  set: 'r/tags',
  sortedSet: 'r/due',
  stream: 'r/events',
};
/** Keys of the other simulated clients, which Redis commands only read and watch. */
export const FOREIGN_KEYS = ['k0', 'c/0'];

/** A part of the error for a command that allocates more than the leader can spare. */
export const LACKS_MEMORY = 'memory can spare';

const MODELLED_KEYS: ReadonlySet<string> = new Set([...Object.values(REDIS_KEYS), ...FOREIGN_KEYS]);
const ABORTED = NULL_ARRAY;
/** A full store or disk must still accept these commands (G12). */
const NEVER_GROWING = new Set([
  ...['ECHO', 'GET', 'EXISTS', 'LRANGE', 'HGETALL', 'SCARD', 'ZRANGE', 'XRANGE'],
  ...['DEL', 'LPOP', 'BLPOP', 'SREM', 'SPOP', 'ZPOPMIN', 'BZPOPMIN', 'XACK'],
]);

interface SentBatch {
  readonly units: readonly Unit[];
  /** The results in the entry that executed the batch. */
  results?: Uint8Array;
  isRejected?: boolean;
}

/** What the entry that executed a batch says about it. */
interface ExecutedBatch {
  readonly results: Uint8Array;
  readonly arrivedUs: number;
}

type Message = Extract<RedisEvent, { kind: 'message' }>;

/**
 * Returns the batch that takes effect with this entry, if any. No other function here knows how the
 * log stores a batch: the effects arrive through `onEffect`, as the state machine applies them.
 */
function executedBatchOf(
  index: number,
  command: Command,
  execution: Execution | undefined,
): ExecutedBatch | undefined {
  if (command.kind !== 'effects') return undefined;
  // The commit of an abandoned command may follow proposals that the protocol had buffered.
  if (command.index !== index && (command.partBytes === undefined || execution !== undefined)) {
    throw new InvariantViolation(35, `entry ${index} holds effects for ${command.index}`);
  }
  return execution && { results: command.results, arrivedUs: execution.arrivedUs };
}

/**
 * Returns the id with which a simulated client's batch begins. The batches of gateways have none, and
 * neither has a batch of only `GREEDY_SCRIPT`. Such a batch must leave the model's keys as they are.
 */
function idOf({ results }: ExecutedBatch): number | undefined {
  if (results.length === 0 || nextStepOf(results) !== undefined) return undefined;
  const [first] = decodeResults(results).results;
  const digits = first && /^\$\d+\r\n#(\d+)\r\n$/.exec(textOf(first))?.[1];
  return digits === undefined ? undefined : Number(digits);
}

function indexOfResults(results: Uint8Array): number {
  return new ByteReader(results).uint();
}

/** Fails if a node passes effects on to the leader, as it would a client's write (G8). */
export function checkForwarded(pid: number, entries: readonly Uint8Array[]): void {
  for (const entry of entries) {
    const decoded = decodeCommand(entry);
    if (!decoded.ok || !('index' in decoded.value)) continue;
    throw new InvariantViolation(35, `node ${pid} forwards effects for ${decoded.value.index}`);
  }
}

export class RedisCheck {
  readonly #machine: KvStateMachine;
  readonly #options: CoordinationOptions;
  readonly #replacement: ReplacementCheck;
  readonly #batches: SentBatch[] = [];
  /** The model's keys, by the number of applied entries. Equal states share one map. */
  readonly #states: ModelKeys[] = [new Map()];
  /** The index of the last entry that changed each key or its TTL. */
  readonly #changedIdx = new Map<string, number>();
  /** What the model has published, in log order. */
  readonly #messages: Message[] = [];
  /** What the state machine has reported about the current entry. */
  readonly #reported = new Set<string>();
  readonly #expired = new Set<string>();
  readonly #published: { readonly channel: string; readonly message: string }[] = [];
  #fieldsEndMs = 0;
  /** The expiries that the hash's fields had before the current entry. */
  #fieldExpiries: readonly (readonly [field: string, Expiry])[] = [];
  /** The size of the consecutive parts at the end of the log. */
  #partBytes = 0;

  /** `machine` is the reference state machine, which applies the decided log once. */
  constructor(machine: KvStateMachine, options: CoordinationOptions) {
    this.#machine = machine;
    this.#options = options;
    this.#replacement = new ReplacementCheck(machine.store, options.mark);
  }

  /** The TTLs of collections and fields. `CoordinationCheck` follows those of strings. */
  get leases(): readonly (readonly [string, Lease])[] {
    return [...this.#states.at(-1)!].flatMap(([key, { value, ttl }]) => {
      if (value.type === 'string') return [];
      const ofFields =
        value.type === 'hash' ? [...value.fields.values()].map((each) => each.ttl) : [];
      return [ttl, ...ofFields].flatMap((each) =>
        typeof each === 'object' ? [[key, each] as const] : [],
      );
    });
  }

  /** The index of the last entry that published a message, or -1. */
  get lastMessageIdx(): number {
    return this.#messages.at(-1)?.index ?? -1;
  }

  /** Registers a batch that may write. `build` must begin its units with an ECHO of the name. */
  announce(build: (name: string) => readonly Unit[]): SentBatch & { readonly id: number } {
    const id = this.#batches.length;
    const batch = { id, units: build(`#${id}`) };
    this.#batches.push(batch);
    return batch;
  }

  /** Whether a unit was discarded for a lack of memory that the run has caused on purpose. */
  lacksMemory(result: UnitResult): boolean {
    if (this.#options.hasMemoryLimit !== true || result.kind !== 'discarded') return false;
    return result.error.includes(LACKS_MEMORY);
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
      if (this.lacksMemory(result) || meetsExpiredKey(units[at]!, result, keys)) return;
      if (isOfReplacement(units[at]!)) {
        this.#replacement.onRead(units[at]!, sinceIdx, textOf(result));
        return;
      }
      const args = units[at]!.commands[0]!;
      const wouldPop = /^B[LZ]POP/.test(args[0]!) && !this.wouldBlock(args, sinceIdx);
      const expected = wouldPop
        ? textOf({ kind: 'discarded', error: WOULD_WRITE })
        : runUnit(model, units[at]!, result);
      if (textOf(result) === expected) return;
      throw new InvariantViolation(34, describe(`at ${sinceIdx}`, units[at]!, result, expected));
    });
    this.#options.mark('Redis read checked');
  }

  /** Whether a command that has waited would find nothing after `appliedIdx` entries. */
  wouldBlock(args: Arguments, appliedIdx = this.#states.length - 1): boolean {
    const model = new RedisModel(new Map(this.#states[appliedIdx]), readOnly);
    return isBlocked(model.run(args, { actual: '', isRetry: true }));
  }

  /** A node has reported that no entry from `sinceIdx` up to `nextIdx` concerns a blocked command. */
  onNotWoken(args: Arguments, sinceIdx: number, nextIdx: number): void {
    this.#checkCursor(36, sinceIdx, nextIdx);
    for (let index = sinceIdx; index < nextIdx; index++) {
      const isUnchanged = this.#states[index + 1] === this.#states[index];
      if (isUnchanged || this.wouldBlock(args, index + 1)) continue;
      throw new InvariantViolation(36, `entry ${index} did not wake ${args.join(' ')}`);
    }
    if (nextIdx > sinceIdx) this.#options.mark('blocked command left waiting');
  }

  /** A node has reported `events` as the messages of the entries from `sinceIdx` up to `nextIdx`. */
  onMessages(events: readonly RedisEvent[], sinceIdx: number, nextIdx: number): void {
    this.#checkCursor(37, sinceIdx, nextIdx);
    const published = this.#messages.filter(({ index }) => index >= sinceIdx && index < nextIdx);
    const [found, expected] = [events, published].map((each) =>
      JSON.stringify(each, ['index', 'channel', 'message']),
    );
    if (found !== expected) {
      const what = `the messages from ${sinceIdx} to ${nextIdx} were ${expected}`;
      throw new InvariantViolation(37, `${what}, but a subscriber got ${found}`);
    }
    if (events.length > 0) this.#options.mark('message delivered');
  }

  onNativeChange(key: string): void {
    if (MODELLED_KEYS.has(key)) this.#reported.add(key);
  }

  onEffect(effect: Effect): void {
    // A test may run the real command instead, whose steps the model does not know.
    if (this.#batches.length > 0) this.#replacement.onEffect(effect);
    if (effect.kind === 'publish') this.#published.push(effect);
    if (effect.kind === 'edit' && effect.edit.kind === 'hashEnd')
      this.#fieldsEndMs = effect.edit.beforeMs;
    if (effect.kind !== 'drop' || effect.db !== 0 || !MODELLED_KEYS.has(effect.key)) return;
    this.#reported.add(effect.key);
    if (effect.isExpired) this.#expired.add(effect.key);
  }

  onFolded(index: number, command: Command, execution: Execution | undefined): void {
    this.#checkParts(index, command, execution);
    const executed = executedBatchOf(index, command, execution);
    const isBatch = executed !== undefined && this.#batches.length > 0;
    const last = this.#states.at(-1)!;
    const ended = this.#takeEndedFields(command);
    const keys = isBatch || this.#reported.size + ended.length > 0 ? new Map(last) : last;
    for (const field of ended) this.#expireField(keys, field, index);
    for (const key of this.#batches.length > 0 ? this.#expired : []) {
      this.#expire(keys, key, index);
      if (isBatch) this.#options.mark('overdue key deleted by a round');
    }
    if (isBatch) this.#replay(keys, index, executed);
    else for (const key of this.#reported) this.#copyNative(keys, key, index);
    if (keys !== last && this.#batches.length > 0) this.#compareData(keys, index);
    // The model knows only the messages of simulated clients. `SubscriptionCheck` checks a gateway's.
    for (const { channel, message } of this.#published.splice(0))
      if (executed !== undefined && idOf(executed) === undefined)
        this.#messages.push({ kind: 'message', index, channel, message });
    this.#states.push(keys);
    this.#replacement.onFolded(index);
    this.#reported.clear();
    this.#expired.clear();
  }

  /** A commit counts only directly after all of its parts, and its results name its own index (G20). */
  #checkParts(index: number, command: Command, execution: Execution | undefined): void {
    const partBytes = this.#partBytes;
    const isNextPart = command.kind === 'part' && command.offset === partBytes;
    const isCommit = command.kind === 'effects' && command.partBytes !== undefined;
    if (isCommit && execution !== undefined) {
      if (command.partBytes !== partBytes || indexOfResults(command.results) !== index) {
        throw new InvariantViolation(
          39,
          `entry ${index} commits after ${partBytes} bytes of parts`,
        );
      }
      this.#options.mark('parts committed');
    } else if (partBytes > 0 && !isNextPart) this.#options.mark('parts discarded');
    const isCollected =
      command.kind === 'part' && command.index === index && (isNextPart || command.offset === 0);
    this.#partBytes = isCollected ? command.offset + command.bytes.length : 0;
    if (this.#machine.hasParts === isCollected) return;
    throw new InvariantViolation(
      39,
      `parts are ${isCollected ? 'lost at' : 'open after'} entry ${index}`,
    );
  }

  /** A cursor that moves back would repeat events, and one beyond the applied log would skip them. */
  #checkCursor(invariant: 36 | 37, sinceIdx: number, nextIdx: number): void {
    const appliedIdx = this.#states.length - 1;
    if (sinceIdx <= nextIdx && nextIdx <= appliedIdx) return;
    const what = `moved from ${sinceIdx} to ${nextIdx}, with ${appliedIdx} entries applied`;
    throw new InvariantViolation(invariant, `a cursor ${what}`);
  }

  #expire(keys: ModelKeys, key: string, index: number): void {
    const { value, ttl } = keys.get(key) ?? {};
    if (ttl !== 'native') checkLeaseEnd(`key ${key}`, ttl, index, this.#options);
    if (value?.type !== 'string') this.#options.mark('collection expired');
    keys.delete(key);
    this.#changedIdx.set(key, index);
  }

  /** Returns the fields whose deadlines the entry has passed, unless their whole hash has expired. */
  #takeEndedFields(command: Command): string[] {
    const endMs = command.kind === 'clock' ? this.#machine.nowMs : this.#fieldsEndMs;
    const ended = this.#fieldExpiries.filter(([, expiry]) => isDue(expiry, endMs));
    const hash = this.#machine.store.redis.database(0).get(REDIS_KEYS.hash)?.value;
    const fields =
      isCollection(hash) && hash.type === 'hash' && hash.expiries ? hash.entries() : [];
    this.#fieldExpiries = Array.from(fields, ([name]) => [
      name,
      lifetimeOfField(hash, name).expiry,
    ]);
    this.#fieldsEndMs = 0;
    return this.#expired.has(REDIS_KEYS.hash) ? [] : ended.map(([field]) => field);
  }

  #expireField(keys: ModelKeys, field: string, index: number): void {
    const key = REDIS_KEYS.hash;
    const { value, ttl } = keys.get(key) ?? {};
    const fields = new Map(value?.type === 'hash' ? value.fields : []);
    checkLeaseEnd(`field ${field}`, fields.get(field)?.ttl, index, this.#options);
    fields.delete(field);
    if (fields.size === 0) keys.delete(key);
    else keys.set(key, { value: { type: 'hash', fields }, ttl });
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

  #replay(keys: ModelKeys, index: number, executed: ExecutedBatch): void {
    const { results: encoded, arrivedUs } = executed;
    const id = idOf(executed);
    if (id === undefined) return;
    const { results } = decodeResults(encoded);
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
      this.#swapOut(keys, typesSwappedBy(unit, expected), index);
      for (const key of model.changed) this.#changedIdx.set(key, index);
      if (textOf(result) === expected) return;
      throw new InvariantViolation(32, describe(`in entry ${index}`, unit, result, expected));
    });
    for (const [channel, message] of model.published) {
      this.#messages.push({ kind: 'message', index, channel, message });
    }
    this.#options.mark('Redis batch executed');
    if (results.length < batch.units.length) this.#options.mark('Redis batch answered in part');
  }

  #swapOut(keys: ModelKeys, types: string | undefined, index: number): void {
    for (const [key, { value }] of types === undefined ? [] : keys) {
      if (types === 'native' && value.type !== 'string') continue;
      keys.delete(key);
      this.#changedIdx.set(key, index);
    }
  }

  /** Runs the unit, unless it must or may have no effect. Returns the reply that it must have. */
  #expectedOf(model: RedisModel, unit: Unit, result: UnitResult): string {
    const { commands, watches } = unit;
    const { mark, hasMemoryLimit = false } = this.#options;
    const text = textOf(result);
    if (this.lacksMemory(result)) return text;
    if (isOfReplacement(unit)) {
      this.#replacement.onWrite(unit, text);
      return text;
    }
    // The model has only database 0.
    if (unit.db !== 0) return text;
    if (watches.some(({ key, sinceIdx }) => (this.#changedIdx.get(key) ?? -1) >= sinceIdx)) {
      mark('EXEC aborted by a watched key');
      return ABORTED;
    }
    // A history that is too short aborts an EXEC too (G15).
    if (watches.length > 0 && text === ABORTED) return ABORTED;
    const hasLimit = hasMemoryLimit || this.#machine.store.quotaBytes !== undefined;
    const isFull =
      text.startsWith('discarded: MISCONF') || (hasLimit && text.startsWith('discarded: OOM'));
    if (isFull && commands.some(([name]) => !NEVER_GROWING.has(name!))) {
      mark('Redis command rejected by a full store');
      return text;
    }
    if (watches.length > 0) mark('EXEC with watched keys committed');
    return runUnit(model, unit, result);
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
    if (isCollection(value)) return contentOfCollection(value);
    const found = store.get(key);
    return found && bytesOfValue(found.value);
  }
}

function runUnit(model: RedisModel, { commands, isRetry }: Unit, result: UnitResult): string {
  const actuals = result.kind === 'transaction' ? result.replies : [textOf(result)];
  return commands
    .map((args, at) => model.run(args, { actual: actuals[at] ?? '', isRetry }))
    .join('');
}

function contentOf(value: ModelValue | undefined): unknown {
  if (value === undefined || value.type === 'string') return value?.text;
  if (value.type === 'list') return value.items;
  if (value.type === 'hash')
    return Array.from(value.fields, ([field, { text, ttl }]) => [field, text, ttl !== undefined]);
  return value.type === 'stream' ? contentOfStream(value.stream) : value.members;
}

function contentOfStream({ entries, lastId, group }: ModelStream): unknown {
  return [entries, lastId, group?.lastId, group?.pending];
}

/** Returns the content of a real collection, in the form of `contentOf`. */
function contentOfCollection(value: Collection): unknown {
  switch (value.type) {
    case 'list':
      return [...value.range(0, value.size)];
    case 'hash':
      return Array.from(value.entries(), (pair) => [
        ...pair,
        lifetimeOfField(value, pair[0]).expiry !== NO_EXPIRY,
      ]);
    case 'set':
      return [...value.members()].sort();
    case 'zset':
      return Array.from(value.range(0, value.size), ({ member, score }) => [member, score]);
    case 'stream':
      return contentOfStream(modelOfStream(value));
  }
}

function modelOfStream(stream: Stream): ModelStream {
  const group = stream.groups.get(GROUP);
  return {
    entries: Array.from(stream.range(0, stream.size), (entry) => [
      formatId(idOfEntry(entry)),
      itemsOfEntry(entry)[1]!,
    ]),
    lastId: formatId(stream.lastId),
    group: group && {
      lastId: formatId(group.lastId),
      pending: Array.from(stream.groups.pending(GROUP).first(), (each) => [
        formatId(each.id),
        each.consumer,
        each.deliveryCount,
      ]),
    },
  };
}

/** Whether a read has failed because a full disk cannot remove a key or field that has a TTL (V21). */
function meetsExpiredKey({ commands }: Unit, result: UnitResult, keys: ModelKeys): boolean {
  if (result.kind !== 'discarded' || !/^MISCONF .*expired key/.test(result.error)) return false;
  return commands.flat().some((key) => {
    const { value, ttl } = keys.get(key) ?? {};
    const fields = value?.type === 'hash' ? [...value.fields.values()] : [];
    return ttl !== undefined || fields.some((field) => field.ttl !== undefined);
  });
}

function textOf(result: UnitResult): string {
  if (result.kind === 'discarded') return `discarded: ${result.error}`;
  if (result.kind === 'blocked') return blocked(result.wait.keys.join(), result.wait.retry?.at(-1));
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
