import { CHUNK_HEADER_BYTES, readChunkHeader } from '../../../core/store/wire/snapshot-codec.ts';
import { kindOfInput } from '../../../core/files/index.ts';
import type { FindObjection } from '../object-store/index.ts';
import { readOpenSnapshot } from './read-snapshot.ts';

/**
 * Accepts only a backup of this cluster. After a restore or a new `init`, the file of a nightly job may be
 * all that is left of the previous cluster.
 */
export function unlessBackupOf(clusterId: string): FindObjection {
  return async (input) => {
    if ((await kindOfInput(input, 'backup')) !== 'backup') return 'it is not a backup';
    const header = await input.peek((bytes) => bytes.length >= CHUNK_HEADER_BYTES);
    const sizeBytes = readChunkHeader(header.subarray(0, CHUNK_HEADER_BYTES))?.sizeBytes ?? 0;
    const chunk = await input.peek((bytes) => bytes.length >= sizeBytes);
    const file = { read: (at: number, length: number) => chunk.subarray(at, at + length) };
    const [first] = readOpenSnapshot(file, input.path);
    const isOwn = first?.part.kind === 'head' && first.part.clusterId === clusterId;
    return isOwn ? undefined : 'it is a backup of another cluster';
  };
}
