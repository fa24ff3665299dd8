/** A state machine at feature level 4, to which a test applies effects. */

import { ByteWriter } from '../../../../../src/core/base/codec/byte-writer.ts';
import { splitPart, type FrozenState } from '../../../../../src/core/store/kv/frozen-state.ts';
import { KvStateMachine } from '../../../../../src/core/store/kv/kv-state-machine.ts';
import { REDIS_LEVEL } from '../../../../../src/core/store/kv/model/format-constants.ts';
import type { Command, CommandReply } from '../../../../../src/core/store/kv/operations/command.ts';
import { writeEffect } from '../../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Edit, Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { packEntry } from '../../../../../src/core/store/kv/redis/stream/entry.ts';
import { idOf } from '../../../../../src/core/store/kv/redis/stream/id.ts';
import type { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import {
  SnapshotDecoder,
  SnapshotEncoder,
} from '../../../../../src/core/store/wire/snapshot-codec.ts';
import { isCollection } from '../../../../../src/core/store/kv/redis/model/values.ts';

const SESSION_ID = 2;

export class RedisState {
  readonly machine = new KvStateMachine();
  readonly store = this.machine.store;
  #sequence = 0;

  constructor() {
    this.apply({ kind: 'configure', sessionLimit: 16, oneShotLimit: 16 });
    this.apply({ kind: 'level', level: REDIS_LEVEL });
    this.apply({ kind: 'register', nonce: new Uint8Array(16) });
  }

  apply(command: Command): CommandReply {
    return this.machine.apply(this.machine.appliedIdx, command);
  }

  /** Applies one entry with these effects. */
  run(effects: readonly Effect[], results = new Uint8Array(0)): void {
    this.apply({
      kind: 'effects',
      index: this.machine.appliedIdx,
      sessionId: SESSION_ID,
      sequence: ++this.#sequence,
      effects: encodeEffects(effects),
      results,
    });
  }

  /** Passes the changed keys to their directories, which a few changes alone would not do. */
  writeRecords(): void {
    this.store.redis.storedKeys();
  }

  advance(logMs: number): void {
    this.apply({ kind: 'clock', logMs, wallMs: 1_000_000 + logMs });
  }

  /** The string at a key outside the native table, or the edits that rebuild its collection. */
  contentOf(key: string, db = 0): string | readonly Edit[] | undefined {
    const value = this.store.redis.database(db).get(key)?.value;
    return isCollection(value) ? [...value.rebuild()] : value?.slice();
  }
}

export function encodeEffects(effects: readonly Effect[]): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(64));
  for (const effect of effects) writeEffect(writer, effect);
  return writer.finish();
}

export function set(key: string, value: string, db = 0): Effect {
  return { kind: 'set', db, key, value, keepsTtl: false };
}

export function add(key: string, member: string, db = 0): Effect {
  return { kind: 'edit', db, key, edit: { kind: 'setAdd', member } };
}

export function expire(key: string, ttlMs: number | undefined, db = 0): Effect {
  return { kind: 'expire', db, key, ttlMs };
}

/** Any well-formed effect on a few keys, whether or not a leader would create it. */
export function randomEffect(prng: Prng): Effect {
  const pick = <T>(items: readonly T[]): T => items[prng.int(0, items.length - 1)]!;
  const anyDb = (): number => pick([0, 0, 1, 16]);
  const anyKey = (): string => pick(['', '\xff', `k${prng.int(0, 9)}`, `k${prng.int(0, 9)}`]);
  const [db, key, value] = [anyDb(), anyKey(), pick(['\x80\0', `${prng.int(0, 300)}`])];
  const [at, count] = [prng.int(0, 2), prng.int(0, 2)];
  if (prng.chance(0.01)) {
    return pick<Effect>([
      { kind: 'clear', db },
      { kind: 'swap', db: 1, otherDb: 2 },
      { kind: 'publish', channel: key, message: value },
    ]);
  }
  if (prng.chance(0.15)) {
    return pick<Effect>([
      { kind: 'set', db, key, value, keepsTtl: prng.chance(0.5) },
      { kind: 'patch', db, key, offset: at, bytes: value },
      { kind: 'drop', db, key, isExpired: prng.chance(0.5) },
      { kind: 'copy', db, key, fromDb: anyDb(), fromKey: anyKey() },
      { kind: 'expire', db, key, ttlMs: prng.int(0, 50) || undefined },
    ]);
  }
  const id = idOf(prng.int(0, 400), 0);
  const [group, consumer] = [`group ${at}`, `consumer ${count}`];
  const editsOfTypes: readonly (readonly Edit[])[] = [
    [
      { kind: 'hashPut', field: value, value: key },
      { kind: 'hashRemove', field: value },
      {
        kind: 'hashPutExpiring',
        field: value,
        value: key,
        expiry: 40 * at - 20 * count,
        unixMs: at || undefined,
      },
      { kind: 'hashExpire', field: value, expiry: 20 * count - 20, unixMs: undefined },
      { kind: 'hashEnd', beforeMs: 30 * at },
    ],
    [
      { kind: 'listInsert', at, value },
      { kind: 'listReplace', at, value },
      { kind: 'listRemove', at, count },
    ],
    [
      { kind: 'setAdd', member: value },
      { kind: 'setRemove', member: value },
    ],
    [
      { kind: 'zsetPut', member: value, score: pick([-0, 0.1, 1, -Infinity]) },
      { kind: 'zsetRemove', member: value },
      { kind: 'zsetRemoveRange', rank: at, count },
    ],
    [
      { kind: 'streamAdd', entry: packEntry(id, [key, value]) },
      { kind: 'streamRemove', id },
      { kind: 'streamTrim', count },
      { kind: 'streamCounters', lastId: id, addedCount: at, maxDeletedId: id },
      { kind: 'groupPut', group, lastId: id, readCount: at || undefined },
      { kind: 'groupAdvance', group, lastId: id, readCount: count },
      { kind: 'groupRemove', group },
      { kind: 'consumerPut', group, consumer, seenMs: at },
      { kind: 'consumerRemove', group, consumer },
      { kind: 'pendingPut', group, consumer, id, deliveredMs: at, deliveryCount: count },
      { kind: 'pendingRemove', group, id },
    ],
  ];
  const edits = editsOfTypes[(key.charCodeAt(1) || 0) % editsOfTypes.length]!;
  return { kind: 'edit', db, key, edit: prng.chance(0.6) ? edits[0]! : pick(edits) };
}

/** Encodes a snapshot, and calls `between` after each chunk. */
export function chunksOf(frozen: FrozenState, between?: () => void): Uint8Array[] {
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  const chunks: Uint8Array[] = [];
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    const own =
      part.kind === 'head' ? { ...part, clusterId: 'ab'.repeat(16), loggedBytes: 0 } : part;
    chunks.push(encoder.encode(own).slice());
    between?.();
  }
  frozen.thaw();
  return [...chunks, encoder.end()];
}

/** Loads a snapshot in small steps, as a node does. */
export function loadChunks(chunks: readonly Uint8Array[]): KvStateMachine {
  const machine = new KvStateMachine();
  const decoder = new SnapshotDecoder();
  for (const chunk of chunks) {
    const decoded = decoder.decode(chunk);
    if (!decoded.ok) throw new Error(decoded.error.reason);
    if (decoded.value.kind === 'end') machine.endLoading(decoder.snapshotIdx);
    else for (const part of splitPart(decoded.value, 128)) machine.load(part);
  }
  return machine;
}
