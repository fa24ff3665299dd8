/** Reads one log file of an archive. */

import { readFileSync } from 'node:fs';

import { ioError } from '../../io/storage/format/storage-errors.js';
import { unpackEntries } from '../../logic/wire/packed-entries.js';
import { decodeBlock, decodeLogHead, pathOf, readRecord } from './format.js';

export interface ReadBlock {
  readonly firstIdx: number;
  readonly untilMs: number;
  readonly entries: readonly Uint8Array[];
}

/** Why a file has no further block. Every file is `short` in the end. */
export interface LogStop {
  readonly kind: 'short' | 'damaged' | 'missing' | 'foreign';
  readonly offset: number;
}

export interface LogName {
  readonly directory: string;
  readonly firstIdx: number;
  /** If undefined, the file may be of any cluster. */
  readonly clusterId: string | undefined;
}

/** Yields the intact blocks. Throws OMNIKV_IO or OMNIKV_UNSUPPORTED_FORMAT. */
export function* readLog({
  directory,
  firstIdx,
  clusterId,
}: LogName): Generator<ReadBlock, LogStop> {
  const path = pathOf(directory, 'log', firstIdx);
  const bytes = readIfThere(path);
  if (bytes === undefined) return { kind: 'missing', offset: 0 };
  const first = readRecord(bytes, 0);
  if (first.kind !== 'record') return { kind: first.kind, offset: 0 };
  const head = decodeLogHead(first.body, path);
  if (head?.firstIdx !== firstIdx) return { kind: 'damaged', offset: 0 };
  if (head.clusterId !== (clusterId ?? head.clusterId)) return { kind: 'foreign', offset: 0 };
  for (let offset = first.next, idx = firstIdx; ;) {
    const read = readRecord(bytes, offset);
    if (read.kind !== 'record') return { kind: read.kind, offset };
    const block = decodeBlock(read.body);
    const entries = block && unpackEntries(block.entries);
    if (block?.firstIdx !== idx || entries?.ok !== true) return { kind: 'damaged', offset };
    yield { ...block, entries: entries.value };
    idx += entries.value.length;
    offset = read.next;
  }
}

export interface LogScan {
  readonly endIdx: number;
  readonly untilMs: number;
  readonly stop: LogStop;
}

export function scanLog(name: LogName): LogScan {
  const blocks = readLog(name);
  for (let endIdx = name.firstIdx, untilMs = 0; ;) {
    const next = blocks.next();
    if (next.done === true) return { endIdx, untilMs, stop: next.value };
    endIdx += next.value.entries.length;
    ({ untilMs } = next.value);
  }
}

/** Says why a log file lacks entries that it should have. */
export function describeStop({ directory, firstIdx }: LogName, { kind, offset }: LogStop): string {
  const what = {
    short: `ends too early, at offset ${offset}`,
    damaged: `is damaged at offset ${offset}`,
    missing: 'is missing',
    foreign: 'belongs to another cluster',
  };
  return `${pathOf(directory, 'log', firstIdx)} ${what[kind]}`;
}

export function readIfThere(path: string): Uint8Array | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw ioError(path, 'reading', error);
  }
}
