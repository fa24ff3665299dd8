/** Malformed effects, and malformed Redis keys of a snapshot (N10). */

import { expect, it } from 'vitest';

import { ByteWriter } from '../../src/core/base/codec/byte-writer.ts';
import { decodeAll } from '../../src/core/base/codec/decoded.ts';
import { readEffects } from '../../src/core/store/kv/redis/effect-codec.ts';
import {
  loadRedisPart,
  readRedisPart,
  redisParts,
  writeRedisPart,
} from '../../src/core/store/kv/redis/snapshot-parts.ts';
import { Prng } from '../../src/lab/simulator/base/prng.ts';
import {
  chunksOf,
  encodeEffects,
  loadChunks,
  randomEffect,
  RedisState,
} from '../core/store/kv/redis/redis-state.ts';
import { sweep } from '../support/sweep.ts';
import { mutate } from '../core/store/wire/mutation.ts';

const MUTANTS = sweep({ part: 4_000, whole: 200_000 });
const prng = new Prng(process.env.OMNIKV_FUZZ_SEED ?? '1');
const someEffects = (count: number) => Array.from({ length: count }, () => randomEffect(prng));

/** `use` returns false for bytes that it rejects. */
function fuzz(samples: readonly Uint8Array[], use: (bytes: Uint8Array) => boolean): void {
  let acceptedCount = 0;
  for (let count = 0; count < MUTANTS; count++) {
    if (use(mutate(samples, () => prng.fraction()))) acceptedCount += 1;
  }
  expect(acceptedCount / MUTANTS).toBeGreaterThan(0.02);
  expect(acceptedCount / MUTANTS).toBeLessThan(0.6);
}

it('N10: mutated effects are rejected, or have one encoding and can be applied', () => {
  const state = new RedisState();
  const samples = Array.from({ length: 200 }, () => encodeEffects(someEffects(3)));
  fuzz(samples, (bytes) => {
    const decoded = decodeAll(bytes, (reader) => {
      reader.skip(bytes.length);
      return [...readEffects(bytes)];
    });
    if (!decoded.ok) return false;
    expect(Buffer.compare(encodeEffects(decoded.value), bytes)).toBe(0);
    state.run(decoded.value);
    return true;
  });
  expect(loadChunks(chunksOf(state.machine.freeze())).digest()).toBe(state.machine.digest());
});

it('N10: mutated keys of a snapshot are rejected, or can be loaded', () => {
  const state = new RedisState();
  state.run(someEffects(200));
  const { redis } = state.store;
  const samples = Array.from(redisParts(redis.storedKeys()), (part) => {
    const writer = new ByteWriter(new Uint8Array(0));
    writeRedisPart(writer, part);
    return writer.finish();
  });
  fuzz(samples, (bytes) => {
    const decoded = decodeAll(bytes, readRedisPart);
    if (decoded.ok) loadRedisPart(redis, decoded.value);
    return decoded.ok;
  });
});
