import { describe, expect, it } from 'vitest';

import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { REDIS_TRIAL_WORK } from '../../../../src/core/base/limits.ts';
import { unitOf } from '../engine/local-redis.ts';
import { increment, put } from '../../../support/replica-world.ts';
import { RedisWorld, repliesOf, type Line } from './redis-world.ts';

const times = (count: number, line: string) => Array.from({ length: count }, () => line.split(' '));

describe('a round of Redis commands', () => {
  it('leaves the same state on every node', () => {
    const world = new RedisWorld();
    const result = world.write('SET a 1', 'INCR a', 'SADD s x y z', 'SPOP s', 'HSET h f v');
    expect(repliesOf(result).slice(0, 3)).toEqual(['+OK', ':2', ':3']);
    world.ticks(3);
    expect(new Set(world.nodes.map((node) => node.stateMachine.digest())).size).toBe(1);
  });

  it('sees a native write that was appended but not yet applied (G9)', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const session = world.newSession();
    for (const node of world.nodes) node.disk.isFast = false;
    leader.write(put('n', 5n));
    world.settle();
    const id = world.send(leader, session, 1, 'INCR n');
    world.ticks(2);
    world.mend();
    expect(repliesOf(world.results(leader, id))).toEqual([':6']);
  });

  it('neither starves nor is starved by native writes', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const session = world.newSession();
    for (let sequence = 1; sequence <= 20; sequence++) {
      const native = leader.write(increment('n'));
      world.results(leader, world.send(leader, session, sequence, 'INCR n'));
      world.answer(leader, native);
    }
    expect(repliesOf(world.read(['GET n']))).toEqual(['$2\r\n40']);
  });

  it('executes two copies of a batch once, even in one round (G10)', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const session = world.newSession();
    const ids = [1, 2].map(() => world.send(leader, session, 1, 'INCR n'));
    expect(ids.map((id) => repliesOf(world.results(leader, id)))).toEqual([[':1'], [':1']]);
    expect(repliesOf(world.read(['GET n']))).toEqual(['$1\r\n1']);
  });

  it('lets no late copy of a failed SET NX take the lock (G10)', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const session = world.newSession();
    world.write('SET lock other');
    const attempt = () =>
      repliesOf(world.results(leader, world.send(leader, session, 1, 'SET lock me NX')));
    expect(attempt()).toEqual(['$-1']);
    world.write('DEL lock');
    expect(attempt()).toEqual(['$-1']);
    expect(repliesOf(world.read(['EXISTS lock']))).toEqual([':0']);
  });

  it.each(['before', 'after'])(
    'takes effect once if its leader is cut off %s replication (G8)',
    (when) => {
      const world = new RedisWorld();
      const old = world.leader;
      const session = world.newSession();
      for (const { pid } of world.followers(old)) {
        if (when === 'before') world.silence(old.pid, pid);
        world.silence(pid, old.pid);
      }
      const first = world.send(old, session, 1, 'RPUSH jobs a');
      world.settle();
      world.isolate(old.pid);
      expect(world.answer(old, first).kind).toBe('unknown');
      world.until(() => world.serving() !== undefined && world.serving() !== old);
      const next = world.leader;
      expect(repliesOf(world.results(next, world.send(next, session, 1, 'RPUSH jobs a')))).toEqual([
        ':1',
      ]);
      expect(repliesOf(world.read(['LLEN jobs']))).toEqual([':1']);
    },
  );

  it('changes nothing at another index than its own, not even its session (G7)', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const sessionId = world.newSession();
    const index = leader.stateMachine.appliedIdx + 1;
    const empty = new Uint8Array(0);
    const command = {
      kind: 'effects',
      index,
      sessionId,
      sequence: 1,
      effects: empty,
      results: empty,
    } as const;
    leader.omniPaxos.appendNow([encodeCommand(command)]);
    world.ticks(2);
    expect(repliesOf(world.results(leader, world.send(leader, sessionId, 1, 'INCR n')))).toEqual([
      ':1',
    ]);
  });

  it('rejects a malformed batch, and one outside a session', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const operation = { kind: 'redis', batch: Uint8Array.of(0, 99) } as const;
    for (const id of [leader.request(world.newSession(), 1, operation), leader.write(operation)]) {
      expect(world.answer(leader, id)).toMatchObject({ kind: 'refused', code: 'OMNIKV_USAGE' });
    }
    expect(leader.fatal).toEqual([]);
  });

  it('answers a large batch in part, and the rest has no effect', () => {
    const world = new RedisWorld();
    const { results } = world.write(...times(20_000, 'INCR n').map((args) => unitOf([args])));
    expect(results.length).toBeGreaterThan(1_000);
    expect(results.length).toBeLessThan(20_000);
    expect(repliesOf(world.read(['GET n']))[0]).toContain(String(results.length));
  });

  it('stops before a read with a large reply, which would enter the log', () => {
    const world = new RedisWorld();
    const result = world.write(`SET big ${'x'.repeat(100_000)}`, 'GET big', 'SET after 1');
    expect([repliesOf(result), result.stop]).toEqual([['+OK'], 'largeRead']);
  });

  it('accepts only commands that do not grow a store whose quota is used up (G12)', () => {
    const world = new RedisWorld();
    world.write('RPUSH jobs a b', 'SET n 9');
    world.answer(world.leader, world.leader.write({ kind: 'setQuota', quotaBytes: 1 }));
    const growing = unitOf([
      ['DEL', 'n'],
      ['SET', 'other', 'x'.repeat(500)],
    ]);
    expect(repliesOf(world.write(growing, 'INCR n', 'LPOP jobs'))).toEqual([
      expect.stringMatching(/^OOM /),
      ':10',
      '$1\r\na',
    ]);
  });

  it('never shows a key after its TTL, and keeps it removed across a failover (G14)', () => {
    const world = new RedisWorld();
    world.write('HSET h f v', 'PEXPIRE h 100');
    world.ticks(9);
    expect(repliesOf(world.read(['EXISTS h']))).toEqual([':1']);
    world.scheduler.advance(30);
    expect(repliesOf(world.read(['EXISTS h']))).toEqual([':0']);
    world.crash(world.leader.pid);
    world.until(() => world.serving() !== undefined);
    expect(repliesOf(world.read(['EXISTS h']))).toEqual([':0']);
  });
});

