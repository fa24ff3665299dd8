/** What a revocation in the log does to the private function libraries. */

import { expect, it } from 'vitest';

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { ENDLESS } from '../../../../src/core/store/kv/model/expiry.ts';
import {
  LEVEL_9,
  SETTINGS_DATABASE,
  TABLE_SWAP_LEVEL,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import { CODE_PREFIX, SHARED } from '../../../../src/core/store/kv/redis/libraries.ts';
import { ownerOf } from '../../../../src/features/redis/engine/functions/catalog.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';

const OF_USER = ownerOf({ ...ALL_RIGHTS, userName: 'app', prefixes: ['shop:'] });
const OF_CREDENTIALS = ownerOf({ ...ALL_RIGHTS, prefixes: ['shop:'] });
const OWNERS = [SHARED, OF_USER, OF_CREDENTIALS];

/** Returns the owners that are left after the names are revoked. */
function ownersAfter(level: number, ...revoked: string[]): string[] {
  const machine = new KvStateMachine(1);
  const apply = (command: Command) => machine.apply(machine.appliedIdx, command);
  const send = (change: AccessChange) => {
    const nonce = new Uint8Array(16).fill(machine.appliedIdx);
    apply({ kind: 'oneShot', nonce, floorIdx: 0, operation: { kind: 'access', change } });
  };
  apply({ kind: 'configure', sessionLimit: 100, oneShotLimit: 100 });
  apply({ kind: 'level', level });
  const user = { name: 'app', role: 'writer', prefix: 'shop:', db: undefined } as const;
  send({ kind: 'password', user, passwordHash: '0'.repeat(64), nowMs: 0 });
  for (const [id, prefix] of Object.entries({ old: 'shop:', next: 'shop:', all: '' })) {
    const offer = { name: id, role: 'writer', prefix } as const;
    send({ kind: 'invite', id, offer, nowMs: 0, expiresAtMs: 1 });
    send({ kind: 'redeem', id, keyHash: id, address: undefined, abovePid: 0, nowMs: 0 });
  }
  const settings = machine.store.redis.writable(SETTINGS_DATABASE);
  for (const owner of OWNERS) settings.put(CODE_PREFIX + owner, 'code', ENDLESS);
  for (const name of revoked) send({ kind: 'revoke', name });
  return OWNERS.filter((owner) => settings.get(CODE_PREFIX + owner) !== undefined);
}

it("deletes only the revoked user's libraries", () => {
  expect(ownersAfter(LEVEL_9, 'app')).toEqual([SHARED, OF_CREDENTIALS]);
  expect(ownersAfter(LEVEL_9, 'ap', 'all')).toEqual(OWNERS);
});

it('deletes the libraries of credentials with the last one that has their prefixes', () => {
  expect(ownersAfter(LEVEL_9, 'old')).toEqual(OWNERS);
  expect(ownersAfter(LEVEL_9, 'old', 'next')).toEqual([SHARED, OF_USER]);
});

it('deletes nothing below level 9, where the nodes of the last release apply the same entry', () => {
  expect(ownersAfter(TABLE_SWAP_LEVEL, 'app', 'old', 'next')).toEqual(OWNERS);
});
