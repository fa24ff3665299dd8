import { describe, expect, it } from 'vitest';

import type { GatewayNotice, GatewayReport } from '../../../../src/core/store/wire/node-status.ts';
import { gatewaysOf } from '../../../../src/features/redis/admin/gateway-overview.ts';
import { warningOf } from '../../../../src/core/store/wire/node-conditions.ts';
import { Lockouts } from '../../../../src/features/hosts/node/lockouts.ts';
import { ReportedGateways } from '../../../../src/features/redis/node/reported-gateways.ts';
import { labSummary } from '../../../support/lab-status.ts';

let nowMs = 0;
const clock = { nowMs: () => nowMs };
const report = { state: 'ready', clientCount: 0 } as GatewayReport;
const running: GatewayNotice = { host: 'app', place: '1', report };
const stopped = { ...running, report: undefined };

function shown(...nodes: ReportedGateways[]) {
  return gatewaysOf(nodes.map((node, pid) => ({ pid, status: { reportedGateways: node.list() } })));
}

function summaryOf(node: ReportedGateways): string {
  return labSummary({ nodes: 1, leader: 1, says: { 1: { reportedGateways: node.list() } } });
}

describe('a gateway beside an application', () => {
  it('is down after ten silent seconds, and forgotten after an hour', () => {
    const node = new ReportedGateways(clock);
    node.record('shop', running);
    expect(summaryOf(node)).toMatch(/^all well/);
    nowMs += 10_000;
    expect(summaryOf(node)).toContain('the Redis gateway of shop on app is down');
    nowMs += 3_600_000;
    expect(shown(node)).toEqual([]);
  });

  it('is forgotten on request if it stays silent, even if another has renewed the expectation', () => {
    let expectation = '';
    const onReady = () => void (expectation ||= 'yes 1');
    const node = new ReportedGateways(clock, { current: () => expectation, onReady });
    node.record('first', running);
    nowMs += 60_000;
    expect(shown(node)).toMatchObject([{ credential: 'first', state: 'down' }]);
    expectation = 'no 2';
    expect(shown(node)).toEqual([]);
    expectation = 'yes 3';
    node.record('dead', running);
    nowMs += 60_000;
    node.record('live', running);
    expectation = 'yes 4';
    expect(shown(node)).toMatchObject([{ credential: 'live', state: 'ready' }]);
  });

  it('is shown as the node that heard from it last knows it', () => {
    const [near, far] = [new ReportedGateways(clock), new ReportedGateways(clock)];
    far.record('shop', running);
    nowMs += 60_000;
    near.record('shop', running);
    expect(shown(near, far)).toMatchObject([{ state: 'ready' }]);
    near.record('shop', stopped);
    expect(shown(near, far)).toEqual([]);
  });

  it('cannot be hidden or displaced by another credential', () => {
    const node = new ReportedGateways(clock);
    node.record('shop', running);
    node.record('other', stopped);
    for (let at = 0; at < 300; at++) node.record('other', { ...running, place: String(at) });
    expect(node.list()).toHaveLength(129);
    expect(shown(node).at(-1)).toMatchObject({ credential: 'shop', state: 'ready' });
  });
});

it('a rejected caller causes a warning only while it keeps trying', () => {
  const lockouts = new Lockouts(clock);
  lockouts.record('shop', 'revoked');
  nowMs += 5_000;
  expect(lockouts.list()).toEqual([]);
  lockouts.record('shop', 'revoked');
  expect(lockouts.list()).toHaveLength(1);
  nowMs += 15_000;
  expect(lockouts.list()).toEqual([]);
});

it('a lockout ends when its client returns with a new certificate, unless a namesake keeps trying', () => {
  const lockouts = new Lockouts(clock);
  const shop = { clusterId: 'new', role: 'writer', name: 'shop', serial: 9 } as const;
  const reject = () =>
    lockouts.record('a caller', 'old', 'restored', { ...shop, clusterId: 'old' });
  reject();
  nowMs += 5_000;
  reject();
  lockouts.noteAccepted({ ...shop, name: 'billing' });
  expect(lockouts.list()).toHaveLength(1);
  expect(warningOf({ ...lockouts.list()[0]!, kind: 'lockedOut', cause: 'invalid' })).toMatch(
    /omnikv invite writer shop$/,
  );
  lockouts.noteAccepted(shop);
  expect(lockouts.list()).toEqual([]);
  reject();
  lockouts.noteAccepted(shop);
  expect(lockouts.list()).toHaveLength(1);
});
