/** The errors of a rejected log, and records that are rejected although every checksum is valid. */

import { beforeEach, describe, expect, it } from 'vitest';

import { MARK_DELAY_MS } from '../../../../src/core/base/limits.ts';
import { stateDraft } from '../../../../src/core/log/storage/format/batch-codec.ts';
import { LogReplay, isSameState } from '../../../../src/core/log/storage/recovery/log-replay.ts';
import { scanSegment } from '../../../../src/core/log/storage/recovery/log-scan.ts';
import {
  markDraft,
  readRecordHeader,
  RECORD_TYPES,
  writeRecord,
  writeRecordHeader,
  type RecordDraft,
  type RecordHeader,
} from '../../../../src/core/log/storage/format/record.ts';
import {
  parseSegmentFileName,
  segmentFileName,
  SEGMENT_HEADER_BYTES,
} from '../../../../src/core/log/storage/format/segment-header.ts';
import { EMPTY_STATE } from '../../../../src/core/log/storage/format/stored-state.ts';
import { crc32 } from '../../../../src/core/base/codec/checksum.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';
import { crashedLog, FIRST, records, SEED, type FoundRecord } from './crashed-log.ts';

/** The batch of entry `i`, and the bytes of the only segment. */
function batch(bench: StorageBench, i: number): { bytes: Uint8Array; record: FoundRecord } {
  const bytes = bench.fileSystem.bytesOf(FIRST);
  const record = records(bytes).filter(({ type }) => type === RECORD_TYPES.batch)[i];
  if (record === undefined) throw new Error('no such batch');
  return { bytes, record };
}

/** Forges a header with valid checksums but a wrong meaning. */
function forge(bench: StorageBench, i: number, change: Partial<RecordHeader>): void {
  const { bytes, record } = batch(bench, i);
  writeRecordHeader(bytes, record.offset, { ...record, ...change }, SEED);
}

describe('a rejection names the record and what is wrong with it', () => {
  let crashed: StorageBench;
  beforeEach(async () => {
    crashed = await crashedLog(4);
  });

  it('zeroes', async () => {
    const { bytes, record } = batch(crashed, 1);
    bytes.fill(0, record.offset, record.offset + record.sizeBytes);
    await expect(crashed.open()).rejects.toThrow(
      `at offset ${record.offset}: zeroes where record ${record.lsn} was`,
    );
  });

  it('a damaged header', async () => {
    const { bytes, record } = batch(crashed, 1);
    bytes[record.offset + 8] = 0xee;
    await expect(crashed.open()).rejects.toThrow(`record ${record.lsn} is damaged`);
  });

  it('a record out of order', async () => {
    const { record } = batch(crashed, 3);
    forge(crashed, 3, { lsn: record.lsn + 5 });
    await expect(crashed.open()).rejects.toThrow(
      `record ${record.lsn + 5} does not follow record ${record.lsn - 1}`,
    );
  });

  it('a truncated torn tail is logged with its position and the last record that is kept', async () => {
    const { bytes, record } = batch(crashed, 3);
    bytes[record.offset + 50] = 0xee;
    await (await crashed.open()).close();
    const { offset, sizeBytes, lsn } = record;
    const copy = `${FIRST}.${offset.toString(16)}.torn`;
    expect(crashed.warnings).toEqual([
      {
        event: 'storage.tornTailCut',
        fields: { file: FIRST, offset, sizeBytes, copy, lastLsn: lsn - 1 },
      },
    ]);
  });

  it('a torn tail is truncated even without a logger', async () => {
    const { bytes, record } = batch(crashed, 3);
    bytes[record.offset + 50] = 0xee;
    const ports = { ...crashed.options.ports, logger: undefined };
    const quiet = new StorageBench({ fileSystem: crashed.fileSystem });
    Object.assign(quiet.options, { ports });
    const log = await quiet.open();
    expect(log.state().acceptedIdx).toBe(3);
  });
});

describe('segments (D6)', () => {
  it('open in the order of their sequence, whatever order the directory lists them in', async () => {
    const crashed = await crashedLog(8, 900);
    const { fileSystem } = crashed;
    const list = fileSystem.list.bind(fileSystem);
    fileSystem.list = (path) => [...list(path)].toSorted().reverse();
    const log = await crashed.open();
    expect(texts(log.entries(0, 8))).toEqual(['0', '1', '2', '3', '4', '5', '6', '7']);
  });

  it('a missing segment is named in the error', async () => {
    const crashed = await crashedLog(12, 900);
    const second = crashed.fileSystem.list('/data/log').toSorted()[1] ?? '';
    crashed.fileSystem.remove(`/data/log/${second}`);
    await expect(crashed.open()).rejects.toThrow('segment 2 is missing');
  });

  it('a segment whose name and header have different first indices is rejected', async () => {
    const crashed = await crashedLog(8, 900);
    const second = crashed.fileSystem.list('/data/log').toSorted()[1] ?? '';
    const firstIdx = parseSegmentFileName(second)?.firstIdx ?? 0;
    crashed.fileSystem.rename(
      `/data/log/${second}`,
      `/data/log/${segmentFileName(2, firstIdx + 1)}`,
    );
    await expect(crashed.open()).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
  });
});