describe('WATCH (G15)', () => {
  const exec = (world: RedisWorld, sinceIdx: number) => {
    const watches = [{ db: 0, key: '\xc3\xa9', sinceIdx, existed: true }];
    return repliesOf(world.write(unitOf([['PING']], { isTransaction: true, watches })));
  };

  it.each([
    [
      'a native put',
      (world: RedisWorld) => world.answer(world.leader, world.leader.write(put('é', 2n))),
    ],
    ['a change of only the TTL', (world: RedisWorld) => world.write('EXPIRE \xc3\xa9 100')],
    [
      'a native change of only the TTL',
      (world: RedisWorld) =>
        world.answer(
          world.leader,
          world.leader.write({ kind: 'touch', key: 'é', ttlMs: 9_000, condition: undefined }),
        ),
    ],
    ['a flush', (world: RedisWorld) => world.write('FLUSHALL')],
  ])('notices %s', (_, change) => {
    const world = new RedisWorld();
    world.write('SET \xc3\xa9 1');
    const { sinceIdx } = world.read([]);
    world.write('SET other 1');
    expect(exec(world, sinceIdx)).toEqual(['+PONG']);
    change(world);
    expect(exec(world, sinceIdx)).toEqual(['*-1']);
  });

  it.each([
    ['SET \xc3\xa9 1 EX 100', '*-1'],
    ['SET \xc3\xa9 1', '+PONG'],
  ])('notices the native removal of a TTL only if the key had one: %s', (command, reply) => {
    const world = new RedisWorld();
    world.write(command);
    const { sinceIdx } = world.read([]);
    world.answer(
      world.leader,
      world.leader.write({ kind: 'touch', key: 'é', ttlMs: undefined, condition: undefined }),
    );
    expect(exec(world, sinceIdx)).toEqual([reply]);
  });

  it('survives a change of leader', () => {
    const world = new RedisWorld();
    world.write('SET \xc3\xa9 1');
    const { sinceIdx } = world.read([]);
    world.crash(world.leader.pid);
    world.until(() => world.serving() !== undefined);
    expect(exec(world, sinceIdx)).toEqual(['+PONG']);
  });
});

