/** Real processes are down for longer than an election, and their TTLs go on. */

import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';

import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const DOWN_MS = 12_000;

/** Returns the statuses of `get` for a key that expires during the outage, and one that does not. */
async function statusesAfter(stop: 'stop' | 'kill', nodeCount: number, setting?: string) {
  const cluster = new TempCluster('', { process: 'own' });
  try {
    await cluster.ok('init', '--nodes', String(nodeCount));
    for (let pid = 1; pid <= nodeCount && setting !== undefined; pid++) {
      const path = cluster.path('config', `node${pid}.toml`);
      writeFileSync(path, readFileSync(path, 'utf8').replace('# count_downtime = true', setting));
    }
    await cluster.ok('start');
    await cluster.ok('put', 'session', 'ada', '--ttl', '1h');
    await cluster.ok('put', 'token', 'secret', '--ttl', '10s');
    if (stop === 'stop') await cluster.ok('stop');
    else for (const osPid of cluster.livingProcesses()) process.kill(osPid, 'SIGKILL');
    await until(() => cluster.livingProcesses().length === 0, 'the end of all nodes');
    await sleep(DOWN_MS);
    await cluster.ok('start');
    const token = await cluster.run(['get', 'token']);
    const session = await cluster.run(['get', 'session']);
    return { token: token.status, session: session.status };
  } finally {
    await cluster.dispose();
  }
}

describe.concurrent('a key whose time passes while the cluster is down', () => {
  it.each([
    ['stop', 3],
    ['kill', 3],
    ['kill', 1],
  ] as const)('is gone after %s of %i nodes', async (stop, nodeCount) => {
    expect(await statusesAfter(stop, nodeCount)).toEqual({ token: 1, session: 0 });
  });

  it('still exists with count_downtime = false', async () => {
    const statuses = await statusesAfter('kill', 1, 'count_downtime = false');
    expect(statuses).toEqual({ token: 0, session: 0 });
  });
});
