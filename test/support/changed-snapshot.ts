/** Makes a node's state differ from that of its peers. */

import { readFileSync } from 'node:fs';

import { readSnapshot } from '../../src/features/backup/snapshots/index.ts';
import { nodeFileSystem } from '../../src/core/base/platform/node/node-file-system.ts';
import { snapshotFile } from '../../src/core/log/storage/index.ts';
import { SnapshotEncoder } from '../../src/core/store/wire/snapshot-codec.ts';
import type { TempCluster } from './temp-cluster.ts';

/** Stops node 3, and finds the snapshot that its log names. */
export async function stopAtSnapshot(cluster: TempCluster) {
  await cluster.ok('stop', '3');
  const { nodes } = await cluster.json('entries', '3', '--to', '1');
  const [{ snapshotIdx }] = nodes as [{ snapshotIdx: number }];
  const path = snapshotFile(cluster.path('data/node3'), snapshotIdx);
  return { snapshotIdx, path, bytes: readFileSync(path) };
}

/** Rewrites the snapshot with valid checksums. */
export function rewritten(
  path: string,
  change: { idx?: number; clusterId?: string; flip?: number },
): Buffer {
  const parts = [...readSnapshot(nodeFileSystem, path)];
  const encoder = new SnapshotEncoder(change.idx ?? parts[0]!.snapshotIdx);
  const chunks = parts.map(({ part }) => {
    if (part.kind === 'end') return encoder.end();
    // Corrupt the value of the first key.
    if (part.kind === 'rows' && part.firstRow === 0) part.records[8]! ^= change.flip ?? 0;
    return encoder.encode(part.kind === 'head' ? { ...part, ...change } : part).slice();
  });
  return Buffer.concat(chunks);
}
