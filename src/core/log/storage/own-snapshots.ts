/**
 * Snapshots that a library user saves as one byte array. The file is that array and a trailer.
 * Encoding, in order, with `|` between fields:
 *
 *     bytes | `OMNIKVOS` | version u32 | CRC-32 of all preceding bytes u32
 *
 * The server uses a chunked format instead, so that it can keep serving (wire/snapshot-codec.ts).
 */

import { OmnikvError } from '../../base/errors.ts';
import type { LogIndex } from '../omnipaxos/model/ballot.ts';
import type { SnapshotInfo } from '../omnipaxos/model/messages.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';
import { crc32 } from '../../base/codec/checksum.ts';
import { readU32, writeU32 } from './format/little-endian.ts';
import type { SnapshotDone, SnapshotStore } from './snapshot/snapshot-store.ts';
import { corruptData, unsupportedFormat } from './format/storage-errors.ts';

const MAGIC = Uint8Array.from('OMNIKVOS', (letter) => letter.charCodeAt(0));
const VERSION = 1;
const TRAILER_BYTES = 16;
/** The size of one write, which also bounds the buffer for reading the file back. */
const PART_BYTES = 1024 * 1024;

/** The bytes that were passed to `saveSnapshot`, and the description that it returned. */
export interface SavedSnapshot {
  readonly info: SnapshotInfo;
  readonly bytes: Uint8Array;
}

/** A storage that also keeps snapshots, which the option `snapshots` and the method `trim` need. */
export interface StorageWithSnapshots<T> extends Storage<T> {
  /**
   * Stores the state after all entries below `snapshotIdx`, and resolves once that is durable. The
   * previous snapshot must stay until a `setSnapshot` operation that names this one is durable.
   */
  saveSnapshot(snapshotIdx: LogIndex, bytes: Uint8Array): Promise<SnapshotInfo>;

  /** Returns the snapshot that `state().snapshotIdx` names, or undefined if there is none. */
  loadSnapshot(): Promise<SavedSnapshot | undefined>;
}

export function keepsSnapshots<T>(storage: Storage<T>): storage is StorageWithSnapshots<T> {
  return 'saveSnapshot' in storage && 'loadSnapshot' in storage;
}

export class OwnSnapshots {
  readonly #store: SnapshotStore;
  #lastSaved: SnapshotInfo | undefined;
  #saving: { readonly info: SnapshotInfo; readonly written: Promise<void> } | undefined;

  constructor(store: SnapshotStore) {
    this.#store = store;
  }

  /**
   * `namedIdx` is the index of the snapshot that the log refers to. Peers repeat their offers, so a
   * program may save one snapshot twice, or save one that the log has passed meanwhile.
   */
  async save(snapshotIdx: LogIndex, bytes: Uint8Array, namedIdx: LogIndex): Promise<SnapshotInfo> {
    const info = infoOf(snapshotIdx, bytes);
    if (snapshotIdx < namedIdx) return info;
    if (snapshotIdx === namedIdx) {
      if (isSameSnapshot(info, (await this.load(namedIdx)).info)) return info;
      const message = `the log already has a different snapshot of ${namedIdx} entries`;
      throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
    }
    if (this.#lastSaved !== undefined && isSameSnapshot(info, this.#lastSaved)) return info;
    this.#lastSaved = undefined;
    this.#saving ??= {
      info,
      written: this.#write(snapshotIdx, bytes).finally(() => (this.#saving = undefined)),
    };
    if (!isSameSnapshot(info, this.#saving.info))
      throw new OmnikvError('OMNIKV_INVALID_INPUT', 'one snapshot is saved at a time');
    await this.#saving.written;
    this.#lastSaved = info;
    return info;
  }

  async #write(snapshotIdx: LogIndex, bytes: Uint8Array): Promise<void> {
    const writer = this.#store.create(snapshotIdx);
    for (let at = 0; at < bytes.length; at += PART_BYTES) {
      const part = bytes.subarray(at, at + PART_BYTES);
      await ended((done) => writer.write(part, done));
    }
    await ended((done) => writer.write(trailerOf(bytes), done));
    await ended((done) => writer.finish(done));
    this.#store.reserve(bytes.length);
  }

  async load(snapshotIdx: LogIndex): Promise<SavedSnapshot> {
    const reader = this.#store.open(snapshotIdx);
    let found: Uint8Array = new Uint8Array(0);
    try {
      await ended((done) =>
        reader.read(0, reader.sizeBytes, (error, bytes) => {
          found = bytes;
          done(error);
        }),
      );
    } finally {
      reader.close();
    }
    const bytes = contentOf(found, `snapshot ${snapshotIdx}`);
    return { info: infoOf(snapshotIdx, bytes), bytes };
  }
}

function ended(start: (done: SnapshotDone) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error === undefined ? resolve() : reject(error)));
  });
}

export function isSameSnapshot(a: SnapshotInfo, b: SnapshotInfo): boolean {
  return a.snapshotIdx === b.snapshotIdx && a.digest === b.digest && a.sizeBytes === b.sizeBytes;
}

export function infoOf(snapshotIdx: LogIndex, bytes: Uint8Array): SnapshotInfo {
  const digest = crc32(bytes);
  return { snapshotIdx, layout: VERSION, digest, chunkCount: 1, sizeBytes: bytes.length };
}

function trailerOf(bytes: Uint8Array): Uint8Array {
  const trailer = new Uint8Array(TRAILER_BYTES);
  trailer.set(MAGIC);
  writeU32(trailer, 8, VERSION);
  writeU32(trailer, 12, crc32(trailer.subarray(0, 12), crc32(bytes)));
  return trailer;
}

function contentOf(found: Uint8Array, name: string): Uint8Array {
  const end = found.length - TRAILER_BYTES;
  if (end < 0 || MAGIC.some((byte, at) => found[end + at] !== byte)) {
    throw corruptData(name, Math.max(end, 0), 'the trailer that saveSnapshot writes is missing');
  }
  if (readU32(found, end + 12) !== crc32(found.subarray(0, end + 12))) {
    throw corruptData(name, 0, 'its checksum is wrong');
  }
  const version = readU32(found, end + 8);
  if (version !== VERSION) throw unsupportedFormat(name, `version ${version}`);
  return found.subarray(0, end);
}
