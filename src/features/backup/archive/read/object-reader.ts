/** Reads one object as a stream, and checks it. Only a record or a chunk is in memory at a time. */

import { errorIdOf, type OmnikvError } from '../../../../core/base/errors.ts';
import { unsupportedFormat } from '../../../../core/log/storage/format/storage-errors.ts';
import { unpackEntries } from '../../../../core/store/wire/packed-entries.ts';
import {
  CHUNK_HEADER_BYTES,
  readChunkHeader,
  SnapshotDecoder,
  type SnapshotPart,
} from '../../../../core/store/wire/snapshot-codec.ts';
import { failureOf } from '../../object-store/store.ts';
import { isFormat1, type ArchiveObject, type LogObject } from '../model/names.ts';
import { damaged } from '../model/plan-restore.ts';
import type { ArchiveStore, Source, Task } from '../model/ports.ts';
import { positionAt, type Position } from '../model/position.ts';
import {
  bodyBytesOf,
  decodeBlock,
  decodeFirst,
  isBodyIntact,
  LOG_HEAD,
  LOG_HEAD_1,
  RECORD_HEADER_BYTES,
  type Block,
} from '../model/records.ts';

/** The first object that is read sets `clusterId`, and all others must agree. */
export interface Origin {
  readonly store: ArchiveStore;
  clusterId: string | undefined;
}

export function isDamage(error: unknown): boolean {
  return errorIdOf(error) === 'OMNIKV_CORRUPT_DATA';
}

/** A missing or damaged object is OMNIKV_CORRUPT_DATA. Other errors of the store pass unchanged. */
export function* withReader<Result>(
  origin: Origin,
  name: string,
  use: (reader: ObjectReader) => Task<Result>,
): Task<Result> {
  const source = origin.store.get(name);
  try {
    return yield* use(new ObjectReader(origin, name, source));
  } finally {
    source.close();
  }
}

export class ObjectReader {
  readonly path: string;
  /** Whether the object has ended before the bytes that were asked for. */
  isShort = false;
  readonly #origin: Origin;
  readonly #source: Source;
  #chunk: Uint8Array = new Uint8Array(0);
  #offset = 0;
  /** The index of the next block, and the time that the blocks have reached. */
  #reached = { idx: 0, timeMs: 0 };

  constructor(origin: Origin, name: string, source: Source) {
    this.path = `${origin.store.location}/${name}`;
    this.#origin = origin;
    this.#source = source;
  }

  *record(): Task<Uint8Array> {
    const header = yield* this.take(RECORD_HEADER_BYTES);
    const bodyBytes = bodyBytesOf(header);
    if (bodyBytes === undefined) throw this.damage();
    const body = yield* this.take(bodyBytes);
    if (!isBodyIntact(header, body)) throw this.damage();
    return body;
  }

  /** Reads the first record of a log object, and returns the position at which it begins. */
  *logHead(log: Pick<LogObject, 'name' | 'firstIdx' | 'fromMs'>): Task<Position> {
    const body = yield* this.record();
    const head = isFormat1(log.name)
      ? decodeFirst(LOG_HEAD_1, body, this.path)
      : decodeFirst(LOG_HEAD, body, this.path);
    if (head === undefined) throw this.damage();
    this.checkCluster(head.clusterId);
    const start = 'start' in head ? head.start : positionAt(head.firstIdx, log.fromMs);
    if (start.idx !== log.firstIdx || start.timeMs !== log.fromMs) throw this.damage();
    if (start.anchorIdx > start.idx) throw this.damage();
    this.#reached = { idx: start.idx, timeMs: start.timeMs };
    return start;
  }

  /** Returns undefined at the end, which must be where the object's name says. */
  *block(
    log: Pick<LogObject, 'name' | 'endIdx' | 'toMs'>,
  ): Task<(Block & { readonly unpacked: readonly Uint8Array[] }) | undefined> {
    const { idx, timeMs } = this.#reached;
    // A file of format 1 may have grown since it was listed, or end in a torn write.
    const isAtEnd = isFormat1(log.name)
      ? idx >= log.endIdx
      : idx === log.endIdx && timeMs === log.toMs && !(yield* this.#hasMore());
    if (isAtEnd) return undefined;
    const block = decodeBlock(yield* this.record());
    const entries = block && unpackEntries(block.entries);
    if (block?.firstIdx !== idx || entries?.ok !== true) throw this.damage();
    this.#reached = { idx: idx + entries.value.length, timeMs: block.untilMs };
    return { ...block, unpacked: entries.value };
  }

  /** Reads the next part of a snapshot. */
  *part(decoder: SnapshotDecoder): Task<SnapshotPart> {
    const head = yield* this.take(CHUNK_HEADER_BYTES);
    const header = readChunkHeader(head);
    if (header === undefined) throw this.damage();
    const decoded = decoder.decode(yield* this.take(header.sizeBytes, head));
    if (!decoded.ok) {
      const { reason, isUnsupported } = decoded.error;
      throw isUnsupported === true ? unsupportedFormat(this.path, reason) : this.damage();
    }
    if (decoded.value.kind === 'head') this.checkCluster(decoded.value.clusterId);
    if (decoded.value.kind === 'end' && (yield* this.#hasMore())) throw this.damage();
    return decoded.value;
  }

  /** Checks the whole object. */
  *verify(object: ArchiveObject): Task {
    if (object.kind === 'log') {
      yield* this.logHead(object);
      while ((yield* this.block(object)) !== undefined);
      return;
    }
    const decoder = new SnapshotDecoder(object.idx);
    while ((yield* this.part(decoder)).kind !== 'end');
  }

  checkCluster(clusterId: string): void {
    if ((this.#origin.clusterId ??= clusterId) === clusterId) return;
    throw damaged(`${this.path} belongs to another cluster`, [
      'Copy each archive into a directory of its own.',
    ]);
  }

  damage(): OmnikvError {
    const what = this.isShort ? 'ends too early, at' : 'is damaged before';
    return damaged(`${this.path} ${what} offset ${this.#offset}`);
  }

  /** Returns `length` bytes, of which `taken` are the first. */
  *take(length: number, taken?: Uint8Array): Task<Uint8Array> {
    const bytes = new Uint8Array(length);
    if (taken !== undefined) bytes.set(taken);
    for (let at = taken?.length ?? 0; at < length;) {
      this.isShort = !(yield* this.#hasMore());
      if (this.isShort) throw this.damage();
      const piece = this.#chunk.subarray(0, length - at);
      bytes.set(piece, at);
      this.#chunk = this.#chunk.subarray(piece.length);
      this.#offset += piece.length;
      at += piece.length;
    }
    return bytes;
  }

  *#hasMore(): Task<boolean> {
    try {
      while (this.#chunk.length === 0) {
        const chunk = yield* this.#source.next();
        if (chunk === undefined) return false;
        this.#chunk = chunk;
      }
      return true;
    } catch (error) {
      throw failureOf(error) === 'missing' ? damaged(`${this.path} is missing`) : error;
    }
  }
}
