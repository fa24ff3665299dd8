/** What functions promise beyond the replies that are compared with Redis. */

import { expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { MAX_LIBRARY_BYTES } from '../../../../src/core/base/limits.ts';
import { SimulatedCluster } from '../gateway/simulated-gateway.ts';
import { ALL_RIGHTS, type Rights } from '../../../../src/features/redis/engine/model/rights.ts';
import { addSecondPassword } from '../../../../src/features/redis/client/passwords.ts';
import { revokeAccess, revokePassword } from '../../../../src/features/hosts/admin/access.ts';
import { libraryOf, NOT_FOUND, runsPrivateCodeOnlyForItsOwner } from './function-scenarios.ts';
import { LocalRedis } from './local-redis.ts';

const ONE = libraryOf('f', 'return 1');

it('runs the code of a restricted user only for that user', runsPrivateCodeOnlyForItsOwner);

it("accepts Valkey's name server, which is read-only and can be shadowed", () => {
  const redis = new LocalRedis();
  const code = "server.register_function('f', function() return server.call('incr', 'n') end)";
  redis.run('FUNCTION', 'LOAD', `#!lua name=valkey\n${code}`);
  expect(redis.run('FCALL', 'f', '0')).toBe(':1\r\n');
  expect(redis.run('EVAL', "return server == redis and server.pcall('incr', 'n')", '0')).toBe(
    ':2\r\n',
  );
  expect(redis.run('EVAL', 'local server = 3 return server', '0')).toBe(':3\r\n');
  for (const change of ['server = 1', 'server.call = 1'])
    expect(redis.run('EVAL', change, '0')).toContain('readonly');
});

it('does not repeat the top level for calls that change no variable', () => {
  const redis = new LocalRedis();
  redis.run(
    'FUNCTION',
    'LOAD',
    libraryOf('f', 'return t[7]', 'local t = {} for i = 1, 9999 do t[i] = i end'),
  );
  redis.run('FCALL', 'f', '0');
  redis.limits = { ...redis.limits, maxWork: 2_000 };
  expect(redis.run('FCALL', 'f', '0')).toBe(':7\r\n');
});

it('ends an endless loop at the top level and in a function, and keeps no write', () => {
  const redis = new LocalRedis();
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  const endless = 'while true do end';
  expect(redis.run('FUNCTION', 'LOAD', libraryOf('f', '', endless))).toMatch(/^-ERR .*work/);
  redis.run('FUNCTION', 'LOAD', libraryOf('f', `redis.call('set', 'k', 1) ${endless}`));
  expect(redis.run('FCALL', 'f', '0')).toMatch(/^-ERR .*work/);
  expect(redis.run('EXISTS', 'k')).toBe(':0\r\n');
});

it('restores all libraries of a payload or none', () => {
  const redis = new LocalRedis();
  redis.exec(['FUNCTION', 'LOAD', ONE], ['FUNCTION', 'LOAD', libraryOf('g', 'return 2')]);
  const payload = redis
    .run('FUNCTION', 'DUMP')
    .replace(/^.*\r\n/, '')
    .slice(0, -2);
  expect(redis.run('FUNCTION', 'RESTORE', payload)).toBe('-ERR Library f already exists\r\n');
  redis.exec(
    ['FUNCTION', 'FLUSH'],
    ['FUNCTION', 'LOAD', libraryOf('g', '').replace('=g', '=other')],
  );
  expect(redis.run('FUNCTION', 'RESTORE', payload, 'REPLACE')).toBe(
    '-ERR Function g already exists\r\n',
  );
  expect(redis.run('FCALL', 'f', '0')).toBe(NOT_FOUND);
  redis.exec(['FUNCTION', 'RESTORE', payload, 'FLUSH'], ['FLUSHALL']);
  expect(redis.run('FCALL', 'g', '0')).toBe(':2\r\n');
});

it('accepts only unchanged code and deletions in a full store', () => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', ONE);
  redis.freeSpace = { sizeBytes: 0, isOnlyForDeletes: false, error: 'OOM' };
  expect(redis.run('FUNCTION', 'LOAD', 'REPLACE', ONE)).toBe('$1\r\nf\r\n');
  expect(redis.run('FUNCTION', 'LOAD', libraryOf('g', ''))).toBe('-OOM\r\n');
  expect(redis.run('FUNCTION', 'DELETE', 'f')).toBe('+OK\r\n');
});

it('keeps the old library if the new one exceeds the limit', () => {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', ONE);
  const large = libraryOf('f', '', '-'.repeat(MAX_LIBRARY_BYTES));
  expect(redis.run('FUNCTION', 'LOAD', 'REPLACE', large)).toContain('would exceed');
  expect(redis.run('FCALL', 'f', '0')).toBe(':1\r\n');
});

it("deletes a user's private libraries with the user, but not with one of its passwords", async () => {
  const cluster = new SimulatedCluster('functions');
  const gateway = cluster.startGateway();
  const create = async (name: string) => gateway.logIn(await gateway.addUser(name, { db: 0 }));
  const [app, other] = [await create('app'), await create('app2')];
  for (const user of [app, other]) await user.run(['function', 'load', ONE]);
  await gateway.connect().run(['function', 'load', libraryOf('shared', 'return 2')]);
  const options = { chosen: undefined, timeoutMs: 10_000 };
  const { password } = await cluster.until(addSecondPassword(gateway.client, 'app', options));
  await cluster.until(revokePassword(gateway.client, 'app', 'old'));
  expect(await (await gateway.logIn(`AUTH app ${password!}`)).run('fcall f 0')).toEqual([1]);
  await cluster.until(revokeAccess(gateway.client, 'app'));
  const successor = await create('app');
  expect(await successor.run('fcall f 0', 'fcall shared 0')).toEqual([NOT_FOUND.trim(), 2]);
  expect(await successor.run(['function', 'load', ONE])).toEqual(['f']);
  expect(await other.run('fcall f 0')).toEqual([1]);
});

it('lets an unrestricted flush delete the imported libraries of a user that does not exist', () => {
  const redis = new LocalRedis();
  const user = { ...ALL_RIGHTS, userName: 'app', db: 0 };
  const as = (rights: Rights, ...command: string[]): string => {
    redis.rights = rights;
    return redis.run(...command);
  };
  as(user, 'FUNCTION', 'LOAD', ONE);
  as(ALL_RIGHTS, 'FUNCTION', 'FLUSH');
  expect(as(user, 'FCALL', 'f', '0')).toBe(NOT_FOUND);
});

it('a script sees Redis 7.4, and its os.clock advances', () => {
  const script =
    'local start = os.clock() while os.clock() < start + 0.0001 do end return redis.REDIS_VERSION';
  expect(new LocalRedis().run('EVAL', script, '0')).toContain('7.4.0');
});

it('lets a gateway that may only read flush functions while there are none', async () => {
  const cluster = new SimulatedCluster('reading gateway');
  const gateway = cluster.startGateway();
  const reader = await gateway.logIn(await gateway.addUser('app', { role: 'reader' }));
  gateway.intercept = ({ kind }) =>
    kind === 'redis' ? new OmnikvError('OMNIKV_NOT_ALLOWED', 'only reads') : undefined;
  expect(await reader.run('function flush')).toEqual(['+OK']);
  await cluster.startGateway().connect().run(['function', 'load', ONE]);
  expect(String(await reader.run('function flush'))).toMatch(/^-NOPERM/);
});
