/** Redis commands of several entries, with small limits. The bug bank runs these on its mutants. */

import assert from 'node:assert/strict';

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { decodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { encodeEffects, set } from '../../../core/store/kv/redis/redis-state.ts';
import { unitOf } from '../engine/local-redis.ts';
import { increment, type ReplicaNode } from '../../../support/replica-world.ts';
import { batchOf, RedisWorld, repliesOf } from './redis-world.ts';

const SMALL = { partBytes: 64, redisSliceEffects: 2 };
const JOBS = Array.from({ length: 40 }, (_, at) => `job-${at}`);
/** This takes about ten parts. It changes a native key first and last. */
const LARGE = unitOf([
  ['INCR', 'first'],
  ['RPUSH', 'todo', ...JOBS],
  // No net result passes a copy, so each job keeps an effect of its own.
  ['RENAME', 'todo', 'jobs'],
  ['INCR', 'last'],
]);
const REPLY = ':1\r\n:40\r\n+OK\r\n:1';
const STATE = ['GET first', 'LLEN jobs', 'GET last'];
const ONCE = ['$1\r\n1', ':40', '$1\r\n1'];

function kindsOf({ omniPaxos }: ReplicaNode, fromIdx: number): string[] {
  return omniPaxos.readDecided(fromIdx, Infinity).map((entry) => {
    const decoded = decodeCommand(entry);
    return decoded.ok ? decoded.value.kind : 'damaged';
  });
}

/** Runs `act` in the turn after the leader has appended this many entries. */
function afterEntries(world: RedisWorld, count: number, act: () => void): void {
  const { omniPaxos } = world.leader;
  const appendNow = omniPaxos.appendNow.bind(omniPaxos);
  const atIdx = omniPaxos.getAcceptedIdx() + count;
  omniPaxos.appendNow = (entries) => {
    const isAppended = appendNow(entries);
    if (entries.length > 0 && omniPaxos.getAcceptedIdx() === atIdx) world.scheduler.defer(act);
    return isAppended;
  };
}

export function keepsPartsTogether(): void {
  const world = new RedisWorld(SMALL);
  const { leader } = world;
  const session = world.newSession();
  const fromIdx = leader.stateMachine.appliedIdx;
  let native = 0;
  afterEntries(world, 2, () => (native = leader.write(increment('n'))));
  const result = world.results(leader, world.send(leader, session, 1, LARGE));
  assert.deepEqual(repliesOf(result), [REPLY]);
  assert.equal(world.answer(leader, native).kind, 'executed');
  const kinds = kindsOf(leader, fromIdx);
  assert.match(kinds.join(' '), /^(part ){5,}effects oneShot$/);
  assert.equal(result.sinceIdx, fromIdx + kinds.indexOf('effects'));
}

export function takesEffectOnceAfterCrash(entryCount: number): void {
  const world = new RedisWorld(SMALL);
  const old = world.leader;
  const session = world.newSession();
  afterEntries(world, entryCount, () => world.crash(old.pid));
  world.send(old, session, 1, LARGE);
  world.until(() => old.isDown && world.serving() !== undefined);
  world.ticks(3);
  const { leader } = world;
  assert.ok(world.nodes.every((node) => node.isDown || !node.stateMachine.hasParts));
  const seen = repliesOf(world.read(STATE));
  assert.deepEqual(seen, seen[1] === ':0' ? ['$-1', ':0', '$-1'] : ONCE);
  assert.deepEqual(repliesOf(world.results(leader, world.send(leader, session, 1, LARGE))), [
    REPLY,
  ]);
  assert.deepEqual(repliesOf(world.read(STATE)), ONCE);
  world.mend();
  world.ticks(50);
  assert.equal(new Set(world.nodes.map(({ stateMachine }) => stateMachine.digest())).size, 1);
}

export function ignoresInterruptedParts(): void {
  const machine = new KvStateMachine();
  const bytes = encodeEffects([set('a', '1')]);
  const [sessionId, partBytes, none] = [1, bytes.length, new Uint8Array(0)];
  machine.apply(0, { kind: 'configure', sessionLimit: 4, oneShotLimit: 4 });
  machine.apply(1, { kind: 'register', nonce: new Uint8Array(16) });
  machine.apply(2, { kind: 'part', index: 2, maxTotalBytes: partBytes, offset: 0, bytes });
  machine.apply(3, { kind: 'clock', logMs: 1, wallMs: 1 });
  const commit = { sessionId, sequence: 1, effects: none, partBytes, results: none };
  machine.apply(4, { kind: 'effects', index: 4, ...commit });
  assert.equal(machine.store.keyCount, 0);
  assert.ok(machine.isNextOfSession(sessionId, 1));
}

export function hidesHalfAppliedEntry(): void {
  const world = new RedisWorld(SMALL);
  const { leader } = world;
  const { stateMachine } = leader;
  const session = world.newSession();
  const applyAhead = stateMachine.applyAhead.bind(stateMachine);
  const [native, redis]: number[][] = [[], []];
  const since = stateMachine.appliedIdx;
  const watch = leader.ask({
    kind: 'watch',
    selector: { key: '', isPrefix: true },
    since,
    waitMs: 9_000,
  });
  stateMachine.applyAhead = (...args) => {
    if (applyAhead(...args)) return true;
    assert.ok(!leader.replies.has(watch));
    const keys = ['first', 'last'];
    native!.push(leader.ask({ kind: 'getMany', keys, consistency: 'local', omitsValues: false }));
    redis!.push(leader.ask({ kind: 'redisRead', batch: batchOf(['LLEN jobs']) }));
    return false;
  };
  const pairs = ['first', ...JOBS, 'last'].flatMap((key) => [key, '1']);
  world.send(leader, session, 1, unitOf([...LARGE.commands.slice(1, 3), ['MSET', ...pairs]]));
  world.ticks(3);
  assert.deepEqual(leader.fatal, []);
  assert.ok(native!.length > 20);
  for (const id of native!) {
    const body = world.answer(leader, id);
    assert.ok(body.kind === 'values' && body.found.every((found) => found !== undefined));
  }
  for (const id of redis!) {
    const body = world.answer(leader, id);
    assert.ok(body.kind === 'redisPart' && Buffer.from(body.bytes).includes(':40\r\n'));
  }
  assert.equal(world.answer(leader, watch).kind, 'changes');
}

export function snapshotsAfterCommit(): void {
  const world = new RedisWorld(SMALL, 3, { pointBytes: 512, keptBytes: 512 });
  const { sinceIdx } = world.write(LARGE);
  world.ticks(50);
  for (const { disk } of world.nodes) assert.equal(disk.state().snapshotIdx, sinceIdx + 1);
  for (const { pid } of world.nodes) world.crash(pid);
  world.mend();
  world.elect();
  assert.deepEqual(repliesOf(world.read(STATE)), ONCE);
}
