/** No linearizable read returns a key whose time has passed, or waits in vain for its removal (V9, V21). */

import { describe, expect, it } from 'vitest';

import { MAX_EXPIRED_PER_ENTRY } from '../../../../src/core/store/kv/model/format-constants.ts';
import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../../../src/core/store/wire/client-messages.ts';
import {
  DAY_MS,
  DowntimeWorld,
  expiring,
  scanOf,
} from '../../../core/node/replica/downtime-world.ts';
import { batchOf, repliesOf } from './redis-world.ts';

const consistency = 'linearizable';
const get = (key: string): ClientRequestBody => ({ kind: 'get', key, consistency });
const redis = (...lines: string[]): ClientRequestBody => ({
  kind: 'redisRead',
  batch: batchOf(lines),
});

function redisRepliesOf(body: ServerReplyBody | undefined): string[] {
  if (body?.kind !== 'redisPart') throw new Error(JSON.stringify(body));
  return repliesOf(decodeResults(body.bytes));
}

describe.each(['all nodes', 'the leader', 'the followers'])('on a full disk of %s', (which) => {
  const MISCONF: unknown = expect.stringMatching(/^-?MISCONF /);

  function filled() {
    const cluster = new DowntimeWorld();
    const { world } = cluster;
    cluster.put('live', DAY_MS);
    cluster.put('token', 1_000);
    const leader = world.elect();
    const followers = world.followers(leader);
    const full = { 'the leader': [leader], 'the followers': followers }[which] ?? world.nodes;
    for (const node of full) node.diskRoom = 'none';
    cluster.run(8_000);
    const ask = (body: ClientRequestBody): ServerReplyBody | undefined => {
      const id = leader.ask(body);
      world.tick();
      return leader.replies.get(id);
    };
    return { cluster, world, ask };
  }

  it.each<ClientRequestBody>([
    get('token'),
    { kind: 'getMany', keys: ['live', 'token'], consistency, omitsValues: false },
    scanOf(''),
    { kind: 'rows', fromRow: 0, limit: 10, prefix: '' },
  ])('a native $kind that meets an expired key fails at once', (body) => {
    expect(filled().ask(body)).toMatchObject({ code: 'OMNIKV_DISK_FULL' });
  });

  it('native reads of other keys are served', () => {
    const { ask } = filled();
    expect(ask(get('live'))).toMatchObject({ found: { value: { value: 1n } } });
    expect(ask(scanOf('l'))).toMatchObject({ items: [{ key: 'live' }] });
    expect(ask(scanOf('', { limit: 1 }))).toMatchObject({ items: [{ key: 'live' }] });
  });

  it.each(['GET token', 'TTL token', 'MGET live token', 'SCAN 0', 'KEYS *'])(
    '%s fails at once, and the rest of its batch is served',
    (line) => {
      const replies = redisRepliesOf(filled().ask(redis('EXISTS live', line, 'EXISTS live')));
      expect(replies).toEqual([':1', MISCONF, ':1']);
    },
  );

  it('the key is gone once there is space again', () => {
    const { cluster, world } = filled();
    for (const node of world.nodes) node.diskRoom = 'enough';
    cluster.run(2_000);
    expect(cluster.leftMs('token')).toBeUndefined();
  });
});

it('reads that wait for the removal of a key fail when the disk fills', () => {
  const cluster = new DowntimeWorld();
  const { world } = cluster;
  cluster.put('token', 100);
  for (const { disk } of world.nodes) disk.isFast = false;
  cluster.run(200);
  const leader = world.elect();
  const ids = [get('token'), scanOf(''), redis('GET token')].map((body) => leader.ask(body));
  cluster.run(200);
  expect(ids.filter((id) => leader.replies.has(id))).toEqual([]);
  leader.diskRoom = 'none';
  world.tick();
  const [one, scan, batch] = ids.map((id) => leader.replies.get(id));
  expect([one, scan]).toMatchObject([{ code: 'OMNIKV_DISK_FULL' }, { code: 'OMNIKV_DISK_FULL' }]);
  expect(redisRepliesOf(batch)[0]).toContain('MISCONF');
});

describe('when thousands of keys expire together', () => {
  /** Returns the answer, and how many writes to the disk it took. Clock entries remove `m…` last. */
  function readInMassExpiry(body: ClientRequestBody) {
    const cluster = new DowntimeWorld();
    const { world } = cluster;
    const putAll = (prefix: string, ttlMs: number): void => {
      const statements = Array.from({ length: MAX_EXPIRED_PER_ENTRY }, (_, i) => {
        return expiring(`${prefix}:${i}`, ttlMs);
      });
      cluster.write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
    };
    for (let i = 0; i < 40; i++) putAll(`k${i}`, 500);
    putAll('m1', 600);
    putAll('m3', 600);
    cluster.put('m2', DAY_MS);
    for (const { disk } of world.nodes) disk.isFast = false;
    world.scheduler.advance(700);
    const leader = world.elect();
    const id = leader.ask(body);
    let flushCount = 0;
    for (; flushCount < 100 && !leader.replies.has(id); flushCount++) {
      world.ticks(5);
      for (const { disk } of world.nodes) disk.completeFlush();
    }
    expect(leader.stateMachine.store.keyCount).toBeGreaterThan(1_000);
    return { answer: leader.replies.get(id), flushCount };
  }

  it('a native get omits its key, and waits no longer than GET', () => {
    const { answer, flushCount } = readInMassExpiry(get('m1:0'));
    expect(answer).toMatchObject({ kind: 'value', found: undefined });
    expect(flushCount).toBeLessThanOrEqual(readInMassExpiry(redis('GET m1:0')).flushCount);
  });

  it.each([false, true])(
    'a scan (reverse: %s) skips many pages of them, and waits no longer than GET',
    (isReverse) => {
      const { answer, flushCount } = readInMassExpiry(scanOf('m', { limit: 1, isReverse }));
      expect(answer).toMatchObject({ items: [{ key: 'm2' }] });
      expect(flushCount).toBeLessThanOrEqual(readInMassExpiry(redis('GET m1:0')).flushCount);
    },
  );
});

it('a scan ends although further keys expire while it waits', () => {
  const cluster = new DowntimeWorld();
  const { world } = cluster;
  const statements = Array.from({ length: 500 }, (_, i) => expiring(`k${i}`, 10 * (i + 1)));
  cluster.write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
  for (const { disk } of world.nodes) disk.isFast = false;
  world.ticks(5);
  const leader = world.elect();
  const id = leader.ask(scanOf('', { limit: 500 }));
  for (let step = 0; step < 10 && !leader.replies.has(id); step++) {
    world.ticks(5);
    for (const { disk } of world.nodes) disk.completeFlush();
  }
  expect(leader.replies.get(id)).toMatchObject({ kind: 'items' });
});
