/**
 * Scans of a store with many new keys sort them in slices, so that other requests do not wait (R8).
 * The reads that a node holds are bounded (R1).
 */

import { describe, expect, it } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import {
  KEY_SORT_SLICE,
  SLICE_MS,
  IDLE_AFTER_TICKS,
  MAX_WAITING_REQUESTS,
  SCAN_SLICE,
} from '../../../../src/core/base/limits.ts';
import type { Consensus } from '../../../../src/core/node/replica/ports/consensus.ts';
import { SERVE } from '../../../../src/core/node/replica/requests/leadership.ts';
import { Reader } from '../../../../src/core/node/replica/requests/reader.ts';
import { SHUTTING_DOWN } from '../../../../src/core/node/replica/requests/request.ts';
import type { RequestFor } from '../../../../src/core/store/wire/requests.ts';
import type { ServerReplyBody } from '../../../../src/core/store/wire/client-messages.ts';
import { ReplicaWorld } from '../../../support/replica-world.ts';

const KEY_COUNT = 3 * KEY_SORT_SLICE + 1;
const SCAN: RequestFor<'reader'> = {
  kind: 'scan',
  consistency: 'local',
  range: {
    prefix: '',
    from: undefined,
    to: undefined,
    limit: 2,
    isReverse: false,
    isKeysOnly: true,
  },
};

function keyOf(i: number): string {
  // Neither ascending nor descending.
  return `key-${String(i < KEY_COUNT ? (i * 7_919) % KEY_COUNT : i).padStart(6, '0')}`;
}

/** Counts the slices as it sorts them. */
class CountingMachine extends KvStateMachine {
  sliceCount = 0;

  constructor() {
    super();
    const sortKeys = this.store.sortKeys.bind(this.store);
    this.store.sortKeys = (atMost, isSliceOver) => {
      this.sliceCount += 1;
      return sortKeys(atMost, isSliceOver);
    };
  }
}

/** How many turns it takes until no scan waits. */
function turnsOf(reader: Reader): number {
  let turns = 0;
  for (; reader.hasScans; turns++) reader.answerScans();
  return turns;
}

function benchOf(clock = { nowMs: () => 0 }) {
  const stateMachine = new CountingMachine();
  stateMachine.apply(0, { kind: 'configure', sessionLimit: 1, oneShotLimit: 1 });
  stateMachine.apply(1, { kind: 'register', nonce: new Uint8Array(16) });
  const put = (i: number): void => {
    const operation = {
      kind: 'put',
      key: keyOf(i),
      value: { kind: 'u64', value: BigInt(i) },
      condition: undefined,
    } as const;
    stateMachine.apply(i + 2, { kind: 'request', sessionId: 1, sequence: i + 1, operation });
  };
  for (let i = 0; i < KEY_COUNT; i++) put(i);
  const consensus = new ReplicaWorld(1).node(1).omniPaxos;
  const reader = new Reader({
    consensus,
    stateMachine,
    clock,
    logClock: { timeLeftMs: () => undefined, showTime: () => ({ nowMs: 0, wallMs: 0 }) },
    overdueReads: { holdBack: () => undefined },
    isLoading: () => false,
    makeSnapshot: () => undefined,
    readLog: () => ({ kind: 'pong' }),
    readRedis: () => undefined,
    finishUpgrade: () => undefined,
  });
  const replies = new Map<number, ServerReplyBody>();
  const sink = { reply: (id: number, body: ServerReplyBody) => void replies.set(id, body) };
  const ask = (requestId: number, body: RequestFor<'reader'>): void => {
    reader.submit({ sink, requestId, arrivedAtMs: 0, deadlineAtMs: 1_000, body });
  };
  return { stateMachine, reader, replies, ask, put };
}

