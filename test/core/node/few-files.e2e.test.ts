/**
 * Nodes with a low open-file limit (`ulimit -n`): clients get only the descriptors that the log
 * does not need (R9).
 */

import { fork, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { ERROR_IDS } from '../../../src/core/base/errors.ts';
import { ServerCluster, type ServerProcess } from '../../support/server-process.ts';
import { until } from '../../support/until.ts';

const GREEDY = fileURLToPath(new URL('../../support/greedy-clients.js', import.meta.url));
const OPEN_FILES = 320;
/** More than a node's open-file limit. */
const CLIENTS_PER_PROCESS = 350;
const SEGMENT_BYTES = 65_536;

let directory: string;
let cluster: ServerCluster;
const greedy: ChildProcess[] = [];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'omnikv-files-'));
  cluster = await ServerCluster.init(directory, 3);
});

afterEach(async () => {
  for (const child of greedy.splice(0)) child.kill('SIGKILL');
  await cluster.dispose();
  rmSync(directory, { recursive: true, force: true });
});

function spawnWith(openFiles: number, pid: number): ServerProcess {
  return cluster.spawnUnder(['bash', '-c', `ulimit -n ${openFiles}; exec "$@"`, 'bash'], pid);
}

/** Opens as many idle connections as the node accepts, and returns the outcome of each attempt. */
async function occupy(pid: number): Promise<readonly string[]> {
  const count = String(CLIENTS_PER_PROCESS);
  const child = fork(GREEDY, [
    cluster.clusterId,
    String(pid),
    cluster.layout.socketPath(pid),
    count,
  ]);
  greedy.push(child);
  return await new Promise((resolve, reject) => {
    child.once('message', (message: { readonly ends: readonly string[] }) => resolve(message.ends));
    child.once('exit', (status) => reject(new Error(`ended with ${status}`)));
  });
}

function segmentCount(pid: number): number {
  const names = readdirSync(join(cluster.layout.nodeDataDirectory(pid), 'log'));
  return names.filter((name) => name.endsWith('.seg')).length;
}

it('idle clients cannot starve the log of descriptors: segments rotate, and no node exits (R9)', async () => {
  for (const pid of cluster.pids) {
    const path = cluster.layout.nodeConfigFile(pid);
    const text = readFileSync(path, 'utf8');
    writeFileSync(
      path,
      text.replace(/^# segment_bytes = .*$/m, `segment_bytes = ${SEGMENT_BYTES}`),
    );
  }
  const nodes = cluster.pids.map((pid) => spawnWith(OPEN_FILES, pid));
  await Promise.all(nodes.map((node, at) => cluster.isUp(at + 1, node)));
  const client = cluster.client();
  await client.put('key', 1n);
  const before = cluster.pids.map(segmentCount);
  const ends = (await Promise.all(cluster.pids.map(occupy))).flat();
  const refusals = ends.filter((end) => end !== 'served');
  expect(ends.length - refusals.length).toBeGreaterThan(3 * 50);
  for (const code of refusals) expect(ERROR_IDS).toContain(code);
  const value = { kind: 'text', value: 'x'.repeat(SEGMENT_BYTES / 8) } as const;
  for (let turn = 0; turn < 100; turn++) await client.put('key', value);
  for (const [at, pid] of cluster.pids.entries()) {
    // One node may still be storing what the others have acknowledged.
    await until(() => segmentCount(pid) > (before[at] ?? 0) + 10, `new segments of node ${pid}`);
  }
  expect(nodes.map(({ child }) => child.exitCode ?? child.signalCode)).toEqual([null, null, null]);
}, 300_000);

it('a node whose open-file limit is too low does not start, and says how many it needs (R9)', async () => {
  expect(await spawnWith(200, 1).ended).toBe(74);
  expect(cluster.failure(1)).toMatchObject({
    code: 'OMNIKV_PROCESS_LIMIT',
    message: 'ulimit -n is 200: a node needs at least 256 open files',
  });
});
