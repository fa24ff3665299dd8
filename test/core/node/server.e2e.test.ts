/** The node process: how it starts, refuses to start, and exits. */

import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import type { Value } from '../../../src/core/store/kv/model/value.ts';
import { systemKind } from '../../../src/core/base/platform/system.ts';
import { ServerCluster } from '../../support/server-process.ts';

let directory = '';
let cluster: ServerCluster;

async function init(nodeCount: number): Promise<void> {
  cluster = await ServerCluster.init(directory, nodeCount);
}

function number(value: bigint): Value {
  return { kind: 'u64', value };
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'omnikv-server-'));
});

afterEach(async () => {
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

describe('a node process', () => {
  it('exits cleanly on SIGTERM, and has all its data after a restart (S1, D20)', async () => {
    await init(1);
    const { child, ended } = await cluster.start(1);
    const client = cluster.client();
    await client.put('key', number(5n));
    const socketPath = cluster.layout.socketPath(1);
    expect(statSync(socketPath).mode & 0o777).toBe(0o600);
    expect(statSync(cluster.layout.runFile(1)).mode & 0o777).toBe(0o600);
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
    expect(cluster.runFile(1)).toBeUndefined();
    expect(existsSync(socketPath)).toBe(false);
    await cluster.start(1, '--recover');
    expect((await client.get('key'))?.value).toEqual(number(5n));
  });

  // At a nice value of 19, there is no lower priority left.
  it.runIf(systemKind() === 'linux' && getPriority() < 19)(
    "gives its event loop and I/O threads a higher priority than the engine's threads (S14)",
    async () => {
      await init(1);
      const { child } = await cluster.start(1);
      await cluster.client().put('key', number(5n));
      const nices = readdirSync(`/proc/${child.pid}/task`).map((id) => getPriority(Number(id)));
      expect(getPriority(child.pid)).toBe(getPriority());
      // The loop, and four threads for files.
      expect(nices.filter((nice) => nice === getPriority()).length).toBeGreaterThanOrEqual(5);
      expect(Math.max(...nices)).toBeGreaterThan(getPriority());
    },
  );

  it('loses nothing acknowledged at SIGKILL of all nodes (S2)', async () => {
    await init(3);
    const nodes = await Promise.all(cluster.pids.map((pid) => cluster.start(pid)));
    const client = cluster.client();
    for (let n = 1n; n <= 50n; n++) await client.put(`key${n}`, number(n));
    for (const { child } of nodes) child.kill('SIGKILL');
    await Promise.all(nodes.map((node) => node.ended));
    await Promise.all(cluster.pids.map((pid) => cluster.start(pid)));
    const after = cluster.client();
    for (let n = 1n; n <= 50n; n++) {
      expect((await after.get(`key${n}`))?.value).toEqual(number(n));
    }
  });

  it('refuses data that another process holds, and says so (D29)', async () => {
    await init(1);
    await cluster.start(1);
    const runFile = cluster.runFile(1);
    const second = cluster.spawn(1);
    expect(await second.ended).toBe(73);
    expect(cluster.failure(1)).toMatchObject({ code: 'OMNIKV_DATA_IN_USE', exit: 73 });
    expect(cluster.runFile(1)).toEqual(runFile);
    await cluster.client().put('key', number(1n));
  });

  it('refuses to start with members that differ from those recorded in its data (M12)', async () => {
    await init(1);
    const { child, ended } = await cluster.start(1);
    await cluster.client().put('key', number(1n));
    child.kill('SIGTERM');
    await ended;
    const path = cluster.layout.nodeConfigFile(1);
    const text = readFileSync(path, 'utf8');
    writeFileSync(path, text.replace('peers = []', 'peers = [2]'));
    expect(readFileSync(path, 'utf8')).not.toBe(text);
    expect(await cluster.spawn(1).ended).toBe(78);
    expect(cluster.failure(1)).toMatchObject({ code: 'OMNIKV_CONFIG_CHANGED' });
  });

  it('never starts empty under its old id: missing data is refused (P10, D3)', async () => {
    await init(1);
    renameSync(cluster.layout.nodeDataDirectory(1), join(directory, 'elsewhere'));
    expect(await cluster.spawn(1).ended).toBe(65);
    expect(cluster.failure(1)?.exit).toBe(65);
    expect(existsSync(cluster.layout.nodeDataDirectory(1))).toBe(false);
  });

  it('refuses a configuration it does not understand, with status 78', async () => {
    await init(1);
    writeFileSync(cluster.layout.nodeConfigFile(1), 'pid = "one"\n');
    expect(await cluster.spawn(1).ended).toBe(78);
    expect(cluster.failure(1)?.code).toBe('OMNIKV_INVALID_CONFIG');
    expect(await cluster.spawn(1, '--unknown').ended).toBe(64);
  });

  it('exits when the process that holds its channel is gone (S4)', async () => {
    await init(1);
    const { child, ended } = await cluster.start(1, '--ipc');
    child.disconnect();
    expect(await ended).toBe(0);
    expect(cluster.runFile(1)).toBeUndefined();
  });

  it('that was paused serves no stale data when it resumes (S3, P12)', async () => {
    await init(3);
    const nodes = await Promise.all(cluster.pids.map((pid) => cluster.start(pid)));
    const client = cluster.client();
    await client.put('key', number(1n));
    const old = await cluster.leader(client);
    nodes[old - 1]?.child.kill('SIGSTOP');
    const others = cluster.pids.filter((pid) => pid !== old);
    const rest = cluster.client(20_000, others);
    await rest.put('key', number(2n));
    const paused = cluster.client(2_000, [old]);
    // Only the paused node is asked, and it must learn that it no longer leads before it responds.
    const read = paused.get('key').then(
      (found) => found?.value,
      (error: unknown) => error,
    );
    nodes[old - 1]?.child.kill('SIGCONT');
    expect(await read).not.toEqual(number(1n));
    await vi.waitFor(
      async () => {
        const status = await client.status(old);
        expect(status.role).toBe('follower');
        expect(status.appliedIdx).toBe((await client.status(others[0] ?? 0)).appliedIdx);
      },
      { timeout: 20_000 },
    );
  });
});
