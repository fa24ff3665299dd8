import { describe, expect, it, vi } from 'vitest';

import { AssertionCounter } from '../../../../src/core/base/assert.ts';
import { assertEffect } from '../../../../src/features/redis/engine/execution/effect-rules.ts';
import type { Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { ALL_RIGHTS, type Rights } from '../../../../src/features/redis/engine/model/rights.ts';
import { unitOf } from '../engine/local-redis.ts';
import { DISCARDS } from './assertion-scenarios.ts';
import { RedisWorld } from './redis-world.ts';

describe('a failed assertion', () => {
  it.each(Object.entries(DISCARDS))('discards %s whole, and nothing else (G76)', (_, scenario) =>
    scenario(),
  );

  it('stops a leader whose effects land at another index, and the others go on (G7)', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const session = world.newSession();
    const appendNow = leader.omniPaxos.appendNow.bind(leader.omniPaxos);
    vi.spyOn(leader.omniPaxos, 'appendNow').mockImplementation((entries) =>
      appendNow([...entries, ...entries]),
    );
    const id = world.send(leader, session, 1, 'INCR n');
    world.until(() => leader.fatal.length > 0);
    expect(leader.fatal).toMatchObject([{ rule: 'G7' }]);
    expect(leader.replies.has(id)).toBe(false);

    const findNext = () =>
      world.nodes.find((node) => node !== leader && node.replica.status().isServing);
    world.until(() => findNext() !== undefined);
    const next = findNext()!;
    const { results } = world.results(next, world.send(next, session, 1, 'INCR n'));
    expect(results).toEqual([{ kind: 'reply', reply: ':1\r\n' }]);
  });
});

describe('no assertion fails', () => {
  it("if the leader's monotonic clock steps back", () => {
    const world = new RedisWorld();
    world.write('SET k v PX 100000');
    world.ticks(100);
    world.write('SET k v PX 100000');
    const nowMs = world.scheduler.nowMs.bind(world.scheduler);
    vi.spyOn(world.scheduler, 'nowMs').mockImplementation(() => nowMs() - 500);
    expect(world.write('SET k v PX 100000').results).toEqual([{ kind: 'reply', reply: '+OK\r\n' }]);
    expect(world.leader.replica.assertions.count).toBe(0);
  });

  it.each([
    ['PUBLISH', '+switch-master', 'elsewhere'],
    ['EVAL', "return redis.call('PUBLISH', '+switch-master', 'elsewhere')", '0'],
    ...['EVAL', 'EVAL_RO', 'EVALSHA', 'EVALSHA_RO', 'FCALL', 'FCALL_RO'].map((name) => [
      'EVAL',
      `return redis.call('${name}', 'return 1', 0)`,
      '0',
    ]),
    ['SET', 'k'.repeat(70_000), 'v'],
  ])('for a command that a client may not send: %s %#', (...command) => {
    const assertions = new AssertionCounter();
    const [result] = new RedisWorld({}, 1).write(unitOf([command])).results;
    expect(JSON.stringify(result)).toMatch(/ERR|NOPERM/);
    expect(assertions.last).toBeUndefined();
  });
});

describe('an effect', () => {
  const set: Effect = { kind: 'set', db: 1, key: 'app:k', value: '', keepsTtl: false };
  const drop = { kind: 'drop', db: 1, key: 'k', isExpired: false } as const;

  it.each<[string, Effect, Partial<Rights>]>([
    ['of a reader', set, { mayWrite: false }],
    ['in another database', set, { db: 2 }],
    ['outside the prefix', drop, { prefixes: ['app:'] }],
    ['that flushes under a prefix', { kind: 'clear', db: 1 }, { prefixes: ['app:'] }],
    ['that swaps despite --no-flush', { kind: 'swap', db: 1, otherDb: 2 }, { isFlushDenied: true }],
  ])('%s breaks G12', (_, effect, rights) => {
    expect(() => assertEffect(effect, { ...ALL_RIGHTS, ...rights })).toThrow('(G12)');
  });

  it("may expire or evict a key beyond its user's rights", () => {
    const reader = { mayWrite: false, prefixes: ['app:'], db: 0 };
    assertEffect({ ...drop, isExpired: true }, reader);
    assertEffect({ ...drop, isEvicted: true }, reader);
  });
});
