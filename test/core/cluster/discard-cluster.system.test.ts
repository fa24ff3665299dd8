/** Discarding a cluster leaves nothing behind, whatever its state. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';

import { processesOf } from '../../../scripts/support/processes.js';
import { discardCluster, pauseNodes, startNodes } from '../../../src/core/cluster/index.ts';
import { inspectNode } from '../../../src/core/cluster/processes/node-process.ts';
import { processesStartedIn } from '../../../src/core/cluster/processes/process-search.ts';
import {
  FakeCluster,
  type Behaviour,
  type FakeClusterOptions,
} from '../../support/fake-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const made: FakeCluster[] = [];

async function running(
  options: FakeClusterOptions = {},
  behaviours: Readonly<Record<number, Behaviour>> = {},
): Promise<FakeCluster> {
  const fake = await FakeCluster.create(options);
  made.push(fake);
  fake.behave(behaviours);
  const { cluster } = fake;
  await startNodes(cluster, { pids: cluster.pids, readiness: 'none' });
  return fake;
}

async function allRun({ cluster }: FakeCluster): Promise<void> {
  await until(async () => {
    const nodes = await Promise.all(cluster.pids.map((pid) => inspectNode(cluster, pid)));
    return nodes.every((node) => node.kind === 'running');
  }, 'all nodes run');
}

afterEach(async () => {
  for (const fake of made.splice(0)) await discardCluster(fake.root, CLUSTER_FEATURES);
});

describe('discarding a cluster', () => {
  it('S5: stops all its nodes, including paused ones, and no node of another cluster', async () => {
    const [fake, other] = [await running(), await running({ nodeCount: 1 })];
    await allRun(fake);
    await allRun(other);
    await pauseNodes(fake.cluster, { pids: [2] });
    expect(await processesStartedIn(fake.cluster)).toHaveLength(3);
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    expect(existsSync(fake.directory)).toBe(false);
    expect(await processesStartedIn(other.cluster)).toHaveLength(1);
    await discardCluster(other.directory, CLUSTER_FEATURES);
  });

  it('stops nodes that are just starting, even if run/ and config/ are gone', async () => {
    const fake = await running({}, { 1: 'silent', 2: 'silent', 3: 'silent' });
    expect(await processesStartedIn(fake.cluster)).toHaveLength(3);
    expect(processesOf(fake.directory)).toHaveLength(3);
    for (const name of ['run', 'config']) rmSync(join(fake.directory, name), { recursive: true });
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    expect(processesOf(fake.directory)).toEqual([]);
    expect(existsSync(fake.directory)).toBe(false);
  });

  it('S5: leaves a client alone that has --node and --dir on its command line', async () => {
    const fake = await running({ nodeCount: 1 });
    const words = ['-c', 'read line', 'get', '--node', '1', '--dir', fake.directory];
    const client = spawn('sh', words, { cwd: fake.directory });
    const exited = once(client, 'exit');
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    client.stdin.on('error', () => undefined).end('\n');
    expect(await exited).toEqual([0, null]);
  });

  it('removes its sockets, wherever they are', async () => {
    const fake = await running({ below: 'd'.repeat(120), nodeCount: 1 });
    const { socketDirectory } = fake.cluster.layout;
    expect(socketDirectory.startsWith(fake.root)).toBe(false);
    expect(existsSync(socketDirectory)).toBe(true);
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    expect(existsSync(socketDirectory)).toBe(false);
  });

  it('can keep its files, and can be repeated', async () => {
    const fake = await running({ nodeCount: 1 });
    await discardCluster(fake.directory, CLUSTER_FEATURES, 'keep');
    expect(await processesStartedIn(fake.cluster)).toEqual([]);
    expect(existsSync(fake.cluster.layout.clusterFile)).toBe(true);
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    await discardCluster(fake.directory, CLUSTER_FEATURES);
    expect(existsSync(fake.directory)).toBe(false);
  });
});
