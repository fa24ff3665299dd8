/** A node records who has administered it, without secrets, and within bounds. */

import { setImmediate } from 'node:timers/promises';

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import {
  AUDIT_BURST_LINES,
  AUDIT_FAILURE_INTERVAL_MS,
  AUDIT_INTERVAL_MS,
  AUDIT_REPEAT_INTERVAL_MS,
} from '../../../../src/core/base/limits.ts';
import { AuditLog, DONE } from '../../../../src/core/base/platform/audit-log.ts';
import type { AccessChange } from '../../../../src/core/store/kv/operations/access.ts';
import { DECLARATIONS, type Operation } from '../../../../src/core/store/kv/operations/index.ts';
import type { OperationReply } from '../../../../src/core/store/kv/operations/replies.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../../../src/core/store/wire/client-messages.ts';
import { auditOf } from '../../../../src/core/store/wire/requests.ts';
import { AuditLines } from '../../../support/audit-lines.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const ALICE = { role: 'admin', name: 'alice' } as const;
const BY_ALICE = { event: 'audit', credential: 'admin alice', user: null, address: '10.0.0.7' };
const REVOKE = change({ kind: 'revoke', name: 'shop' });
const CHANGED = executed({ kind: 'accessChanged' });

function write(operation: Operation): ClientRequestBody {
  const nonce = new Uint8Array(16);
  return { kind: 'execute', command: { kind: 'oneShot', nonce, floorIdx: 0, operation } };
}

function change(access: AccessChange): ClientRequestBody {
  return write({ kind: 'access', change: access });
}

function executed(reply: OperationReply): ServerReplyBody {
  return { kind: 'executed', reply: { kind: 'executed', reply } };
}

function connected(answer = CHANGED) {
  const audit = new AuditLines();
  const ask = audit.connect(ALICE, answer);
  expect(audit.take()).toEqual([{ ...BY_ALICE, action: 'login', outcome: 'done' }]);
  return { audit, ask };
}

describe('N53: an administrative request', () => {
  it.each<[ServerReplyBody, object]>([
    [CHANGED, { outcome: 'done' }],
    [
      executed({ kind: 'accessDenied', reason: 'unknownName' }),
      { outcome: 'rejected', reason: 'unknownName' },
    ],
    [{ kind: 'unknown', message: '' }, { outcome: 'unknown' }],
    [
      { kind: 'refused', code: 'OMNIKV_NOT_ALLOWED', message: '', leader: 0 },
      { outcome: 'rejected', reason: 'OMNIKV_NOT_ALLOWED' },
    ],
  ])('is logged with its caller and its outcome (%#)', (answer, outcome) => {
    const { audit, ask } = connected(answer);
    ask(REVOKE);
    expect(audit.take()).toEqual([
      { ...BY_ALICE, action: 'access.revoke', details: { name: 'shop' }, ...outcome },
    ]);
  });

  it('is logged if the client service denies it, but not if it is only redirected', () => {
    const denied = connected({
      kind: 'refused',
      code: 'OMNIKV_NOT_ALLOWED',
      message: '',
      leader: 0,
    });
    denied.ask({ kind: 'handOver', to: 2 });
    expect(denied.audit.take()).toMatchObject([{ action: 'handOver', outcome: 'rejected' }]);
    const follower = connected({
      kind: 'refused',
      code: 'OMNIKV_NOT_LEADER',
      message: '',
      leader: 2,
    });
    follower.ask(REVOKE);
    expect(follower.audit.take()).toEqual([]);
  });

  it("includes every operation that needs an admin, except the commands of a user's machine", () => {
    for (const [kind, { role }] of Object.entries(DECLARATIONS)) {
      const operation = { kind, change: { kind: 'reserve' } } as Operation;
      expect(auditOf(write(operation)) !== undefined, kind).toBe(
        role === 'admin' && kind !== 'apply',
      );
    }
  });

  it("gets one line an hour if it is an archiver's, which counts the others", () => {
    const { audit, ask } = connected({ kind: 'pong' });
    for (; audit.nowMs <= AUDIT_REPEAT_INTERVAL_MS; audit.nowMs += 1_000)
      ask({ kind: 'decidedLog', fromIdx: 0 });
    expect(audit.take().map(({ heldBack }) => heldBack)).toEqual([undefined, 3_599]);
  });
});

