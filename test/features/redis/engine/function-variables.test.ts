/** When the variables of a library and the settings of Lua last, and when they are reset. */

import { expect, it } from 'vitest';

import {
  MAX_COMPILED_SCRIPTS,
  MAX_LIBRARY_VARIABLE_BYTES,
  MAX_NODE_VARIABLE_BYTES,
  REDIS_TRIAL_WORK,
} from '../../../../src/core/base/limits.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';
import { revokeAccess } from '../../../../src/features/hosts/admin/access.ts';
import { SimulatedCluster } from '../gateway/simulated-gateway.ts';
import {
  COUNTER,
  keepsNothingOfADiscardedCall,
  keepsVariablesForEachUser,
  libraryOf,
} from './function-scenarios.ts';
import { LocalRedis } from './local-redis.ts';

const MiB = 2 ** 20;
/** Counts its calls, and keeps the value of the expression in its first argument. */
const HOARD = libraryOf(
  'f',
  "t[#t + 1] = loadstring('return ' .. args[1])() return #t",
  'local t = {}',
);

it(
  'keeps separate variables for each user, and for each of its restrictions',
  keepsVariablesForEachUser,
);
it('keeps nothing of a call whose transaction is discarded', keepsNothingOfADiscardedCall);

it('keeps the variables when a command that did not use them is discarded', () => {
  const redis = new LocalRedis();
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  redis.exec(['FUNCTION', 'LOAD', COUNTER], ['FCALL', 'f', '0']);
  expect(redis.run('EVAL', 'while true do end', '0')).toContain('discarded');
  expect(redis.run('FCALL', 'f', '0')).toBe(':2\r\n');
});

it("lets neither another user nor a discarded script change a user's settings", () => {
  const redis = new LocalRedis();
  const probe = () =>
    redis.run('EVAL', "return cjson.encode(1 / 3) .. ' ' .. math.random(1e6)", '0');
  const meddle = 'cjson.encode_number_precision(2) math.randomseed(1)';
  redis.run('EVAL', 'cjson.encode_number_precision(3) math.randomseed(5)', '0');
  redis.rights = { ...ALL_RIGHTS, userName: 'other' };
  redis.run('EVAL', meddle, '0');
  redis.rights = ALL_RIGHTS;
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  redis.exec(['EVAL', meddle, '0'], ['EVAL', `${meddle} while true do end`, '0']);
  expect(probe()).toContain('0.333 524840');
});

it.each([
  ['strings', `('x'):rep(${MiB})`],
  ['keys', `{[('x'):rep(${MiB})] = 1}`],
  ['metatables', `setmetatable({}, {('x'):rep(${MiB})})`],
  ['closures', `(function(s) return function() s = s end end)(('x'):rep(${MiB}))`],
  ['iterators', `('x'):rep(${MiB}):gmatch('.')`],
  ['code', `loadstring('--' .. ('x'):rep(${MiB}), 'name')`],
])('resets the variables once they outgrow the limit by %s', (_, expression) => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', HOARD);
  const count = (2 * MAX_LIBRARY_VARIABLE_BYTES) / MiB;
  const replies = Array.from({ length: count }, () => redis.run('FCALL', 'f', '0', expression));
  expect(replies[4]).toBe(':5\r\n');
  expect(replies.lastIndexOf(':1\r\n')).toBeGreaterThan(0);
});

it('does not count the garbage of calls towards the limit', () => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', HOARD);
  for (let count = 1; count <= 40; count++)
    expect(redis.run('FCALL', 'f', '0', `('x'):rep(${MiB}):sub(1, 20)`)).toBe(`:${count}\r\n`);
});

it('resets the largest variables when all users together outgrow the limit', () => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', HOARD);
  const callAs = (userName: string, sizeBytes: number): string => {
    redis.rights = { ...ALL_RIGHTS, userName };
    return redis.run('FCALL', 'f', '0', `('x'):rep(${sizeBytes})`);
  };
  callAs('small', 1);
  callAs('largest', 12 * MiB);
  for (let at = 1; at < MAX_NODE_VARIABLE_BYTES / (8 * MiB); at++) callAs(`user${at}`, 8 * MiB);
  expect(['small', 'user1', 'largest'].map((name) => callAs(name, 1))).toEqual([
    ':2\r\n',
    ':2\r\n',
    ':1\r\n',
  ]);
});

it('keeps the variables of a library in use while many others are compiled', () => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', COUNTER);
  for (let count = 1; count <= 4; count++) {
    expect(redis.run('FCALL', 'f', '0')).toBe(`:${count}\r\n`);
    const load = (_: unknown, at: number) => [
      'FUNCTION',
      'LOAD',
      'REPLACE',
      libraryOf('g', `return ${count}, ${at}`),
    ];
    redis.exec(...Array.from({ length: MAX_COMPILED_SCRIPTS / 3 }, load));
  }
});

async function clusterWith(library: string) {
  const cluster = new SimulatedCluster('variables');
  const gateway = cluster.startGateway();
  const client = gateway.connect();
  await client.run(['function', 'load', library]);
  return { cluster, gateway, client };
}

it('counts through every gateway, and starts again when a former leader returns', async () => {
  const { cluster, client } = await clusterWith(COUNTER);
  expect(await client.run('fcall f 0', 'fcall f 0')).toEqual([1, 2]);
  expect(await cluster.startGateway().connect().run('fcall f 0')).toEqual([3]);
  const first = cluster.leader!;
  for (const next of [(first % 3) + 1, first]) {
    cluster.world.handOver(cluster.leader!, next);
    await cluster.pass(2_000);
    expect(cluster.leader).toBe(next);
    expect(await client.run('fcall f 0', 'fcall f 0')).toEqual([1, 2]);
  }
});

it('does not count the trial of a long call', async () => {
  const { client } = await clusterWith(COUNTER);
  const long = `for i = 1, ${2 * REDIS_TRIAL_WORK} do end`;
  expect(await client.run(['fcall', 'f', '0', long], 'fcall f 0')).toEqual([1, 2]);
});

it("gives a revoked user's variables to no later user of that name", async () => {
  const { cluster, gateway } = await clusterWith(COUNTER);
  const create = async () => gateway.logIn(await gateway.addUser('app'));
  expect(await (await create()).run('fcall f 0', 'fcall f 0')).toEqual([1, 2]);
  await cluster.until(revokeAccess(gateway.client, 'app'));
  expect(await (await create()).run('fcall f 0')).toEqual([1]);
});
