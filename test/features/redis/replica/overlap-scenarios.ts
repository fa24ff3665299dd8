/** Rounds of Redis commands that run while the previous round is in flight (G9). The bug bank uses these too. */

import assert from 'node:assert/strict';

import { unitOf } from '../engine/local-redis.ts';
import { put } from '../../../support/replica-world.ts';
import { CacheWorld, inDb, range } from './cache-world.ts';
import { repliesOf, type Line } from './redis-world.ts';

/** Nothing is decided until `replies` is called. */
class HeldWorld {
  readonly world = new CacheWorld();
  readonly leader = this.world.leader;
  readonly #sessions = [1, 2, 3].map(() => this.world.newSession());
  readonly #ids: number[] = [];

  hold(): void {
    for (const { disk } of this.world.nodes) disk.isFast = false;
  }

  /** Sends a batch in a session of its own, and returns whether the leader has appended it at once. */
  send(...lines: Line[]): boolean {
    const { world, leader } = this;
    const before = leader.omniPaxos.getAcceptedIdx();
    this.#ids.push(world.send(leader, this.#sessions[this.#ids.length]!, 1, ...lines));
    world.settle();
    return leader.omniPaxos.getAcceptedIdx() > before;
  }

  sendFirstAgain(...lines: Line[]): void {
    this.#ids.push(this.world.send(this.leader, this.#sessions[0]!, 1, ...lines));
    this.world.settle();
  }

  replies(): string[][] {
    this.world.mend();
    return this.#ids.map((id) => repliesOf(this.world.results(this.leader, id)));
  }
}

function held(...before: Line[]): HeldWorld {
  const subject = new HeldWorld();
  if (before.length > 0) subject.world.write(...before);
  subject.world.ticks(2);
  subject.hold();
  return subject;
}

export function seesThePreviousRound(): void {
  const subject = held('RPUSH jobs a');
  const appended = [
    subject.send('RPUSH jobs b', 'SET lock x PX 60000'),
    subject.send('RPUSH jobs c', 'SET lock y NX'),
    subject.send('RPUSH jobs d'),
  ];
  assert.deepEqual(appended, [true, true, false]);
  assert.deepEqual(subject.replies(), [[':2', '+OK'], [':3', '$-1'], [':4']]);
}

export function waitsForANativeWrite(): void {
  const subject = held();
  subject.send('SET n 1');
  subject.leader.write(put('n', 5n));
  subject.world.settle();
  subject.send('INCR n');
  assert.deepEqual(subject.replies(), [['+OK'], [':6']]);
}

export function waitsForAKeyThatIsDue(): void {
  const subject = held('RPUSH jobs a', 'PEXPIRE jobs 100');
  // The clock entry after this round is late enough to remove the list.
  subject.world.until(() => subject.leader.stateMachine.nextDeadlineMs !== Infinity);
  subject.send('SET other 1 PX 60000');
  subject.world.ticks(12);
  assert.equal(subject.send('DBSIZE', 'RPUSH jobs b'), false);
  assert.equal(subject.replies()[1]![1], ':1');
}

export function countsATtlFromItsClockEntry(): void {
  const subject = held();
  subject.send('SET short 1 PX 5', 'SET long 1 PX 60000');
  subject.world.ticks(2);
  subject.send('SET short 2 NX');
  assert.deepEqual(subject.replies()[1], ['+OK']);
  const other = held();
  other.send('SET long 1 PX 60000');
  other.world.ticks(2);
  assert.equal(other.send('INCR n', 'PTTL long'), true);
  assert.ok(Number(other.replies()[1]![1]!.slice(1)) < 60_000);
}

export function executesACopyOnce(): void {
  const subject = held();
  subject.send('RPUSH jobs a');
  subject.sendFirstAgain('RPUSH jobs a');
  subject.send('RPUSH jobs b');
  assert.deepEqual(subject.replies(), [[':1'], [':1'], [':2']]);
}

export function abortsAWatchedTransaction(): void {
  const subject = held();
  const watches = [
    { db: 0, key: 'a', sinceIdx: subject.leader.stateMachine.appliedIdx, existed: false },
  ];
  subject.send('SET a 1');
  assert.equal(subject.send(unitOf([['SET', 'b', '1']], { isTransaction: true, watches })), true);
  assert.deepEqual(subject.replies()[1], ['*-1']);
}

