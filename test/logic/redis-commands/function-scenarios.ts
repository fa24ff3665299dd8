/** Promises about functions that the bug bank checks too. */

import assert from 'node:assert/strict';

import { ALL_RIGHTS, type Rights } from '../../../src/core/logic/redis-commands/model/rights.js';
import { LocalRedis } from './local-redis.js';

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

export function leavesNothingForTheNextCall(): void {
  const redis = new LocalRedis();
  for (const [top, body] of [
    ['local n = 0', 'n = n + 1 return n'],
    ['local n = 0 local function up() n = n + 1 return n end', 'return up()'],
    ['local t = {a = {n = 0}}', 't.a.n = t.a.n + 1 return t.a.n'],
    ['local t t = {}', 't[#t + 1] = 1 return #t'],
    ['local t = {}', 'table.insert(t, 1) return #t'],
    ['local t = {2, 1}', 'return table.remove(t)'],
    ['local t = {1, 0}', 'local n = t[1] table.sort(t) return n'],
    ['local t = {}', 'rawset(t, #t + 1, 1) return #t'],
    ['local t = {}', 'local n = t.n or 1 setmetatable(t, {__index = {n = 2}}) return n'],
    ["local digits = ('12'):gmatch('.')", 'return tonumber(digits())'],
    ['local a, b = {}, {} local t = {[a] = 0, [b] = 1}', 'return t[b]'],
  ] as const) {
    redis.run('FUNCTION', 'LOAD', 'REPLACE', libraryOf('f', body, top));
    for (let count = 0; count < 3; count++)
      assert.equal(redis.run('FCALL', 'f', '0'), ':1\r\n', body);
  }
}
