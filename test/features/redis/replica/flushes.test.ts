import { expect, it } from 'vitest';

import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { AuditLines } from '../../../support/audit-lines.ts';
import { unitOf } from '../engine/local-redis.ts';
import { RedisWorld, repliesOf, type Line } from './redis-world.ts';

const SCRIPT = "redis.call('incr', 'n'); pcall(redis.pcall, 'flushall')";

it.each<[string, Line]>([
  ['command', 'FLUSHALL'],
  ['script', unitOf([['EVAL', SCRIPT, '0']])],
  ['transaction', { ...unitOf([['INCR', 'n'], ['FLUSHDB']]), isTransaction: true }],
])('a %s that flushes begins its own entry (Y12)', (_, flush) => {
  const world = new RedisWorld();
  expect(repliesOf(world.write('SET a 1', flush, 'SET b 2'))).toEqual(['+OK']);
  expect(repliesOf(world.read(['EXISTS a', 'EXISTS n b']))).toEqual([':1', ':0']);
  expect(world.write('GET a', flush, 'SET b 2').results).toHaveLength(3);
  expect(repliesOf(world.read(['EXISTS a n', 'EXISTS b']))).toEqual([':0', ':1']);
});

it('the leader logs each flush that took effect, with its user and index', () => {
  const world = new RedisWorld();
  const lines: unknown[] = [];
  const logger = { ...silentLogger, warn: (...line: unknown[]) => void lines.push(line) };
  const ports = { clock: world.scheduler, scheduler: world.scheduler, logger };
  Object.assign(world.replicaOptions, { ports });
  for (const { pid } of world.nodes) world.crash(pid);
  world.mend();
  world.elect();
  lines.length = 0;
  world.write('FLUSHALL wrong', 'SET a 1', 'FLUSHALL');
  world.write('FLUSHDB');
  const index = world.leader.stateMachine.appliedIdx - 1;
  expect(lines).toEqual([
    ['redis-flushed', { command: 'flushdb', user: null, credential: 'local', index }],
  ]);
});

it("the leader audits what has taken effect, also a script's calls", () => {
  const [world, audit] = [new RedisWorld(), new AuditLines()];
  const ports = { clock: world.scheduler, scheduler: world.scheduler, logger: audit.logger };
  Object.assign(world.replicaOptions, { ports });
  for (const { pid } of world.nodes) world.crash(pid);
  world.mend();
  world.elect();
  world.write(unitOf([['EVAL', SCRIPT, '0']]), 'SET a 1');
  world.write('SWAPDB 0 99', 'FUNCTION DELETE none', 'FUNCTION LIST', 'SWAPDB 0 1');
  expect(audit.take().map(({ action }) => action)).toEqual(['redis.flushall', 'redis.swapdb']);
});
