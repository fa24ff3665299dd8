/** Encodes a frozen state, as a node does for its snapshot file. */

import type { FrozenState } from '../../src/core/store/kv/frozen-state.ts';
import { SnapshotEncoder } from '../../src/core/store/wire/snapshot-codec.ts';

export const HEAD = { clusterId: '0123456789abcdef0123456789abcdef', loggedBytes: 7 };

interface ChunkOptions {
  readonly head?: typeof HEAD;
  readonly encoder?: SnapshotEncoder;
  /** Runs after each chunk. */
  readonly between?: () => void;
}

/** Returns all chunks, including the final one, and thaws the state. */
export function chunksOf(frozen: FrozenState, options: ChunkOptions = {}): Uint8Array[] {
  const { head = HEAD, encoder = new SnapshotEncoder(frozen.snapshotIdx), between } = options;
  const chunks: Uint8Array[] = [];
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
    chunks.push(encoder.encode(part.kind === 'head' ? { ...part, ...head } : part).slice());
    between?.();
  }
  frozen.thaw();
  return [...chunks, encoder.end()];
}
