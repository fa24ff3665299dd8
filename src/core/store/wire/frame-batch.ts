/**
 * Packs the requests or responses of one event loop turn into as few frames as possible, so that
 * many items share one header, checksum and buffer.
 *
 * A frame ends at about 64 KiB or MAX_ITEMS_PER_FRAME items, whichever comes first. A larger item
 * gets a frame of its own. If an item cannot be encoded, the items before it are not affected.
 */

import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import {
  beginFrame,
  endFrame,
  FRAME_HEADER_BYTES,
  FRAME_TRAILER_BYTES,
  frameBodyBytes,
  type FrameKind,
} from '../../log/wire/frame.ts';

/** Both ends enforce this limit, which bounds the work that one frame can cause a server (R1). */
export const MAX_ITEMS_PER_FRAME = 1_024;
/** Node reads 64 KiB at a time, and a frame that arrives in one read needs no copy. */
const TARGET_BODY_BYTES = 64 * 1024 - FRAME_HEADER_BYTES - FRAME_TRAILER_BYTES;
const FIRST_GUESS_BYTES = 112;
/** A frame that outgrows its guess needs a buffer of its own, which costs more than encoding it. */
const SPARE_BYTES = 64;

export interface FrameBatchOptions<Item> {
  readonly frameKind: FrameKind;
  readonly maxBodyBytes: number;
  /** Writes an item so that a reader can tell where it ends. */
  readonly write: (writer: ByteWriter, item: Item) => void;
}

export class FrameBatch<Item> {
  readonly #options: FrameBatchOptions<Item>;
  #writer: ByteWriter | undefined;
  #count = 0;
  /** The size of the last frame, as a guess for the next one. */
  #typicalBytes = FIRST_GUESS_BYTES;

  constructor(options: FrameBatchOptions<Item>) {
    this.#options = options;
  }

  get sizeBytes(): number {
    return this.#writer === undefined ? 0 : frameBodyBytes(this.#writer);
  }

  /** Adds the item. Returns the frame of the items before it if that frame is now full. */
  add(item: Item): Uint8Array | undefined {
    const writer = (this.#writer ??= beginFrame(this.#typicalBytes));
    const before = writer.sizeBytes;
    try {
      this.#options.write(writer, item);
    } catch (error) {
      writer.rewind(before);
      throw error;
    }
    const isTooLarge = this.#count > 0 && frameBodyBytes(writer) > TARGET_BODY_BYTES;
    if (isTooLarge || this.#count === MAX_ITEMS_PER_FRAME) {
      const neededBytes = frameBodyBytes(writer);
      writer.rewind(before);
      const others = this.take();
      // The next frame will probably overflow too, and should not have to grow to find that out.
      this.#typicalBytes = Math.min(neededBytes, 2 * TARGET_BODY_BYTES);
      this.add(item);
      return others;
    }
    this.#count += 1;
    return undefined;
  }

  /** Returns a frame of all items added since the last frame, or undefined if there are none. */
  take(): Uint8Array | undefined {
    const writer = this.#writer;
    if (writer === undefined || this.#count === 0) return undefined;
    this.#writer = undefined;
    this.#count = 0;
    const sizeBytes = frameBodyBytes(writer);
    // A large item replaces the buffer whatever its size was.
    this.#typicalBytes =
      sizeBytes > TARGET_BODY_BYTES ? FIRST_GUESS_BYTES : sizeBytes + SPARE_BYTES;
    const { frameKind, maxBodyBytes } = this.#options;
    return endFrame(writer, frameKind, maxBodyBytes);
  }
}
