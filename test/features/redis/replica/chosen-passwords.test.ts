/** The leader verifies a chosen password with a slow hash, and goes on serving meanwhile (N31). */

import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import { scrypt } from '../../../../src/features/redis/client/scrypt.ts';
import { batchOf, RedisWorld, repliesOf } from './redis-world.ts';

const digestOf = (n: number): string => n.toString(16).padStart(64, '0');
const RIGHT = digestOf(0);
const ACCEPTED: unknown = expect.stringMatching(/^\*3/);
const REJECTED = '$-1';

/** Its hash is the digest itself, and ends only when the test says so. */
class PasswordWorld extends RedisWorld {
  readonly hashes: { readonly salt: string; readonly end: () => void }[];

  constructor() {
    const hashes: PasswordWorld['hashes'] = [];
    super({
      scrypt: (digest, salt) =>
        new Promise((resolve) => hashes.push({ salt, end: () => resolve(digest) })),
    });
    this.hashes = hashes;
    for (const name of ['a', 'b']) this.addUser(name, RIGHT);
  }

  addUser(name: string, passwordHash: string): void {
    const user = { name, role: 'writer', prefix: '', db: undefined } as const;
    const change = {
      kind: 'chosenPassword',
      user,
      passwordHash,
      salt: name.repeat(32),
      nowMs: 0,
    } as const;
    this.answer(this.leader, this.leader.write({ kind: 'access', change }));
  }

  logIn(name: string, ...digests: string[]): number {
    const batch = batchOf(digests.map((digest) => `omnikv.loginprefixes ${name} ${digest}`));
    const id = this.leader.ask({ kind: 'redisRead', batch });
    this.ticks(2);
    return id;
  }

  async endHash(): Promise<void> {
    this.hashes.at(-1)!.end();
    await setImmediate();
    this.ticks(2);
  }

  repliesTo(id: number): string[] | undefined {
    const body = this.leader.replies.get(id);
    return body?.kind === 'redisPart' ? repliesOf(decodeResults(body.bytes)) : undefined;
  }
}

it('serves other commands during the hash, and needs none after the first right login', async () => {
  const world = new PasswordWorld();
  const wrong = world.logIn('a', digestOf(1));
  const right = world.logIn('a', RIGHT, RIGHT);
  expect(repliesOf(world.write('SET k v'))).toEqual(['+OK']);
  expect(repliesOf(world.read(['STRLEN k']))).toEqual([':1']);
  expect([world.repliesTo(wrong), world.hashes.length]).toEqual([undefined, 1]);
  await world.endHash();
  expect([world.repliesTo(wrong), world.repliesTo(right)]).toEqual([[REJECTED], undefined]);
  await world.endHash();
  expect(world.repliesTo(right)).toEqual([ACCEPTED, ACCEPTED]);
  expect(world.repliesTo(world.logIn('a', RIGHT, digestOf(2)))).toEqual([ACCEPTED, REJECTED]);
  expect(world.hashes).toHaveLength(2);
});

it('lets users take turns, and tells a login that waits too long to try again', async () => {
  const world = new PasswordWorld();
  const typos = world.logIn('a', ...Array.from({ length: 100 }, (_, at) => digestOf(at + 1)));
  const other = world.logIn('b', RIGHT);
  await world.endHash();
  await world.endHash();
  expect(world.repliesTo(other)).toEqual([ACCEPTED]);
  world.ticks(110);
  expect(world.repliesTo(typos)?.slice(0, 2)).toEqual([
    REJECTED,
    expect.stringMatching(/^LOADING/),
  ]);
  for (let count = 0; count < 100; count++) await world.endHash();
  expect(world.hashes.length).toBeLessThan(12);
});

it('admits no user that was revoked during the hash, nor its successor of the same name', async () => {
  const world = new PasswordWorld();
  const login = world.logIn('a', RIGHT);
  const change = { kind: 'revoke', name: 'a' } as const;
  world.answer(world.leader, world.leader.write({ kind: 'access', change }));
  world.addUser('a', digestOf(7));
  await world.endHash();
  await world.endHash();
  expect(world.repliesTo(login)).toEqual([REJECTED]);
});

it('keeps the parameters with which stored passwords were hashed', async () => {
  // Python's hashlib.scrypt computed this, with n=32768, r=8, p=1 and dklen=32.
  expect(await scrypt('ab'.repeat(32), 'cd'.repeat(16))).toBe(
    'ad89d4665f62774f3b437e0e7a3121a3e4d3312626ef3769f8c5eb24ef1bde79',
  );
});

it('accepts each of two chosen passwords, and no other (N33)', async () => {
  const world = new PasswordWorld();
  const change = {
    kind: 'secondPassword',
    name: 'a',
    passwordHash: digestOf(1),
    salt: 'c'.repeat(32),
    nowMs: 0,
  } as const;
  world.answer(world.leader, world.leader.write({ kind: 'access', change }));
  const id = world.logIn('a', digestOf(1), RIGHT, digestOf(2));
  for (let ended = 0; ended < 6; ended++) await world.endHash();
  expect(world.repliesTo(id)).toEqual([ACCEPTED, ACCEPTED, REJECTED]);
});
