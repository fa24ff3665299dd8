/** Flushes and exchanges of the whole native table (O16, W10). The bug bank uses these too. */

import assert from 'node:assert/strict';

import type { KvStateMachine } from '../../../../../src/core/store/kv/kv-state-machine.ts';
import { decodeChanges } from '../../../../../src/core/store/kv/model/change.ts';
import { REPLACEMENT_DATABASE } from '../../../../../src/core/store/kv/model/format-constants.ts';
import { valueOfStored } from '../../../../../src/core/store/kv/model/paged-string.ts';
import {
  ownEffects,
  type SlicedCommand,
} from '../../../../../src/core/store/kv/operations/command.ts';
import type { Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { bytesOfValue } from '../../../../../src/core/store/kv/redis/native-keys.ts';
import { stagingOf } from '../../../../../src/core/store/kv/redis/replacement.ts';
import { NO_OBSERVER } from '../../../../../src/core/store/kv/state-observer.ts';
import { NativePolls } from '../../../../../src/core/node/replica/watch/native-polls.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import {
  add,
  chunksOf,
  encodeEffects,
  expire,
  loadChunks,
  RedisState,
  set,
} from './redis-state.ts';

export const STAGING = stagingOf(0);
export const FLUSH: Effect = { kind: 'clear', db: 0, hasNative: true };
export const EXCHANGE = { kind: 'exchange', db: 0, prefix: '', isNativeOnly: false } as const;
const KEYS = Array.from(
  { length: 40 },
  (_, at) => `${['a', 'a', 'session:0123456789:', '\xff'][at % 4]}${at}`,
);

export function stateAt(level: number): RedisState {
  const state = new RedisState();
  state.apply({ kind: 'level', level });
  return state;
}

export function sessions(count: number, db = 0): Effect[] {
  const keys = Array.from({ length: count }, (_, at) => `session:${at}`);
  return keys.flatMap((key) => [set(key, `in ${db}`, db), expire(key, 60_000, db)]);
}

function randomWrites(prng: Prng, db: number, maxCount: number): Effect[] {
  return Array.from({ length: prng.int(0, maxCount) }, () => {
    const [key, value] = [prng.pick(KEYS), prng.pick(['5', '\xfe', `v${prng.int(0, 999)}`])];
    return prng.pick<Effect[]>([
      [set(key, value, db)],
      [set(key, value, db), expire(key, prng.int(1, 90), db)],
      [set(key, value, db), { kind: 'expire', db, key, ttlMs: 500, unixMs: 1e12 }],
      [{ kind: 'set', db, key, value, keepsTtl: true }],
      [{ kind: 'patch', db, key, offset: 1, bytes: value }],
      [{ kind: 'copy', db, key, fromDb: prng.pick([0, STAGING]), fromKey: prng.pick(KEYS) }],
      [{ kind: 'drop', db, key, isExpired: false }],
      [add(key, value, db)],
    ]);
  }).flat();
}

/** The entries follow those of `stateAt`. */
export function randomLog(seed: number, roundCount = 10): SlicedCommand[] {
  const prng = new Prng(`swaps ${seed}`);
  const firstIdx = stateAt(7).machine.appliedIdx;
  const log: SlicedCommand[] = [];
  const run = (...effects: Effect[]): void => {
    log.push(ownEffects(firstIdx + log.length, encodeEffects(effects)));
    if (prng.chance(0.5)) log.push({ kind: 'clock', logMs: 5 * log.length, wallMs: log.length });
  };
  for (let round = 0; round < roundCount; round++) {
    const db = REPLACEMENT_DATABASE;
    if (prng.chance(0.4)) run(...randomWrites(prng, 0, 5), FLUSH, ...randomWrites(prng, 0, 15));
    run(...randomWrites(prng, 0, 40));
    run({ kind: 'clear', db }, { kind: 'clear', db: STAGING }, ...randomWrites(prng, STAGING, 30));
    const edit = { kind: 'hashPut', field: prng.pick(KEYS), value: 'bytes' } as const;
    run(...randomWrites(prng, STAGING, 30), { kind: 'edit', db, key: 'kinds', edit });
    if (prng.chance(0.3)) run(add('kept:0', prng.pick(KEYS), db));
    run({ ...EXCHANGE, prefix: prng.pick(['', '', 'a']), isNativeOnly: prng.chance(0.3) });
    run(...randomWrites(prng, 0, 20));
  }
  return log;
}

