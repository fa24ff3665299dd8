import { beforeEach, describe, expect, it } from 'vitest';

import { FaultyDisk, type DiskPorts } from '../../../../src/core/node/server/faulty-disk.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const BYTES = new Uint8Array(1);
const ignore = (): void => undefined;

let scheduler: ManualScheduler;
let disk: FaultyDisk;
let ports: Required<Omit<DiskPorts, 'isSyncForced'>>;
/** The calls that have reached the real disk. */
let started: string[];

/** Returns an object whose methods record their names, and return more such objects. */
function recorder(methods: readonly string[]): never {
  const entries = methods.map((name) => {
    if (name === 'open' || name === 'create') {
      return [name, () => recorder(['sync', 'write', 'fill', 'append', 'startRead'])];
    }
    return [name, () => void started.push(name)];
  });
  return Object.fromEntries(entries) as never;
}

beforeEach(() => {
  scheduler = new ManualScheduler();
  disk = new FaultyDisk({ clock: scheduler, scheduler });
  started = [];
  ports = disk.wrap({
    fileSystem: recorder(['open', 'startDirectorySync']),
    directFiles: recorder(['open', 'create']),
    largeFiles: recorder(['open']),
    syncPace: { isQuick: true, syncBegan: ignore, syncEnded: ignore },
  });
});

const SYNCS: Readonly<Record<string, () => void>> = {
  'the sync of a file': () => ports.fileSystem.open('f', 'readWrite').sync(ignore),
  'the sync of a directory': () => ports.fileSystem.startDirectorySync('d', ignore),
  'a direct write': () => ports.directFiles!.open('f', 0)!.write(BYTES, 0, ignore),
  'the filling of a new segment': () => ports.directFiles!.create('f').fill(0, 1, ignore),
  'the sync of a snapshot': () => ports.largeFiles!.open('f')!.sync(ignore),
};
const sync = SYNCS['the sync of a file']!;

describe('an injected disk fault (N11)', () => {
  it.each(Object.entries(SYNCS))('delays %s, which a healthy disk starts at once', (_, call) => {
    call();
    expect(started).toHaveLength(1);
    disk.set({ kind: 'delay', delayMs: 300 });
    call();
    scheduler.advance(299);
    expect(started).toHaveLength(1);
    scheduler.advance(1);
    expect(started).toHaveLength(2);
  });

  it('delays each of several syncs from its own start', () => {
    disk.set({ kind: 'delay', delayMs: 300 });
    sync();
    scheduler.advance(100);
    sync();
    scheduler.advance(200);
    expect(started).toHaveLength(1);
    scheduler.advance(100);
    expect(started).toHaveLength(2);
  });

  it.each([
    ['it is healed', () => disk.set(undefined)],
    ['it expires', () => scheduler.advance(1)],
    ['a shorter delay replaces it', () => disk.set({ kind: 'delay', delayMs: 300 })],
    ['the node stops', () => disk.close()],
  ])('stalls syncs but no reads, until %s', (_, end) => {
    disk.set({ kind: 'stall' }, 60_000);
    sync();
    ports.fileSystem.open('f', 'read').startRead(0, 1, ignore);
    scheduler.advance(59_999);
    expect(started).toEqual(['startRead']);
    end();
    expect(started).toEqual(['startRead', 'sync']);
  });

  it('is ignored once the node stops', () => {
    disk.close();
    disk.set({ kind: 'stall' });
    sync();
    expect(started).toEqual(['sync']);
  });

  it('keeps the writes of the log off the event loop while it lasts', () => {
    disk.set({ kind: 'stall' });
    expect(ports.syncPace!.isQuick).toBe(false);
    disk.set(undefined);
    expect(ports.syncPace!.isQuick).toBe(true);
  });
});
