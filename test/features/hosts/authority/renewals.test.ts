/** A client that repeats its renewal cannot push the audit lines out of the log (N56). */

import { expect, it } from 'vitest';

import { AUDIT_BURST_LINES, AUDIT_FAILURE_BURST_LINES } from '../../../../src/core/base/limits.ts';
import {
  createKey,
  keyIdOf,
  renewalRequestCodec,
} from '../../../../src/features/hosts/certificates/index.ts';
import { AuditLog } from '../../../../src/core/base/platform/audit-log.ts';
import {
  offerByCertificate,
  PORT_SERVICES,
} from '../../../../src/features/hosts/port-services/index.ts';
import { LogThrottle } from '../../../../src/core/transport/log-throttle.ts';
import { NO_ACCESS, type AccessState } from '../../../../src/core/store/kv/model/access.ts';
import { NEVER_ROTATED } from '../../../../src/core/store/kv/model/authority.ts';
import { Renewals } from '../../../../src/features/hosts/authority/renewals.ts';

const { publicKey } = createKey();
const CLIENT = { serial: 5, role: 'reader', name: 'shop' } as const;

/** Repeats a renewal with the new certificate, and returns the events that were logged. */
async function eventsOf(keyHash: string, attemptCount: number): Promise<string[]> {
  const authority = (name: string) => ({ id: name, name, certificate: '' });
  const state: AccessState = {
    ...NO_ACCESS,
    grants: [{ ...CLIENT, prefix: '', sinceMs: 0 }],
    authority: {
      ...NEVER_ROTATED,
      phase: { idx: 9, name: 'both', current: authority('old'), next: authority('new') },
      rotation: {
        startedAtMs: 0,
        isReady: true,
        renewals: [{ serial: CLIENT.serial, keyHash, status: 'renewed', idx: 10 }],
        nextKeyHolders: NEVER_ROTATED.keyHolders,
      },
    },
  };
  const events: string[] = [];
  const log = (event: string): void => void events.push(event);
  const [logger, clock] = [{ info: log, warn: log, error: log }, { nowMs: () => 0 }];
  const handler = new Renewals({
    clusterId: 'c',
    requests: { readAuthority: async () => state, change: async () => ({ kind: 'accessChanged' }) },
    directory: { keyOf: () => undefined },
    warnings: new LogThrottle(logger, clock),
  });
  const renewals = offerByCertificate(PORT_SERVICES.renewal, handler, new AuditLog(logger, clock));
  const identity = { ...CLIENT, clusterId: 'c', issuer: 'new' };
  for (let attempt = 0; attempt < attemptCount; attempt++) {
    await renewals
      .handle(
        { identity, publicKey, address: '10.0.0.1', isTrusted: true },
        renewalRequestCodec.encode({}),
      )
      .catch(() => undefined);
  }
  return events;
}

it('logs only the rationed audit lines for a renewal that is repeated', async () => {
  const events = await eventsOf(keyIdOf(publicKey), AUDIT_BURST_LINES + 20);
  expect(events).toEqual([...Array<string>(AUDIT_BURST_LINES).fill('audit'), 'audit-throttled']);
});

it('warns once of repeated renewals for another key', async () => {
  const events = await eventsOf('0'.repeat(64), AUDIT_FAILURE_BURST_LINES + 20);
  const audited = Array<string>(AUDIT_FAILURE_BURST_LINES).fill('audit');
  expect(events).toEqual(['renewal-rejected', ...audited]);
});
