/** The last step of an upgrade raises the feature level, unless a member could not follow. */

import { expect, it } from 'vitest';

import { HIDDEN } from '../../../src/core/logic/redis-commands/batch/hidden-commands.js';
import { PROTOCOL_VERSIONS, REDIS_VERSION } from '../../../src/core/logic/wire/handshake-codec.js';
import { LocalRedis } from '../../logic/redis-commands/local-redis.js';
import { RedisWorld, repliesOf } from './redis-world.js';

/** A cluster with data at level 4, whose nodes report `versions.all` when they connect. */
function previousRelease() {
  const versions = { all: REDIS_VERSION };
  const world = new RedisWorld({ versionOf: () => versions.all });
  world.write('SET key value');
  versions.all = PROTOCOL_VERSIONS.highest;
  const upgrade = (pid: number) => {
    world.crash(pid);
    world.restart(pid);
    world.ticks(20);
  };
  const levels = () => world.nodes.map(({ stateMachine }) => stateMachine.level);
  return { world, upgrade, levels };
}

it('the level stays while a member is older, and rises on request once none is', () => {
  const { world, upgrade, levels } = previousRelease();
  const [first, last] = world.followers(world.leader);
  upgrade(first!.pid);
  expect(repliesOf(world.write(HIDDEN.raiseLevel.name))[0]).toContain(
    `node ${last!.pid} runs an older`,
  );
  upgrade(last!.pid);
  expect(repliesOf(world.write('GET key', 'DEL other'))).toEqual(['$5\r\nvalue', ':0']);
  expect(levels()).toEqual([4, 4, 4]);
  for (let request = 0; request < 2; request++) {
    expect(repliesOf(world.write(HIDDEN.raiseLevel.name))).toEqual([':6']);
  }
  world.ticks(5);
  expect(levels()).toEqual([6, 6, 6]);
});

it('gateways may report Redis 7.4 once no member is older, which does not raise the level', () => {
  const { world, upgrade, levels } = previousRelease();
  for (const { pid } of world.followers(world.leader)) {
    expect(repliesOf(world.write(HIDDEN.isUpgraded.name))).toEqual([':0']);
    expect(repliesOf(world.write('EVAL return(redis.REDIS_VERSION) 0'))).toEqual(['$5\r\n7.2.0']);
    upgrade(pid);
  }
  expect(repliesOf(world.write(HIDDEN.isUpgraded.name))).toEqual([':1']);
  expect(levels()).toEqual([4, 4, 4]);
});

it('a script sees Redis 7.4, and its os.clock advances', () => {
  const script =
    'local start = os.clock() while os.clock() < start + 0.0001 do end return redis.REDIS_VERSION';
  expect(new LocalRedis().run('EVAL', script, '0')).toContain('7.4.0');
});

it('neither a reader nor a script can raise the level', () => {
  const redis = new LocalRedis();
  expect(redis.run('EVAL', `return redis.call('${HIDDEN.raiseLevel.name}')`, '0')).toMatch(
    /Unknown Redis command/,
  );
  redis.rights = { ...redis.rights, mayWrite: false };
  expect(redis.run(HIDDEN.raiseLevel.name)).toMatch(/NOPERM/);
});
