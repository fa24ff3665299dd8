/**
 * Replies that were recorded from redis-server, so that the comparisons with Redis run on any
 * machine. A recording is text, compressed with Brotli: a digest of the commands, and then one
 * normalized reply on each line. The commands are not stored, because a seed determines them.
 */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';

/** `npm run redis:record` sets this. */
export const IS_RECORDING = process.env.OMNIKV_RECORD === '1';

const DIRECTORY = join(import.meta.dirname, 'recordings');
const ADVICE = 'Run `npm run redis:record`.';

/** Returns the recorded replies. Throws unless they were recorded for exactly these commands. */
export function readRecording(name: string, commands: unknown): string[] {
  if (!existsSync(pathOf(name))) throw new Error(`There is no recording "${name}". ${ADVICE}`);
  const text = brotliDecompressSync(readFileSync(pathOf(name))).toString();
  const [digest, ...replies] = text.split('\n');
  if (digest === digestOf(commands)) return replies;
  throw new Error(`The commands have changed since "${name}" was recorded. ${ADVICE}`);
}

export function writeRecording(name: string, commands: unknown, replies: readonly string[]): void {
  writeFileSync(pathOf(name), brotliCompressSync([digestOf(commands), ...replies].join('\n')));
}

function pathOf(name: string): string {
  return join(DIRECTORY, `${name}.br`);
}

function digestOf(commands: unknown): string {
  return createHash('sha256').update(JSON.stringify(commands)).digest('hex');
}
