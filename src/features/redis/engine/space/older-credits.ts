/**
 * The credits of job ids whose takes are no longer among the latest (G25).
 *
 * A job may run while hundreds of thousands of other elements are taken, so the ids are stored as hashes
 * in a table of 4 MiB outside the heap. An id belongs to one bucket. A full bucket gives up an old id of
 * a queue that has many there, so a busy queue mostly displaces its own.
 */

import { hashKey } from '../../../../core/store/kv/table/key-hash.ts';

export interface OlderCredit {
  /** A hash of the key from which the element was taken. */
  readonly source: number;
  readonly endMs: number;
  readonly namedBytes: number;
  readonly mayRequeue: boolean;
}

const BUCKET_COUNT = 16_384;
const BUCKET_SLOTS = 16;
const SLOT_COUNT = BUCKET_COUNT * BUCKET_SLOTS;
/** The bucket and the fingerprint of an id are independent hashes. */
const BUCKET_SEED = 1;

export class OlderCredits {
  readonly #fingerprints = new Int32Array(SLOT_COUNT);
  /** A slot is free from this second on. */
  readonly #endSeconds = new Uint32Array(SLOT_COUNT);
  readonly #namedBytes = new Uint32Array(SLOT_COUNT);
  readonly #sources = new Uint16Array(SLOT_COUNT);
  readonly #mayRequeue = new Uint8Array(SLOT_COUNT);

  add(id: string, credit: OlderCredit, nowMs: number): void {
    const endSecond = Math.ceil(credit.endMs / 1_000);
    const known = this.#find(id, nowMs);
    const slot = known ?? this.#victim(firstSlotOf(id), nowMs);
    this.#fingerprints[slot] = hashKey(id);
    this.#endSeconds[slot] = endSecond;
    this.#namedBytes[slot] = Math.max(
      credit.namedBytes,
      known === undefined ? 0 : this.#namedBytes[slot]!,
    );
    this.#sources[slot] = credit.source;
    this.#mayRequeue[slot] = Number(credit.mayRequeue);
  }

  /** Returns false and spends nothing unless at least `minCount` of the ids have that much credit. */
  spend({ ids, minCount, sizeBytes, isRequeue }: NamedWrite, nowMs: number): boolean {
    const slots = ids
      .flatMap((id) => this.#find(id, nowMs) ?? [])
      .filter(
        (slot) =>
          this.#namedBytes[slot]! >= sizeBytes && (!isRequeue || this.#mayRequeue[slot] === 1),
      );
    if (slots.length === 0 || slots.length < minCount) return false;
    for (const slot of slots) {
      this.#namedBytes[slot]! -= sizeBytes;
      if (isRequeue) this.#mayRequeue[slot] = 0;
    }
    return true;
  }

  #find(id: string, nowMs: number): number | undefined {
    const first = firstSlotOf(id);
    const fingerprint = hashKey(id) | 0;
    for (let slot = first; slot < first + BUCKET_SLOTS; slot++) {
      if (this.#fingerprints[slot] === fingerprint && !this.#isFree(slot, nowMs)) return slot;
    }
    return undefined;
  }

  /** A free slot, or the oldest of the source that has most of the bucket, or else the oldest of all. */
  #victim(first: number, nowMs: number): number {
    const sources = this.#sources.slice(first, first + BUCKET_SLOTS).sort();
    const median = sources[BUCKET_SLOTS / 2]!;
    const hasMajority = sources.lastIndexOf(median) - sources.indexOf(median) >= BUCKET_SLOTS / 2;
    let victim: number | undefined;
    for (let slot = first; slot < first + BUCKET_SLOTS; slot++) {
      if (this.#isFree(slot, nowMs)) return slot;
      if (hasMajority && this.#sources[slot] !== median) continue;
      if (victim === undefined || this.#endSeconds[slot]! < this.#endSeconds[victim]!)
        victim = slot;
    }
    return victim!;
  }

  #isFree(slot: number, nowMs: number): boolean {
    return 1_000 * this.#endSeconds[slot]! <= nowMs;
  }
}

/** A write that names ids, and needs `sizeBytes` of the reserve. */
export interface NamedWrite {
  readonly ids: readonly string[];
  readonly minCount: number;
  readonly sizeBytes: number;
  readonly isRequeue: boolean;
}

function firstSlotOf(id: string): number {
  return (hashKey(id, BUCKET_SEED) & (BUCKET_COUNT - 1)) * BUCKET_SLOTS;
}
