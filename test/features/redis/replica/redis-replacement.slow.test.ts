import { describe, expect, it } from 'vitest';

import { STAGING_LEASE_MS, STAGING_TAKEOVER_MS } from '../../../../src/core/base/limits.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { chunksOf, loadChunks } from '../../../core/store/kv/redis/redis-state.ts';
import { unitOf } from '../engine/local-redis.ts';
import { range } from './cache-world.ts';
import { repliesOf } from './redis-world.ts';
import * as scenarios from './replacement-scenarios.ts';

const { exchangeOf, ReplacingWorld, staged } = scenarios;
const PAGE = 'x'.repeat(10_000);

/** Lets the log time pass, as a key with that TTL shows. */
function wait(world: scenarios.ReplacingWorld, ms: number): void {
  world.run(9, `SET timer 1 PX ${ms}`);
  world.until(() => world.leader.stateMachine.store.redis.database(9).size === 0, 100_000);
}

describe('an exchange', () => {
  it.each([
    ['is seen by the commands that follow it in its batch (G49)', scenarios.endsItsRound],
    ['is seen by a batch that arrives while it is in flight (G49)', scenarios.overlapsNoRound],
    ['keeps what it replaces until exactly that is dropped (G50)', scenarios.keepsWhatItReplaces],
    ['hides no key from a running SCAN (G4)', scenarios.hidesNoKeyFromAScan],
    ['is neither repeated nor followed by staged keys (G50)', scenarios.happensOnce],
    ['leaves other databases, prefixes and kept keys alone', scenarios.staysWithinItsSelection],
  ])('%s', (_, scenario) => {
    expect(scenario).not.toThrow();
  });

  it('of native keys replaces a collection only if the source names it', () => {
    const world = staged();
    world.run(0, 'SADD other 1');
    world.stage(0, 'SET jobs none');
    world.run(0, exchangeOf('', 'native 0'));
    expect(world.keys(0)).toEqual(['id', 'jobs', 'other']);
    expect(world.run(0, 'TYPE jobs')).toEqual(['+string']);
  });

  it('wakes blocked clients, aborts WATCH, and gives native keys newer versions', () => {
    const world = staged({ redisSliceEffects: 1 });
    const { leader } = world;
    const { appliedIdx: sinceIdx, store } = leader.stateMachine;
    const poll = world.poll(leader, sinceIdx);
    world.run(0, exchangeOf());
    expect(world.events(leader, poll)).toMatchObject([{ kind: 'database', db: 0 }]);
    const watches = [{ db: 0, key: 'session', sinceIdx, existed: true }];
    const exec = unitOf([['PING']], { isTransaction: true, watches });
    expect(repliesOf(world.write(exec))).toEqual(['*-1']);
    expect(store.get('id')!.version).toBeGreaterThanOrEqual(sinceIdx);
  });

  it.each(['', 'k'])(
    'under "%s" shows in no earlier snapshot, and survives a later one',
    (prefix) => {
      const world = staged();
      const keys = (from: number) =>
        range(300, from).map((at) =>
          at % 3 === 0 ? `SADD k${at} ${from}` : `SET k${at} ${from} EX 99`,
        );
      world.run(0, ...keys(0));
      world.stage(0, ...keys(150));
      const { stateMachine } = world.leader;
      const [digest, frozen] = [stateMachine.digest(), stateMachine.freeze()];
      world.run(0, exchangeOf(prefix));
      expect(world.keys(0).filter((key) => key.startsWith('k'))).toHaveLength(300);
      expect(world.run(0, 'TTL k449', 'GET k151')).toEqual([':99', '$3\r\n150']);
      expect(loadChunks(chunksOf(frozen)).digest()).toBe(digest);
      const loaded = loadChunks(chunksOf(stateMachine.freeze()));
      expect(loaded.digest()).toBe(stateMachine.digest());
      expect(loaded.store.usedBytes).toBe(world.usedBytes);
    },
  );
});

