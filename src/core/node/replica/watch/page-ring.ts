/** An append-only buffer of bounded size that drops its oldest page when it is full. */

import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import type { PagedString } from '../../../store/kv/model/paged-string.ts';

const PAGE_BYTES = 128 * 1_024;
const NO_BYTES = new Uint8Array(0);

export interface Page {
  /** Pages are numbered in order of allocation. */
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly writer: ByteWriter;
  /** The strings that the page refers to instead of containing their bytes. */
  readonly held: PagedString[];
  heldBytes: number;
}

export class PageRing {
  readonly #maxBytes: number;
  readonly #pageBytes: number;
  readonly #onDrop: (page: Page) => void;
  readonly #pages: Page[] = [];
  #nextNumber = 0;
  #sizeBytes = 0;

  constructor(maxBytes: number, onDrop: (page: Page) => void = () => undefined) {
    this.#maxBytes = maxBytes;
    this.#pageBytes = Math.min(PAGE_BYTES, Math.ceil(maxBytes / 8));
    this.#onDrop = onDrop;
  }

  /** Undefined if the page was dropped, or does not exist yet. */
  page(number: number): Page | undefined {
    const at = number - this.#nextNumber + this.#pages.length;
    return at < 0 ? undefined : this.#pages[at];
  }

  /** Adds the string to `held` of the returned page. It counts as much as a copy would. */
  hold(string: PagedString): Page {
    this.#dropFor(string.length);
    const last = this.#pages.at(-1);
    const page =
      last !== undefined && last.heldBytes < this.#pageBytes ? last : this.#add(NO_BYTES);
    page.held.push(string);
    page.heldBytes += string.length;
    this.#sizeBytes += string.length;
    return page;
  }

  /** The last page, or a new one if the last has no space for a record of this size. */
  pageFor(sizeBytes: number): Page {
    const last = this.#pages.length === 0 ? undefined : this.#pages[this.#pages.length - 1]!;
    if (last !== undefined && last.writer.sizeBytes + sizeBytes <= last.bytes.length) return last;
    const pageBytes = Math.max(this.#pageBytes, sizeBytes);
    return this.#add(this.#dropFor(pageBytes) ?? new Uint8Array(pageBytes));
  }

  /** Drops pages until this much more fits. Returns a dropped array of that size, if there is one. */
  #dropFor(sizeBytes: number): Uint8Array | undefined {
    let reused: Uint8Array | undefined;
    while (this.#pages.length > 0 && this.#sizeBytes + sizeBytes > this.#maxBytes) {
      const dropped = this.#pages.shift()!;
      this.#sizeBytes -= dropped.bytes.length + dropped.heldBytes;
      this.#onDrop(dropped);
      if (dropped.bytes.length === sizeBytes) reused = dropped.bytes;
    }
    return reused;
  }

  #add(bytes: Uint8Array): Page {
    const writer = new ByteWriter(bytes);
    const page = { number: this.#nextNumber++, bytes, writer, held: [], heldBytes: 0 };
    this.#pages.push(page);
    this.#sizeBytes += bytes.length;
    return page;
  }
}
