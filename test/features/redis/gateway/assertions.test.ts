import { expect, it } from 'vitest';

import { assertRule } from '../../../../src/core/base/assert.ts';
import {
  gatewaysOf,
  gatewayToJson,
} from '../../../../src/features/redis/admin/gateway-overview.ts';
import { Client, type Request } from '../../../../src/core/client/client.ts';
import { ReportedGateways } from '../../../../src/features/redis/node/reported-gateways.ts';
import { labSummary } from '../../../support/lab-status.ts';
import {
  GatewayReporter,
  type ReporterOptions,
} from '../../../../src/features/redis/gateway/process/gateway-reporter.ts';
import { clusterSink } from '../../../../src/features/redis/gateway/process/report-sinks.ts';
import { closesOneConnection } from './assertion-scenarios.ts';

it.each([
  ['a write', 'INCR b'],
  ['a read', 'GET b'],
  ['a command of the gateway', 'PING'],
  ['a task that waits for the leader', 'WATCH b'],
  ['a blocked command', 'BLPOP b 0.1'],
])('an assertion that fails for %s closes only its connection (G76)', (_, command) =>
  closesOneConnection(command),
);

it("a gateway's failed assertion shows in its log, its metrics and the nodes' status", async () => {
  const node = new ReportedGateways({ nowMs: () => 0 });
  const stop = new AbortController();
  const answer = (request: Request) => {
    if (request.kind === 'gatewayReport' && request.notice.report !== undefined) {
      // The codec of this request has no field for the count.
      const report = { ...request.notice.report, assertionFailureCount: undefined };
      node.record('shop', { ...request.notice, host: 'app', report });
    } else if (request.kind === 'gatewayAssertions') {
      node.recordAssertions('shop', { ...request.notice, host: 'app' });
      if (reporter.whyNotReady() === undefined) stop.abort();
    }
    return { members: [{ pid: 1 }] } as never;
  };
  const client = new Client({
    send: (request, _options, settle) => settle.resolve(answer(request)),
    close: () => undefined,
  });
  const lines: unknown[] = [];
  const log = (event: string, fields?: object) => void lines.push({ event, ...fields });
  const reporter = new GatewayReporter({
    client,
    logger: { info: log, warn: log, error: log },
    describe: (hasQuorum) =>
      ({ state: hasQuorum ? 'ready' : 'noQuorum', clientCount: 0 }) as ReturnType<
        ReporterOptions['describe']
      >,
  });
  expect(() => assertRule(false, 'G3', 'a bug')).toThrow();
  await reporter.run(clusterSink(client, 'redis.sock', stop.signal), stop.signal);

  expect(lines).toEqual([
    { event: 'assertion-failed', rule: 'G3', reason: 'a bug (G3)', count: 1 },
  ]);
  expect(reporter.metrics()).toContain('\nomnikv_redis_assertion_failures_total 1\n');
  const shown = gatewaysOf([{ pid: 1, status: { reportedGateways: node.list() } }]);
  expect(shown).toMatchObject([{ summary: 'ready, 0 clients, 1 failed internal check' }]);
  expect(gatewayToJson(shown[0]!)).toMatchObject({ assertionFailureCount: 1 });
  expect(
    labSummary({ nodes: 1, leader: 1, says: { 1: { reportedGateways: node.list() } } }),
  ).toContain('an internal check has failed in the Redis gateway of shop on app');
});
