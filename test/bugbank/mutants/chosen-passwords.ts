/** Bugs in the verification of chosen Redis passwords. */

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';

import type * as Passwords from '../../../src/features/redis/replica/chosen-passwords.ts';
import type { Mutant } from '../mutant.ts';

const FILE = 'src/features/redis/replica/chosen-passwords.ts';

export const CHOSEN_PASSWORD_MUTANTS: readonly Mutant[] = [
  {
    id: 141,
    title: 'after one right login, the leader accepts any password of that user',
    takenFrom: 'rule N31',
    edits: [
      { file: FILE, find: 'return isSameHash(attempts.right, digest);', replace: 'return true;' },
    ],
    unseenBySimulator: 'simulated clients do not log in',
    async kill(load) {
      const { ChosenPasswords } = await load<typeof Passwords>(FILE);
      const passwords = new ChosenPasswords((digest) => Promise.resolve(digest));
      const [right, wrong] = ['a'.repeat(64), 'b'.repeat(64)];
      const offer = { role: 'writer', name: 'shop', prefix: '', db: undefined } as const;
      const user = { ...offer, serial: 1, sinceMs: 0, passwordHash: right, salt: '' };
      passwords.check(user, right);
      await setImmediate();
      assert.deepEqual([passwords.check(user, right), passwords.check(user, wrong)], [true, false]);
    },
  },
];
