/** Runs a skewed load against a replica's cache, beside a queue in another database. */

import { expect } from 'vitest';

import type { EvictionPolicy } from '../../../../src/core/store/kv/model/eviction.ts';
import { KEY_OVERHEAD_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import { hitRateOf, type SkewedLoad } from '../engine/skewed-load.ts';
import { CacheWorld, inDb, range } from './cache-world.ts';
import { repliesOf } from './redis-world.ts';

export const PAGE = 'x'.repeat(500);
const PAGE_BYTES = KEY_OVERHEAD_BYTES + 'page:0000000'.length + PAGE.length;
const QUEUE_DB = 2;
const QUEUE_LENGTH = 100;

export interface CacheShape {
  readonly policy: EvictionPolicy;
  readonly db: number;
  /** How many pages fit beside the queue. */
  readonly capacity: number;
}

/** Returns the hit rate. It fails unless the queue accepts every job and returns all in order. */
export async function replicaHitRate(shape: CacheShape, load: SkewedLoad): Promise<number> {
  const { policy, db, capacity } = shape;
  const world = new CacheWorld({}, 1);
  const jobOf = (number: number) => `job${String(number).padStart(7, '0')}`;
  world.run(QUEUE_DB, `RPUSH jobs ${range(QUEUE_LENGTH).map(jobOf).join(' ')}`);
  world.setPolicy(policy, db, world.usedBytes + capacity * PAGE_BYTES);
  let [fillCount, jobCount] = [0, 0];
  const read = (keys: readonly string[]) =>
    repliesOf(world.read(keys.map((key) => inDb(db, `GET ${key}`)))).map((each) => each !== '$-1');
  const fill = (keys: readonly string[]): undefined => {
    const replies = world.run(db, ...keys.map((key) => `SET ${key} ${PAGE}`));
    expect(replies.filter((reply) => reply !== '+OK')).toEqual([]);
    if (++fillCount % 10 !== 0) return;
    expect(
      world.run(QUEUE_DB, `RPUSH jobs ${jobOf(QUEUE_LENGTH + jobCount)}`, 'LPOP jobs'),
    ).toEqual([`:${QUEUE_LENGTH + 1}`, `$10\r\n${jobOf(jobCount++)}`]);
  };
  const hitRate = await hitRateOf({ read, fill }, load);
  expect(world.sizeOf(db)).toBeLessThanOrEqual(capacity);
  return hitRate;
}
