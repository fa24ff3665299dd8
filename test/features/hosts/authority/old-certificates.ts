/** What a restored cluster grants to the certificates of other clusters (N47). */

import { expect } from 'vitest';

import { errorIdOf } from '../../../../src/core/base/errors.ts';
import { identityUri, type Identity } from '../../../../src/core/base/identity.ts';
import {
  createKey,
  renewalAnswerCodec,
  successorRequestCodec,
} from '../../../../src/features/hosts/certificates/index.ts';
import {
  offerByCertificate,
  PORT_SERVICES,
} from '../../../../src/features/hosts/port-services/index.ts';
import { NO_ACCESS, type AccessState } from '../../../../src/core/store/kv/model/access.ts';
import { NEVER_ROTATED, type Phase } from '../../../../src/core/store/kv/model/authority.ts';
import { SuccessorRenewals } from '../../../../src/features/hosts/authority/successor-renewals.ts';

export const [OWN_ID, OLD_ID, OLDER_ID, OTHER_ID] = ['a', 'b', 'c', 'd'].map((digit) =>
  digit.repeat(32),
) as [string, string, string, string];
export const KEPT = { clusterId: OLD_ID, role: 'writer', name: 'shop', serial: 7 } as const;
const RENEWED = `omnikv://${OWN_ID}/writer/shop 7`;
const DENIED = 'OMNIKV_NOT_ALLOWED';

/** The caller, the result, and the phase of the restored cluster's own rotation. */
type Row = readonly [string, Identity, string | undefined, Phase['name']?];

export const OLD_CERTIFICATE_ROWS: readonly Row[] = [
  ['a kept credential', KEPT, RENEWED],
  ['one that missed an earlier restore', { ...KEPT, clusterId: OLDER_ID }, RENEWED],
  ['one that is already renewed', { ...KEPT, clusterId: OWN_ID }, undefined],
  [
    'one of a cluster that was not replaced',
    { ...KEPT, clusterId: OTHER_ID },
    'OMNIKV_WRONG_CLUSTER',
  ],
  ['a revoked credential whose name was given out again', { ...KEPT, serial: 5 }, DENIED],
  ['another name', { ...KEPT, name: 'bank' }, DENIED],
  ['another role', { ...KEPT, role: 'admin' }, DENIED],
  ['an old node', { clusterId: OLD_ID, role: 'node', pid: 1, serial: 7 }, 'OMNIKV_CERTIFICATE'],
  ['a kept credential before a switch', KEPT, RENEWED, 'both'],
  ['a kept credential after a switch', KEPT, 'OMNIKV_CERTIFICATE', 'switched'],
  ['a kept credential after a rotation', KEPT, 'OMNIKV_CERTIFICATE', 'finished'],
];

export async function checkOldCertificate([, identity, expected, name]: Row): Promise<void> {
  const current = { id: '', name: '', certificate: 'authority' };
  const access: AccessState = {
    ...NO_ACCESS,
    grants: [{ ...KEPT, prefix: '', sinceMs: 0 }],
    authority: name && { ...NEVER_ROTATED, phase: { idx: 1, name, current, next: undefined } },
  };
  const predecessors = [OLD_ID, OLDER_ID].map((clusterId) => ({ clusterId, replacedAtMs: 0 }));
  const service = new SuccessorRenewals({
    clusterId: OWN_ID,
    applied: () => ({ access, predecessors }),
    requests: { readAuthority: () => Promise.resolve(access) },
    signerFor: () => ({ ...current, privateKey: '' }),
    issue: (_signer, { identity: issued }) =>
      Promise.resolve(`${identityUri(issued)} ${issued.serial}`),
  });
  const result = await offerByCertificate(PORT_SERVICES.successorRenewal, service, undefined)
    .handle(
      { identity, publicKey: createKey().publicKey, address: '127.0.0.1', isTrusted: true },
      successorRequestCodec.encode({ clusterId: OLD_ID }),
    )
    .then(
      (answer) => renewalAnswerCodec.decode(answer).certificate,
      (error: unknown) => errorIdOf(error) ?? error,
    );
  expect(result).toBe(expected);
}
