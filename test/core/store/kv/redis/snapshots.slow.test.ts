import { expect, it } from 'vitest';

import { RestoredState } from '../../../../../src/features/backup/snapshots/restored-state.ts';
import {
  MAX_REDIS_ENTRY_BYTES,
  REPLIES_DATABASE,
  SETTINGS_DATABASE,
} from '../../../../../src/core/store/kv/model/format-constants.ts';
import type { Edit, Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { POLICIES_SETTING, policiesOf } from '../../../../../src/core/store/kv/redis/eviction.ts';
import { storedSetting } from '../../../../../src/core/store/kv/redis/settings.ts';
import { MAX_VALUE_BYTES, SNAPSHOT_CHUNK_BYTES } from '../../../../../src/core/base/limits.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import {
  encodeRelay,
  decodeRelay,
  isRelayFrameKind,
} from '../../../../../src/core/store/wire/index.ts';
import { FrameReader } from '../../../../../src/core/log/wire/frame-reader.ts';
import { decodeChunk } from '../../../../../src/core/store/wire/snapshot-codec.ts';
import { sweep } from '../../../../support/sweep.ts';
import { add, chunksOf, expire, loadChunks, randomEffect, RedisState, set } from './redis-state.ts';

const SEEDS = Array.from({ length: sweep({ part: 2, whole: 50 }) }, (_, seed) => seed);

const members = (key: string, count: number, db = 0): Effect[] =>
  Array.from({ length: count }, (_, at) => add(key, `member ${at}`, db));

it.each(SEEDS)('a snapshot holds the state at its index while effects go on (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const state = new RedisState();
  const change = (): void => {
    state.run(Array.from({ length: 300 }, () => randomEffect(prng)));
    state.run([add('large', `${prng.next()}`, 3), set(`${prng.next()}`, 'v', 3)]);
    if (prng.chance(0.5)) state.advance(state.machine.nowMs + 10);
    if (prng.chance(0.5)) state.writeRecords();
  };
  state.run([...members('large', 9_000, 3), expire('large', 1_000_000, 3)]);
  for (let round = 0; round < 3; round++) {
    change();
    const { machine, store } = state;
    const expected = [
      machine.digest(),
      store.usedBytes,
      machine.contentBytes,
      machine.nextDeadlineMs,
    ];
    const chunks = chunksOf(machine.freeze(), change);
    const loaded = loadChunks(chunks);
    expect([
      loaded.digest(),
      loaded.store.usedBytes,
      loaded.contentBytes,
      loaded.nextDeadlineMs,
    ]).toEqual(expected);
    expect(Buffer.concat(chunksOf(loaded.freeze())).equals(Buffer.concat(chunks))).toBe(true);
  }
});

it('a node that has loaded a snapshot continues like one that applied the log', () => {
  const prng = new Prng('continue');
  const state = new RedisState();
  const someEffects = (): Effect[] => Array.from({ length: 2_000 }, () => randomEffect(prng));
  state.run(someEffects());
  const loaded = loadChunks(chunksOf(state.machine.freeze()));
  const apply = state.apply.bind(state);
  state.apply = (command) => {
    loaded.apply(loaded.appliedIdx, command);
    return apply(command);
  };
  for (let logMs = 0; logMs < 100; logMs += 20) {
    state.advance(logMs);
    state.run(someEffects());
    expect(loaded.digest()).toBe(state.machine.digest());
  }
});

it.each(SEEDS)('D38: the bytes of a snapshot do not depend on restarts (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const state = new RedisState();
  /** Collections keep crossing the sizes at which their form changes, and chunks end in them. */
  const effectOf = (isAdding: boolean): Effect => {
    const number = prng.int(0, 59);
    const name = `${prng.int(0, [5, 140, 600][number % 3]!)}`;
    const value = 'v'.repeat(prng.chance(0.002) ? 7_000 : prng.int(0, 130));
    const pairs: readonly (readonly [Edit, Edit])[] = [
      [
        { kind: 'hashPut', field: name, value },
        { kind: 'hashRemove', field: name },
      ],
      [
        { kind: 'setAdd', member: name },
        { kind: 'setRemove', member: name },
      ],
      [
        { kind: 'zsetPut', member: name, score: prng.int(0, 9) },
        { kind: 'zsetRemove', member: name },
      ],
      [
        { kind: 'listInsert', at: 0, value },
        { kind: 'listRemove', at: prng.int(0, 9), count: 2 },
      ],
    ];
    if (prng.chance(0.01)) return expire(`k${number}`, 1_000_000);
    return { kind: 'edit', db: 0, key: `k${number}`, edit: pairs[number % 4]![isAdding ? 0 : 1] };
  };
  let restarted = loadChunks(chunksOf(state.machine.freeze()));
  const apply = state.apply.bind(state);
  state.apply = (command) => {
    restarted.apply(restarted.appliedIdx, command);
    return apply(command);
  };
  state.run(Array.from({ length: 5_000 }, (_, at) => add('large', `${at}`)));
  for (const addChance of [1, 1, 0.9, 0.2]) {
    state.run(Array.from({ length: 10_000 }, () => effectOf(prng.chance(addChance))));
    const chunks = chunksOf(restarted.freeze());
    const replayed = Buffer.concat(chunksOf(state.machine.freeze()));
    expect(Buffer.concat(chunks).equals(replayed)).toBe(true);
    restarted = loadChunks(chunks);
    expect(restarted.memoryUse).toEqual(state.machine.memoryUse);
  }
});

