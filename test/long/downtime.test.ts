/** Real processes are down for longer than an election, and their TTLs go on. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';

import { defineMachine, replicate } from '../../src/index.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const DOWN_MS = 12_000;
const NOT_FOUND = 4;
const OWN = { process: 'own' } as const;

/** Returns the statuses of `get` for a key that expires during the outage, and one that does not. */
async function statusesAfter(stop: 'stop' | 'kill', nodeCount: number, setting?: string) {
  const cluster = new TempCluster('', OWN);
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
    expect(await statusesAfter(stop, nodeCount)).toEqual({ token: NOT_FOUND, session: 0 });
  });

  it('still exists with count_downtime = false', async () => {
    const statuses = await statusesAfter('kill', 1, 'count_downtime = false');
    expect(statuses).toEqual({ token: 0, session: 0 });
  });

  it('is gone if the cluster starts long after a restore', async () => {
    const [old, restored] = [new TempCluster('', OWN), new TempCluster('', OWN)];
    try {
      await old.ok('init', '--nodes', '1');
      await old.ok('start');
      await old.ok('put', 'session', 'ada', '--ttl', '1h');
      await old.ok('put', 'token', 'secret', '--ttl', '10s');
      await old.ok('backup', old.path('backup.omnikv'));
      await restored.ok('restore', old.path('backup.omnikv'), '--nodes', '3');
      await sleep(DOWN_MS);
      await restored.ok('start');
      expect((await restored.run(['get', 'token'])).status).toBe(NOT_FOUND);
      expect(await restored.ok('get', 'session')).toBe('ada');
    } finally {
      await Promise.all([old.dispose(), restored.dispose()]);
    }
  });
});

describe.concurrent("the time that a user's machine sees", () => {
  const watch = defineMachine({
    name: 'watch/1',
    initial: () => ({}),
    apply: (_state, _command: 'now', { nowMs }) => nowMs,
  });

  it.each([true, false])('follows countDowntime: %s', async (countDowntime) => {
    const dir = mkdtempSync(join(tmpdir(), 'omnikv-downtime-'));
    const peers = { 1: join(dir, '1.sock') };
    const readOnce = async (): Promise<number> => {
      const options = { dir: join(dir, '1'), node: 1, peers, deadlineMs: 60_000, countDowntime };
      const node = await replicate(watch, options);
      try {
        return await node.submit('now');
      } finally {
        await node.close();
      }
    };
    try {
      const beforeMs = await readOnce();
      await sleep(DOWN_MS);
      const passedMs = (await readOnce()) - beforeMs;
      expect(passedMs >= DOWN_MS - 1_000, `${passedMs} ms passed`).toBe(countDowntime);
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  });
});
