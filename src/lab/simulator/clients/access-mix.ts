/**
 * Chooses changes of the access state: the cluster's invitations, credentials, node ids and
 * addresses. All clients draw from the same few invitations, keys and names, so that they race for
 * them, and repeat what another has already done.
 */

import type { Offer } from '../../../core/store/kv/model/access.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import type { Prng } from '../base/prng.ts';

const IDS = ['0', '1', '2', '3'].map((digit) => digit.repeat(16));
const KEY_HASHES = ['a', 'b'].map((digit) => digit.repeat(64));
const NAMES = ['ada', 'shop'];
const EXPIRES_AT_MS = 9;
const HIGHEST_PID = 12;

export function nextAccessChange(prng: Prng): AccessChange {
  const id = prng.pick(IDS);
  const isForNode = IDS.indexOf(id) < 2;
  const pid = prng.int(1, HIGHEST_PID);
  const address = `host${prng.int(1, 3)}:16664`;
  if (prng.chance(0.4)) {
    return {
      kind: 'redeem',
      id,
      keyHash: prng.pick(KEY_HASHES),
      nowMs: prng.int(0, EXPIRES_AT_MS + 1),
      address: isForNode ? address : undefined,
      abovePid: 0,
    };
  }
  const name = prng.pick(NAMES);
  const offer: Offer = isForNode
    ? { role: 'node', replaces: undefined }
    : { role: 'writer', name, prefix: prng.pick(['', 'c/']) };
  const invite = { kind: 'invite', id, offer, nowMs: 0, expiresAtMs: EXPIRES_AT_MS } as const;
  const roster = { kind: 'roster', members: [1, 2, 3] } as const;
  return prng.pick<AccessChange>([
    invite,
    invite,
    invite,
    roster,
    roster,
    { kind: 'withdraw', id },
    { kind: 'revoke', name },
    { kind: 'address', pid, address },
    { kind: 'reserve', abovePid: 0 },
    { kind: 'remove', pid },
    { kind: 'remove', pid },
  ]);
}
