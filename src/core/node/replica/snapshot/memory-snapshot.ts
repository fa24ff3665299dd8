/** Encodes a frozen state as the bytes of a snapshot file, for a backup of a node that cannot write one. */

import type { FrozenState } from '../../../store/kv/frozen-state.ts';
import { SnapshotEncoder, type SnapshotHead } from '../../../store/wire/snapshot-codec.ts';

type Head = Pick<SnapshotHead, 'clusterId' | 'loggedBytes'>;

export class MemorySnapshot {
  readonly #frozen: FrozenState;
  readonly #chunks: Iterator<Uint8Array, undefined>;
  readonly #isReplaced: () => boolean;
  /** The unread bytes of the current chunk, or undefined after the last one. */
  #rest: Uint8Array | undefined = new Uint8Array();
  #position = 0;

  /** `isReplaced` says whether the node has begun to load another state since the freeze. */
  constructor(frozen: FrozenState, head: Head, isReplaced: () => boolean) {
    this.#frozen = frozen;
    this.#chunks = chunksOf(frozen, head);
    this.#isReplaced = isReplaced;
  }

  get hasMore(): boolean {
    return this.#rest !== undefined;
  }

  /** Returns fewer bytes only at the end, and undefined unless the read continues the previous one. */
  read(position: number, length: number): Uint8Array | undefined {
    if (position !== this.#position || this.#isReplaced()) return undefined;
    const bytes = new Uint8Array(length);
    let at = 0;
    while (this.#rest !== undefined && at < length) {
      const taken = this.#rest.subarray(0, length - at);
      bytes.set(taken, at);
      at += taken.length;
      this.#rest =
        taken.length < this.#rest.length
          ? this.#rest.subarray(taken.length)
          : this.#chunks.next().value;
    }
    this.#position += at;
    return bytes.subarray(0, at);
  }

  close(): void {
    this.#frozen.thaw();
  }
}

function* chunksOf(frozen: FrozenState, head: Head): Generator<Uint8Array, undefined> {
  const encoder = new SnapshotEncoder(frozen.snapshotIdx);
  for (let part = frozen.next(); part !== undefined; part = frozen.next())
    yield encoder.encode(part.kind === 'head' ? { ...part, ...head } : part);
  yield encoder.end();
  return undefined;
}
