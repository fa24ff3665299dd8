/** Mutants of the audit log. */

import assert from 'node:assert/strict';

import type * as AuditLinesModule from '../../support/audit-lines.ts';
import type { Load, Mutant } from '../mutant.ts';

const NO_AUDIT = 'the simulator does not read the logs';
const ALICE = { role: 'admin', name: 'alice' } as const;

async function newAudit(load: Load) {
  return new (await load<typeof AuditLinesModule>('test/support/audit-lines.ts')).AuditLines();
}

export const AUDIT_MUTANTS: readonly Mutant[] = [
  {
    id: 338,
    title: 'a request that the client service answers itself leaves no audit line',
    takenFrom: 'rule N53',
    edits: [
      {
        file: 'src/core/node/server/audited-sink.ts',
        find: '      record(body);\n      sink.replyNow',
        replace: '      sink.replyNow',
      },
    ],
    unseenBySimulator: NO_AUDIT,
    async kill(load) {
      const audit = await newAudit(load);
      audit.connect(ALICE, { kind: 'pong' })({ kind: 'backupStored', backup: 'file' });
      assert.equal(audit.lines.at(-1)?.action, 'backupStored');
    },
  },
  {
    id: 339,
    title: 'an audit line has the whole request, with the hash of a password (etcd 9635)',
    takenFrom: 'rule N54',
    edits: [
      {
        file: 'src/core/store/wire/audit-details.ts',
        find: 'details: detailsOfChange(change)',
        replace: 'details: { ...change }',
      },
    ],
    unseenBySimulator: NO_AUDIT,
    async kill(load) {
      const audit = await newAudit(load);
      const change = {
        kind: 'secondPassword',
        name: 'shop',
        passwordHash: 'secret',
        salt: undefined,
        nowMs: 0,
      } as const;
      const operation = { kind: 'access', change } as const;
      const command = { kind: 'request', sessionId: 1, sequence: 1, operation } as const;
      audit.connect(ALICE, { kind: 'pong' })({ kind: 'execute', command });
      assert.doesNotMatch(JSON.stringify(audit.lines), /secret/);
    },
  },
  {
    id: 340,
    title: 'a flood of one action uses up the audit lines of another',
    takenFrom: 'rule N56',
    edits: [
      {
        file: 'src/core/base/platform/audit-log.ts',
        find: 'this.#lines.find(key, nowMs)',
        replace: 'this.#lines.find(attempts.last.actor.credential, nowMs)',
      },
    ],
    unseenBySimulator: NO_AUDIT,
    async kill(load) {
      const audit = await newAudit(load);
      const ask = audit.connect(ALICE, { kind: 'pong' });
      for (let count = 0; count < 2_000; count++) ask({ kind: 'snapshot' });
      ask({ kind: 'forgetArchive' });
      assert.equal(audit.lines.at(-1)?.event, 'audit');
    },
  },
];
