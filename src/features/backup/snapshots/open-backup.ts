/**
 * Opens a backup that a user names. Anything but a plain file is first copied to a temporary one,
 * because a backup is verified completely before it is used, and then read once for each node.
 */

import {
  kindOfInput,
  rejectOtherKind,
  TemporaryFile,
  type Input,
} from '../../../core/files/index.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { FileHandle } from '../../../core/base/platform/ports/index.ts';
import { withIo } from '../../../core/log/storage/format/storage-errors.ts';
import { openInput, resolveLocation, type ReadingKey } from '../object-store/index.ts';

export interface OpenBackup {
  /** The name of the file in messages. */
  readonly name: string;
  /** The caller must close this file. */
  readonly file: Pick<FileHandle, 'read' | 'close'>;
}

/**
 * `path` may be an s3:// URL, or `-` for standard input. Throws OMNIKV_IO, OMNIKV_KEY_FILE, and
 * OMNIKV_CORRUPT_DATA for another kind of file.
 */
export async function openBackup(path: string, key?: ReadingKey): Promise<OpenBackup> {
  const name = path === '-' ? 'standard input' : resolveLocation(path);
  const hint = 'Name a file that omnikv backup has written.';
  const input = await openInput(path, { key, hint, id: 'OMNIKV_IO' });
  try {
    await rejectOtherKind(input, 'backup', 'OMNIKV_CORRUPT_DATA');
    if (!input.isSeekable) return { name, file: await copyOf(input) };
    return { name, file: withIo(name, 'opening', () => nodeFileSystem.open(name, 'read')) };
  } finally {
    input.close();
  }
}

async function copyOf(input: Input): Promise<TemporaryFile> {
  const isBackup = (await kindOfInput(input, 'backup')) === 'backup';
  const file = new TemporaryFile();
  try {
    for await (const chunk of input) {
      file.append(chunk);
      // Any other input may be endless, and its first bytes are enough to reject it.
      if (!isBackup) break;
    }
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}
