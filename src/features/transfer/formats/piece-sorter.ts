import { deserialize, serialize } from 'node:v8';

import { TemporaryFile } from '../../../core/files/index.ts';
import {
  bytesIn,
  hasFieldTtls,
  type Content,
  type KeyPiece,
} from '../../redis/key-readers/key-piece.ts';
import { RecordSorter } from './record-sorter.ts';

type PieceHead = Omit<KeyPiece, 'content'>;
/** Where the file of large contents holds one. */
type Extent = readonly [position: number, length: number];
type Stored = PieceHead & { readonly content: Content | Extent };

/** A merge holds a piece of each run in memory, so larger contents stay out of the runs. */
const MAX_SORTED_BYTES = 256 * 1_024;

/** Sorts the pieces of Redis keys by database and key, in bounded memory. They keep their order. */
export class PieceSorter {
  /** Whether a field of some hash expires. */
  hasFieldTtls = false;
  readonly #sorter = new RecordSorter();
  #largeContents: TemporaryFile | undefined;

  add(piece: KeyPiece): void {
    this.hasFieldTtls ||= hasFieldTtls(piece.content);
    const key = String.fromCharCode(0x41 + piece.db) + piece.key;
    const isLarge = bytesIn(piece.content) > MAX_SORTED_BYTES;
    const stored: Stored = isLarge ? { ...piece, content: this.#setAside(piece.content) } : piece;
    this.#sorter.add({ key, value: { kind: 'text', value: JSON.stringify(stored) } });
  }

  get count(): number {
    return this.#sorter.count;
  }

  /** Can be iterated more than once. */
  *sorted(): Generator<KeyPiece, void> {
    for (const { content, ...head } of this.#stored()) {
      if ('type' in content) yield { ...head, content };
      else
        yield { ...head, content: deserialize(this.#largeContents!.read(...content)) as Content };
    }
  }

  /** Like `sorted`, but does not load the large contents. */
  heads(): Iterable<PieceHead> {
    return this.#stored();
  }

  close(): void {
    this.#sorter.close();
    this.#largeContents?.close();
    this.#largeContents = undefined;
  }

  *#stored(): Generator<Stored, void> {
    for (const { value } of this.#sorter.sorted())
      yield JSON.parse(value.value as string) as Stored;
  }

  #setAside(content: Content): Extent {
    const file = (this.#largeContents ??= new TemporaryFile());
    const position = file.sizeBytes;
    file.append(serialize(content));
    return [position, file.sizeBytes - position];
  }
}
