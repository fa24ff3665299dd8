/** Nodes of `replicate` in this process, on real sockets and disks, which each test gets afresh. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

import { replicate, type Machine, type ReplicateOptions } from '../../../../src/index.ts';

export const withCode = (code: string, text = '') => ({
  code,
  message: expect.stringContaining(text) as string,
});

export const list: Machine<string[], string, number> = {
  name: 'list/1',
  initial: () => [],
  apply(items, item, { index }) {
    // Padding makes the log grow, and not the state.
    items.push(item.trimEnd());
    return index;
  },
};

export const all = (items: string[]): string[] => items;

type More = Partial<ReplicateOptions> & {
  readonly ids?: readonly number[];
  /** Names the set of sockets. Default: one set for all nodes. */
  readonly network?: string;
  readonly machine?: typeof list;
  /** The `replicate` of another release. */
  readonly run?: typeof replicate;
};

export function testNodes() {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-nodes-'));
  const ending = new AbortController();
  const starts: Promise<{ close(): Promise<void> }>[] = [];
  onTestFinished(async () => {
    ending.abort();
    await Promise.allSettled(starts.map(async (each) => (await each).close()));
    rmSync(directory, { recursive: true, force: true });
  });
  const path = (name: string): string => join(directory, name);
  /** Starts a node on the directory `CLUSTER/ID`. */
  const start = (cluster: string, node: number, more: More = {}) => {
    const { ids = [1, 2, 3], network = 'run', machine = list, run = replicate, ...options } = more;
    const peers = Object.fromEntries(ids.map((id) => [id, path(`${network}/${id}.sock`)]));
    const dir = path(`${cluster}/${node}`);
    const { signal } = ending;
    const started = run(machine, {
      dir,
      node,
      peers,
      deadlineMs: 60_000,
      signal,
      ...options,
    });
    starts.push(started);
    return started;
  };
  const startThree = (cluster: string, more: More | ((id: number) => More) = {}) => {
    const one = (id: number) => start(cluster, id, typeof more === 'function' ? more(id) : more);
    return Promise.all([one(1), one(2), one(3)]);
  };
  return { path, start, startThree };
}

export async function closeAll(nodes: readonly { close(): Promise<void> }[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.close()));
}
