/** Mutants of the execution of Redis commands at the leader (G7 to G15). */

import assert from 'node:assert/strict';

import type { Unit } from '../../../src/features/redis/engine/batch/batch.ts';
import type * as StateMachineModule from '../../../src/core/store/kv/kv-state-machine.ts';
import type * as LocalRedisModule from '../../features/redis/engine/local-redis.ts';
import type * as RedisWorldModule from '../../features/redis/replica/redis-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const STATE_MACHINE = 'src/core/store/kv/kv-state-machine.ts';
const ROUNDS = 'src/features/redis/replica/rounds.ts';
const EXECUTION = 'src/features/redis/engine/execution';
const features = ['redis'] as const;

async function localOf(load: Load) {
  const { LocalRedis, unitOf } = await load<typeof LocalRedisModule>(
    'test/features/redis/engine/local-redis.ts',
  );
  const unit = (line: string, more?: Partial<Unit>) => unitOf([line.split(' ')], more);
  return { redis: new LocalRedis(), unit };
}

async function worldOf(load: Load) {
  const { RedisWorld, repliesOf, batchOf } = await load<typeof RedisWorldModule>(
    'test/features/redis/replica/redis-world.ts',
  );
  return { world: new RedisWorld(), repliesOf, batchOf };
}

export const REDIS_MUTANTS: readonly Mutant[] = [
  {
    id: 95,
    title: 'effects are applied at another index than they were computed for',
    takenFrom: 'rule G7',
    edits: [
      { file: STATE_MACHINE, find: 'if (command.index !== index) return undefined;', replace: '' },
    ],
    unseenBySimulator:
      'the guard is a second defence: no leader appends effects elsewhere (G8, G9)',
    async kill(load) {
      const { KvStateMachine } = await load<typeof StateMachineModule>(STATE_MACHINE);
      const machine = new KvStateMachine();
      const [effects, results] = [new Uint8Array(0), new Uint8Array(0)];
      machine.apply(0, { kind: 'configure', sessionLimit: 4, oneShotLimit: 4 });
      machine.apply(1, { kind: 'register', nonce: new Uint8Array(16) });
      machine.apply(2, { kind: 'effects', index: 3, sessionId: 1, sequence: 1, effects, results });
      assert.ok(machine.isNextOfSession(1, 1));
    },
  },
  {
    id: 96,
    title: 'a follower executes a batch, and forwards its effects like a write',
    takenFrom: 'rule G8',
    edits: [
      {
        file: ROUNDS,
        find: "if (disposition.kind === 'wait') {",
        replace: "if (disposition.kind === 'wait' && disposition.refusal.leader === 0) {",
      },
      { file: ROUNDS, find: ' || !consensus.appendNow([])', replace: '' },
      {
        file: ROUNDS,
        find: 'if (!consensus.appendNow(entries)) {',
        replace:
          'if (consensus.refusal(65_536) === undefined) consensus.appendAll(entries);\n    else {',
      },
    ],
    features,
    async kill(load) {
      const { world } = await worldOf(load);
      const session = world.newSession();
      world.ticks(3);
      world.send(world.followers(world.leader)[0]!, session, 1, 'INCR n');
      world.ticks(3);
      assert.ok(world.posted.every(({ body }) => body.kind !== 'proposalForward'));
      assert.deepEqual(
        world.nodes.flatMap(({ fatal }) => fatal),
        [],
      );
    },
  },
  {
    id: 97,
    title: 'a batch without effects is answered at once, and gets no entry',
    takenFrom: 'rule G10',
    edits: [
      {
        file: ROUNDS,
        find: "else if ('code' in executed) refuse(batch, executed);",
        replace: `else if ('code' in executed) refuse(batch, executed);
      else if (executed.effects.length === 0 && stateMachine.isNextOfSession(sessionId, sequence)) {
        const reply = { kind: 'redisResults', results: executed.results };
        batch.sink.reply(batch.requestId, { kind: 'executed', reply: { kind: 'executed', reply } });
      }`,
      },
    ],
    features,
    async kill(load) {
      const { world, repliesOf } = await worldOf(load);
      const { leader } = world;
      const session = world.newSession();
      const attempt = () => world.answer(leader, world.send(leader, session, 1, 'SET lock me NX'));
      world.write('SET lock other');
      attempt();
      world.write('DEL lock');
      attempt();
      assert.deepEqual(repliesOf(world.read(['EXISTS lock'])), [':0']);
    },
  },
  {
    id: 98,
    title: 'a batch of reads is answered without a confirmation round',
    takenFrom: 'rules G11 and Q1',
    edits: [
      {
        file: 'src/core/node/replica/requests/reader.ts',
        find: 'else if (isForLeader(read.body))',
        replace: "else if (read.body.kind !== 'redisRead' && isForLeader(read.body))",
      },
    ],
    features,
    async kill(load) {
      const { world, batchOf } = await worldOf(load);
      const old = world.leader;
      world.write('SET a old');
      world.isolate(old.pid);
      world.until(() => world.serving() !== undefined && world.serving() !== old);
      world.write('SET a new');
      const id = old.ask({ kind: 'redisRead', batch: batchOf(['GET a']) });
      assert.equal(world.answer(old, id).kind, 'refused');
    },
  },
  {
    id: 99,
    title: "a round edits the leader's own collection instead of a fork",
    takenFrom: 'rule G11',
    edits: [
      { file: `${EXECUTION}/redis-overlay.ts`, find: 'shared?.fork() ??', replace: 'shared ??' },
    ],
    features,
    async kill(load) {
      const { redis } = await localOf(load);
      redis.run('RPUSH', 'jobs', 'a');
      redis.run('RPUSH', 'jobs', 'b');
      assert.equal(redis.run('LLEN', 'jobs'), ':2\r\n');
    },
  },
  {
    id: 100,
    title: "the key that a script computes is not checked against the user's prefix",
    takenFrom: 'rule G12',
    edits: [
      {
        file: `${EXECUTION}/database-view.ts`,
        find: 'checkName(this.#rights, name);',
        replace: '',
      },
    ],
    unseenBySimulator: 'simulated clients have no credentials',
    async kill(load) {
      const { redis } = await localOf(load);
      redis.rights = { mayWrite: true, prefixes: ['app/'], db: undefined };
      const script = "return redis.call('SET', 'not-' .. KEYS[1], 1)";
      assert.match(redis.run('EVAL', script, '1', 'app/key'), /^-NOPERM/);
    },
  },
  {
    id: 101,
    title: 'the effects of a command are not checked against the quota',
    takenFrom: 'rule G12',
    edits: [
      {
        file: `${EXECUTION}/batch-executor.ts`,
        find: 'checkSpace(this.#options, mark, result, context);',
        replace: '',
      },
    ],
    features: ['redis', 'caches'],
    async kill(load) {
      const { redis } = await localOf(load);
      redis.freeSpace = { sizeBytes: 0, isOnlyForDeletes: false, error: 'OOM' };
      assert.equal(redis.run('SET', 'a', '1'), '-OOM\r\n');
    },
  },
  {
    id: 102,
    title: 'a script that exceeds its budget keeps its earlier effects',
    takenFrom: 'rule G13',
    edits: [
      {
        file: `${EXECUTION}/batch-executor.ts`,
        find: 'this.#usedWork += REPLAY_WORK * draft.rewind(mark);',
        replace: '',
      },
    ],
    features,
    async kill(load) {
      const { redis } = await localOf(load);
      redis.limits = { ...redis.limits, maxWork: 50_000 };
      assert.match(
        redis.run('EVAL', "redis.call('INCR', 'n') while true do end", '0'),
        /work_limit/,
      );
      assert.equal(redis.run('EXISTS', 'n'), ':0\r\n');
    },
  },
  {
    id: 103,
    title: 'a round treats an overdue key as missing, but does not delete it',
    takenFrom: 'rule G14',
    edits: [
      {
        file: `${EXECUTION}/unit-context.ts`,
        find: "this.emit({ kind: 'drop', db, key, isExpired: true });",
        replace: '',
      },
    ],
    features,
    async kill(load) {
      const { redis, unit } = await localOf(load);
      redis.run('SET', 'a', '1', 'PX', '10');
      redis.logMs += 20;
      assert.deepEqual(redis.round([unit('EXISTS a')])[0]!.results, [
        { kind: 'reply', reply: ':0\r\n' },
      ]);
      // The clock of the next leader starts at the log time.
      redis.logMs -= 20;
      assert.equal(redis.run('EXISTS', 'a'), ':0\r\n');
    },
  },
  {
    id: 104,
    title: 'a read reports an overdue key as missing before the log has removed it',
    takenFrom: 'rule G14',
    edits: [
      {
        file: 'src/core/node/replica/requests/overdue-reads.ts',
        find: 'if (this.found.keys.length === 0) return outcome;',
        replace: 'return outcome;',
      },
    ],
    features,
    async kill(load) {
      const { world, batchOf } = await worldOf(load);
      world.write('SET a 1 PX 50');
      world.ticks(2);
      for (const { disk } of world.nodes) disk.isFast = false;
      world.scheduler.advance(60);
      const id = world.leader.ask({ kind: 'redisRead', batch: batchOf(['EXISTS a']) });
      world.ticks(20);
      assert.equal(world.leader.stateMachine.store.keyCount, 1);
      assert.ok(!world.leader.replies.has(id));
    },
  },
  {
    id: 105,
    title: 'EXEC misses a change of a watched key in its own round',
    takenFrom: 'rule G15',
    edits: [
      {
        file: `${EXECUTION}/batch-executor.ts`,
        find: 'hasChanged(watched, draft.effects, context)',
        replace: 'hasChanged(watched, [], context)',
      },
    ],
    features,
    async kill(load) {
      const { redis, unit } = await localOf(load);
      const watches = [{ db: 0, key: 'a', sinceIdx: redis.index, existed: false }];
      const exec = unit('PING', { isTransaction: true, watches });
      const [, second] = redis.round([unit('SET a 1')], [exec]);
      assert.deepEqual(second!.results, [{ kind: 'reply', reply: '*-1\r\n' }]);
    },
  },
  {
    id: 106,
    title: 'a round runs before the leader has applied its log',
    takenFrom: 'rule G9',
    edits: [
      {
        file: ROUNDS,
        find: 'if (this.#isApplied() || earlier !== undefined)',
        replace: 'if (!this.#pending.size || earlier !== undefined)',
      },
    ],
    features,
    async kill(load) {
      const { world } = await worldOf(load);
      const { leader } = world;
      const session = world.newSession();
      for (const { disk } of world.nodes) disk.isFast = false;
      leader.write({ kind: 'increment', key: 'n', by: 1n });
      world.settle();
      const id = world.send(leader, session, 1, 'INCR n');
      world.settle();
      world.mend();
      assert.equal(world.answer(leader, id).kind, 'executed');
    },
  },
];
