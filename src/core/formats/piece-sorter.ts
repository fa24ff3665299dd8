import type { KeyPiece } from '../transfer/key-piece.js';
import { RecordSorter } from './record-sorter.js';

/** Sorts the pieces of Redis keys by database and key, in bounded memory. They keep their order. */
export class PieceSorter {
  readonly #sorter = new RecordSorter();

  add(piece: KeyPiece): void {
    const key = String.fromCharCode(0x41 + piece.db) + piece.key;
    this.#sorter.add({ key, value: { kind: 'text', value: JSON.stringify(piece) } });
  }

  /** Can be iterated more than once. */
  *sorted(): Generator<KeyPiece, void> {
    for (const { value } of this.#sorter.sorted())
      yield JSON.parse(value.value as string) as KeyPiece;
  }

  close(): void {
    this.#sorter.close();
  }
}
