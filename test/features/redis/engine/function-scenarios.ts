/** Promises about functions that the bug bank checks too. */

import assert from 'node:assert/strict';

import { ALL_RIGHTS, type Rights } from '../../../../src/features/redis/engine/model/rights.ts';
import { LocalRedis } from './local-redis.ts';

export const NOT_FOUND = '-ERR Function not found\r\n';

/** A library with one function of the same name. */
export function libraryOf(name: string, body: string, top = ''): string {
  return `#!lua name=${name}\n${top}\nredis.register_function('${name}', function(keys, args) ${body} end)`;
}

export function runsPrivateCodeOnlyForItsOwner(): void {
  const writer: Rights = { mayWrite: true, prefixes: [''], db: undefined, userName: 'app' };
  const limits = [
    { prefixes: ['a'] },
    { prefixes: ['ab'] },
    { prefixes: ['a', 'b'] },
    { db: 0 },
    { isFlushDenied: true },
    { db: 0, isFlushDenied: true },
    { db: 0, userName: 'other' },
  ];
  const users = limits.map((limit): Rights => ({ ...writer, ...limit }));
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', libraryOf('f', 'return -1'));
  for (const [at, user] of users.entries()) {
    redis.rights = user;
    redis.run('FUNCTION', 'FLUSH');
    assert.match(redis.run('FUNCTION', 'DELETE', 'f'), /^-NOPERM/);
    assert.equal(redis.run('FCALL', 'f', '0'), ':-1\r\n');
    redis.run('FUNCTION', 'LOAD', libraryOf('f', `return ${at}`));
  }
  for (const user of [...users, writer, ALL_RIGHTS]) {
    redis.rights = user;
    assert.equal(redis.run('FCALL', 'f', '0'), `:${users.indexOf(user)}\r\n`);
    assert.equal(
      redis
        .run('FUNCTION', 'LIST', 'WITHCODE')
        .match(/return -?\d/g)
        ?.join(),
      `return ${users.indexOf(user)}`,
    );
  }
}

/** A function `f` that counts its calls, and then runs the code in its first argument. */
export const COUNTER = libraryOf(
  'f',
  'n = n + 1 if args[1] then loadstring(args[1])() end return n',
  'local n = 0',
);

export function keepsVariablesForEachUser(): void {
  const redis = new LocalRedis();
  redis.run('FUNCTION', 'LOAD', COUNTER);
  const limits = [
    {},
    { userName: 'a' },
    { userName: 'b' },
    { db: 0 },
    { prefixes: ['a'] },
    { mayWrite: false },
  ];
  for (const expected of [':1\r\n', ':2\r\n']) {
    for (const limit of limits) {
      redis.rights = { ...ALL_RIGHTS, ...limit };
      assert.equal(redis.run('FCALL', 'f', '0'), expected);
    }
  }
}

export function keepsNothingOfADiscardedCall(): void {
  const redis = new LocalRedis();
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  const once =
    "if not done then redis.call('incr', 'n') done = true end return redis.call('get', 'n')";
  redis.run('FUNCTION', 'LOAD', libraryOf('f', once, 'local done'));
  assert.match(redis.exec(['FCALL', 'f', '0'], ['EVAL', 'while true do end', '0']), /discarded/);
  assert.equal(redis.run('FCALL', 'f', '0'), '$1\r\n1\r\n');
}
