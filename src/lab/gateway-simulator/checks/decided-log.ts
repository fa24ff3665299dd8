/** Replays the decided log, which tells the checks what really happened and in which order. */

import { arrayOfBytes } from '../../../core/base/codec/byte-string.ts';
import {
  REPLIES_DATABASE,
  SUBSCRIPTIONS_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { isCollection } from '../../../core/store/kv/redis/model/values.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import {
  decodeResults,
  nextStepOf,
  resultsAt,
} from '../../../features/redis/engine/batch/results.ts';
import { requestIdOf } from '../process/observed-gateway.ts';

/** The size of the state under each kind of limit. */
type Use = Readonly<Record<'quota' | 'memory', number>>;

/** An entry that has executed a batch of Redis commands. */
export interface ExecutedEntry {
  readonly index: number;
  readonly requestId: string;
  /** The replies in RESP, whether or not a client got them. */
  readonly replies: readonly string[];
  readonly published: readonly { readonly channel: string; readonly message: string }[];
  /** The values of the observed counters after the entry. */
  readonly counters: ReadonlyMap<string, number>;
  readonly useBefore: Use;
  readonly useAfter: Use;
  readonly quotaBytes: number;
  /** The elements that the batch has taken from keys of which the entry holds only the net result. */
  readonly takenCount: number;
  /** What the entry adds to the gateways' records, such as their subscriptions. */
  readonly recordBytes: number;
  /** The size of the state after each effect. */
  readonly steps: readonly { readonly evictedKey: string | undefined; readonly use: Use }[];
}

export interface DecidedLog {
  readonly entries: readonly ExecutedEntry[];
  /** The elements of a list or sorted set at the end of the log. */
  elementsOf(key: string): readonly string[];
}

export function replayLog(
  decided: readonly Uint8Array[],
  db: number,
  counters: readonly string[],
): DecidedLog {
  const machine = new KvStateMachine();
  const { store } = machine;
  let published: ExecutedEntry['published'][number][] = [];
  let steps: ExecutedEntry['steps'][number][] = [];
  let takenCount = 0;
  const measure = (): Use => ({ quota: store.usedBytes, memory: machine.memoryUse.totalBytes });
  const measureRecords = (): number => store.redis.database(SUBSCRIPTIONS_DATABASE).usedBytes;
  const ignore = (): void => undefined;
  store.observe({
    onPut: ignore,
    onDelete: ignore,
    onTouch: ignore,
    onTicket: ignore,
    onLoaded: ignore,
    onEffect: (_index, effect) => {
      if (effect.kind === 'publish') published.push(effect);
      if (effect.kind === 'content') takenCount += effect.takenCount;
      const isEviction = effect.kind === 'drop' && effect.isEvicted === true;
      steps.push({ evictedKey: isEviction ? effect.key : undefined, use: measure() });
    },
  });
  const entries = new Map<string, ExecutedEntry>();
  decided.forEach((bytes, index) => {
    const decoded = decodeCommand(bytes);
    if (!decoded.ok) throw new Error(`cannot decode decided entry ${index}`);
    const command = decoded.value;
    const [useBefore, recordsBefore] = [measure(), measureRecords()];
    [published, steps, takenCount] = [[], [], 0];
    const { kind } = machine.apply(index, command);
    if (command.kind !== 'effects' || kind !== 'executed' || command.results.length === 0) return;
    const requestId = requestIdOf(command);
    // A repeated request gets its stored reply, and changes nothing.
    if (entries.has(requestId)) return;
    const replies = repliesOf(command.results, machine);
    const values = counters.map((key) => {
      const found = db === 0 ? store.get(key) : undefined;
      const text = found ? bytesOfValue(found.value) : store.redis.database(db).get(key)?.value;
      return [key, Number(text ?? 0)] as const;
    });
    const recordBytes = Math.max(0, measureRecords() - recordsBefore);
    const changes = { published, counters: new Map(values), steps, takenCount, recordBytes };
    const useAfter = measure();
    const { quotaBytes = Infinity } = store;
    entries.set(requestId, {
      index,
      requestId,
      replies,
      quotaBytes,
      useBefore,
      useAfter,
      ...changes,
    });
  });
  return { entries: [...entries.values()], elementsOf: (key) => elementsOf(machine, db, key) };
}

function repliesOf(encoded: Uint8Array, machine: KvStateMachine): string[] {
  // The entry has stored large results in a list (G23).
  const held = nextStepOf(encoded);
  if (held === 'upload') return [];
  const pieces = held && elementsOf(machine, REPLIES_DATABASE, held.name).map(arrayOfBytes);
  const { results } = decodeResults(pieces === undefined ? encoded : resultsAt(0, pieces));
  return results.flatMap((result) => {
    if (result.kind === 'transaction') return result.replies;
    return result.kind === 'reply' ? [result.reply] : [];
  });
}

function elementsOf({ store }: KvStateMachine, db: number, key: string): string[] {
  const value = store.redis.database(db).get(key)?.value;
  if (!isCollection(value)) return [];
  if (value.type === 'list') return [...value.range(0, value.size)];
  return value.type === 'zset' ? Array.from(value.range(0, value.size), (each) => each.member) : [];
}