describe('a record with valid checksums is rejected', () => {
  it('D4: with a flag that only a Mark may have', async () => {
    const crashed = await crashedLog(2);
    forge(crashed, 1, { flags: 1 });
    await expect(crashed.open()).rejects.toMatchObject({ code: 'OMNIKV_UNSUPPORTED_FORMAT' });
  });

  it('as corrupt, not as a later version, if its body does not parse', async () => {
    const crashed = await crashedLog(2);
    const { bytes, record } = batch(crashed, 1);
    const body = bytes.subarray(record.offset + 48, record.offset + record.sizeBytes);
    body[0] = 2;
    forge(crashed, 1, { bodyCrc: crc32(body) });
    await expect(crashed.open()).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
  });

  function applied(draft: RecordDraft, offset: number): () => unknown {
    const bytes = new Uint8Array(1_024);
    const head = { nextLsn: 1, prevHeaderCrc: 0, syncedLsn: 0 };
    writeRecord(bytes, offset, draft, { head, seed: 7 });
    const header = readRecordHeader(bytes, offset, 7)!;
    return () => new LogReplay().apply(bytes, { offset, header }, 'segment');
  }

  it('D7: if it is a State anywhere but at the start of a segment, or anything else there', () => {
    const start = SEGMENT_HEADER_BYTES;
    expect(applied(stateDraft(EMPTY_STATE), start)()).toMatchObject({ kind: 'state' });
    expect(applied(markDraft(0), start + 8)()).toMatchObject({ kind: 'mark' });
    expect(applied(stateDraft(EMPTY_STATE), start + 8)).toThrow(/type 1 in the wrong place/);
    expect(applied(markDraft(0), start)).toThrow(/type 3 in the wrong place/);
  });

  it('D4: as unsupported if its type is of a later version, also at the start of a segment', () => {
    const bytes = new Uint8Array(1_024);
    const offset = SEGMENT_HEADER_BYTES;
    const numbers = { lsn: 1, syncedLsn: 0, firstIdx: 0, count: 0, bodyCrc: 0, prevHeaderCrc: 0 };
    writeRecordHeader(bytes, offset, { sizeBytes: 48, type: 9, flags: 0, ...numbers }, 7);
    const header = readRecordHeader(bytes, offset, 7)!;
    expect(() => new LogReplay().apply(bytes, { offset, header }, 'segment')).toThrow(
      expect.objectContaining({ code: 'OMNIKV_UNSUPPORTED_FORMAT' }),
    );
  });

  it('D7: if any field of its State differs from the state so far', () => {
    const other = { configurationId: 1, n: 1, priority: 0, pid: 1 };
    for (const change of [
      { promise: other },
      { acceptedRound: other },
      { decidedRound: other },
      { decidedIdx: 1 },
      { acceptedIdx: 1 },
      { snapshotIdx: 1 },
      { compactedIdx: 1 },
    ]) {
      expect(isSameState({ ...EMPTY_STATE, ...change }, EMPTY_STATE)).toBe(false);
      expect(isSameState(EMPTY_STATE, { ...EMPTY_STATE, ...change })).toBe(false);
    }
    expect(isSameState({ ...EMPTY_STATE }, EMPTY_STATE)).toBe(true);
  });
});

describe('the end of the last segment (D21)', () => {
  /** Two Marks that fill the segment to its last byte; the first one is damaged. */
  function endOf(syncedLsn: number): string {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES + 96);
    const seed = 7;
    let head = { nextLsn: 1, prevHeaderCrc: 0, syncedLsn: 0 };
    head = writeRecord(bytes, SEGMENT_HEADER_BYTES, markDraft(0), { head, seed });
    const second = { ...head, syncedLsn };
    writeRecord(bytes, SEGMENT_HEADER_BYTES + 48, markDraft(0), { head: second, seed });
    bytes[SEGMENT_HEADER_BYTES + 8] = 0xee;
    const position = { nextLsn: 1, prevHeaderCrc: 0 };
    return scanSegment({ bytes, seed, segment: 'last', position }, () => undefined).decision;
  }

  it('a record that ends exactly at the end of the segment confirms the one before it', () => {
    expect(endOf(1)).toBe('corrupt');
  });

  it('is torn if nothing confirms that its first record was synced, and no clean Mark precedes it', () => {
    expect(endOf(0)).toBe('tornTail');
  });

  it('may be torn after an idle Mark, because only a clean Mark says that nothing followed', async () => {
    const bench = new StorageBench();
    const log = await bench.create();
    for (let i = 0; i < 2; i++) {
      bench.scheduler.fire(MARK_DELAY_MS / 2);
      await log.flush();
      log.submit([{ kind: 'appendOnPrefix', fromIdx: i, entries: [entry(i, 60)] }]);
      await log.flush();
    }
    const crashed = StorageBench.after(bench.fileSystem.copy());
    const { bytes, record } = batch(crashed, 1);
    const before = records(bytes).findLast(({ lsn }) => lsn === record.lsn - 1);
    expect(before?.type).toBe(RECORD_TYPES.mark);
    bytes[record.offset + 50] = 0xee;
    const again = await crashed.open();
    expect(again.state().acceptedIdx).toBe(1);
  });
});
