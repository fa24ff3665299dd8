/**
 * The real file system behind the port: modes, exclusivity, positions, errors with their errno.
 */

import { chmodSync, existsSync, statSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';

import {
  freeBytesOf,
  nodeFileSystem as fileSystem,
} from '../../../../src/core/base/platform/node/node-file-system.ts';
import { writeFully, writeFullySync } from '../../../../src/core/base/platform/node/write-fully.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let directory: string;

beforeEach(() => {
  directory = testDirectory();
});

type Start = (done: (error: Error | undefined) => void) => void;

/** Checks that the callback is called later, never from inside the call. */
function completion(start: Start): Promise<Error | undefined> {
  return new Promise((resolve) => {
    let isInside = true;
    start((error) => {
      expect(isInside).toBe(false);
      resolve(error);
    });
    isInside = false;
  });
}

describe('nodeFileSystem', () => {
  it('D1: makes files 0600 and directories 0700 whatever the umask', () => {
    const umask = process.umask(0);
    try {
      fileSystem.makeDirectory(`${directory}/made`);
      fileSystem.open(`${directory}/made/file`, 'create').close();
    } finally {
      process.umask(umask);
    }
    expect(statSync(`${directory}/made`).mode & 0o777).toBe(0o700);
    expect(statSync(`${directory}/made/file`).mode & 0o777).toBe(0o600);
    expect(fileSystem.status(`${directory}/made`)).toMatchObject({
      kind: 'directory',
      mode: 0o700,
    });
  });

  it('finds out whether permissions can be changed, and leaves them as they are', () => {
    chmodSync(directory, 0o777);
    expect(fileSystem.keepsPermissions?.(directory)).toBe(true);
    expect(statSync(directory).mode & 0o777).toBe(0o777);
  });

  it('writes and reads at positions, and says when a file ends', async () => {
    const path = `${directory}/file`;
    const handle = fileSystem.open(path, 'create');
    handle.writeSync(Uint8Array.of(1, 2, 3), 2);
    const wrote = await completion((done) => {
      handle.write(Uint8Array.of(9), 0, done);
    });
    const synced = await completion((done) => {
      handle.sync(done);
    });
    expect([wrote, synced]).toEqual([undefined, undefined]);
    expect(handle.size()).toBe(5);
    expect([...handle.read(0, 100)]).toEqual([9, 0, 1, 2, 3]);
    expect(handle.read(5, 4)).toHaveLength(0);
    handle.syncNow();
    handle.close();
    expect(fileSystem.readFile(path)).toEqual(Uint8Array.of(9, 0, 1, 2, 3));
    expect(fileSystem.readFile(path).constructor).toBe(Uint8Array);
    expect(() => fileSystem.open(path, 'create')).toThrow(
      expect.objectContaining({ code: 'EEXIST' }),
    );
  });

  it('reports status, directory listings and identity', () => {
    writeFileSync(`${directory}/a`, 'abc');
    expect(fileSystem.status(`${directory}/none`)).toBeUndefined();
    expect(fileSystem.status(`${directory}/a`)).toMatchObject({ kind: 'file', sizeBytes: 3 });
    expect(fileSystem.status('/dev/null')).toMatchObject({ kind: 'other' });
    expect(fileSystem.list(directory)).toEqual(['a']);
    expect(fileSystem.status(`${directory}/.`)?.identity).toBe(
      fileSystem.status(directory)?.identity,
    );
    expect(fileSystem.freeBytes(directory)).toBeGreaterThan(0);
  });

  it('renames, removes and syncs directories', async () => {
    fileSystem.makeDirectory(`${directory}/d`);
    writeFileSync(`${directory}/d/a`, '');
    fileSystem.rename(`${directory}/d/a`, `${directory}/d/b`);
    fileSystem.syncDirectory(`${directory}/d`);
    const synced = await completion((done) => {
      fileSystem.startDirectorySync(`${directory}/d`, done);
    });
    expect(synced).toBeUndefined();
    expect(() => {
      fileSystem.remove(`${directory}/d`);
    }).toThrow(expect.objectContaining({ code: 'ENOTEMPTY' }));
    fileSystem.remove(`${directory}/d/b`);
    fileSystem.remove(`${directory}/d`);
    expect(existsSync(`${directory}/d`)).toBe(false);
    const failed = await completion((done) => {
      fileSystem.startDirectorySync(`${directory}/d`, done);
    });
    expect(failed).toMatchObject({ code: 'ENOENT' });
  });

  it('reads and removes asynchronously', async () => {
    const path = `${directory}/large`;
    writeFileSync(path, 'abcdef');
    const handle = fileSystem.open(path, 'read');
    const read = (position: number, length: number): Promise<string> =>
      new Promise((resolve) => {
        handle.startRead(position, length, (_, bytes) => resolve(Buffer.from(bytes).toString()));
      });
    expect(await read(1, 3)).toBe('bcd');
    expect(await read(4, 10)).toBe('ef');
    expect(await read(9, 10)).toBe('');
    handle.close();
    expect(await completion((done) => fileSystem.startRemove(path, done))).toBeUndefined();
    expect(existsSync(path)).toBe(false);
    const gone = await completion((done) => fileSystem.startRemove(path, done));
    expect(gone).toMatchObject({ code: 'ENOENT' });
  });

  it('reports a full disk as ENOSPC, in both synchronous and asynchronous calls', async () => {
    if (!existsSync('/dev/full')) {
      console.log('left out: there is no /dev/full here');
      return;
    }
    const handle = fileSystem.open('/dev/full', 'readWrite');
    expect(() => {
      handle.writeSync(Uint8Array.of(1), 0);
    }).toThrow(expect.objectContaining({ code: 'ENOSPC' }));
    const error = await completion((done) => {
      handle.write(Uint8Array.of(1), 0, done);
    });
    expect(error).toMatchObject({ code: 'ENOSPC' });
    handle.close();
  });
});

describe('short writes (mutant 14)', () => {
  /** A disk that accepts at most three bytes per call, and `capacity` bytes in total. */
  function shortDisk(capacity: number): {
    readonly content: number[];
    write(bytes: Uint8Array, from: number, position: number): number;
  } {
    const content: number[] = [];
    return {
      content,
      write(bytes, from, position) {
        if (position >= capacity) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
        const part = bytes.subarray(from, Math.min(from + 3, from + capacity - position));
        part.forEach((byte, i) => (content[position + i] = byte));
        return part.length;
      },
    };
  }
  const bytes = Uint8Array.from({ length: 10 }, (_, i) => i + 1);

  it('are continued where they stopped', async () => {
    const disk = shortDisk(100);
    writeFullySync((...call) => disk.write(...call), bytes, 0);
    expect(disk.content).toEqual([...bytes]);
    const later = shortDisk(100);
    const error = await completion((done) => {
      writeFully(
        (from, offset, position, wrote) =>
          setImmediate(() => {
            wrote(undefined, later.write(from, offset, position));
          }),
        bytes,
        5,
        done,
      );
    });
    expect(error).toBeUndefined();
    expect(later.content.slice(5)).toEqual([...bytes]);
  });

  it('that end in ENOSPC, or make no progress, are errors and never success', async () => {
    const disk = shortDisk(7);
    expect(() => {
      writeFullySync((...call) => disk.write(...call), bytes, 0);
    }).toThrow('full');
    expect(() => {
      writeFullySync(() => 0, bytes, 0);
    }).toThrow(expect.objectContaining({ code: 'EIO' }));
    const stuck = await completion((done) => {
      writeFully(
        (_from, _offset, _position, wrote) => setImmediate(wrote, undefined, 0),
        bytes,
        0,
        done,
      );
    });
    expect(stuck).toMatchObject({ code: 'EIO' });
  });
});

describe('free space', () => {
  const virtiofs = { type: 0x65735546, bavail: 10, bsize: 1024 * 1024 };

  it('is counted in fragments, not in the preferred size of a transfer', () => {
    expect(freeBytesOf({ ...virtiofs, frsize: 512 })).toBe(5120);
  });

  it('is underestimated on FUSE, and only there, if Node does not report the fragment size', () => {
    expect(freeBytesOf(virtiofs)).toBe(40_960);
    expect(freeBytesOf({ type: 0x2fc12fc1, bavail: 10, bsize: 131_072 })).toBe(1_310_720);
  });
});
