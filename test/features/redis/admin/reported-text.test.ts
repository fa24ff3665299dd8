/** What a gateway reports reaches the operator truthfully, and as text. */

import { expect, it } from 'vitest';

import type { GatewayReport } from '../../../../src/core/store/wire/node-status.ts';
import {
  describeGateway,
  gatewaysOf,
} from '../../../../src/features/redis/admin/gateway-overview.ts';
import type { Client } from '../../../../src/core/client/index.ts';
import { nodeStatus } from '../../../../src/core/client/results.ts';
import { Exposition } from '../../../../src/core/node/server/exposition.ts';
import { labFindings } from '../../../support/lab-status.ts';

const DAY_MS = 86_400_000;
const HOSTILE = ['h\u001b]0;title\u0007', 'h\nFORGED', 'h\rFORGED', 'h\u009b2J', 'h\u202e', 'h\t'];
const UNPRINTABLE = /[\p{Cc}\u202e]/u;

it.each(HOSTILE)('%j stays on its line, in whichever field a node reports it', async (text) => {
  const report = { state: 'ready', url: text, version: text, clientCount: 0 };
  const gateway = { id: text, credential: 'app', host: text, ageMs: 1, report };
  const json = JSON.stringify({ pid: 1, warnings: [text], reportedGateways: [gateway] });
  const client = { send: () => Promise.resolve({ json }) } as unknown as Client;
  const status = await nodeStatus(client, 1);
  const [shown] = gatewaysOf([{ pid: 1, status }]);
  for (const line of [describeGateway(shown!), shown!.version, status.warnings![0]])
    expect(line).not.toMatch(UNPRINTABLE);
});

it.each(HOSTILE.slice(0, -1))('%j stays within its label of a metric', (gateway) => {
  const out = new Exposition();
  out.gauge('up', 'Whether it runs.', [[{ gateway }, 1]]);
  const [, , ...samples] = out.toString().trimEnd().split('\n');
  expect(samples).toHaveLength(1);
  expect(samples[0]).not.toMatch(UNPRINTABLE);
});

it.each([
  [-1, 'the Redis certificate of node 1 has expired, so clients reject it'],
  [3 * DAY_MS, 'the Redis certificate of node 1 expires in 3 d'],
  [30 * DAY_MS, undefined],
])('a cluster whose Redis certificate has %i ms left gets the finding %s', (leftMs, warning) => {
  const times = { atEpochMs: 5_000, certificateExpiresAtEpochMs: 5_000 + leftMs };
  const report = { state: 'ready', clientCount: 0, ...times } as GatewayReport;
  const findings = labFindings({ nodes: 1, leader: 1, says: { 1: { redis: { id: '', report } } } });
  expect(findings.map(({ sentence }) => sentence)).toEqual(warning === undefined ? [] : [warning]);
});
