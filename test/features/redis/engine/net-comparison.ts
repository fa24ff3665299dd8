/** Runs the same random batches with net results, and with single edits. */

import assert from 'node:assert/strict';

import {
  HIGHEST_LEVEL,
  SETTINGS_DATABASE,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import { readEffects } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import { NO_OBSERVER } from '../../../../src/core/store/kv/state-observer.ts';
import type { Unit } from '../../../../src/features/redis/engine/batch/batch.ts';
import { STORED_SETTINGS } from '../../../../src/features/redis/engine/model/stored-settings.ts';
import { takenCountOf } from '../../../../src/features/redis/engine/space/footprint.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import {
  chunksOf,
  encodeEffects,
  RedisState,
  set,
} from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const ROUND_COUNT = 60;
/** The commands by their usual key. K stands for that key, O for any, V for a value and N for a digit. */
const COMMANDS: Record<string, string> = {
  string: 'INCR K,INCR K,SET K N,SET K V KEEPTTL,SET K N PX N0,APPEND K N',
  hash: 'HSET K V V,HSET K V V V V V V,HINCRBY K N 1,HDEL K N N N N',
  list: 'RPUSH K V V,LPUSH K V,LPOP K,RPOP K,RPOP K N,LSET K 0 V,LREM K 0 N,RPOPLPUSH K O',
  set: 'SADD K V -N,SREM K V,SPOP K N',
  zset: 'ZADD K N V N V,ZINCRBY K N N,ZREM K V,ZPOPMIN K N,ZREMRANGEBYSCORE K N N',
  stream: `${'XADD K * V V,'.repeat(20)}XADD K MAXLEN N0 * V V,XGROUP CREATE K g 0,XREADGROUP GROUP g c COUNT 2 STREAMS K >`,
};
const KEYS = Object.keys(COMMANDS);
const GENERIC = 'PEXPIRE K N0,PEXPIRE K N00,PEXPIRE K N00,PERSIST K,DEL K,PUBLISH c V';
const RARE = 'RENAME K O,COPY K O REPLACE,COPY K K DB 1 REPLACE,MOVE K 1,SWAPDB 0 1,FLUSHDB';
const GROWING = ['HSET hash', 'RPUSH list', 'SADD set', 'ZADD zset'];

function randomBatch(prng: Prng): Unit[] {
  const favourite = prng.pick(KEYS);
  const digit = (): string => String(prng.int(1, 9));
  const wordOf = (word: string, key: string): string => {
    if (word === 'K' || word === 'O') return word === 'K' ? key : prng.pick(KEYS);
    if (word === 'V')
      return digit().repeat(prng.chance(0.95) ? 1 : prng.pick([0, 200, 3_000, 13_000]));
    return /^-?N0*$/.test(word) ? word.replace('N', digit) : word;
  };
  return Array.from({ length: prng.int(1, 30) }, () => {
    if (prng.chance(0.01)) {
      const numbers = Array.from({ length: 2 * prng.pick([64, 128]) }, (_, at) => String(at));
      return unitOf([[...prng.pick(GROWING).split(' '), ...numbers]]);
    }
    const type = prng.chance(0.7) ? favourite : prng.pick(KEYS);
    const lines = prng.chance(0.85) ? COMMANDS[type]! : prng.chance(0.85) ? GENERIC : RARE;
    const key = prng.chance(0.97) ? type : prng.pick(KEYS);
    const words = prng.pick(lines.split(',')).split(' ');
    return unitOf([words.map((word) => wordOf(word, key))], { db: Number(prng.chance(0.1)) });
  });
}

/** A leader, and a follower whose snapshots and native changes are recorded. */
class Side {
  readonly leader = new LocalRedis();
  readonly #follower = new RedisState();
  readonly #nativeChanges: unknown[] = [];

  constructor(logsSingleEdits: boolean, eventFlags: string) {
    const setting = [set(STORED_SETTINGS.eventFlags.key, eventFlags, SETTINGS_DATABASE)];
    this.leader.logsSingleEdits = logsSingleEdits;
    this.leader.store.beginEffects(encodeEffects(setting), 0, HIGHEST_LEVEL).run(Infinity);
    const note = (...change: unknown[]) => this.#nativeChanges.push(change);
    this.#follower.store.observe({ ...NO_OBSERVER, onPut: note, onDelete: note, onTouch: note });
  }

  /** Returns all that clients, watches, the reserve and snapshots can see of a round. */
  run(batches: Unit[][]): unknown {
    const [leader, follower] = [this.leader, this.#follower];
    // Keys become overdue, so that rounds delete some of them.
    leader.logMs += 10;
    const replies = leader.round(...batches);
    const entries = leader.entries.map((bytes) => this.#apply(bytes));
    leader.advance(0);
    follower.advance(leader.logMs);
    const snapshot = Buffer.concat(chunksOf(follower.machine.freeze())).toString('latin1');
    const { usedBytes } = follower.store;
    return { replies, entries, nativeChanges: this.#nativeChanges.splice(0), usedBytes, snapshot };
  }

  #apply(bytes: Uint8Array): unknown {
    const effects = [...readEffects(bytes)];
    this.#follower.run(effects);
    const seen = { events: [] as unknown[], changedKeys: new Set<string>(), takenCount: 0 };
    for (const effect of effects) {
      if (effect.kind === 'edit') seen.takenCount += takenCountOf(effect.edit);
      else if (effect.kind === 'content') seen.takenCount += effect.takenCount;
      else if (effect.kind !== 'set' && effect.kind !== 'expire') seen.events.push(effect);
      if ('key' in effect && effect.kind !== 'notify')
        seen.changedKeys.add(`${effect.db} ${effect.key}`);
    }
    return seen;
  }
}

export function compareWithSingleEdits(seed: number): void {
  const prng = new Prng(`net results ${seed}`);
  const eventFlags = seed % 2 === 1 ? 'KEAn' : '';
  const [net, single] = [new Side(false, eventFlags), new Side(true, eventFlags)];
  let savedBytes = 0;
  for (let round = 0; round < ROUND_COUNT; round++) {
    const batches = [randomBatch(prng), randomBatch(prng)];
    assert.deepEqual(net.run(batches), single.run(batches));
    assert.ok(net.leader.effectBytes <= single.leader.effectBytes);
    savedBytes += single.leader.effectBytes - net.leader.effectBytes;
  }
  assert.ok(savedBytes > 0);
}
