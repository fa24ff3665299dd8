/** What the table promises for every service of a node's port. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { CertifiedIdentity } from '../../../../src/core/base/identity.ts';
import { pskNameOf } from '../../../../src/features/hosts/certificates/index.ts';
import { AuditLog } from '../../../../src/core/base/platform/audit-log.ts';
import {
  offerByCertificate,
  offerByKey,
  PORT_SERVICES,
  withToken,
  type ServiceRow,
} from '../../../../src/features/hosts/port-services/index.ts';
import { PORT_MESSAGES } from '../../../fuzz/port-services.ts';

const KEY = new Uint8Array(32);
const CLUSTER = { clusterId: 'a'.repeat(32), serial: 0 };
const IDENTITIES: Record<'node' | 'client', CertifiedIdentity> = {
  node: { ...CLUSTER, role: 'node', pid: 2 },
  client: { ...CLUSTER, role: 'admin', name: 'ada' },
};

type Name = keyof typeof PORT_SERVICES;

/** Offers the service with a handler that gives a valid response. */
async function offered(name: Name) {
  const row = PORT_SERVICES[name] as ServiceRow<unknown, unknown>;
  const exampleOf = async (side: 'request' | 'response') =>
    (await fc.sample<unknown>(PORT_MESSAGES[name][side], { numRuns: 1, seed: 1 }))[0];
  const response = await exampleOf('response');
  const seen = { lines: [] as unknown[], handledCount: 0 };
  const log = (_event: string, fields: unknown) => void seen.lines.push(fields);
  const audit = new AuditLog({ info: log, warn: log, error: log }, { nowMs: () => 0 });
  const handle = () => {
    seen.handledCount++;
    return response;
  };
  const call = (request: Uint8Array, role?: 'node' | 'client') => {
    const { caller } = row;
    const address = '192.0.2.1';
    if (caller === 'token' || caller === 'invitation')
      return offerByKey({ ...row, caller }, { keyOf: () => KEY, handle }, audit).handle(
        row.name,
        request,
        address,
      );
    const service = offerByCertificate({ ...row, caller }, { handle }, audit);
    return service.handle(
      { identity: IDENTITIES[role ?? caller], publicKey: '', isTrusted: true, address },
      request,
    );
  };
  return { row, seen, call, request: row.request.encode(await exampleOf('request')) };
}

describe.each(Object.keys(PORT_SERVICES) as Name[])('%s', (name) => {
  it('N53: writes one audit line for a call', async () => {
    const { row, seen, call, request } = await offered(name);
    await call(request);
    expect(seen.lines).toMatchObject([{ action: row.audit.action, address: '192.0.2.1' }]);
  });

  it('rejects and audits a malformed request, which its handler never sees', async () => {
    const { seen, call } = await offered(name);
    await expect(call(Uint8Array.of(99))).rejects.toMatchObject({ code: 'OMNIKV_PROTOCOL' });
    expect(seen).toMatchObject({ handledCount: 0, lines: [{ outcome: 'rejected' }] });
  });
});

it.each([
  ['authorityKey', 'client'],
  ['succession', 'client'],
  ['renewal', 'node'],
  ['successorRenewal', 'node'],
] as const)('%s rejects the certificate of a %s', async (name, role) => {
  const { seen, call, request } = await offered(name);
  await expect(call(request, role)).rejects.toMatchObject({ code: 'OMNIKV_CERTIFICATE' });
  expect(seen.handledCount).toBe(0);
});

it('selects a service only by its own name', () => {
  const names = Object.values(PORT_SERVICES).map(({ name }) => name);
  const service = withToken(KEY, undefined)(PORT_SERVICES.enrolment, {
    handle: () => ({ invitation: '' }),
  });
  expect([...names, 'enrolment2'].filter((name) => service.keyOf(name) !== undefined)).toEqual([
    'enrolment',
  ]);
  expect(new Set(names).size).toBe(names.length);
  expect(pskNameOf('')).toBe(PORT_SERVICES.redemption.name);
});
