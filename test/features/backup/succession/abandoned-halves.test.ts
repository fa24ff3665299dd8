/** A survivor reports the members that it has abandoned only if they have abandoned it too (N65). */

import { beforeEach, expect, it } from 'vitest';

import { ABANDONED_CHECK_MS, ABANDONED_WATCH_MS } from '../../../../src/core/base/limits.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { PORT_SERVICES } from '../../../../src/features/hosts/port-services/index.ts';
import {
  AbandonedHalves,
  type AbandonedHalvesOptions,
} from '../../../../src/features/backup/succession/abandoned-halves.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const CLUSTER_ID = 'a'.repeat(32);
let scheduler: ManualScheduler;
let hosts: Map<string, { halves: AbandonedHalves; identity: ReturnType<typeof identityOf> }>;
let callCount: number;

beforeEach(() => {
  [scheduler, hosts, callCount] = [new ManualScheduler(), new Map(), 0];
});

function identityOf(pid: number, clusterId = CLUSTER_ID) {
  return { clusterId, role: 'node', pid, serial: 0 } as const;
}

/** One of two nodes, which by default has abandoned the other. */
function start(pid: 1 | 2, changes: Partial<AbandonedHalvesOptions> = {}): AbandonedHalves {
  const { request, response } = PORT_SERVICES.abandonment;
  const identity = identityOf(pid, changes.clusterId);
  const halves = new AbandonedHalves({
    clusterId: CLUSTER_ID,
    pid,
    address: `db${pid}:1`,
    configuration: () => ({ members: [pid], lastPid: 2 }),
    memberAddresses: () => [],
    abandoned: () => [{ pid: 3 - pid, address: `db${3 - pid}:1`, issuer: '', atMs: 0 }],
    call: async ({ address }, requestFor) => {
      callCount++;
      const host = hosts.get(address);
      const bytes = host && requestFor(host.identity, true);
      if (host === undefined || bytes === undefined) return undefined;
      const answer = host.halves.handle(request.decode(bytes), { identity });
      return { node: host.identity, response: response.encode(answer), isTrusted: true };
    },
    clock: scheduler,
    wallMs: () => scheduler.nowMs(),
    scheduler,
    logger: silentLogger,
    ...changes,
  });
  hosts.set(`db${pid}:1`, { halves, identity });
  halves.start();
  return halves;
}

async function advance(checkCount: number): Promise<void> {
  for (let check = 0; check < checkCount; check++) {
    scheduler.advance(ABANDONED_CHECK_MS);
    await new Promise(setImmediate);
  }
}

it('both halves name each other, even if only one can dial, until one of them stops', async () => {
  const [first, second] = [start(1), start(2, { abandoned: () => [] })];
  await advance(1);
  expect([first.rivals, second.rivals]).toMatchObject([
    [{ relation: 'half', address: 'db2:1' }],
    [{ relation: 'half', address: 'db1:1' }],
  ]);
  hosts.delete('db2:1');
  await advance(3);
  expect(first.rivals).toEqual([]);
});

it.each([
  ['still has the old members', [1, 2]],
  ['knows that it was removed', [1]],
])('reports nothing about an abandoned node that %s', async (_, members) => {
  const nodes = [start(1), start(2, { configuration: () => ({ members, lastPid: 2 }) })];
  await advance(2);
  expect(nodes.flatMap(({ rivals }) => rivals)).toEqual([]);
});

it('calls only once if another cluster has taken the address', async () => {
  const node = start(1);
  start(2, { clusterId: 'b'.repeat(32), abandoned: () => [] });
  await advance(5);
  expect([callCount, node.rivals]).toEqual([1, []]);
});

it.each([
  ['the abandonment has failed', { configuration: () => ({ members: [1, 2], lastPid: 2 }) }],
  ['a new member has the address', { memberAddresses: () => ['db2:1'] }],
  ['30 days have passed', { wallMs: () => ABANDONED_WATCH_MS }],
])('calls no more if %s', async (_, changes) => {
  start(1, changes);
  await advance(2);
  expect(callCount).toBe(0);
});
