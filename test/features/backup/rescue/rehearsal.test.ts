import { expect, it } from 'vitest';

import {
  createAuthority,
  createNextAuthority,
} from '../../../../src/features/hosts/certificates/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { failureOf, type Rehearsal } from '../../../../src/features/backup/rescue/index.ts';
import { requireOwnAuthority } from '../../../../src/features/backup/rescue/refusals.ts';

it.each([
  ['an idle archive', true, 70_000, undefined, undefined],
  ['an archive that ended an hour ago', true, 3_600_000, undefined, 'OMNIKV_NOT_ARCHIVED'],
  ['the same with a higher limit', true, 3_600_000, 7_200_000, undefined],
  ['a backup file', false, undefined, undefined, undefined],
])('a rehearsal fails only for too long a lag: %s', (_, hasArchive, lagMs, maxLagMs, code) => {
  const rehearsal = { sources: { hasArchive }, lagMs, authority: 'current' } as Rehearsal;
  expect(failureOf(rehearsal, maxLagMs)?.code).toBe(code);
});

it("a rescue accepts the authority of a later rotation, and refuses another cluster's (N45)", async () => {
  const [clusterId, otherId] = ['a'.repeat(32), 'b'.repeat(32)];
  const source = { parts: () => [{ kind: 'head', clusterId }] } as unknown as StateSource;
  const intent = { path: 'backup', network: undefined, nodeCount: 1, replacesNodes: false };
  for (const create of [createAuthority, createNextAuthority]) {
    const [own, other] = [await create(clusterId), await create(otherId)];
    expect(() => requireOwnAuthority(source, own, intent)).not.toThrow();
    expect(() => requireOwnAuthority(source, other, intent)).toThrow(
      "not known to be this cluster's",
    );
  }
});
