/**
 * Reads a snapshot file one part at a time, validating each part. A part is the decoded content of
 * one chunk of the file, such as the head or a batch of keys.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import type { ProtocolError } from '../../../core/base/codec/decoded.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { FileHandle, FileSystem } from '../../../core/base/platform/ports/index.ts';
import {
  DamageError,
  unsupportedFormat,
  withIo,
} from '../../../core/log/storage/format/storage-errors.ts';
import {
  CHUNK_HEADER_BYTES,
  readChunkHeader,
  SnapshotDecoder,
  type SnapshotPart,
} from '../../../core/store/wire/snapshot-codec.ts';

/** A decoded part, its encoded bytes, and the index of the snapshot that it belongs to. */
export interface ReadPart {
  readonly snapshotIdx: number;
  readonly part: SnapshotPart;
  readonly chunk: Uint8Array;
}

/**
 * Yields all parts, including the final `end`. Throws OMNIKV_CORRUPT_DATA,
 * OMNIKV_UNSUPPORTED_FORMAT or OMNIKV_IO.
 */
export function* readSnapshot(fileSystem: FileSystem, path: string): Generator<ReadPart, void> {
  const file = withIo(path, 'opening', () => fileSystem.open(path, 'read'));
  try {
    yield* readOpenSnapshot(file, path);
  } finally {
    file.close();
  }
}

/** Like `readSnapshot`, but reads an open file and leaves it open. */
export function* readOpenSnapshot(
  file: Pick<FileHandle, 'read'>,
  path: string,
): Generator<ReadPart, void> {
  const decoder = new SnapshotDecoder();
  const read = (at: number, length: number): Uint8Array =>
    withIo(path, 'reading', () => file.read(at, length));
  for (let position = 0; ;) {
    const head = read(position, CHUNK_HEADER_BYTES);
    const header = head.length === CHUNK_HEADER_BYTES ? readChunkHeader(head) : undefined;
    if (header === undefined) throw notWhole(path, position, head.length < CHUNK_HEADER_BYTES);
    const chunk = read(position, header.sizeBytes);
    const decoded = decoder.decode(chunk);
    if (!decoded.ok) throw refused(path, position, decoded.error);
    position += header.sizeBytes;
    const part = decoded.value;
    if (part.kind === 'end' && read(position, 1).length > 0) {
      throw damaged(path, position, 'bytes follow the end of the state');
    }
    yield { snapshotIdx: decoder.snapshotIdx, part, chunk };
    if (part.kind === 'end') return;
  }
}

function notWhole(path: string, position: number, isShort: boolean): OmnikvError {
  if (position === 0) {
    return new OmnikvError(
      'OMNIKV_CORRUPT_DATA',
      `${path} is neither an omnikv backup nor a snapshot`,
      {
        suggestions: [
          advice`Name a backup. To read an export, or a JSON, CSV or .env file: ${omnikv`import ${path}`}`,
        ],
      },
    );
  }
  return damaged(path, position, isShort ? 'the file ends too early' : 'damaged');
}

/**
 * An intact chunk with unknown content comes from a later version, and is not reported as damage.
 */
function refused(
  path: string,
  position: number,
  { reason, isUnsupported }: ProtocolError,
): OmnikvError {
  if (isUnsupported === true) return unsupportedFormat(path, reason);
  return damaged(path, position, reason);
}

function damaged(path: string, position: number, what: string): OmnikvError {
  return new DamageError(path, position, what, {
    suggestions: ['Use another copy of this file, or an earlier backup: this one is not whole.'],
  });
}
