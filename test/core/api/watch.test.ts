/** Watches, as a program uses them. */

import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';

import type { Kv, KvValue, StateChange } from '../../../src/client.ts';
import { refused } from '../client/fake-cluster.ts';
import { follow, opened, track, VirtualCluster } from './virtual-cluster.ts';

const SMALL_HISTORY = { changeBytes: 16_384, valueBytes: 16_384 };

function fill(kv: Kv, prefix: string, count: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, n) => kv.put(`${prefix}${n}`, BigInt(n))));
}

function apply(view: Map<string, KvValue>, event: StateChange<KvValue>): void {
  if (event.type === 'reset') view.clear();
  else if (event.type === 'put') view.set(event.key, event.value);
  else if (event.type === 'delete') view.delete(event.key);
}

describe('a watch', () => {
  it('reports the writes of its own handle that follow the call, and none before it', async () => {
    const { cluster, kv, until } = opened();
    await until(kv.put('s:old', '0'));
    const space = kv.space<number>('s:', { json: true });
    const watch = space.watch();
    const { version } = await until(space.put('a', 1, { ttlMs: 50 }));
    await until(kv.put('other', 1n));
    const { seen } = follow(watch);
    await cluster.pass(200);
    expect(seen).toMatchObject([
      { type: 'put', key: 'a', value: 1, version, next: version + 1 },
      { type: 'delete', key: 'a', isExpired: true },
    ]);
  });

  it('shares its requests with equal watches, which still end and fall behind on their own', async () => {
    const { cluster, wire, kv, other: writer, until } = opened();
    await until(kv.put('warm', 0n));
    const watches = Array.from({ length: 20 }, () => kv.watch({ key: 'n' }));
    const [stopped, slow, ...others] = watches;
    const seen = others.map((watch) => follow(watch).seen);
    const ofPrefix = follow(kv.watch({ prefix: 'n' })).seen;
    await cluster.pass(50);
    await stopped!.return();
    const before = wire.count('watch');
    for (const n of [1n, 2n, 3n]) {
      await until(writer.put('n', n));
      await cluster.pass(50);
    }
    expect(wire.count('watch') - before).toBe(2 * 3);
    await until(writer.put('n2', 4n));
    const late = follow(slow!).seen;
    await cluster.pass(50);
    const changes = [{ value: 1n }, { value: 2n }, { value: 3n }];
    for (const each of [...seen, late]) expect(each).toMatchObject(changes);
    expect(ofPrefix).toMatchObject([...changes, { value: 4n }]);
  });

  it('resumes inside an entry without losing the rest of it', async () => {
    const { kv, until } = opened();
    const watch = kv.watch();
    const { version } = await until(kv.transaction().put('a', 1n).put('b', 1n).commit());
    const both = await until(Promise.all([watch.next(), watch.next()]));
    expect(both.map(({ value }) => value.next)).toEqual([version, version + 1]);
    expect((await until(kv.watch({ key: 'b', since: version }).next())).value).toMatchObject({
      key: 'b',
    });
  });

  it('has no gap and no repeat across crashes, silent nodes and a long outage', async () => {
    const { cluster, wire, kv, other: writer, until } = opened();
    const watch = kv.watch({ key: 'n' });
    const { seen, end } = follow(watch);
    await until(watch.ready);
    let count = 0n;
    const write = async () => {
      for (let n = 0; n < 5; n++) count = await until(writer.increment('n'));
    };
    for (let round = 0; round < 3; round++) {
      const { leader } = cluster;
      cluster.crash(leader);
      await write();
      cluster.world.restart(leader);
      wire.silent.add(cluster.leader);
      await write();
      await cluster.pass(2_500);
      expect(seen).toHaveLength(Number(count));
      wire.silent.clear();
    }
    for (const pid of [1, 2, 3]) cluster.crash(pid);
    await cluster.pass(30_000);
    cluster.world.mend();
    await write();
    await cluster.pass(1_000);
    expect(end.isSettled).toBe(false);
    expect(seen).toMatchObject(
      Array.from({ length: Number(count) }, (_, n) => ({ value: BigInt(n + 1) })),
    );
  });

  it('leaves a leader that is cut off, and finds the new one', async () => {
    const { cluster, wire, kv, other: writer, until } = opened();
    const { seen } = follow(kv.watch());
    await cluster.pass(100);
    const old = cluster.leader;
    cluster.world.isolate(old);
    await cluster.pass(25_000);
    const leader = cluster.world.nodes.find(
      (node) => node.pid !== old && node.omniPaxos.status().isServing,
    )!;
    await until(writer.put('a', 1n));
    await cluster.settle();
    expect(seen).toHaveLength(1);
    expect(wire.sent.findLast(({ body }) => body.kind === 'watch')!.pid).toBe(leader.pid);
  });

  it('asks the other nodes when one has lost the history', async () => {
    const { cluster, wire, kv, until } = opened();
    const { version } = await until(kv.put('a', 1n));
    const last = cluster.leader === 3 ? 2 : 3;
    wire.rewrite = ({ pid, body }, reply) =>
      body.kind === 'watch' && pid !== last ? refused('OMNIKV_HISTORY_GONE') : reply;
    expect((await until(kv.watch({ since: version }).next())).value).toMatchObject({ key: 'a' });
  });

  it('fails if no running node has the history, or if the cursor is from the future', async () => {
    const { cluster, kv, until } = opened(SMALL_HISTORY);
    await until(fill(kv, 'k', 2_000));
    const gone = { code: 'OMNIKV_HISTORY_GONE' };
    await expect(until(kv.watch({ since: 1 }).next())).rejects.toMatchObject(gone);
    cluster.crash((cluster.leader % 3) + 1);
    await expect(until(kv.watch({ since: 1 }).next())).rejects.toMatchObject(gone);
    await expect(until(kv.watch({ since: 1e9 }).next())).rejects.toMatchObject(gone);
  });

  it('ends at once on return, abort and close, and leaves no timer or listener', async () => {
    const { cluster, kv } = opened();
    const controller = new AbortController();
    const { signal } = controller;
    const returned = kv.watch({ signal });
    const ends = [returned, kv.watch({ signal }), kv.watch()].map((watch) => follow(watch).end);
    await cluster.pass(100);
    for (const [at, stop] of [
      () => returned.return(),
      () => controller.abort(),
      () => kv.close(),
    ].entries()) {
      expect(ends[at]).toEqual({ isSettled: false });
      await stop();
      await cluster.settle();
      expect(ends[at]).toEqual({ isSettled: true, value: undefined });
    }
    await cluster.pass(100);
    expect(cluster.timerCount).toBe(0);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('releases a held-back write if it is ended before it has started', async () => {
    const { kv, until } = opened();
    const watches = [kv.watch(), kv.watch()];
    const write = kv.put('a', 1n);
    for (const watch of watches) await watch.return();
    await until(write);
    expect(await until(kv.get('a'))).toBe(1n);
  });

  it('fetches one response for a consumer that does not read', async () => {
    const { wire, kv, other: writer, until } = opened();
    await until(kv.watch().ready);
    for (let n = 0; n < 20; n++) await until(writer.increment('n'));
    expect(wire.count('watch')).toBe(1);
  });

  it('reads numbers and bytes as JSON, and ends with an error that names a key without JSON', async () => {
    const { cluster, kv, until } = opened();
    const { seen, end } = follow(kv.space('s:', { json: true }).watch());
    for (const value of [100n, 2n ** 53n + 1n, Buffer.from('[1]'), 'not JSON'])
      await until(kv.put('s:a', value));
    await cluster.pass(100);
    expect(seen).toMatchObject([{ value: 100 }, { value: 2n ** 53n + 1n }, { value: [1] }]);
    expect(end.error).toMatchObject({
      code: 'OMNIKV_INVALID_VALUE',
      message: expect.stringContaining('s:a'),
    });
    expect(cluster.timerCount).toBe(0);
  });

  it('is one of 10,000 on a handle whose other calls need no tick', async () => {
    const { cluster, wire, kv } = opened();
    const firsts = Array.from({ length: 10_000 }, (_, n) =>
      track(kv.watch({ key: `k${n}` }).next()),
    );
    await cluster.pass(50);
    expect([wire.count('watch'), wire.count('getMany')]).toEqual([
      10_000,
      expect.toSatisfy((n: number) => n <= 4),
    ]);
    const write = track(kv.put('k9999', 1n));
    await cluster.settle();
    expect(write.value).toBeDefined();
    expect(firsts.flatMap((first, n) => (first.isSettled ? [n] : []))).toEqual([9_999]);
  });
});

describe('a watch that starts from the current state', () => {
  it('is one consistent state at synced, although keys move between its pages', async () => {
    const { kv, other: writer, until } = opened();
    await until(fill(writer, 'k', 4_500));
    const watch = kv.watch({ prefix: 'k', isFromState: true });
    const view = new Map<string, KvValue>();
    const read = async () => {
      for (let count = 0; ; count++) {
        const { value: event } = await watch.next();
        if (event.type === 'synced') return event.next as number;
        apply(view, event);
        if (count % 500 !== 0 || count > 4_000) continue;
        const n = count / 500;
        await writer
          .transaction()
          .increment('k0')
          .increment('k999')
          .delete(`k1${n}`)
          .delete(`k9${n}`)
          .put(`k0-${n}`, 1n)
          .commit();
      }
    };
    await until(read());
    const state = follow(writer.scan());
    await until(writer.get('k0'));
    await until(writer.get('k0'));
    expect(state.end.isSettled).toBe(true);
    expect(view).toEqual(new Map(state.seen.map(({ key, value }) => [key, value])));
  });

  it('starts over when it has fallen behind the history', async () => {
    const { cluster, kv, other: writer, until } = opened(SMALL_HISTORY);
    await until(writer.put('a', 1n));
    const watch = kv.watch({ key: 'a', isFromState: true });
    await until(Promise.all([watch.next(), watch.next()]));
    await until(writer.put('a', 2n));
    await until(fill(writer, 'k', 2_000));
    const { seen } = follow(watch);
    await cluster.pass(200);
    expect(seen).toMatchObject([
      { type: 'synced' },
      { type: 'reset' },
      { value: 2n },
      { type: 'synced' },
    ]);
  });

  it('only catches up if it is given a cursor', async () => {
    const { cluster, kv, until } = opened();
    const { version } = await until(kv.put('a', 1n));
    await until(kv.put('b', 1n));
    const { seen } = follow(kv.watch({ since: version + 1, isFromState: true }));
    await cluster.pass(50);
    expect(seen).toMatchObject([{ key: 'b' }, { type: 'synced' }]);
  });
});

describe('an up-to-date watch', () => {
  it.each(['crash', 'stop'])('continues after a snapshot and a %s of all nodes', async (end) => {
    const cluster = new VirtualCluster(undefined, { pointBytes: 4_000, keptBytes: 2_000 });
    const [kv, writer] = [cluster.connect(), cluster.connect()];
    const watch = kv.watch({ key: 'quiet' });
    await cluster.until(watch.ready);
    const { seen, end: outcome } = follow(watch);
    for (let n = 0; n < 5; n++) await cluster.until(writer.put('other', 'x'.repeat(1_000)));
    await cluster.pass(200);
    expect(cluster.world.nodes.map(({ snapshots }) => snapshots.files.size)).toEqual([1, 1, 1]);
    if (end === 'stop') for (const { replica } of cluster.world.nodes) replica.refuseNew();
    await cluster.settle();
    for (const pid of [1, 2, 3]) cluster.crash(pid);
    cluster.world.mend();
    await cluster.until(writer.put('quiet', 'new'));
    await cluster.pass(1_000);
    expect(outcome.error).toBeUndefined();
    expect(seen).toMatchObject([{ key: 'quiet', value: 'new' }]);
  });
});
