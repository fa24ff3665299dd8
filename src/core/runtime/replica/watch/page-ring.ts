/** An append-only buffer of bounded size that drops its oldest page when it is full. */

import { ByteWriter } from '../../../base/codec/byte-writer.js';

const PAGE_BYTES = 128 * 1_024;

export interface Page {
  /** Pages are numbered in order of allocation. */
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly writer: ByteWriter;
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

  /** The last page, or a new one if the last has no space for a record of this size. */
  pageFor(sizeBytes: number): Page {
    const last = this.#pages.length === 0 ? undefined : this.#pages[this.#pages.length - 1]!;
    if (last !== undefined && last.writer.sizeBytes + sizeBytes <= last.bytes.length) return last;
    const pageBytes = Math.max(this.#pageBytes, sizeBytes);
    let reused: Uint8Array | undefined;
    while (this.#pages.length > 0 && this.#sizeBytes + pageBytes > this.#maxBytes) {
      const dropped = this.#pages.shift()!;
      this.#sizeBytes -= dropped.bytes.length;
      this.#onDrop(dropped);
      if (dropped.bytes.length === pageBytes) reused = dropped.bytes;
    }
    const bytes = reused ?? new Uint8Array(pageBytes);
    const page = { number: this.#nextNumber++, bytes, writer: new ByteWriter(bytes) };
    this.#pages.push(page);
    this.#sizeBytes += pageBytes;
    return page;
  }
}