describe('a scan of many new keys', () => {
  it('sorts one slice per turn, returns every key in order, and delays no other read', () => {
    const { reader, replies, ask, stateMachine } = benchOf();
    ask(1, SCAN);
    expect(replies.size).toBe(0);
    ask(2, { kind: 'get', key: keyOf(0), consistency: 'local' });
    expect(replies.get(2)).toMatchObject({ kind: 'value' });
    expect(turnsOf(reader)).toBe(3);
    expect(stateMachine.sliceCount).toBe(4);
    expect(replies.get(1)).toMatchObject({
      kind: 'items',
      hasMore: true,
      items: [{ key: 'key-000000' }, { key: 'key-000001' }],
    });
    ask(3, SCAN);
    expect(replies.get(3)?.kind).toBe('items');
  });

  it('R11: is answered although every turn adds more keys than a slice sorts', () => {
    const { reader, replies, ask, put } = benchOf();
    ask(1, SCAN);
    let next = KEY_COUNT;
    for (let turn = 0; turn < 10 && reader.hasScans; turn++) {
      for (let i = 0; i < 3 * KEY_SORT_SLICE; i++) put(next++);
      reader.answerScans();
    }
    expect(replies.get(1)?.kind).toBe('items');
  });

  it('R8: pauses a bulk sort when its time is over, and still ends under load', () => {
    let clockReadCount = 0;
    const { reader, replies, ask, put } = benchOf({ nowMs: () => clockReadCount++ });
    let next = KEY_COUNT;
    while (next < 20 * KEY_SORT_SLICE) put(next++);
    ask(1, SCAN);
    const counts: number[] = [];
    while (reader.hasScans && counts.length < 1_000) {
      for (let i = 0; i < 100; i++) put(next++);
      const before = clockReadCount;
      reader.answerScans();
      counts.push(clockReadCount - before);
    }
    // The clock is read after each step, and each reading takes a millisecond here.
    expect(Math.max(...counts)).toBeLessThanOrEqual(SLICE_MS + 2);
    expect(counts.filter((count) => count > 0).length).toBeGreaterThan(10);
    expect(replies.get(1)).toMatchObject({ items: [{ key: 'key-000000' }, { key: 'key-000001' }] });
  });

  it('shares the slices with other scans', () => {
    const { reader, replies, ask, stateMachine } = benchOf();
    for (let id = 1; id <= 50; id++) ask(id, SCAN);
    expect(stateMachine.sliceCount).toBe(1);
    expect(turnsOf(reader)).toBe(3);
    expect(stateMachine.sliceCount).toBe(4);
    expect(replies.size).toBe(50);
  });

  it('among many large scans, is answered a few per turn, with other requests in between (R8)', () => {
    const { reader, replies, ask } = benchOf();
    ask(0, SCAN);
    turnsOf(reader);
    const large = { ...SCAN, range: { ...SCAN.range, limit: KEY_COUNT } };
    const perTurn = Math.ceil(SCAN_SLICE / KEY_COUNT);
    for (let id = 1; id <= 20; id++) ask(id, large);
    expect(replies.size - 1).toBe(perTurn);
    ask(100, { kind: 'get', key: keyOf(0), consistency: 'local' });
    expect(replies.get(100)?.kind).toBe('value');
    reader.answerScans();
    expect(replies.size - 2).toBe(2 * perTurn);
    turnsOf(reader);
    expect(replies.size).toBe(22);
  });

  it('ends at its deadline, and when the node stops, like any read', () => {
    const { reader, replies, ask } = benchOf();
    ask(1, SCAN);
    reader.expire(999);
    expect(replies.size).toBe(0);
    reader.expire(1_000);
    expect(replies.get(1)).toMatchObject({ kind: 'refused', code: 'OMNIKV_TIMEOUT' });
    ask(2, SCAN);
    reader.refuseAll({ code: 'OMNIKV_SHUTTING_DOWN', message: 'stopping', leader: 0 });
    expect(replies.get(2)).toMatchObject({ kind: 'refused', code: 'OMNIKV_SHUTTING_DOWN' });
    expect(reader.hasScans).toBe(false);
    expect(replies.size).toBe(2);
  });
});