describe('G50: the staging area', () => {
  it('is hidden, and survives FLUSHALL', () => {
    const world = staged();
    expect(world.run(0, 'LLEN jobs', 'FLUSHALL', 'DBSIZE')).toEqual([':1', '+OK', ':0']);
    expect(world.status).toMatchObject({ phase: 'staging', keys: 2 });
  });

  it('passes to another replacement only when its lease is no longer renewed', () => {
    const world = staged();
    wait(world, STAGING_TAKEOVER_MS);
    world.run(0, `${HIDDEN.stage.name} one`);
    expect(world.begin('two')).toBe('one');
    wait(world, STAGING_TAKEOVER_MS);
    expect(world.begin('two')).toBe('two');
    expect(world.status?.keys).toBe(0);
    expect(world.run(0, exchangeOf())[0]).toMatch(/^ERR/);
  });

  it('expires before the exchange, but not after it', () => {
    const [before, after] = [staged(), staged()];
    after.run(0, exchangeOf());
    for (const world of [before, after]) wait(world, STAGING_LEASE_MS);
    before.run(0, 'FLUSHALL');
    expect(before.leader.stateMachine.store.redis.memoryBytes).toBe(0);
    expect(after.begin('two')).toBe('one');
    expect(after.status).toMatchObject({ phase: 'exchanged', keys: 3 });
  });
});

describe('G51: a full store', () => {
  it.each([
    ['stages keys although a cache fills the memory', scenarios.stagesInAFullMemory],
    ['leaves clients a margin when staging uses up a cache', scenarios.leavesAMarginOfTheCache],
    ['evicts from a cache for the result, also under a new leader', scenarios.evictsForItsResult],
    ['counts only the keys that a policy can evict', scenarios.countsOnlyWhatCanBeEvicted],
    ['counts neither a replaced nor a staged key as evictable', scenarios.countsNoReplacedKeyTwice],
  ])('%s', (_, scenario) => {
    expect(scenario).not.toThrow();
  });

  it.each(['', 'a'])(
    'accepts a result under "%s" that fits the quota, and no larger one',
    (prefix) => {
      const world = new ReplacingWorld();
      world.run(0, `SET a ${PAGE}`, 'SET a:count 123456');
      world.setPolicy('allkeys-lru', 0, world.usedBytes);
      world.begin();
      world.stage(0, `SET a ${PAGE}y`, 'SET a:count 654321');
      expect(world.run(0, exchangeOf(prefix))[0]).toMatch(/^OOM the result/);
      world.stage(0, `SET a ${PAGE}`);
      expect(world.run(0, exchangeOf(prefix))).toEqual(['+OK']);
      expect(world.evictedCount).toBe(0);
    },
  );

  it('counts the digits of a staged text', () => {
    const world = new ReplacingWorld();
    world.run(0, 'SET a 123456');
    world.setPolicy('noeviction', 0, world.usedBytes);
    world.begin();
    world.stage(0, 'SET a 654321');
    world.stage('notes', 'HSET kinds a text');
    expect(world.run(0, exchangeOf())[0]).toMatch(/^OOM the result/);
    world.stage('notes', 'DEL kinds');
    expect(world.run(0, exchangeOf())).toEqual(['+OK']);
  });

  it('stops staging before a client has to evict, and can still drop the staged keys', () => {
    const world = staged();
    world.setPolicy('allkeys-lru', 0);
    const totalBytes = world.leader.stateMachine.memoryUse.totalBytes + 2 ** 20;
    world.limitMemory({ heapBytes: Infinity, totalBytes });
    const replies = range(12).map((at) => world.stage(1, `SET page${at} ${PAGE.repeat(10)}`));
    expect([replies[0], replies[11]]).toEqual(['+OK\r\n+OK', expect.stringMatching(/^MISCONF/)]);
    expect(world.run(0, `SET page ${PAGE}`)).toEqual(['+OK']);
    expect(world.evictedCount).toBe(0);
    world.fillMemory();
    world.run(0, `${HIDDEN.endReplacement.name} one staging`);
    expect(world.status).toBeUndefined();
  });
});
