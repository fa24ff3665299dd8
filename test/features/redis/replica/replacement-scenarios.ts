/** The steps of `import --replace` on replicas in virtual time (G48 to G51). The bug bank uses these too. */

import assert from 'node:assert/strict';

import { replacementStatusOf } from '../../../../src/core/store/kv/redis/replacement.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { unitOf } from '../engine/local-redis.ts';
import { CacheWorld, range } from './cache-world.ts';
import { repliesOf } from './redis-world.ts';

/** An empty prefix is the empty word between two spaces. */
export const exchangeOf = (prefix = '', rest = 'all 0 1') =>
  `${HIDDEN.exchange.name} one ${prefix} ${rest}`;

export class ReplacingWorld extends CacheWorld {
  get status() {
    return replacementStatusOf(this.leader.stateMachine.store.redis);
  }

  /** Returns the id of the replacement that is then in progress. */
  begin(id = 'one'): string | undefined {
    return this.run(0, `${HIDDEN.beginReplacement.name} ${id} plan`)[0]!.split('\r\n')[4];
  }

  stage(db: number | 'notes', ...lines: string[]): string {
    const first = [HIDDEN.stage.name, 'one', ...(db === 'notes' ? [db] : [])];
    const commands = [first, ...lines.map((line) => line.split(' '))];
    const unit = unitOf(commands, { db: db === 'notes' ? 0 : db, isTransaction: true });
    return repliesOf(this.write(unit))[0]!;
  }

  keys(db: number): string[] {
    const lines = this.run(db, 'KEYS *')[0]!.split('\r\n');
    return lines.filter((line) => !/^[*$]/.test(line)).sort();
  }
}

/** The list `jobs` has one element, and its staged version has three. */
export function staged(options?: ReplacingWorld['replicaOptions']): ReplacingWorld {
  const world = new ReplacingWorld(options);
  world.run(0, 'RPUSH jobs new', 'SET id 1', 'SET session x');
  world.begin();
  assert.match(world.stage(0, 'RPUSH jobs a b c', 'SET id 3'), /OK$/);
  return world;
}

export function endsItsRound(): void {
  assert.deepEqual(staged().run(0, exchangeOf(), 'RPUSH jobs d', 'INCR id'), ['+OK', ':4', ':4']);
}

export function overlapsNoRound(): void {
  const world = staged();
  const { leader } = world;
  const [first, second] = [world.newSession(), world.newSession()];
  for (const { disk } of world.nodes) disk.isFast = false;
  world.send(leader, first, 1, exchangeOf());
  world.settle();
  const id = world.send(leader, second, 1, 'INCR id');
  world.settle();
  world.mend();
  assert.deepEqual(repliesOf(world.results(leader, id)), [':4']);
}

export function keepsWhatItReplaces(): void {
  const world = staged();
  world.run(0, 'SET late x');
  world.run(0, exchangeOf());
  assert.deepEqual(world.keys(0), ['id', 'jobs']);
  world.failOver();
  world.run(
    0,
    `${HIDDEN.endReplacement.name} one staging`,
    `${HIDDEN.endReplacement.name} other exchanged`,
  );
  assert.equal(world.status?.keys, 4);
  world.run(0, `${HIDDEN.endReplacement.name} one exchanged`);
  assert.equal(world.status, undefined);
}

export function hidesNoKeyFromAScan(): void {
  const world = new ReplacingWorld(undefined, 1);
  const pairs = range(2_500).map((at) => `k${at} 1`);
  world.run(0, `MSET ${pairs.join(' ')}`);
  world.begin();
  world.stage(0, `MSET ${pairs.reverse().join(' ')}`);
  const seen = new Set<string>();
  const scan = (cursor: string): string => {
    const lines = world.run(0, `SCAN ${cursor}`)[0]!.split('\r\n');
    for (const line of lines) if (line.startsWith('k')) seen.add(line);
    return lines[2]!;
  };
  let cursor = scan('0');
  world.run(0, exchangeOf());
  for (let count = 0; cursor !== '0' && count < 3; count++) cursor = scan(cursor);
  assert.deepEqual([cursor, seen.size], ['0', pairs.length]);
}

export function happensOnce(): void {
  const world = staged();
  world.run(0, exchangeOf());
  assert.match(world.run(0, exchangeOf())[0]!, /^ERR/);
  assert.match(world.stage(0, 'DEL jobs'), /^ERR/);
  assert.deepEqual(world.run(0, 'LLEN jobs'), [':3']);
}

export function staysWithinItsSelection(): void {
  const world = new ReplacingWorld();
  for (const db of [0, 1, 2])
    world.run(db, 'MSET a:old 1 a:kept 1 b 1', 'SADD a:set 1', 'SADD c 1');
  world.begin();
  for (const db of [0, 1, 2]) world.stage(db, 'MSET a:new 2 a:kept 2 d 2');
  world.stage('notes', 'SADD kept:0 a:kept a:set');
  world.run(0, exchangeOf('a:'));
  assert.deepEqual(world.keys(0), ['a:kept', 'a:new', 'a:set', 'b', 'c']);
  assert.deepEqual(world.keys(1), ['a:kept', 'a:new', 'b', 'c']);
  assert.deepEqual(world.keys(2), ['a:kept', 'a:old', 'a:set', 'b', 'c']);
  assert.deepEqual(world.run(0, 'GET a:kept'), ['$1\r\n1']);
  assert.equal(world.status?.keys, 4);
}

