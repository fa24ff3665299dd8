/** Writes a backup of data that the caller is about to drop. */

import { createHash } from 'node:crypto';

import { OmnikvError } from '../../../core/base/errors.ts';
import { writeFileAt, type EncryptionKey } from '../object-store/index.ts';
import { nextTurn } from './ended.ts';
import { openBackup } from './open-backup.ts';
import { readOpenSnapshot } from './read-snapshot.ts';

interface SaveOptions {
  readonly key?: EncryptionKey | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly overwrites?: boolean | undefined;
}

/**
 * Writes the chunks of a snapshot to a new file or object. Resolves when that is durable, and has
 * been read back as a valid backup with the same bytes. `checkNewFile` tests the location first.
 */
export async function saveBackup(
  location: string,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  { key, signal, overwrites }: SaveOptions = {},
): Promise<void> {
  const written = createHash('sha256');
  async function* hashed(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      written.update(chunk);
      yield chunk;
    }
  }
  await writeFileAt(location, hashed(), { key, signal, overwrites, isBinary: true });
  const read = createHash('sha256');
  const { file, name } = await openBackup(location, key);
  try {
    for (const { chunk } of readOpenSnapshot(file, name)) {
      read.update(chunk);
      await nextTurn();
      signal?.throwIfAborted();
    }
  } finally {
    file.close();
  }
  if (read.digest().equals(written.digest())) return;
  throw new OmnikvError('OMNIKV_IO', `${name} does not hold what was written to it`, {
    suggestions: ['Choose a name that no other program writes to.'],
  });
}