describe('R1: confirmed reads that wait for their index', () => {
  const keys = Array<string>(1_024).fill('k'.repeat(1_024));
  const LARGE = { kind: 'getMany', keys, consistency: 'linearizable', omitsValues: false } as const;

  function heldReads() {
    const stateMachine = new KvStateMachine();
    let groupId = 0;
    const reader = new Reader({
      consensus: {
        requestRead: (id: number) => void (groupId = id),
        getDecidedIdx: () => 0,
      } as Consensus,
      stateMachine,
      clock: { nowMs: () => 0 },
      logClock: { timeLeftMs: () => undefined, showTime: () => ({ nowMs: 0, wallMs: 0 }) },
      overdueReads: { holdBack: () => undefined },
      isLoading: () => false,
      makeSnapshot: () => undefined,
      readLog: () => ({ kind: 'pong' }),
      readRedis: () => undefined,
      finishUpgrade: () => undefined,
    });
    /** Submits and confirms `count` reads, and returns how many of them the reader holds. */
    const hold = (count: number, body: RequestFor<'reader'>): number => {
      let heldCount = count;
      const sink = { reply: () => void (heldCount -= 1) };
      const read = { sink, requestId: 1, arrivedAtMs: 0, deadlineAtMs: 1_000, body };
      for (let i = 0; i < count; i++) reader.submit(read);
      reader.admit(SERVE, 0);
      reader.handleOutcome({ kind: 'ready', id: groupId, readIdx: 1 });
      return heldCount;
    };
    return { stateMachine, reader, hold };
  }

  it('are bounded in number', () => {
    const { hold } = heldReads();
    const get = { kind: 'get', key: 'k', consistency: 'linearizable' } as const;
    expect([hold(MAX_WAITING_REQUESTS, get), hold(1, get)]).toEqual([MAX_WAITING_REQUESTS, 0]);
  });

  it('are bounded in bytes, which are released by a response, a deadline and a shutdown', () => {
    const { stateMachine, reader, hold } = heldReads();
    expect([hold(20, LARGE), hold(1, LARGE)]).toEqual([15, 0]);
    reader.expire(1_000);
    expect(reader.isWaiting).toBe(false);
    expect(hold(20, LARGE)).toBe(15);
    reader.refuseAll(SHUTTING_DOWN);
    expect(hold(20, LARGE)).toBe(15);
    stateMachine.apply(0, { kind: 'configure', sessionLimit: 1, oneShotLimit: 1 });
    reader.answerConfirmed();
    expect(hold(20, LARGE)).toBe(15);
  });
});

it('a replica sorts new keys while idle, and completes a scan without further input', () => {
  const world = new ReplicaWorld(1);
  const leader = world.elect();
  const write = (from: number): void => {
    for (let i = from; i < from + 2 * KEY_SORT_SLICE; i++) {
      const nonce = new Uint8Array(16);
      new DataView(nonce.buffer).setUint32(0, i);
      const value = { kind: 'u64', value: 1n } as const;
      const operation = { kind: 'put', key: keyOf(i), value, condition: undefined } as const;
      const command = { kind: 'oneShot', nonce, floorIdx: 0, operation } as const;
      leader.ask({ kind: 'execute', command });
    }
    world.settle();
  };
  write(0);
  const scan = leader.ask({ ...SCAN, consistency: 'linearizable' });
  world.settle();
  expect(leader.replies.get(scan)).toMatchObject({ kind: 'items', hasMore: true });
  write(2 * KEY_SORT_SLICE);
  expect(leader.stateMachine.store.sortKeys(0)).toBe(true);
  world.ticks(IDLE_AFTER_TICKS + 3);
  expect(leader.stateMachine.store.sortKeys(0)).toBe(false);
});