const PAGE = 'x'.repeat(1_000);

/** A cache of 20 pages in database 1 fills the quota, and a queue of `pageCount` pages is staged. */
function besideCache(policy: 'allkeys-lru' | 'volatile-lru', pageCount: number): ReplacingWorld {
  const world = new ReplacingWorld();
  world.run(1, ...range(20).map((at) => `SET page${at} ${PAGE}${at < 10 ? ' EX 999' : ''}`));
  world.setPolicy(policy, 1, world.usedBytes);
  world.begin();
  world.stage(0, ...range(pageCount).map(() => `RPUSH jobs ${PAGE}`));
  return world;
}

const MEMORY_BYTES = 2 ** 20;

/** A cache in database 1 has filled the memory, beside a queue in database 0. */
function fullMemory(): ReplacingWorld {
  const world = new ReplacingWorld();
  world.run(0, 'RPUSH jobs new');
  world.setPolicy('allkeys-lru', 1);
  const totalBytes = world.leader.stateMachine.memoryUse.totalBytes + MEMORY_BYTES;
  world.limitMemory({ heapBytes: Infinity, totalBytes });
  for (const at of range(150)) world.run(1, `SET page${at} ${PAGE.repeat(10)}`);
  assert(world.evictedCount > 0);
  world.begin();
  return world;
}

export function stagesInAFullMemory(): void {
  const world = fullMemory();
  const { stateMachine } = world.leader;
  const [usedBytes, pageCount] = [stateMachine.memoryUse.totalBytes, world.sizeOf(1)];
  const stage = [HIDDEN.stage.name, 'one'];
  for (const at of range(10)) {
    // The cache must not take the memory that the same round has freed for the staged keys.
    const units = range(4, 4 * at).flatMap((page) => [
      unitOf([stage, ['SET', `job${page}`, PAGE.repeat(10)]], { isTransaction: true }),
      unitOf([['SET', `later${page}`, PAGE.repeat(10)]], { db: 1 }),
    ]);
    while (units.length > 0) {
      const replies = repliesOf(world.write(...units));
      for (const reply of replies) assert.match(reply, /OK$/);
      units.splice(0, replies.length);
      const excessBytes = stateMachine.memoryUse.totalBytes - usedBytes;
      assert(excessBytes < 20 * PAGE.length, `the memory has grown by ${excessBytes} bytes`);
    }
  }
  assert(world.sizeOf(1) > pageCount - 50, 'more is evicted than is staged');
  assert.deepEqual(world.run(0, 'LLEN jobs', exchangeOf('', 'all 0')), [':1', '+OK']);
  assert.equal(world.sizeOf(0), 40);
}

export function leavesAMarginOfTheCache(): void {
  const world = fullMemory();
  const stage = (at: number, pageCount: number) =>
    world.stage(0, `SET job${at} ${PAGE.repeat(pageCount)}`);
  for (const at of range(8)) assert.match(stage(at, 110), /OK$/);
  const { evictedCount } = world;
  // This key would fit if the whole cache went.
  assert.match(stage(8, 130), /^MISCONF/);
  assert.equal(world.evictedCount, evictedCount);
  assert.deepEqual(world.run(0, `RPUSH jobs ${PAGE.repeat(10)}`), [':2']);
}

export function evictsForItsResult(): void {
  const world = besideCache('allkeys-lru', 15);
  const quotaBytes = world.usedBytes;
  assert.equal(world.evictedCount, 0);
  assert.deepEqual(world.run(0, exchangeOf('', 'all 0')), ['+OK']);
  world.failOver();
  world.until(() => world.usedBytes <= quotaBytes);
  assert.deepEqual(world.run(0, 'LLEN jobs'), [':15']);
  assert(world.sizeOf(1) > 0);
}

export function countsOnlyWhatCanBeEvicted(): void {
  const exchange = (world: ReplacingWorld) => world.run(0, exchangeOf('', 'all 0'))[0]!;
  assert.equal(exchange(besideCache('volatile-lru', 8)), '+OK');
  assert.match(exchange(besideCache('volatile-lru', 15)), /^OOM the result/);
  // The TTLs end in the round of the exchange, which the applied state does not show yet.
  const world = besideCache('volatile-lru', 8);
  const persists = range(10).map((at) => `PERSIST page${at}`);
  assert.match(world.run(1, ...persists, exchangeOf('', 'all 0')).at(-1)!, /^OOM the result/);
  assert.equal(world.evictedCount, 0);
}

export function countsNoReplacedKeyTwice(): void {
  for (const prefix of ['', 'page']) {
    const world = besideCache('allkeys-lru', 1);
    world.stage(1, ...range(25).map((at) => `SET page${at} ${PAGE}`));
    assert.match(world.run(0, exchangeOf(prefix))[0]!, /^OOM the result/);
  }
}
