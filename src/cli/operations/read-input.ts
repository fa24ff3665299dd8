/** Reads a value or a secret from a file or from standard input, up to the maximum value size. */

import { OmnikvError } from '../../core/base/errors.ts';
import { textOfFile } from '../../core/base/text/decode.ts';
import { openRawInput, readError } from '../../core/files/index.ts';
import { MAX_VALUE_BYTES } from '../../core/base/limits.ts';

/** `-` is standard input. A gzip file is a value like any other, and is not decompressed. */
export async function readInput(path: string): Promise<Uint8Array> {
  const bytes = await readBounded(path, '--file');
  if (bytes !== undefined) return bytes;
  const message = `the value has more than ${MAX_VALUE_BYTES} bytes`;
  throw new OmnikvError('OMNIKV_VALUE_TOO_LARGE', message);
}

/** Reads the small file that `flag` names. Throws `OMNIKV_USAGE`, and never quotes the file. */
export async function readFlagFile(path: string, flag: string): Promise<Uint8Array> {
  const bytes = await readBounded(path, flag);
  if (bytes !== undefined) return bytes;
  throw new OmnikvError('OMNIKV_USAGE', `the file of ${flag} is larger than 1 MiB`);
}

/** Like `readFlagFile`, for a text such as a token or a password. */
export async function readFlagText(path: string, flag: string): Promise<string> {
  const text = textOfFile(await readFlagFile(path, flag));
  if (text !== undefined) return text;
  throw new OmnikvError('OMNIKV_USAGE', `the file of ${flag} is not UTF-8 text`, {
    suggestions: ['Save it as UTF-8, then try again.'],
  });
}

/** Returns undefined if the input is larger than a value may be. */
async function readBounded(path: string, flag: string): Promise<Uint8Array | undefined> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of openRawInput(path)) {
      chunks.push(chunk as Buffer);
      sizeBytes += (chunk as Buffer).length;
      // An endless input (a device, a pipe) is not read to its end.
      if (sizeBytes > MAX_VALUE_BYTES) return undefined;
    }
  } catch (cause) {
    throw readError(path, cause, `${flag} PATH names a file, - is standard input`);
  }
  return Buffer.concat(chunks);
}