it('the digest tells apart states that differ in a member, a key, a database or a TTL', () => {
  const digests = [
    [],
    [add('k', 'a')],
    [add('k', 'b')],
    [add('l', 'a')],
    [add('k', 'a', 1)],
    [add('k', 'a'), expire('k', 1)],
  ].map((effects) => {
    const state = new RedisState();
    state.run(effects);
    return state.machine.digest();
  });
  expect(new Set(digests).size).toBe(digests.length);
});

it('a chunk exceeds the target size only for a single large item', () => {
  const state = new RedisState();
  const large = 'x'.repeat(MAX_VALUE_BYTES);
  const edit = { kind: 'hashPut', field: large, value: large } as const;
  state.run([
    ...members('k'.repeat(60_000), 60),
    ...members('s', 20_000),
    { kind: 'edit', db: 0, key: 'h', edit },
    set('v', large, 1),
  ]);
  const chunks = chunksOf(state.machine.freeze());
  const sizes = chunks
    .map(({ length }) => length)
    .filter((size) => size > SNAPSHOT_CHUNK_BYTES + 64);
  expect(sizes.map((size) => Math.round(size / MAX_VALUE_BYTES))).toEqual([2, 1]);
  expect(loadChunks(chunks).digest()).toBe(state.machine.digest());
});

it('the estimated size of a snapshot is close to its real size', () => {
  const state = new RedisState();
  state.run([
    ...members('s', 5_000),
    ...Array.from({ length: 5_000 }, (_, at) => add(`key:${at}`, 'm', 1)),
  ]);
  const sizeBytes = Buffer.concat(chunksOf(state.machine.freeze())).length;
  expect(state.machine.contentBytes / sizeBytes).toBeCloseTo(1, 0.5);
});

it('a peer can fetch the chunk with the largest stored reply', () => {
  const state = new RedisState();
  state.run([], new Uint8Array(MAX_REDIS_ENTRY_BYTES));
  const fetched = chunksOf(state.machine.freeze()).map((bytes, number) => {
    const reader = new FrameReader(2 * MAX_REDIS_ENTRY_BYTES);
    reader.push(encodeRelay({ kind: 'chunk', snapshotIdx: 4, digest: 0, number, bytes }));
    const frame = reader.next();
    if (frame?.kind !== 'frame' || !isRelayFrameKind(frame.frameKind)) throw new Error('no frame');
    const decoded = decodeRelay(frame.frameKind, frame.body);
    if (!decoded.ok || decoded.value.kind !== 'chunk') throw new Error('no chunk');
    return decoded.value.bytes!;
  });
  const reply = loadChunks(fetched).findReply({
    kind: 'request',
    sessionId: 2,
    sequence: 1,
    operation: { kind: 'delete', keys: [] },
  });
  expect(reply).toHaveProperty('reply.results.length', MAX_REDIS_ENTRY_BYTES);
});

/** Loads a snapshot of the state into a new machine, converted as a restore converts it. */
function restore(state: RedisState) {
  const options = { clusterId: 'cd'.repeat(16), wallMs: 1_000_100, keepsDeadlines: false };
  const restored = new RestoredState(options);
  const { machine } = new RedisState();
  for (const chunk of chunksOf(state.machine.freeze())) {
    const decoded = decodeChunk(chunk);
    const part =
      decoded.ok && decoded.value.kind !== 'end' ? restored.convert(decoded.value) : undefined;
    if (part !== undefined) machine.load(part);
  }
  machine.endLoading(100);
  return { restored, machine };
}

it('D40, D41: a restore drops the subscriptions, and ages the deadlines of Redis keys', () => {
  const state = new RedisState();
  state.run([
    ...members('soon', 5_000, 1),
    expire('soon', 10, 1),
    add('later', 'm'),
    expire('later', 500),
  ]);
  state.run([add('gateway', 'channel', 16), expire('gateway', 500, 16)]);
  state.advance(0);
  const { restored, machine } = restore(state);
  expect([restored.expiringKeyCount, restored.overdueKeyCount]).toEqual([2, 1]);
  machine.apply(100, { kind: 'clock', logMs: machine.nowMs, wallMs: 0 });
  expect([0, 1, 16].map((db) => machine.store.redis.database(db).size)).toEqual([1, 0, 0]);
});

it('a restore keeps the eviction policies and other stored settings, but no held reply', () => {
  const state = new RedisState();
  state.run([
    set(POLICIES_SETTING, '01', SETTINGS_DATABASE),
    set('notify-keyspace-events', 'Ex', SETTINGS_DATABASE),
    set('reply', 'held', REPLIES_DATABASE),
  ]);
  const { machine } = restore(state);
  const { redis } = machine.store;
  expect([...policiesOf(redis).keys()]).toEqual([1]);
  expect(storedSetting(redis, 'notify-keyspace-events')).toBe('Ex');
  expect(redis.database(REPLIES_DATABASE).size).toBe(0);
});
