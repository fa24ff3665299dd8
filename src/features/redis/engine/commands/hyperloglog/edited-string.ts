import {
  arrayOfBytes,
  readByteString,
  type ByteString,
} from '../../../../../core/base/codec/byte-string.ts';
import type { Context } from '../../model/command.ts';

/** What a patch costs besides its key, as bytes of the log. Every node copies the string for each. */
const PATCH_BYTES = 64;

interface Patch {
  readonly offset: number;
  readonly bytes: ByteString;
  readonly replacedCount: number;
}

/** A working copy of a key's string. It remembers its edits, so that only those reach the log. */
export class EditedString {
  /** The first `length` bytes are the string. An edit may replace the array. */
  bytes: Uint8Array;
  length: number;
  readonly #key: ByteString;
  /** Undefined once it is cheaper to log the whole string. */
  #patches: Patch[] | undefined;

  /** `isStored` says whether the key holds `value` now. */
  constructor(key: ByteString, value: ByteString, isStored: boolean) {
    this.bytes = arrayOfBytes(value);
    this.length = value.length;
    this.#key = key;
    this.#patches = isStored ? [] : undefined;
  }

  replace(offset: number, replacedCount: number, bytes: readonly number[]): void {
    const length = this.length - replacedCount + bytes.length;
    if (length > this.bytes.length) {
      const larger = new Uint8Array(2 * length);
      larger.set(this.bytes);
      this.bytes = larger;
    }
    if (length !== this.length) {
      this.bytes.copyWithin(offset + bytes.length, offset + replacedCount, this.length);
    }
    this.bytes.set(bytes, offset);
    this.length = length;
    if (this.#patches === undefined) return;
    const count = this.#patches.push({
      offset,
      bytes: String.fromCharCode(...bytes),
      replacedCount,
    });
    if (count * (this.#key.length + PATCH_BYTES) > length) this.#patches = undefined;
  }

  /** Writes the edits, and keeps the key's TTL. Even without edits, WATCH sees a change. */
  save({ db }: Pick<Context, 'db'>): void {
    const key = this.#key;
    const patches = this.#patches;
    if (patches === undefined) db.set(key, readByteString(this.bytes, 0, this.length), 'keep');
    else if (patches.length === 0) db.patch(key, 0, '');
    else for (const each of patches) db.patch(key, each.offset, each.bytes, each.replacedCount);
  }
}
