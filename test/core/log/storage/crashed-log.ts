/** A log after a crash, and the positions of its records, for tests that damage them. */

import { recordSeed } from '../../../../src/core/log/storage/format/identity.ts';
import {
  readRecordHeader,
  type StoredRecordHeader,
} from '../../../../src/core/log/storage/format/record.ts';
import {
  segmentFileName,
  SEGMENT_HEADER_BYTES,
} from '../../../../src/core/log/storage/format/segment-header.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';

export const FIRST = `/data/log/${segmentFileName(1, 0)}`;
/** Every new bench draws the same identity, so the records of all their logs have this seed. */
export const SEED = recordSeed((await new StorageBench().create()).identity);

export interface FoundRecord extends StoredRecordHeader {
  readonly offset: number;
}

export function records(bytes: Uint8Array): FoundRecord[] {
  const found: FoundRecord[] = [];
  let offset = SEGMENT_HEADER_BYTES;
  for (;;) {
    const header = readRecordHeader(bytes, offset, SEED);
    if (header === undefined) return found;
    found.push({ ...header, offset });
    offset += (header.sizeBytes + 7) & ~7;
  }
}

/** Writes `count` entries with one flush each, and returns a copy of the disk of the open log. */
export async function crashedLog(count: number, sizeBytes = 60): Promise<StorageBench> {
  const bench = new StorageBench();
  const log = await bench.create();
  for (let i = 0; i < count; i++) {
    log.submit([{ kind: 'appendOnPrefix', fromIdx: i, entries: [entry(i, sizeBytes)] }]);
    await log.flush();
  }
  return StorageBench.after(bench.fileSystem.copy());
}
