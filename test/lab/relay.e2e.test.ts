/**
 * The chained cut on real processes: the leader silently loses its link to one follower. The leader
 * does not change, and a client that reaches only the cut-off node is served through the other
 * follower (X7, H18).
 */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.ts';
import { during, untilListening } from '../support/until.ts';
import { endpointsOf } from '../support/endpoints.ts';
import { openHandle, type Client } from '../support/handle.ts';

const cluster = new TempCluster();
const clients: Client[] = [];
let clusterId: string;

beforeAll(async () => {
  await cluster.startWithSteadyLeader(3);
  const toml = readFileSync(cluster.path('config', 'cluster.toml'), 'utf8');
  clusterId = /cluster_id\s*=\s*"([^"]+)"/.exec(toml)?.[1] ?? '';
});
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.dispose();
});

/** A client that knows only this node. */
function clientOf(pid: number): Client {
  const nodes = endpointsOf({ [pid]: cluster.path('run', `node${pid}.sock`) });
  const client = openHandle({ clusterId, nodes, deadlineMs: 60_000 });
  clients.push(client);
  return client;
}

async function ballot(): Promise<unknown> {
  return (await cluster.json('leader')).ballot;
}

describe('the chained cut', () => {
  it('X7: the leader stays, writes continue, and the cut-off node serves its clients', async () => {
    await cluster.ok('wait', '--for', 'synced');
    const leader = (await cluster.json('leader')).leader as number;
    const cutOff = leader === 3 ? 2 : 3;
    const before = await ballot();
    const client = clientOf(cutOff);
    const other = clientOf(leader);
    let acknowledged = await client.increment('n');
    await cluster.ok('cut', `${leader}-${cutOff}`);
    // Run for several election timeouts. The first requests hit a link that has just fallen silent.
    await during(5_000, async () => {
      acknowledged = await client.increment('n');
      expect(await other.get('n')).toMatchObject({ value: { value: acknowledged } });
      await other.increment('other');
      expect((await client.get('other'))?.value).toEqual((await other.get('other'))?.value);
    });
    const status = await client.status(cutOff);
    expect(await ballot()).toEqual(before);
    expect(status.relaysThrough).toBe([1, 2, 3].find((pid) => pid !== leader && pid !== cutOff));
    expect(status.links[String(leader)]).toMatchObject({ isHeard: false, fault: { isCut: true } });

    await cluster.ok('heal');
    await cluster.ok('wait', '--for', 'synced');
    expect((await client.get('n'))?.value).toEqual({ kind: 'u64', value: acknowledged });
    expect(await ballot()).toEqual(before);
  });

  it('N11: a cut survives a restart of the cut-off node', async () => {
    const leader = (await cluster.json('leader')).leader as number;
    const cutOff = leader === 1 ? 2 : 1;
    await cluster.ok('cut', `${cutOff}-others`);
    await cluster.ok('crash', String(cutOff));
    await cluster.ok('put', 'while-away', '7');
    const recovered = await cluster.run(['recover', String(cutOff), '--timeout', '3s']);
    expect(recovered.status).not.toBe(0);
    // On a busy machine, the command gives up before the node listens.
    await untilListening(cluster.path('run', `node${cutOff}.sock`));
    const status = await clientOf(cutOff).status(cutOff);
    for (const link of Object.values(status.links)) expect(link).toMatchObject({ state: 'down' });
    await cluster.ok('heal');
    await cluster.ok('wait', '--for', 'synced');
    expect((await clientOf(cutOff).get('while-away'))?.value).toEqual({ kind: 'u64', value: 7n });
  });
});
