/**
 * The file CLOCK, in which a node relates the leader's clock to the clocks of its own host (V12).
 *
 * The file has two slots, which are written in turn, so that a torn write leaves the previous anchor.
 * A slot is `length (u8) | checksum (u32) | body`, and its body is
 *
 *     sequence | ballot | log time | cover | Unix time | boot id | uptime
 *
 * A node works without the file: TTLs then merely last longer. A failure is therefore logged, and
 * never stops the node. Earlier releases leave the file alone.
 */

import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { crc32 } from '../../../base/codec/checksum.ts';
import { decodeAll } from '../../../base/codec/decoded.ts';
import { optional, record, text, uint } from '../../../base/codec/fields.ts';
import { reasonOf } from '../../../base/errors.ts';
import type {
  FileHandle,
  FileSystem,
  HostTime,
  Logger,
} from '../../../base/platform/ports/index.ts';
import { coverField, leaderReadingField } from '../../../store/wire/clock-codec.ts';
import type { Cover, LeaderReading } from '../../../store/wire/clock-codec.ts';
import { CLOCK_FILE } from '../../../log/storage/directory/data-directory.ts';

/** A reading of the leader's clock, and the time on this host when it arrived. */
export interface ClockAnchor {
  readonly reading: LeaderReading;
  readonly cover: Cover;
  readonly host: HostTime;
}

export interface AnchorStore {
  /** Whether the last attempt to store an anchor has failed, for example on a full disk. */
  readonly hasFailed: boolean;
  /** Returns the newest intact anchor. It must be called before the other methods. */
  load(): ClockAnchor | undefined;
  /** Stores the anchor in the background. An anchor that still waits for the disk is superseded. */
  save(anchor: ClockAnchor): void;
  /** Stores the anchor durably before it returns. It is for start-up, before any `save`. */
  saveNow(anchor: ClockAnchor): void;
}

/** The slots are in different pages, so that writing one cannot damage the other. */
const SLOT_DISTANCE = 4_096;
const HEADER_BYTES = 5;

const slotField = record<{ sequence: number; anchor: ClockAnchor }>({
  sequence: uint,
  anchor: record<ClockAnchor>({
    reading: leaderReadingField,
    cover: coverField,
    host: record<HostTime>({
      wallMs: uint,
      bootId: optional(text(64, 'boot id')),
      uptimeMs: uint,
    }),
  }),
});

export class ClockFile implements AnchorStore {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #path: string;
  readonly #logger: Logger;
  /** The sequence number of the newest slot that is known to be intact. */
  #sequence = -1;
  #isNameDurable = false;
  #isWriting = false;
  #hasFailed = false;
  #waiting: ClockAnchor | undefined;

  constructor(fileSystem: FileSystem, directory: string, logger: Logger) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#path = `${directory}/${CLOCK_FILE}`;
    this.#logger = logger;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  load(): ClockAnchor | undefined {
    let newest: ClockAnchor | undefined;
    this.#attempt(() => {
      if (this.#fileSystem.status(this.#path) === undefined) return;
      const bytes = this.#fileSystem.readFile(this.#path);
      for (const offset of [0, SLOT_DISTANCE]) {
        const slot = decodeSlot(bytes.subarray(offset));
        if (slot === undefined || slot.sequence < this.#sequence) continue;
        this.#sequence = slot.sequence;
        newest = slot.anchor;
      }
    });
    return newest;
  }

  saveNow(anchor: ClockAnchor): void {
    this.#attempt(() => {
      const file = this.#open();
      try {
        file.writeSync(this.#nextSlot(anchor), this.#nextOffset());
        file.syncNow();
        this.#sequence += 1;
      } finally {
        file.close();
      }
    });
  }

  save(anchor: ClockAnchor): void {
    this.#waiting = anchor;
    if (!this.#isWriting) this.#writeWaiting();
  }

  #writeWaiting(): void {
    const anchor = this.#waiting;
    this.#waiting = undefined;
    this.#isWriting = false;
    if (anchor === undefined) return;
    this.#attempt(() => {
      const file = this.#open();
      const onSynced = (error: Error | undefined): void => {
        this.#attempt(() => file.close());
        if (error === undefined) this.#sequence += 1;
        if (error !== undefined || this.#isNameDurable) this.#onWritten(error);
        else this.#fileSystem.startDirectorySync(this.#directory, (last) => this.#onWritten(last));
      };
      file.write(this.#nextSlot(anchor), this.#nextOffset(), (error) => {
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

  #nextSlot(anchor: ClockAnchor): Uint8Array {
    const writer = new ByteWriter(new Uint8Array(256));
    writer.leave(HEADER_BYTES);
    slotField.write(writer, { sequence: this.#sequence + 1, anchor });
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

function decodeSlot(bytes: Uint8Array): { sequence: number; anchor: ClockAnchor } | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const header = new DataView(bytes.buffer, bytes.byteOffset);
  const body = bytes.subarray(HEADER_BYTES, HEADER_BYTES + header.getUint8(0));
  if (crc32(body) !== header.getUint32(1, true)) return undefined;
  const slot = decodeAll(body, (reader) => slotField.read(reader));
  return slot.ok ? slot.value : undefined;
}
