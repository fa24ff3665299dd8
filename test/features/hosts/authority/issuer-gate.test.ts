/** Which certificates count in each phase, and what the log learns from them (N43). */

import { beforeEach, expect, it } from 'vitest';

import type { Caller } from '../../../../src/core/base/identity.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { decodeAll } from '../../../../src/core/base/codec/decoded.ts';
import { executeAccess } from '../../../../src/core/store/kv/execute/execute-access.ts';
import { grantsBehind } from '../../../../src/core/store/kv/execute/execute-authority.ts';
import { accessStateField, NO_ACCESS } from '../../../../src/core/store/kv/model/access.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import type { AuthorityStep } from '../../../../src/core/store/kv/operations/authority.ts';
import { IssuerGate } from '../../../../src/features/hosts/authority/issuer-gate.ts';
import { authorityNumber, CLUSTER_ID } from './model-node.ts';

const [OLD, NEW] = [authorityNumber(1), authorityNumber(2)];
const KEY = 'a'.repeat(64);
const SHOP = { nextId: NEW.id, serial: 2 };
const stateMachine = { access: NO_ACCESS, appliedIdx: 0 };
const phase = () => stateMachine.access.authority?.phase;
const gate = new IssuerGate({ phase, stateMachine, onSighting: (step) => void take(step) });
const isRenewed = () => grantsBehind(stateMachine.access).length === 0;

function apply(change: AccessChange) {
  const context = { index: stateMachine.appliedIdx++, configuration: undefined };
  const { state, reply } = executeAccess(stateMachine.access, change, context);
  stateMachine.access = state;
  return reply.kind === 'accessDenied' ? reply.reason : 'done';
}

const take = (step: AuthorityStep) => apply({ kind: 'authority', step });
const confirm = () => take({ kind: 'confirm', phaseIdx: phase()!.idx, pid: 1 });

function shop(issuer: string): Caller {
  return { clusterId: CLUSTER_ID, role: 'writer', name: 'shop', serial: 2, isLocal: false, issuer };
}

beforeEach(() => {
  Object.assign(stateMachine, { access: NO_ACCESS, appliedIdx: 0 });
  const id = '0'.repeat(16);
  apply({ kind: 'roster', members: [1] });
  const offer = { role: 'writer', name: 'shop', prefix: '' } as const;
  apply({ kind: 'invite', id, offer, nowMs: 0, expiresAtMs: 1 });
  apply({ kind: 'redeem', id, keyHash: KEY, nowMs: 0, address: undefined, abovePid: 0 });
  take({ kind: 'rotate', phaseIdx: 0, current: OLD, next: NEW, nowMs: 0 });
});

it('signs nothing before the authority is ready, and nothing for a second key', () => {
  expect(take({ kind: 'issue', ...SHOP, keyHash: KEY })).toBe('nodesBehind');
  confirm();
  expect(take({ kind: 'issue', ...SHOP, keyHash: KEY })).toBe('done');
  expect(take({ kind: 'issue', ...SHOP, keyHash: 'b'.repeat(64) })).toBe('otherKey');
});

it('counts a renewal once the new certificate is used, and no longer once the old one returns', () => {
  confirm();
  const open = shop(OLD.name);
  expect(gate.check(open)).toBe('accept');
  take({ kind: 'issue', ...SHOP, keyHash: KEY });
  expect([gate.check(open), isRenewed()]).toEqual(['accept', false]);
  gate.check(shop(NEW.name));
  expect([gate.check(open), isRenewed()]).toEqual(['renewed', true]);
  const returned = shop(OLD.name);
  expect([gate.check(returned), gate.check(returned), isRenewed()]).toEqual([
    'accept',
    'accept',
    false,
  ]);
  gate.check(shop(NEW.name));
  expect(take({ kind: 'switch', phaseIdx: phase()!.idx, isForced: false })).toBe('clientsBehind');
  take({ kind: 'renewed', ...SHOP });
  expect([gate.check(returned), isRenewed()]).toEqual(['renewed', true]);
});

it('does not revoke a client that first uses its new certificate after a forced switch', () => {
  confirm();
  take({ kind: 'issue', ...SHOP, keyHash: KEY });
  take({ kind: 'switch', phaseIdx: phase()!.idx, isForced: true });
  expect([gate.check(shop(OLD.name)), gate.check(shop(NEW.name))]).toEqual([
    'oldAuthority',
    'accept',
  ]);
  confirm();
  expect(take({ kind: 'finish', phaseIdx: phase()!.idx })).toBe('done');
  expect(stateMachine.access.grants).toHaveLength(1);
  expect(gate.check(shop('Acme Root'))).toBe('accept');
});

it.each([
  ['no users', undefined],
  [
    'a user',
    [
      {
        role: 'reader',
        name: 'u',
        prefix: '',
        db: undefined,
        serial: 1,
        sinceMs: 0,
        passwordHash: KEY,
      },
    ],
  ],
] as const)('stores an open rotation in a snapshot with %s', (_name, users) => {
  confirm();
  take({ kind: 'issue', ...SHOP, keyHash: KEY });
  const state = { ...stateMachine.access, users };
  const writer = new ByteWriter(new Uint8Array(64));
  accessStateField.write(writer, state);
  const read = decodeAll(writer.finish(), (reader) => accessStateField.read(reader));
  expect(read).toEqual({ ok: true, value: state });
});
