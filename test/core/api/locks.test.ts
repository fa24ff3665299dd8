/** Locks, semaphores and leader election, as a program uses them. */

import { describe, expect, it } from 'vitest';

import type { Kv, Lock } from '../../../src/client.ts';
import { kindOf, opened, track } from './virtual-cluster.ts';

const SHORT = { ttlMs: 1_000 };

const aborted = ({ signal }: Lock) =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

describe('a lock', () => {
  it('is granted to its waiters in order, with growing fences, without waiting for a tick', async () => {
    const { cluster, kv, until } = opened();
    const first = await until(kv.lock('a'));
    const turns: [number, number][] = [];
    for (let n = 0; n < 8; n++) {
      void cluster
        .connect()
        .lock('a')
        .then((lock) => {
          turns.push([n, lock.fence]);
          return lock.release();
        });
      await cluster.pass(20);
    }
    expect(turns).toEqual([]);
    void first.release();
    expect([first.isHeld, first.signal.aborted]).toEqual([false, true]);
    await cluster.settle();
    expect(turns.map(([n]) => n)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    turns.forEach(([, fence], at) =>
      expect(fence).toBeGreaterThan(turns[at - 1]?.[1] ?? first.fence),
    );
    await cluster.pass(100);
    expect(cluster.timerCount).toBe(0);
  });

  it('is renewed together with all holders and waiters of its handle', async () => {
    const { cluster, wire, kv, until, tickets } = opened();
    const locks = await until(Promise.all(['a', 'b', 'c'].map((name) => kv.lock(name, SHORT))));
    track(kv.lock('a', SHORT));
    await cluster.pass(3_100);
    expect(locks.map(({ isHeld }) => isHeld)).toEqual([true, true, true]);
    expect([tickets().length, wire.count('acquire'), wire.count('renew')]).toEqual([4, 4, 9]);
  });

  it('is renewed while all sessions of its handle are stuck', async () => {
    const { cluster, wire, kv, until } = opened();
    const lock = await until(kv.lock('a', SHORT));
    wire.rewrite = ({ body }, reply) =>
      kindOf(body) === 'put'
        ? { kind: 'refused', code: 'OMNIKV_OVERLOADED', message: '', leader: 0 }
        : reply;
    for (let n = 0; n < 300; n++) track(kv.put('k', 1n));
    await cluster.pass(1_500);
    expect(lock.isHeld).toBe(true);
  });

  it.each([
    { place: 'beside the leader', roundTripMs: 0, decideMs: 340, ttlMs: 1_500 },
    { place: 'half a round trip away', roundTripMs: 140, decideMs: 320, ttlMs: 1_500 },
    { place: 'a round trip away', roundTripMs: 300, decideMs: 340, ttlMs: 1_500 },
    { place: 'behind a relay', roundTripMs: 0, decideMs: 700, ttlMs: 1_500 },
    { place: 'in the same region', roundTripMs: 60, decideMs: 80, ttlMs: 300 },
  ])('is kept with a TTL of five round trips by a holder $place', async ({ ttlMs, ...delays }) => {
    for (const isWarm of [false, true]) {
      const { cluster, wire, kv, until } = opened();
      Object.assign(wire, { roundTripMs: delays.roundTripMs, decideMs: delays.decideMs });
      if (isWarm) await until(kv.put('k', 1n));
      const lock = await until(kv.lock('a', { ttlMs }));
      await cluster.pass(4 * ttlMs);
      expect(lock.signal.reason).toBeUndefined();
    }
  });

  it('survives a change of leader, and so does its queue', async () => {
    const { cluster, kv, other, until } = opened();
    const lock = await until(kv.lock('a', { ttlMs: 3_000 }));
    const next = other.lock('a', { ttlMs: 3_000 });
    const waiting = track(next);
    await cluster.pass(900);
    cluster.crash(cluster.leader);
    await cluster.pass(6_000);
    expect([lock.isHeld, waiting.isSettled]).toEqual([true, false]);
    await until(lock.release());
    expect((await until(next)).fence).toBeGreaterThan(lock.fence);
  });

  it('aborts its signal before the next holder starts, and then fails ifHeld', async () => {
    const { cluster, wire, kv, other, until, disconnect } = opened();
    const lock = await until(kv.lock('a', SHORT));
    await until(kv.transaction().ifHeld(lock).put('k', 1n).commit());
    const lostAt = aborted(lock).then(() => cluster.nowMs);
    disconnect();
    await until(other.lock('a'));
    expect(cluster.nowMs - (await lostAt)).toBeGreaterThanOrEqual(100);
    expect(lock.signal.reason).toMatchObject({ code: 'OMNIKV_LOCK_LOST' });
    wire.silent.clear();
    await expect(until(kv.transaction().ifHeld(lock).put('k', 2n).commit())).rejects.toMatchObject({
      code: 'OMNIKV_LOCK_LOST',
      step: { kind: 'check', index: 0, key: 'a' },
    });
    expect(await until(kv.get('k'))).toBe(1n);
  });

  it('is not held after a pause, even before its timer fires', async () => {
    const { cluster, kv, until } = opened();
    const lock = await until(kv.lock('a', SHORT));
    cluster.world.scheduler.sleep(900);
    expect([lock.isHeld, lock.signal.aborted]).toEqual([false, false]);
    await cluster.pass(50);
    expect([lock.isHeld, lock.signal.aborted]).toEqual([false, true]);
  });

  it('is released by close, which also ends the waits', async () => {
    const { cluster, kv, until, tickets } = opened();
    const lock = await until(kv.lock('a'));
    const waits = [track(kv.lock('a'))];
    await cluster.pass(20);
    waits.push(track(kv.lock('b')));
    await until(kv.close());
    waits.push(track(kv.lock('c')));
    await cluster.pass(100);
    expect(lock.signal.aborted).toBe(true);
    for (const { error } of waits) expect(error).toMatchObject({ code: 'OMNIKV_SHUTTING_DOWN' });
    expect([tickets(), cluster.timerCount]).toEqual([[], 0]);
  });

  it('has as many holders as its limit, which all callers must share', async () => {
    const { cluster, kv, until } = opened();
    const places = [1, 2, 3].map(() => track(kv.semaphore('a', 2)));
    await cluster.pass(50);
    expect(places.filter(({ isSettled }) => isSettled)).toHaveLength(2);
    await expect(until(kv.lock('a'))).rejects.toMatchObject({ code: 'OMNIKV_LOCK_LIMIT' });
  });
});

describe('the release of a lost lock (B5)', () => {
  const LOST = { code: 'OMNIKV_LOCK_LOST' };

  it.each([0, 50])('throws once, %i ms after a pause', async (laterMs) => {
    const { cluster, kv, until, tickets } = opened();
    const lock = await until(kv.lock('a', SHORT));
    cluster.world.scheduler.sleep(900);
    if (laterMs > 0) await cluster.pass(laterMs);
    await expect(until(Promise.resolve(lock[Symbol.asyncDispose]()))).rejects.toMatchObject(LOST);
    await until(lock.release());
    expect(tickets()).toEqual([]);
  });

  it('throws if another client has released the lock, even before a renewal shows that', async () => {
    const { cluster, kv, until } = opened();
    const lock = await until(kv.lock('a'));
    await until(cluster.open().client.send({ kind: 'release', tickets: [lock.ticket] }));
    await expect(until(lock.release())).rejects.toMatchObject(LOST);
  });

  it.each<[string, (lock: Lock, kv: Kv) => unknown]>([
    ['ifHeld', (lock, kv) => kv.transaction().ifHeld(lock).put('paid', 1n).commit()],
    ['the fence', (lock) => expect({ ...lock }).toHaveProperty('fence', lock.ticket)],
    ['the signal', (lock) => lock.signal],
    ['isHeld', (lock) => lock.isHeld],
    ['close', (_, kv) => kv.close()],
  ])('does not throw after a use of %s', async (_, use) => {
    const { cluster, kv, until } = opened();
    const lock = await until(kv.lock('a', SHORT));
    await until(Promise.resolve(use(lock, kv)));
    cluster.world.scheduler.sleep(900);
    await expect(until(lock.release())).resolves.toBeUndefined();
  });

  it('does not throw in lead, or if the lock expires only while the release is under way', async () => {
    const { cluster, wire, kv, until, disconnect } = opened();
    const signal = new AbortController();
    const run = async (term: Lock): Promise<void> => {
      cluster.world.scheduler.sleep(900);
      await term.release();
      signal.abort();
    };
    await until(kv.lead('a', run, { ...SHORT, signal: signal.signal }));
    const lock = await until(kv.lock('b', SHORT));
    disconnect();
    const released = lock.release();
    await cluster.pass(2_000);
    wire.silent.clear();
    await expect(until(released)).resolves.toBeUndefined();
  });
});

describe('a wait for a lock', () => {
  it('leaves no ticket when it times out, is aborted, or only tries', async () => {
    const { cluster, kv, other, until, tickets } = opened();
    await until(other.lock('a'));
    expect(await until(kv.tryLock('a'))).toBeUndefined();
    for (const waitMs of [0, 300]) {
      await expect(until(kv.lock('a', { waitMs }))).rejects.toMatchObject({
        code: 'OMNIKV_LOCK_TIMEOUT',
      });
    }
    const controller = new AbortController();
    const waits = [track(kv.lock('a', { signal: controller.signal }))];
    await cluster.pass(20);
    waits.push(track(kv.lock('free', { signal: controller.signal })));
    controller.abort();
    await cluster.pass(20);
    for (const { error } of waits) expect(error).toMatchObject({ code: 'OMNIKV_ABORTED' });
    expect(tickets()).toHaveLength(1);
  });

  it('resolves an acquire of unknown outcome, and renews it before it trusts it', async () => {
    const { cluster, wire, kv, until, tickets } = opened();
    const untilMs = cluster.nowMs + 800;
    wire.rewrite = ({ body }, reply) =>
      kindOf(body) === 'acquire' && cluster.nowMs < untilMs
        ? { kind: 'unknown', message: '' }
        : reply;
    const lock = await until(kv.lock('a', SHORT));
    expect(wire.count('renew')).toBe(1);
    expect(tickets()).toMatchObject([{ id: lock.ticket }]);
  });

  it('releases the ticket of an acquire whose outcome arrives after the wait has ended', async () => {
    const { cluster, wire, kv, until, tickets } = opened();
    wire.rewrite = ({ body }, reply) =>
      kindOf(body) === 'acquire' ? { kind: 'unknown', message: '' } : reply;
    await expect(until(kv.lock('a', { waitMs: 200 }))).rejects.toMatchObject({
      code: 'OMNIKV_LOCK_TIMEOUT',
    });
    expect(tickets()).toHaveLength(1);
    wire.rewrite = (_sent, reply) => reply;
    await cluster.pass(300);
    expect(tickets()).toEqual([]);
  });

  it('queues again if its ticket has expired', async () => {
    const { cluster, wire, kv, other, until, tickets, disconnect } = opened();
    const held = await until(other.lock('a'));
    const wait = kv.lock('a', SHORT);
    await cluster.pass(50);
    disconnect();
    await cluster.pass(2_000);
    expect(tickets()).toHaveLength(1);
    wire.silent.clear();
    await cluster.pass(2_000);
    expect(tickets()).toHaveLength(2);
    await until(held.release());
    expect((await until(wait)).isHeld).toBe(true);
  });

  it('fails like any call if the cluster is down', async () => {
    const { cluster, kv, until } = opened();
    for (const pid of [1, 2, 3]) cluster.crash(pid);
    for (const [call, leastMs] of [
      [() => kv.get('a'), 5_000],
      [() => kv.lock('a'), 5_000],
      [() => kv.tryLock('a'), 5_000],
      [() => kv.lock('a', { waitMs: 7_000 }), 7_000],
    ] as const) {
      const fromMs = cluster.nowMs;
      await expect(until<unknown>(call())).rejects.toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
      expect(cluster.nowMs - fromMs).toBeGreaterThanOrEqual(leastMs);
    }
  });

  it.each([[[1, 2, 3]], [[1, 2]]])(
    'survives a restart of the nodes %j, like any call',
    async (pids) => {
      const { cluster, kv, until } = opened();
      for (const pid of pids) cluster.crash(pid);
      await cluster.pass(1_000);
      const calls = [kv.lock('a'), kv.tryLock('b'), kv.put('k', 1n), kv.get('k')].map(
        track<unknown>,
      );
      await cluster.pass(3_000);
      expect(calls.filter(({ isSettled }) => isSettled)).toEqual([]);
      cluster.world.mend();
      await cluster.pass(1_900);
      expect(calls.filter(({ isSettled, error }) => !isSettled || error !== undefined)).toEqual([]);
      expect(await until(kv.get('k'))).toBe(1n);
    },
  );
});

describe('lead', () => {
  it('runs again after an outage, and keeps the lock after an abort until its function ends', async () => {
    const { cluster, kv, until, tickets } = opened();
    const controller = new AbortController();
    const fences: number[] = [];
    const run = async (term: Lock) => {
      fences.push(term.fence);
      await aborted(term);
      if (controller.signal.aborted) await kv.transaction().ifHeld(term).put('last', 1n).commit();
      term.signal.throwIfAborted();
    };
    const leading = kv.lead('a', run, { ...SHORT, signal: controller.signal });
    await cluster.pass(100);
    for (const pid of [1, 2, 3]) cluster.crash(pid);
    await cluster.pass(8_000);
    cluster.world.mend();
    await cluster.pass(4_000);
    expect(fences).toHaveLength(2);
    controller.abort();
    await until(leading);
    expect([await until(kv.get('last')), tickets()]).toEqual([1n, []]);
  });

  it('releases the lock when its function returns or throws', async () => {
    const { kv, until, tickets } = opened();
    await until(kv.lead('a', () => undefined));
    const error = new RangeError('mine');
    await expect(until(kv.lead('a', () => Promise.reject(error)))).rejects.toBe(error);
    expect(tickets()).toEqual([]);
  });
});