describe('a long command (G13)', () => {
  const long = unitOf(times(50_000, 'INCR n'));
  const notices = (world: RedisWorld) =>
    world.relayed.flatMap(({ message }) => (message.kind === 'busy' ? [message.forMs] : []));

  it('runs whole, after the leader has warned its peers', () => {
    const world = new RedisWorld();
    expect(repliesOf(world.write(long))[0]).toMatch(/:50000$/);
    expect(notices(world).map((forMs) => forMs > 0)).toEqual([true, true, false, false]);
  });

  it('is discarded whole beyond the work limit, and the error names the setting', () => {
    const world = new RedisWorld({ workLimit: REDIS_TRIAL_WORK });
    expect(repliesOf(world.write(long))[0]).toContain('work_limit');
    expect(repliesOf(world.read(['EXISTS n']))).toEqual([':0']);
  });

  it('causes no election while the leader is silent, but only until the notice lapses', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const followers = world.followers(leader);
    const { ballot } = leader.omniPaxos.getCurrentLeader()!;
    world.send(leader, world.newSession(), 1, long);
    world.settle();
    for (const { pid } of followers) world.silence(leader.pid, pid);
    world.ticks(400);
    for (const { omniPaxos } of followers)
      expect(omniPaxos.getCurrentLeader()?.ballot).toEqual(ballot);
    world.until(() => followers.some(({ omniPaxos }) => omniPaxos.status().isServing), 300);
  });

  it('does not delay the failover after the leader has crashed', () => {
    const failoverMs = (line: Line) => {
      const world = new RedisWorld();
      const { leader, scheduler } = world;
      world.send(leader, world.newSession(), 1, line);
      world.settle();
      world.crash(leader.pid);
      const crashedAtMs = scheduler.nowMs();
      world.until(() => world.serving() !== undefined);
      return scheduler.nowMs() - crashedAtMs;
    };
    expect(failoverMs(long)).toBe(failoverMs('INCR n'));
  });
});

describe('a large read', () => {
  it('shows one version of its collection, although writes go on between its parts (G11)', () => {
    const world = new RedisWorld();
    const values = Array.from({ length: 10_000 }, (_, at) => String(at).padStart(100, '0'));
    for (let at = 0; at < values.length; at += 2_000) {
      world.write(unitOf([['RPUSH', 'list', ...values.slice(at, at + 2_000)]]));
    }
    let writeCount = 0;
    const result = world.read(['LRANGE list 0 -1'], () => {
      writeCount += world.write('LSET list -1 changed', 'LPOP list 100').results.length;
    });
    expect(writeCount).toBeGreaterThan(2);
    expect(repliesOf(result)).toEqual([
      `*10000\r\n${values.map((value) => `$100\r\n${value}`).join('\r\n')}`,
    ]);
  });
});

describe('the event feed (G16)', () => {
  it('reports a push that came before the request, on any node', () => {
    const world = new RedisWorld();
    const { results, sinceIdx } = world.write('BLPOP jobs 0');
    expect(results).toMatchObject([{ kind: 'blocked', wait: { keys: ['jobs'] } }]);
    world.write('RPUSH jobs a b');
    for (const node of world.nodes) {
      expect(world.events(node, world.poll(node, sinceIdx))).toMatchObject([
        { kind: 'key', key: 'jobs' },
      ]);
    }
  });

  it('stays silent about an attempt that found nothing', () => {
    const world = new RedisWorld();
    const id = world.poll(world.leader, world.read([]).sinceIdx);
    world.write('BLPOP jobs 0');
    world.ticks(10);
    expect(world.leader.replies.has(id)).toBe(false);
  });
});