export function keepsThePreviousRoundAfterADiscard(): void {
  const subject = held();
  subject.send('SET n 1 PX 60000');
  const discarded = unitOf(
    [
      ['INCR', 'n'],
      ['SET', 'k'.repeat(70_000), 'v'],
    ],
    { isTransaction: true },
  );
  assert.equal(subject.send(discarded, 'INCR n'), true);
  assert.equal(subject.replies()[1]![1], ':2');
}

const PAGE = 'x'.repeat(50_000);

/** Returns a cache in database 1 that is large enough for its rounds to overlap. */
function cache(): HeldWorld {
  const subject = new HeldWorld();
  subject.world.setPolicy('allkeys-lru', 1);
  subject.world.run(1, ...range(30, 10).map((at) => `SET p${at} ${PAGE}`));
  return subject;
}

function fullCache(): HeldWorld {
  const subject = cache();
  subject.world.setPolicy('allkeys-lru', 1, subject.world.usedBytes);
  subject.hold();
  return subject;
}

export function evictsOnTopOfThePreviousRound(): void {
  const subject = fullCache();
  const { world } = subject;
  const quotaBytes = world.usedBytes;
  subject.send(inDb(1, `SET p98 ${PAGE}`));
  assert.equal(subject.send(inDb(1, `SET p99 ${PAGE}`)), true);
  assert.deepEqual(subject.replies(), [['+OK'], ['+OK']]);
  assert.deepEqual([world.evictedCount, world.usedBytes], [2, quotaBytes]);
}

export function evictsOnceThePreviousRoundHasFilledTheCache(): void {
  const subject = cache();
  const { world, leader } = subject;
  world.setPolicy('allkeys-lru', 1, world.usedBytes + 1.5 * PAGE.length);
  subject.hold();
  subject.send(inDb(1, `SET p98 ${PAGE}`));
  const firstEndIdx = leader.omniPaxos.getAcceptedIdx();
  assert.equal(subject.send(inDb(1, `SET p99 ${PAGE}`)), true);
  // The victim is in the write's own entry. With a further entry, the store would exceed its quota in between.
  assert.equal(leader.omniPaxos.getAcceptedIdx(), firstEndIdx + 1);
  assert.deepEqual(subject.replies(), [['+OK'], ['+OK']]);
  assert.equal(world.evictedCount, 1);
}

/** A victim frees more memory than it counts under the quota, which the second round must know. */
export function evictsAsOneRoundWould(): void {
  const [inOne, inTwo] = [false, true].map((isSplit) => {
    const subject = cache();
    const { world, leader } = subject;
    const { totalBytes } = leader.stateMachine.memoryUse;
    world.limitMemory({ heapBytes: Infinity, totalBytes });
    subject.hold();
    const pages = range(3, 90).map((at) => inDb(1, `SET p${at} ${PAGE}`));
    const small = inDb(1, 'SET s 1');
    if (isSplit) assert.ok(subject.send(...pages) && subject.send(small));
    else subject.send(...pages, small);
    subject.replies();
    return world.evictedCount;
  });
  assert.equal(inTwo, inOne);
}

export function evictsForALaterNativeWrite(): void {
  const subject = fullCache();
  const { world, leader } = subject;
  subject.send(inDb(1, 'DEL p10'));
  const firstEndIdx = leader.omniPaxos.getAcceptedIdx();
  assert.equal(subject.send(inDb(1, `SET p99 ${PAGE}`)), true);
  for (const { disk } of world.nodes) disk.completeFlush();
  world.settle();
  assert.equal(leader.stateMachine.appliedIdx, firstEndIdx);
  const id = leader.write(put('n', 5n));
  world.settle();
  subject.replies();
  assert.equal(world.outcomeOf(id), 'stored');
}

/** The leader applies the round over several turns, so the deletion frees its space for a moment. */
export function evictsForANativeWriteDuringARound(): void {
  const world = new CacheWorld({ redisSliceEffects: 1 });
  const { leader } = world;
  const value = 'x'.repeat(1_000);
  world.setPolicy('allkeys-lru', 1);
  world.run(1, ...range(20, 10).map((at) => `SET p${at} ${value}`));
  world.setPolicy('allkeys-lru', 1, world.usedBytes);
  const [first, second] = [world.newSession(), world.newSession()];
  for (const { disk } of world.nodes) disk.isFast = false;
  world.send(leader, first, 1, inDb(1, 'DEL p10 p11'));
  world.send(leader, second, 1, inDb(1, `MSET p98 ${value} p99 ${value}`));
  world.settle();
  const id = leader.write(put('n', 5n));
  world.settle();
  world.mend();
  assert.equal(world.outcomeOf(id), 'stored');
}
