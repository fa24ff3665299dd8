/** Applies a `sizeLimitLog`, and sums up all that a client or another node could observe of the state. */

import { createHash } from 'node:crypto';

import type { KvStateMachine } from '../../../../../src/core/store/kv/kv-state-machine.ts';
import type { Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { isString } from '../../../../../src/core/store/kv/redis/model/values.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { chunksOf, encodeEffects, loadChunks, RedisState } from './redis-state.ts';
import { sizeLimitLog } from './size-limit-log.ts';

export type Node = 'undisturbed' | 'read often' | 'restarted often';

const ENTRY_COUNT = 400;
const ENTRIES_PER_CHECK = 20;
/** The level at which 0.10.0 wrote its logs. */
const LEVEL = 8;

export function fingerprintOf(seed: number, node: Node): string {
  const prng = new Prng(seed);
  const hash = createHash('sha256');
  const state = new RedisState();
  state.apply({ kind: 'level', level: LEVEL });
  let { machine } = state;
  let sequence = 0;
  for (const effects of sizeLimitLog(seed, ENTRY_COUNT)) {
    apply(machine, effects, ++sequence);
    if (node === 'read often' && prng.chance(0.3)) pagesOf(machine);
    if (node === 'restarted often' && prng.chance(0.1))
      machine = loadChunks(chunksOf(machine.freeze()));
    if (sequence % ENTRIES_PER_CHECK !== 0) continue;
    hash.update(JSON.stringify([pagesOf(machine), machine.digest()]));
    hash.update(JSON.stringify(machine.store.redis.database(0).usedBytes));
    for (const chunk of chunksOf(machine.freeze())) hash.update(chunk);
  }
  return hash.digest('hex').slice(0, 16);
}

function apply(machine: KvStateMachine, effects: readonly Effect[], sequence: number): void {
  const index = machine.appliedIdx;
  const [bytes, results] = [encodeEffects(effects), new Uint8Array(0)];
  machine.apply(index, { kind: 'effects', index, sessionId: 2, sequence, effects: bytes, results });
}

/** Scans each collection in steps, and then at once. */
function pagesOf({ store }: KvStateMachine): unknown[] {
  const database = store.redis.database(0);
  const pages: unknown[] = [];
  for (const key of database.page(0, 100).items) {
    const { value } = database.get(key)!;
    if (isString(value) || value.type === 'list') continue;
    if (value.type === 'stream') {
      pages.push([...value.groups.pending('g', { consumer: 'a' }).first()]);
      continue;
    }
    let cursor = 0;
    do {
      const page = value.page(cursor, 50);
      pages.push(page);
      ({ cursor } = page);
    } while (cursor !== 0);
    pages.push(value.page(0, value.size));
  }
  return pages;
}