it('N54: a line has no hash, salt or invitation', async () => {
  const { audit, ask } = connected();
  const user = { role: 'writer', name: 'shop', prefix: 'shop:', db: 1 } as const;
  ask(change({ kind: 'chosenPassword', user, passwordHash: 'secret', salt: 'secret', nowMs: 0 }));
  ask(
    change({
      kind: 'secondPassword',
      name: 'shop',
      passwordHash: 'secret',
      salt: 'secret',
      nowMs: 0,
    }),
  );
  ask({ kind: 'invite', id: '01', offer: { role: 'node', replaces: 3 }, validForMs: 5 });
  await setImmediate();
  expect(JSON.stringify(audit.lines)).not.toContain('secret');
  expect(audit.take().map(({ details }) => details)).toEqual([
    { role: 'writer', name: 'shop', prefixes: ['shop:'], db: 1 },
    { name: 'shop' },
    { id: '01', role: 'node', replaces: 3, validForMs: 5 },
  ]);
});

it("N55: a caller's text stays short and on its line, and no certificate passes for the Unix socket", () => {
  const audit = new AuditLines();
  audit.connect(
    { role: 'admin', name: 'local' },
    CHANGED,
  )(change({ kind: 'revoke', name: `a\n\u2028\x1b${'b'.repeat(9_999)}` }));
  audit.connect({ role: 'admin', name: 'local', isLocal: true }, CHANGED)(REVOKE);
  const [, remote, local] = audit.take();
  expect([remote!.credential, local!.credential]).toEqual(['admin local', 'local']);
  expect((remote!.details as { name: string }).name).toMatch(/^[ -~]{250,300}$/);
});

it('N55: a claimed login is escaped, stays beside the credential, and earns no further lines', () => {
  const audit = new AuditLines();
  for (let count = 0; count < 2 * AUDIT_BURST_LINES; count++) {
    const actor = { credential: 'admin eve', address: '::1', claimedLogin: `a\n\x1b${count}` };
    audit.log.record(actor, { action: 'snapshot' }, DONE);
  }
  expect(audit.lines).toHaveLength(AUDIT_BURST_LINES + 1);
  expect(audit.lines[0]).toMatchObject({ credential: 'admin eve' });
  expect(audit.lines[0]!.claimedLogin).toMatch(/^a[ -~]+0$/);
});

describe('N56: a flood', () => {
  it('is counted exactly, within a minute of its end or at the shutdown', async () => {
    // The largest burst has more addresses than the log has allowances.
    const burst = fc.record({
      count: fc.constantFrom(1, 11, 300, 12_000),
      addressCount: fc.constantFrom(1, 7, 12_000),
      pauseMs: fc.constantFrom(0, 9_000, 70_000),
    });
    const property = fc.property(
      fc.array(burst, { maxLength: 4 }),
      fc.boolean(),
      (bursts, isClosed) => {
        const [audit, scheduler] = [new AuditLines(), new ManualScheduler()];
        const log = new AuditLog(audit.logger, scheduler, scheduler);
        for (const { count, addressCount, pauseMs } of bursts) {
          scheduler.advance(pauseMs);
          for (let at = 0; at < count; at++) {
            const actor = { credential: 'local', address: `::${at % addressCount}` };
            log.record(
              actor,
              { action: 'redis.login' },
              { outcome: 'rejected', reason: 'WRONGPASS' },
            );
          }
        }
        if (isClosed) log.close();
        else scheduler.advance(AUDIT_FAILURE_INTERVAL_MS);
        const lines = audit.lines.filter(({ event }) => event === 'audit');
        const counted = lines.reduce((sum, { heldBack }) => sum + 1 + Number(heldBack ?? 0), 0);
        expect(counted).toBe(bursts.reduce((sum, { count }) => sum + count, 0));
        expect(lines.length).toBeLessThan(AUDIT_BURST_LINES + 50);
      },
    );
    await fc.assert(property, { numRuns: 20 });
  });

  it('is cut off with a warning, and hides no other action or caller', () => {
    const { audit, ask } = connected();
    for (let count = 0; count < AUDIT_BURST_LINES + 500; count++) ask({ kind: 'snapshot' });
    const lines = audit.take();
    expect(lines).toHaveLength(AUDIT_BURST_LINES + 1);
    expect(lines.at(-1)).toMatchObject({ event: 'audit-throttled', credential: 'admin alice' });
    ask(REVOKE);
    audit.log.record(
      { credential: 'admin bob', address: '10.0.0.7' },
      { action: 'snapshot' },
      DONE,
    );
    audit.nowMs += AUDIT_INTERVAL_MS;
    ask({ kind: 'snapshot' });
    expect(audit.take()).toMatchObject([
      { action: 'access.revoke' },
      { credential: 'admin bob' },
      { heldBack: 500 },
    ]);
  });

  it('is bounded even if every attempt has another address', () => {
    const audit = new AuditLines();
    for (let count = 0; count < 30_000; count++) {
      const actor = { credential: 'local', address: `::${count}` };
      audit.log.record(
        actor,
        { action: 'redis.login' },
        { outcome: 'rejected', reason: 'WRONGPASS' },
      );
    }
    expect(audit.lines).toHaveLength(AUDIT_BURST_LINES + 1);
  });
});
