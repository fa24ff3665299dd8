import type { ByteString } from '../../../codec/byte-string.js';
import type { List, ListEdit } from './collection.js';
import { Tree } from './tree.js';
import { ELEMENT_BYTES, LIST_BYTES } from './usage.js';

const weigh = (value: ByteString): number => ELEMENT_BYTES + value.length;

export class StoredList implements List {
  readonly type = 'list';
  readonly #values: Tree<ByteString>;

  constructor(values = new Tree(weigh)) {
    this.#values = values;
  }

  get size(): number {
    return this.#values.size;
  }

  get sizeBytes(): number {
    return LIST_BYTES + this.#values.weight;
  }

  get storedBytes(): number {
    return this.#values.weight - (ELEMENT_BYTES - 4) * this.size;
  }

  fork(): List {
    return new StoredList(this.#values.fork());
  }

  at(position: number): ByteString {
    return this.#values.at(position)!;
  }

  range(from: number, to: number, isReversed?: boolean): Iterable<ByteString> {
    return this.#values.range(from, to, isReversed);
  }

  apply(edit: ListEdit): void {
    if (edit.kind === 'listInsert') this.#values.insert(edit.at, edit.value);
    else if (edit.kind === 'listReplace') this.#values.replace(edit.at, edit.value);
    else this.#values.remove(edit.at, edit.count);
  }

  *rebuild(): Iterable<ListEdit> {
    let at = 0;
    for (const value of this.#values.range()) yield { kind: 'listInsert', at: at++, value };
  }
}
