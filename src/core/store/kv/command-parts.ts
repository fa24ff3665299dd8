/**
 * Collects the effects of a Redis command that spans several log entries (G20).
 *
 * Parts change nothing by themselves. They count only if they follow each other without a gap, each
 * at the index that it names, and the entry that commits them comes next. Any other entry discards
 * them, so an election or a crash leaves all of the command or nothing.
 */

import type { EffectsCommand, PartCommand } from './operations/command.ts';

export class CommandParts {
  #buffer: Uint8Array | undefined;
  #sizeBytes = 0;

  /** Whether parts are waiting for the entry that commits or discards them. */
  get isOpen(): boolean {
    return this.#buffer !== undefined;
  }

  add(index: number, part: PartCommand): void {
    if (part.offset === 0) {
      // The system provides the memory only as it is written.
      this.#buffer = new Uint8Array(part.maxTotalBytes);
      this.#sizeBytes = 0;
    }
    const end = part.offset + part.bytes.length;
    const isNext = part.index === index && part.offset === this.#sizeBytes;
    if (!isNext || this.#buffer === undefined || end > this.#buffer.length) {
      this.discard();
      return;
    }
    this.#buffer.set(part.bytes, part.offset);
    this.#sizeBytes = end;
  }

  /** Returns the effects of the entry, or undefined if it commits parts that are not complete. */
  effectsOf({ effects, partBytes }: EffectsCommand): Uint8Array | undefined {
    if (partBytes === undefined) return effects;
    return partBytes === this.#sizeBytes ? this.#buffer?.subarray(0, partBytes) : undefined;
  }

  discard(): void {
    this.#buffer = undefined;
    this.#sizeBytes = 0;
  }
}
