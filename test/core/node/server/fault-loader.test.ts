/** N11: from `run/links.json` to the links of one node. */

import { beforeEach, describe, expect, it } from 'vitest';

import {
  encodeLinksFile,
  NO_LINKS,
  type LinksFile,
} from '../../../../src/core/config/links-file.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import type { FileSystem } from '../../../../src/core/base/platform/ports/index.ts';
import { FaultLoader } from '../../../../src/core/node/server/fault-loader.ts';
import { FaultyDisk } from '../../../../src/core/node/server/faulty-disk.ts';
import { CUT } from '../../../../src/core/store/wire/link-fault.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

let file: Partial<LinksFile> | undefined;
let scheduler: ManualScheduler;
let disk: FaultyDisk;
let set: { from: number; to: number; remainingMs: number | undefined }[][];
let resets: number[];
let loader: FaultLoader;

beforeEach(() => {
  file = undefined;
  set = [];
  resets = [];
  const readFile = (): Uint8Array => {
    if (file === undefined) throw Object.assign(new Error('denied'), { code: 'EACCES' });
    return encodeLinksFile({ ...NO_LINKS, ...file });
  };
  scheduler = new ManualScheduler();
  disk = new FaultyDisk({ clock: scheduler, scheduler });
  loader = new FaultLoader({
    pid: 1,
    path: '/links.json',
    fileSystem: { readFile } as unknown as FileSystem,
    links: {
      setFaults: (faults) => {
        set.push(faults.map(({ from, to, remainingMs }) => ({ from, to, remainingMs })));
      },
      reset: (peer) => resets.push(peer),
    },
    disk,
    logger: silentLogger,
    epochMs: () => 1_000,
  });
});

describe('the faults of a node (N11)', () => {
  it('carry their remaining duration', () => {
    file = {
      faults: [
        { from: 1, to: 2, fault: CUT, expiresAtEpochMs: 1_500 },
        { from: 2, to: 1, fault: CUT, expiresAtEpochMs: undefined },
      ],
      resets: [],
    };
    loader.reload();
    expect(set).toEqual([
      [
        { from: 1, to: 2, remainingMs: 500 },
        { from: 2, to: 1, remainingMs: undefined },
      ],
    ]);
  });

  it('stay unchanged if the file cannot be read', () => {
    loader.reload();
    expect(set).toEqual([]);
  });

  it("a reset is applied once, and never if it predates the node's start", () => {
    file = { faults: [], resets: [{ from: 1, to: 2, count: 3 }] };
    loader.reload();
    expect(resets).toEqual([]);
    file = {
      faults: [],
      resets: [
        { from: 1, to: 2, count: 4 },
        { from: 2, to: 3, count: 1 },
      ],
    };
    loader.reload();
    loader.reload();
    expect(resets).toEqual([2]);
  });
});

describe('the disk fault of a node (N11)', () => {
  const fault = { kind: 'stall' } as const;

  it('lasts for the time that is left of it', () => {
    file = { disks: [{ pid: 1, fault, expiresAtEpochMs: 1_500 }] };
    loader.reload();
    scheduler.advance(499);
    expect(disk.fault).toEqual(fault);
    scheduler.advance(1);
    expect(disk.fault).toBeUndefined();
  });

  it('is neither the fault of another node nor an expired one', () => {
    const expired = { pid: 1, fault, expiresAtEpochMs: 1_000 };
    file = { disks: [expired, { pid: 2, fault, expiresAtEpochMs: undefined }] };
    loader.reload();
    expect(disk.fault).toBeUndefined();
  });
});
