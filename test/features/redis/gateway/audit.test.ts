/** A gateway records logins and administrative commands with the client's address. */

import { expect, it } from 'vitest';

import {
  AUDIT_FAILURE_BURST_LINES,
  AUDIT_FAILURE_INTERVAL_MS,
} from '../../../../src/core/base/limits.ts';
import { AuditLines } from '../../../support/audit-lines.ts';
import { GatewayHarness } from './gateway-harness.ts';

const BY_CLIENT = { event: 'audit', credential: 'writer app', user: null, address: 'test' };

function setUp() {
  const audit = new AuditLines();
  const { logger } = audit;
  return {
    audit,
    harness: new GatewayHarness({ logger, credential: 'writer app', password: 'secret' }),
  };
}

it('logs the first login from an address, and failed ones at a bounded rate', async () => {
  const { audit, harness } = setUp();
  const socket = harness.connect();
  await harness.ask(socket, 'AUTH secret\r\nHELLO 2 AUTH default secret\r\n');
  expect(audit.take()).toEqual([{ ...BY_CLIENT, action: 'redis.login', outcome: 'done' }]);
  await harness.ask(socket, 'AUTH wrong\r\n'.repeat(50));
  const failure = {
    action: 'redis.login',
    outcome: 'rejected',
    reason: 'WRONGPASS',
    details: { name: 'default' },
  };
  expect(audit.take()).toEqual(Array(AUDIT_FAILURE_BURST_LINES).fill({ ...BY_CLIENT, ...failure }));
});

it.each(['after a minute', 'when the gateway stops'])(
  'N56: counts the last failed logins %s',
  async (when) => {
    const { audit, harness } = setUp();
    const socket = harness.connect();
    await harness.ask(socket, 'AUTH wrong\r\n'.repeat(50));
    audit.take();
    if (when === 'after a minute') harness.scheduler.advance(AUDIT_FAILURE_INTERVAL_MS);
    else {
      const closed = harness.gateway.close(1);
      harness.scheduler.advance(1);
      await closed;
    }
    const heldBack = 50 - AUDIT_FAILURE_BURST_LINES - 1;
    expect(audit.take()).toMatchObject([{ ...BY_CLIENT, outcome: 'rejected', heldBack }]);
  },
);

it('N54: logs no password that a client has sent as a name or as a setting', async () => {
  const { audit, harness } = setUp();
  await harness.ask(
    harness.connect(),
    'AUTH SECRET shop\r\nCONFIG SET requirepass SECRET\r\nCONFIG SET SECRET 1\r\n',
  );
  expect(audit.lines.map(({ outcome }) => outcome)).toEqual(['rejected', 'rejected', 'rejected']);
  expect(JSON.stringify(audit.lines)).not.toMatch(/secret/i);
});

it('logs administrative commands, also in a transaction, and no command on data', async () => {
  const { audit, harness } = setUp();
  const commands = [
    'GET a',
    'CONFIG GET save',
    'config set list-compress-depth 2',
    'SELECT 3',
    'FLUSHDB',
    'MULTI',
    'FLUSHALL',
    'DISCARD',
    'MULTI',
    'FUNCTION FLUSH',
    'EXEC',
  ];
  await harness.ask(harness.connect(), `${commands.join('\r\n')}\r\n`);
  expect(audit.take()).toEqual([
    {
      ...BY_CLIENT,
      action: 'redis.config|set',
      outcome: 'done',
      details: { db: 0, arguments: ['list-compress-depth', '2'] },
    },
    { ...BY_CLIENT, action: 'redis.flushdb', outcome: 'requested', details: { db: 3 } },
    { ...BY_CLIENT, action: 'redis.function|flush', outcome: 'requested', details: { db: 3 } },
  ]);
});