function visibleState({ store }: KvStateMachine): unknown {
  const keys = KEYS.map((key) => {
    const others = [0, STAGING].map((db) => {
      const { value, expiry, unixMs } = store.redis.database(db).get(key) ?? {};
      return [typeof value === 'object' ? value.type : value, expiry, unixMs];
    });
    return [key, store.get(key), store.expiryOf(key), store.unixTimeOf(key), others];
  });
  return [keys, store.usedBytes, store.redis.database(STAGING).size];
}

/** Collects each change while its entry is applied. */
function changesOf({ store }: RedisState): string[] {
  const changes: string[] = [];
  store.observe({
    ...NO_OBSERVER,
    onPut: (index, key, value) =>
      changes.push(`${index} ${key}=${bytesOfValue(valueOfStored(value))}`),
    onDelete: (index, key) => changes.push(`${index} ${key}`),
  });
  return changes;
}

export function showsWhatLevel7Shows(seed: number): void {
  const [old, current] = [stateAt(7), stateAt(8)];
  const [expected, found] = [changesOf(old), changesOf(current)];
  for (const command of randomLog(seed)) {
    for (const state of [old, current]) state.apply(command);
    assert.deepEqual(visibleState(current.machine), visibleState(old.machine));
  }
  assert.deepEqual(found.sort(), expected.sort());
}

/** One node reads each snapshot an entry late. The other reloads its state, and applies in slices. */
export function writesEqualSnapshots(seed: number): void {
  const state = stateAt(8);
  let chunks = chunksOf(state.machine.freeze());
  for (const command of randomLog(seed)) {
    const [frozen, other] = [state.machine.freeze(), loadChunks(chunks)];
    state.apply(command);
    assert.deepEqual(chunksOf(frozen), chunks);
    while (!other.applyAhead(other.appliedIdx, command, 2));
    other.apply(other.appliedIdx, command);
    assert.equal(other.digest(), state.machine.digest());
    chunks = chunksOf(other.freeze());
  }
}

/** A node whose watches poll again after each response, and which records one change in a turn. */
export function watched(state: RedisState, changeBytes = 2 ** 20) {
  const historySizes = { changeBytes, valueBytes: 2 ** 20, responseBytes: 16 };
  const polls = new NativePolls({ stateMachine: state.machine, historySizes });
  state.store.observe(polls);
  const repeats: (() => void)[] = [];
  const displaced: string[] = [];
  let nowMs = 0;
  const watch = (key: string, first = state.machine.appliedIdx): string[] => {
    const seen: string[] = [];
    const poll = (since: number): void => {
      const reply: Parameters<NativePolls['submit']>[0]['sink']['reply'] = (_id, body) => {
        if (body.kind === 'refused') seen.push(body.code);
        if (body.kind !== 'changes') return;
        const changes = decodeChanges(body.changes);
        assert.ok(changes.ok);
        for (const each of changes.value)
          seen.push(
            `${each.index} ${each.key}${each.kind === 'put' ? `=${bytesOfValue(each.value)}` : ''}`,
          );
        for (const each of changes.value)
          if (each.kind === 'delete' && each.isDisplaced) displaced.push(each.key);
        repeats.push(() => poll(body.next));
      };
      const sink = { reply };
      const waiter = { requestId: 1, arrivedAtMs: nowMs, deadlineAtMs: Infinity, sink };
      polls.submit(waiter, {
        kind: 'watch',
        selector: { key, isPrefix: true },
        since,
        waitMs: 5_000,
      });
    };
    poll(first);
    return seen;
  };
  const turn = (): void => {
    for (const repeat of repeats.splice(0)) repeat();
    polls.answer(nowMs);
  };
  const settle = (): void => {
    while (polls.hasDue || repeats.length > 0) turn();
  };
  return { polls, displaced, watch, turn, settle, endWaits: () => polls.onTick((nowMs += 5_000)) };
}

export function watchesMissNothing(seed: number, level = 8): void {
  const prng = new Prng(`turns ${seed}`);
  const [reference, state] = [stateAt(level), stateAt(level)];
  const [expected, node] = [changesOf(reference), watched(state)];
  const [all, some] = [node.watch(''), node.watch('a3')];
  for (const command of randomLog(seed)) {
    for (const each of [reference, state]) each.apply(command);
    prng.pick([node.turn, node.settle, node.endWaits])();
  }
  node.settle();
  assert.deepEqual(all, expected);
  assert.deepEqual(
    some,
    expected.filter((change) => change.includes(' a3')),
  );
}
