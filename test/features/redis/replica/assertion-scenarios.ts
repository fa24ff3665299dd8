/** What a failed assertion in a Redis command stops. The bug bank shares these scenarios. */

import { warningOf } from '../../../../src/core/store/wire/node-conditions.ts';
import assert from 'node:assert/strict';

import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { unitOf } from '../engine/local-redis.ts';
import { RedisWorld, type Line } from './redis-world.ts';

const DISCARDED = {
  kind: 'discarded',
  error: "ERR omnikv failed, and changed nothing: a command publishes on Sentinel's channel (G41)",
};

/** Runs the unit between two healthy commands, while APPEND has a bug that follows its write. */
function expectDiscarded(faulty: Line): void {
  const world = new RedisWorld();
  const append = findCommand('append')!;
  const { run } = append;
  const withBug: typeof run = (args, context) => {
    const reply = run(args, context);
    context.publish('+switch-master', 'elsewhere');
    return reply;
  };
  Object.assign(append, { run: withBug });
  try {
    const { results } = world.write('INCR healthy', faulty, 'INCR healthy');
    assert.deepEqual(results, [
      { kind: 'reply', reply: ':1\r\n' },
      DISCARDED,
      { kind: 'reply', reply: ':2\r\n' },
    ]);
  } finally {
    Object.assign(append, { run });
  }
  assert.deepEqual(world.read(['DBSIZE']).results, [{ kind: 'reply', reply: ':1\r\n' }]);
  assert.deepEqual(world.leader.fatal, []);
  assert.equal(world.leader.replica.assertions.count, 1);
  assert.match(
    world.leader.replica.conditions.map(warningOf).join(),
    /^an internal check has failed \(G41\)/,
  );
}

function script(call: string): Line {
  return unitOf([['EVAL', `redis.call('SET', 'a', 1) ${call} return 1`, '0']]);
}

export const DISCARDS = {
  'a command': () => expectDiscarded('APPEND k v'),
  'a transaction': () => {
    const commands = [
      ['SET', 'a', '1'],
      ['APPEND', 'k', 'v'],
    ];
    expectDiscarded(unitOf(commands, { isTransaction: true }));
  },
  'a script with redis.pcall': () => expectDiscarded(script("redis.pcall('APPEND', 'k', 'v')")),
  'a script with pcall': () => expectDiscarded(script("pcall(redis.call, 'APPEND', 'k', 'v')")),
  'a script with xpcall': () =>
    expectDiscarded(script("xpcall(function() redis.call('APPEND', 'k', 'v') end, tostring)")),
};
