/**
 * The file CLOCK, in which a node relates the leader's clock to the clocks of its own host (V12).
 *
 * The file has two slots, which are written in turn, so that a torn write leaves the previous stamp.
 * A slot is `length (u8) | checksum (u32) | body`, and its body is
 *
 *     sequence | ballot | log time | cover | Unix time | boot id | uptime
 *
 * A node works without the file: TTLs then merely last longer. A failure is therefore logged, and
 * never stops the node. Earlier releases leave the file alone.
 */

import { ByteWriter } from '../../../base/codec/byte-writer.js';
import { crc32 } from '../../../base/codec/checksum.js';
import { decodeAll } from '../../../base/codec/decoded.js';
import { optional, record, text, uint } from '../../../base/codec/fields.js';
import { reasonOf } from '../../../base/errors.js';
import type { FileHandle, FileSystem, HostTime, Logger } from '../../platform/ports/index.js';
import { coverField, leaderReadingField } from '../../../logic/wire/clock-codec.js';
import type { Cover, LeaderReading } from '../../../logic/wire/clock-codec.js';
import { CLOCK_FILE } from './data-directory.js';

/** A reading of the leader's clock, and the time on this host when it arrived. */
export interface ClockStamp {
  readonly reading: LeaderReading;
  readonly cover: Cover;
  readonly host: HostTime;
}

export interface StampStore {
  /** Whether the last attempt to store a stamp has failed, for example on a full disk. */
  readonly hasFailed: boolean;
  /** Returns the newest intact stamp. It must be called before the other methods. */
  load(): ClockStamp | undefined;
  /** Stores the stamp in the background. A stamp that still waits for the disk is superseded. */
  save(stamp: ClockStamp): void;
  /** Stores the stamp durably before it returns. It is for start-up, before any `save`. */
  saveNow(stamp: ClockStamp): void;
}

/** The slots are in different pages, so that writing one cannot damage the other. */
const SLOT_DISTANCE = 4_096;
const HEADER_BYTES = 5;

const slotField = record<{ sequence: number; stamp: ClockStamp }>({
  sequence: uint,
  stamp: record<ClockStamp>({
    reading: leaderReadingField,
    cover: coverField,
    host: record<HostTime>({
      wallMs: uint,
      bootId: optional(text(64, 'boot id')),
      uptimeMs: uint,
    }),
  }),
});

export class ClockFile implements StampStore {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #path: string;
  readonly #logger: Logger;
  /** The sequence number of the newest slot that is known to be intact. */
  #sequence = -1;
  #isNameDurable = false;
  #isWriting = false;
  #hasFailed = false;
  #waiting: ClockStamp | undefined;

  constructor(fileSystem: FileSystem, directory: string, logger: Logger) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#path = `${directory}/${CLOCK_FILE}`;
    this.#logger = logger;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  load(): ClockStamp | undefined {
    let newest: ClockStamp | undefined;
    this.#attempt(() => {
      if (this.#fileSystem.status(this.#path) === undefined) return;
      const bytes = this.#fileSystem.readFile(this.#path);
      for (const offset of [0, SLOT_DISTANCE]) {
        const slot = decodeSlot(bytes.subarray(offset));
        if (slot === undefined || slot.sequence < this.#sequence) continue;
        this.#sequence = slot.sequence;
        newest = slot.stamp;
      }
    });
    return newest;
  }

  saveNow(stamp: ClockStamp): void {
    this.#attempt(() => {
      const file = this.#open();
      try {
        file.writeSync(this.#nextSlot(stamp), this.#nextOffset());
        file.syncNow();
        this.#sequence += 1;
      } finally {
        file.close();
      }
    });
  }

  save(stamp: ClockStamp): void {
    this.#waiting = stamp;
    if (!this.#isWriting) this.#writeWaiting();
  }

  #writeWaiting(): void {
    const stamp = this.#waiting;
    this.#waiting = undefined;
    this.#isWriting = false;
    if (stamp === undefined) return;
    this.#attempt(() => {
      const file = this.#open();
      const onSynced = (error: Error | undefined): void => {
        this.#attempt(() => file.close());
        if (error === undefined) this.#sequence += 1;
        if (error !== undefined || this.#isNameDurable) this.#onWritten(error);
        else this.#fileSystem.startDirectorySync(this.#directory, (last) => this.#onWritten(last));
      };
      file.write(this.#nextSlot(stamp), this.#nextOffset(), (error) => {
        if (error === undefined) file.sync(onSynced);
        else onSynced(error);
      });
      this.#isWriting = true;
    });
  }

  #onWritten(error: Error | undefined): void {
    if (error === undefined) {
      this.#isNameDurable = true;
      this.#hasFailed = false;
    } else this.#warn(error);
    this.#writeWaiting();
  }

  #open(): FileHandle {
    const exists = this.#fileSystem.status(this.#path) !== undefined;
    return this.#fileSystem.open(this.#path, exists ? 'readWrite' : 'create');
  }

  #nextOffset(): number {
    return ((this.#sequence + 1) % 2) * SLOT_DISTANCE;
  }

  #nextSlot(stamp: ClockStamp): Uint8Array {
    const writer = new ByteWriter(new Uint8Array(256));
    writer.leave(HEADER_BYTES);
    slotField.write(writer, { sequence: this.#sequence + 1, stamp });
    const bytes = writer.finish();
    const header = new DataView(bytes.buffer, bytes.byteOffset);
    header.setUint8(0, bytes.length - HEADER_BYTES);
    header.setUint32(1, crc32(bytes.subarray(HEADER_BYTES)), true);
    return bytes;
  }

  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#warn(error);
    }
  }

  /** Only the first of a series of failures is logged, because the caller retries twice a second. */
  #warn(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#logger.warn('storage.clockFileFailed', { path: this.#path, error: reasonOf(error) });
  }
}

function decodeSlot(bytes: Uint8Array): { sequence: number; stamp: ClockStamp } | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const header = new DataView(bytes.buffer, bytes.byteOffset);
  const body = bytes.subarray(HEADER_BYTES, HEADER_BYTES + header.getUint8(0));
  if (crc32(body) !== header.getUint32(1, true)) return undefined;
  const slot = decodeAll(body, (reader) => slotField.read(reader));
  return slot.ok ? slot.value : undefined;
}
