// Runs three nodes and closes them, first in the main thread and then in a worker. It fails if a
// node has changed the process, and it ends by itself only if no handle stays open.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { getPriority } from 'node:os';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { defineMachine, replicate } from 'omnikv';

const name = isMainThread ? 'main' : 'worker';
const directory = `${workerData ?? process.argv[2]}/${name}`;
const counter = defineMachine({
  name: 'counter/1',
  initial: () => ({ count: 0 }),
  apply: (state, by) => (state.count += by),
});

const describeProcess = () => ({
  listeners: process.eventNames().map((event) => [event, process.listenerCount(event)]),
  priority: getPriority(),
  title: process.title,
  exitCode: process.exitCode,
});

function openFiles() {
  if (!existsSync('/proc/self/fd')) return [];
  const paths = readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`);
  const targets = paths.flatMap((path) => {
    try {
      return [readlinkSync(path)];
    } catch {
      return [];
    }
  });
  return targets.filter((target) => target.startsWith(directory));
}

const before = describeProcess();
const peers = Object.fromEntries([1, 2, 3].map((id) => [id, `${directory}/${id}.sock`]));
const start = (node) =>
  replicate(counter, { dir: `${directory}/${node}`, node, peers, deadlineMs: 60_000 });
const nodes = await Promise.all([1, 2, 3].map(start));
await Promise.all(nodes.map((node) => node.submit(node.id)));
const count = await nodes[0].read((state) => state.count);
assert.deepEqual(describeProcess(), before);
assert.equal(statSync(peers[1]).mode & 0o777, 0o600);
await Promise.all(nodes.map((node) => node.close()));
assert.deepEqual(
  process.getActiveResourcesInfo().filter((kind) => /Timeout|Server/.test(kind)),
  [],
);
assert.deepEqual(openFiles(), []);

console.log(`${name}: ${count}`);
if (isMainThread) void new Worker(new URL(import.meta.url), { workerData: process.argv[2] });
