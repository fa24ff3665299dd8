/** What `restore --keep-clients` keeps of an open rotation (N50). */

import { expect } from 'vitest';

import {
  createAuthority,
  createNextAuthority,
  describeAuthority,
} from '../../../../src/features/hosts/certificates/index.ts';
import {
  NEVER_ROTATED,
  type AuthorityState,
} from '../../../../src/core/store/kv/model/authority.ts';
import {
  checkKeptAuthority,
  type KeptAuthorityOptions,
} from '../../../../src/features/backup/snapshots/kept-authority.ts';

export async function checkDroppedRotation(): Promise<void> {
  const clusterId = 'a'.repeat(32);
  const [first, second] = [await createAuthority(clusterId), await createNextAuthority(clusterId)];
  const [current, next] = [
    describeAuthority(first.certificate),
    describeAuthority(second.certificate),
  ];
  const open = (isReady: boolean): AuthorityState => ({
    ...NEVER_ROTATED,
    phase: { idx: 1, name: 'both', current, next },
    rotation: { startedAtMs: 0, isReady, renewals: [], nextKeyHolders: NEVER_ROTATED.keyHolders },
  });
  const keep = (changes: Partial<KeptAuthorityOptions>) => {
    const source = {
      *parts() {
        yield* [];
      },
    };
    return checkKeptAuthority({
      source,
      authority: first,
      latestAuthority: open(true),
      grants: [],
      ...changes,
    }).state;
  };
  expect(keep({})?.droppedNext).toEqual(next);
  expect(keep({ latestAuthority: keep({}) })?.droppedNext, 'a second restore').toEqual(next);
  expect(keep({ grants: undefined })?.droppedNext, 'without the clients').toBeUndefined();
  expect(
    keep({ latestAuthority: open(false) })?.droppedNext,
    'before it has signed',
  ).toBeUndefined();
  expect(keep({ authority: second })?.droppedNext, 'with the next authority').toBeUndefined();
}
