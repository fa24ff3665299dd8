/** Expiring fields together with net results, snapshots and sliced clock entries (G53, G59, V19). */

import { expect, test } from 'vitest';

import type { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  ownEffects,
  type SlicedCommand,
} from '../../../../src/core/store/kv/operations/command.ts';
import { piecesOf, redisParts } from '../../../../src/core/store/kv/redis/snapshot-parts.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { chunksOf, loadChunks, RedisState } from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 20 }) }, (_, at) => at + 1);
const ROUND_COUNT = sweep({ part: 12, whole: 40 });
/** K stands for a key, V for a field or a value, and T for a TTL. */
const COMMANDS = [
  ...Array<string>(4).fill('HSET K V V'),
  ...Array<string>(3).fill('HDEL K V'),
  'HINCRBY K V 1',
  'HSETEX K PX T FIELDS 2 V V V V',
  'HSETEX K KEEPTTL FIELDS 1 V V',
  'HPEXPIRE K T FIELDS 1 V',
  'HPERSIST K FIELDS 1 V',
  'HPTTL K FIELDS 1 V',
  'HLEN K',
];
const RARE = ['COPY K K REPLACE', 'RENAME K K', 'PEXPIRE K T', 'DEL K', 'MOVE K 1', 'SWAPDB 0 1'];

function randomCommand(prng: Prng): string[] {
  let line = prng.pick(prng.chance(0.9) ? COMMANDS : RARE);
  if (prng.chance(0.02)) {
    // These sizes reach the limits of the flat form, and of what a clock entry removes.
    const pairs = Array.from({ length: prng.pick([60, 127, 300, 600]) }, (_, at) => `${at + 3} v`);
    line = `HSETEX K PX T FIELDS ${pairs.length} ${pairs.join(' ')}`;
  }
  return line.split(' ').map((word) => {
    if (word === 'K') return prng.pick(['first-hash', 'second-hash']);
    if (word === 'T') return String(prng.int(1, 40));
    const length = prng.chance(0.97) ? 1 : prng.pick([0, 200, 3_000, 13_000]);
    return word === 'V' ? String(prng.int(1, 4)).repeat(length) : word;
  });
}

function contentOf({ store: { redis } }: Pick<KvStateMachine, 'store'>): string {
  const keys = [...redisParts(redis.storedKeys())].map((part) => [part.db, ...piecesOf(part)]);
  return JSON.stringify([keys, redis.usedBytes, redis.memoryBytes, redis.nextDeadlineMs]);
}

test.each(SEEDS)('all ways to reach a state with expiring fields agree: seed %i', (seed) => {
  const prng = new Prng(`expiring fields ${seed}`);
  const [net, single] = [new LocalRedis(), new LocalRedis()];
  const replayed = new RedisState().machine;
  let restored = new RedisState().machine;
  const apply = (command: SlicedCommand): void => {
    const index = replayed.appliedIdx;
    for (let isDone = false; !isDone;) isDone = restored.applyAhead(index, command, 7);
    for (const machine of [replayed, restored]) machine.apply(index, command);
    const chunks = chunksOf(restored.freeze());
    expect(Buffer.concat(chunks).equals(Buffer.concat(chunksOf(replayed.freeze())))).toBe(true);
    restored = loadChunks(chunks);
  };
  for (let round = 0; round < ROUND_COUNT; round++) {
    const units = Array.from({ length: prng.int(1, 12) }, () => unitOf([randomCommand(prng)]));
    single.logMs = net.logMs += prng.int(0, 10);
    const { index, logMs, wallMs } = net;
    const { results } = net.round(units)[0]!;
    const batches = units.slice(0, results.length).map((unit) => [unit]);
    expect(single.round(...batches).flatMap((batch) => batch.results)).toEqual(results);
    if (prng.chance(0.3)) for (const leader of [net, single]) leader.advance(0);
    apply(ownEffects(replayed.appliedIdx, net.entries[0]!));
    for (let at = index + 1; at < net.index; at++) apply({ kind: 'clock', logMs, wallMs });
    expect(new Set([net, single, replayed, restored].map(contentOf)).size).toBe(1);
  }
});
