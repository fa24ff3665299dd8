/**
 * A large file that bypasses the page cache holds exactly what was appended, in pieces of any size.
 *
 * The tests use real files, and are skipped if the temporary directory does not support direct
 * access.
 */

import fs, { readFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { NodeLargeFiles } from '../../../../../src/core/base/platform/linux/large-files.ts';
import type { LargeFile, LargeFiles } from '../../../../../src/core/base/platform/ports/index.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { suiteDirectory } from '../../../../support/temporary-directory.ts';
import { ended } from '../../../../support/write-snapshot.ts';

const directory = suiteDirectory();
let fileCount = 0;

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function newPath(contents = new Uint8Array(0)): string {
  const path = join(directory, String(fileCount++));
  writeFileSync(path, contents, { mode: 0o600 });
  return path;
}

const isTaken = new NodeLargeFiles().open(newPath()) !== undefined;
if (!isTaken) process.stdout.write('left out: no direct access here\n');

function opened(path: string, files: LargeFiles = new NodeLargeFiles()): LargeFile {
  const file = files.open(path);
  if (file === undefined) throw new Error(`${path} takes no direct access`);
  return file;
}

function read(file: LargeFile, position: number, length: number): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const memory = new Uint8Array(length);
    file.read(position, memory, (error, bytes) => (error ? reject(error) : resolve(bytes)));
  });
}

/** Neighbouring bytes differ, so that a misplaced byte is noticed. */
function drawBytes(prng: Prng, length: number): Uint8Array {
  const first = prng.int(1, 200);
  return new Uint8Array(length).map((_, i) => first + i * 7);
}

describe.runIf(isTaken)('a large file that bypasses the page cache', () => {
  it('holds exactly what was appended in pieces of any size, and reads back any range', async () => {
    const files = new NodeLargeFiles();
    for (let seed = 0; seed < 3; seed++) {
      const prng = new Prng(`large/${seed}`);
      const path = newPath();
      const writing = opened(path, files);
      const pieces: Uint8Array[] = [];
      for (let step = 0; step < 12; step++) {
        const length = prng.pick([1, 4_096, 8_192, 1_048_576, prng.int(1, 60_000), 2_500_001]);
        const piece = drawBytes(prng, step > 0 && length > 2_000_000 ? 5 : length);
        pieces.push(piece);
        await ended((done) => writing.append(piece, done));
        // Appending must continue correctly after a sync in the middle of a block.
        if (prng.chance(0.3)) await ended((done) => writing.sync(done));
      }
      await ended((done) => writing.sync(done));
      writing.close();
      const whole = Buffer.concat(pieces);
      expect(readFileSync(path).equals(whole), `seed ${seed}`).toBe(true);
      const reading = opened(path, files);
      for (let i = 0; i < 12; i++) {
        const position = prng.int(0, whole.length + 9);
        const length = prng.pick([0, 1, 5_000, 1_300_000]);
        const expected = whole.subarray(position, position + length);
        expect(expected.equals(await read(reading, position, length)), `seed ${seed}`).toBe(true);
      }
      reading.close();
    }
  });

  it('has its own buffer, so that two can be written concurrently', async () => {
    const files = new NodeLargeFiles();
    const [a, b] = [newPath(), newPath()];
    const [first, second] = [opened(a, files), opened(b, files)];
    for (let i = 0; i < 5; i++) {
      await Promise.all([
        ended((done) => first.append(new Uint8Array(3_000).fill(1), done)),
        ended((done) => second.append(new Uint8Array(5_000).fill(2), done)),
      ]);
    }
    await Promise.all([first, second].map((file) => ended((done) => file.sync(done))));
    first.close();
    second.close();
    expect(readFileSync(a).equals(new Uint8Array(15_000).fill(1))).toBe(true);
    expect(readFileSync(b).equals(new Uint8Array(25_000).fill(2))).toBe(true);
  });

  it('reports a disk error, and accepts one call at a time', async () => {
    const path = newPath();
    const file = opened(path);
    const written = ended((done) => file.append(new Uint8Array(9_000), done));
    expect(() => file.sync(() => undefined)).toThrow('one call at a time');
    await written;
    vi.spyOn(fs, 'fdatasync').mockImplementation((_descriptor, done) => {
      setImmediate(done, Object.assign(new Error('EIO: it is broken'), { code: 'EIO' }));
    });
    syncBuiltinESMExports();
    await expect(ended((done) => file.sync(done))).rejects.toThrow('EIO');
    file.close();
  });
});

it('is unavailable on a file system without direct access, even if only the first read fails', () => {
  const refusal = Object.assign(new Error('EINVAL: invalid argument'), { code: 'EINVAL' });
  for (const call of ['openSync', 'readSync'] as const) {
    const path = newPath();
    const close = vi.spyOn(fs, 'closeSync');
    vi.spyOn(fs, call).mockImplementation(() => {
      throw refusal;
    });
    syncBuiltinESMExports();
    expect(new NodeLargeFiles().open(path)).toBeUndefined();
    expect(close).toHaveBeenCalledTimes(call === 'openSync' || !isTaken ? 0 : 1);
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  }
});
