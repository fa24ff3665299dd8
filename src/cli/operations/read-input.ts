/** Reads a value from a file or from standard input, up to the maximum value size. */

import { OmnikvError } from '../../core/base/errors.js';
import { openRawInput, readError } from '../../core/tools/files/index.js';
import { MAX_VALUE_BYTES } from '../../core/base/limits.js';

/** `-` is standard input. A gzip file is a value like any other, and is not decompressed. */
export async function readInput(path: string, flag = '--file'): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of openRawInput(path)) {
      chunks.push(chunk as Buffer);
      sizeBytes += (chunk as Buffer).length;
      // An endless input (a device, a pipe) is not read to its end.
      if (sizeBytes > MAX_VALUE_BYTES) break;
    }
  } catch (cause) {
    throw readError(path, cause, `${flag} PATH names a file, - is standard input`);
  }
  if (sizeBytes <= MAX_VALUE_BYTES) return Buffer.concat(chunks);
  const message = `the value has more than ${MAX_VALUE_BYTES} bytes`;
  throw new OmnikvError('OMNIKV_VALUE_TOO_LARGE', message);
}
