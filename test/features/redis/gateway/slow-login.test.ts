/** A starved leader may need seconds for the scrypt of a chosen password, and answers `LOADING` after each. */

import { expect, it } from 'vitest';

import type { Scheduler } from '../../../../src/core/base/platform/ports/index.ts';
import { Users } from '../../../../src/features/redis/gateway/events/users.ts';
import type { Batcher } from '../../../../src/features/redis/gateway/requests/batcher.ts';

const PENDING = { kind: 'discarded', error: 'LOADING omnikv is still verifying the password' };
const RIGHT = { kind: 'command', reply: '*3\r\n:7\r\n:-1\r\n:0\r\n' };
const WRONG = { kind: 'command', reply: '$-1\r\n' };

function logIn(results: readonly unknown[]) {
  const left = [...results];
  const batcher = { execute: () => Promise.resolve({ result: left.shift() }) };
  const users = new Users({} as Scheduler, batcher as unknown as Batcher);
  return { login: users.verify('shop', 'a chosen password'), left };
}

it('admits a client whose password takes the leader four seconds, without an error', async () => {
  const { login } = logIn([PENDING, PENDING, PENDING, PENDING, RIGHT]);
  expect(await login).toMatchObject({ serial: 7, name: 'shop' });
});

it('rejects a wrong password that takes long, and then asks no more', async () => {
  const { login, left } = logIn([PENDING, WRONG, RIGHT]);
  expect([await login, left]).toEqual([undefined, [RIGHT]]);
});

it('tells the client to try again after five seconds', async () => {
  const { login, left } = logIn([...Array.from({ length: 5 }, () => PENDING), RIGHT]);
  await expect(login).rejects.toThrow(/^LOADING/);
  expect(left).toEqual([RIGHT]);
});
