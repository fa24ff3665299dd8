import { describe, expect, it } from 'vitest';

import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { ClockFile, type ClockAnchor } from '../../../../src/core/node/replica/time/clock-file.ts';
import { MemoryFileSystem } from '../../../support/memory-file-system.ts';

const anchorAt = (logMs: number): ClockAnchor => ({
  reading: { ballot: { configurationId: 1, n: 2, priority: 0, pid: 3 }, logMs },
  cover: { decidedIdx: 7, lastEntry: { logMs, wallMs: 1_700_000_000_000 } },
  host: { wallMs: 1_700_000_000_001, bootId: 'b'.repeat(36), uptimeMs: 5_000 },
});

function opened(logger = silentLogger) {
  const fileSystem = new MemoryFileSystem();
  fileSystem.completion = 'manual';
  fileSystem.makeDirectory('/data');
  const file = new ClockFile(fileSystem, '/data', logger);
  const reload = () => new ClockFile(fileSystem, '/data', silentLogger).load();
  return { fileSystem, file, reload };
}

describe('the file CLOCK', () => {
  it('is absent from the data of earlier releases', () => {
    expect(opened().file.load()).toBeUndefined();
  });

  it('holds the newest anchor, also if anchors arrive faster than the disk writes', () => {
    const { fileSystem, file, reload } = opened();
    for (let logMs = 1; logMs <= 5; logMs++) file.save(anchorAt(logMs));
    fileSystem.completeAll();
    expect(reload()).toEqual(anchorAt(5));
  });

  it('yields the previous anchor if any byte of the newest one is damaged', () => {
    const { fileSystem, file, reload } = opened();
    for (const logMs of [1, 2, 3]) file.saveNow(anchorAt(logMs));
    const bytes = fileSystem.readFile('/data/CLOCK');
    const handle = fileSystem.open('/data/CLOCK', 'readWrite');
    for (let at = 0; at < 5 + bytes[0]!; at++) {
      handle.writeSync(Uint8Array.of(bytes[at]! ^ 0x10), at);
      expect(reload(), `byte ${at}`).toEqual(anchorAt(2));
      handle.writeSync(bytes.subarray(at, at + 1), at);
    }
    expect(reload()).toEqual(anchorAt(3));
  });

  it('logs a failed write instead of stopping the node, and accepts the next anchor', () => {
    const events: string[] = [];
    const { fileSystem, file, reload } = opened({
      ...silentLogger,
      warn: (event) => events.push(event),
    });
    fileSystem.fault = ({ kind }) => (kind === 'create' ? 'ENOSPC' : undefined);
    file.save(anchorAt(1));
    fileSystem.fault = () => undefined;
    file.save(anchorAt(2));
    fileSystem.completeAll();
    expect(events).toEqual(['storage.clockFileFailed']);
    expect(reload()).toEqual(anchorAt(2));
  });
});
