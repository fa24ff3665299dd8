/** Reads secrets, which must appear neither on the screen nor in a file. */

import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';

import { OmnikvError } from '../../core/base/errors.ts';
import { decodeLeniently } from '../../core/base/text/decode.ts';

const MAX_BYTES = 1024 * 1024;

/**
 * Reads standard input to its end. A terminal shows nothing of it, and Ctrl-D ends it there.
 * `prompt` is called only for a terminal, once that has stopped echoing.
 */
export async function readSecretText(prompt: () => void): Promise<string> {
  if (process.stdin.isTTY) return await readHidden(prompt);
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > MAX_BYTES)
      throw new OmnikvError('OMNIKV_USAGE', 'standard input is too large for keys and variables');
  }
  return decodeLeniently(bytes);
}

function readHidden(prompt: () => void): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const input = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 });
  const lines: string[] = [];
  return new Promise((resolve, reject) => {
    input.on('line', (line) => lines.push(line));
    input.once('SIGINT', () => {
      reject(new OmnikvError('OMNIKV_INTERRUPTED', 'nothing was changed'));
      input.close();
    });
    input.once('close', () => resolve(lines.join('\n')));
    prompt();
  });
}
