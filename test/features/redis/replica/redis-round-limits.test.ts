/** Rounds of Redis commands at the limits of the stored replies, the links and the quota. */

import { expect, it } from 'vitest';

import { MAX_SESSION_REPLY_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { increment } from '../../../support/replica-world.ts';
import { RedisWorld, repliesOf } from './redis-world.ts';

const MiB = 2 ** 20;

/** Stores replies of this total size in new sessions. */
function storeReplies(world: RedisWorld, sizeBytes: number): void {
  const { leader } = world;
  for (let leftBytes = sizeBytes; leftBytes > 0; leftBytes -= 6 * MiB) {
    const sessionId = world.newSession();
    const index = leader.stateMachine.appliedIdx;
    const [effects, results] = [new Uint8Array(0), new Uint8Array(Math.min(leftBytes, 6 * MiB))];
    leader.omniPaxos.appendNow([
      encodeCommand({ kind: 'effects', index, sessionId, sequence: 1, effects, results }),
    ]);
    world.answer(leader, leader.get('any'));
    world.until(() => leader.stateMachine.appliedIdx > index);
  }
}

it('G10: no batch builds on one whose session an earlier reply of the round evicts', () => {
  const world = new RedisWorld({}, 1);
  const { leader } = world;
  const oldest = world.newSession();
  world.results(leader, world.send(leader, oldest, 1, 'RPUSH jobs a b'));
  storeReplies(world, MAX_SESSION_REPLY_BYTES - 1_000);
  const [first, last] = [world.newSession(), world.newSession()];
  world.send(leader, first, 1, `ECHO ${'x'.repeat(2_000)}`);
  const evicted = world.send(leader, oldest, 2, 'LPOP jobs');
  const popped = world.send(leader, last, 1, 'LPOP jobs');
  expect(world.answer(leader, evicted)).toMatchObject({ reply: { kind: 'sessionExpired' } });
  expect(repliesOf(world.results(leader, popped))).toEqual(['$1\r\na']);
  expect(repliesOf(world.read(['LRANGE jobs 0 -1']))).toEqual(['*1\r\n$1\r\nb']);
});

it('G9: a native write gets its turn between rounds that each fill the links', () => {
  const world = new RedisWorld();
  const { leader } = world;
  const large = `SET a ${'x'.repeat(600_000)}`;
  const sessions = Array.from({ length: 5 }, () => world.newSession());
  // Late acknowledgements shrink the window of each link below the size of a round.
  for (const { disk } of world.nodes) disk.isFast = false;
  const commitSlowly = (id: number): void => {
    for (let count = 0; count < 20 && !leader.replies.has(id); count++) {
      world.ticks(60);
      for (const { disk } of world.nodes) if (disk.isFlushing) disk.completeFlush();
      world.settle();
    }
  };
  const batches = sessions.map((session) => world.send(leader, session, 1, large));
  commitSlowly(batches[0]!);
  const native = leader.write(increment('n'));
  commitSlowly(native);
  world.mend();
  for (const id of [...batches, native]) expect(world.answer(leader, id).kind).toBe('executed');
  const order = [...leader.replies.keys()];
  expect(order.indexOf(native)).toBeLessThan(order.indexOf(batches[4]!));
});

it('G12: a delete frees no space for the next batch while the store stays over its quota', () => {
  const world = new RedisWorld();
  const { leader } = world;
  world.write(`SET large ${'x'.repeat(500)}`, 'SET other 1');
  world.answer(leader, leader.write({ kind: 'setQuota', quotaBytes: 1 }));
  const [first, second] = [world.newSession(), world.newSession()];
  world.send(leader, first, 1, 'DEL large');
  const id = world.send(leader, second, 1, 'SET new 1');
  expect(repliesOf(world.results(leader, id))).toEqual([expect.stringMatching(/^OOM /)]);
});
