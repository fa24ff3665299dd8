import { setImmediate } from 'node:timers/promises';

import { nodeFileSystem } from '../base/platform/node/node-file-system.ts';
import { systemError } from '../base/system-error.ts';
import { nameOfInput, type Input } from './input.ts';
import { TemporaryFile } from './temporary-file.ts';

export interface SeekableFile {
  readonly sizeBytes: number;
  /** Returns fewer than `length` bytes only at the end of the file. */
  read(position: number, length: number): Uint8Array;
  close(): void;
}

const CHUNK_BYTES = 64 * 1024;

/**
 * Opens an input for reading at any position. Anything but a plain file is first copied to a
 * temporary one. The caller has peeked at the input, and closes both.
 */
export async function openSeekable(input: Input): Promise<SeekableFile> {
  if (!input.isSeekable) return await copyOf(input);
  const attempt = <Result>(work: () => Result): Result => {
    try {
      return work();
    } catch (cause) {
      throw systemError(cause, `reading ${nameOfInput(input.path)}`);
    }
  };
  const file = attempt(() => nodeFileSystem.open(input.path, 'read'));
  return {
    sizeBytes: file.size(),
    read: (position, length) => attempt(() => file.read(position, length)),
    close: () => file.close(),
  };
}

/** Reads the file from its start, and lets signals and responses arrive between the chunks. */
export async function* readFromStart(file: SeekableFile): AsyncGenerator<Buffer, void> {
  for (let position = 0; position < file.sizeBytes; position += CHUNK_BYTES) {
    await setImmediate();
    yield Buffer.from(file.read(position, CHUNK_BYTES));
  }
}

async function copyOf(input: Input): Promise<TemporaryFile> {
  const file = new TemporaryFile();
  try {
    for await (const chunk of input) file.append(chunk);
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}
