/** Connects the scripts to the cluster in a directory. */

import { tmpdir } from 'node:os';
import { findCluster } from '../../src/core/cluster/index.ts';
import { openHandle } from '../../src/core/client/index.ts';
import { Handle } from '../../bench/omnikv/handle.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

/** @param {string} directory */
function clusterOf(directory) {
  return findCluster({
    features: CLUSTER_FEATURES,
    workingDirectory: directory,
    directory,
    environment: {
      runtimeDirectory: process.env.XDG_RUNTIME_DIR,
      temporaryDirectory: tmpdir(),
    },
  });
}

/** @param {string} directory @param {{ deadlineMs?: number, maxSessions?: number }} options */
export function openClient(directory, options) {
  const cluster = clusterOf(directory);
  const nodes = cluster.layout.endpoints();
  return openHandle({ clusterId: cluster.clusterId, nodes, ...options });
}

/** Like `openClient`, with a method for each operation. */
export function connectTo(directory, options) {
  return new Handle(openClient(directory, options).sender);
}

/** Reads every number under a prefix. @returns {Promise<Map<string, bigint>>} */
export async function readAll(client, prefix) {
  const items = new Map();
  for await (const page of client.scanPages({ prefix })) {
    for (const { key, value } of page.items) {
      if (value.kind === 'u64') items.set(key, value.value);
    }
  }
  return items;
}
