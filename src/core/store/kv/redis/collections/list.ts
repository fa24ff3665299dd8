import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { List, ListEdit } from './collection.ts';
import { itemOf, LeafFormat, type SmallContent } from './leaf.ts';
import { nameOf } from './name-index.ts';
import { PackedTree } from './packed-tree.ts';
import { fitsLeaf } from './tree-nodes.ts';
import { sizeBytesOf, storedBytesOf } from './usage.ts';

export const LIST = new LeafFormat({});

export class StoredList implements List {
  readonly type = 'list';
  readonly #values: PackedTree;

  constructor(values = new PackedTree(LIST)) {
    this.#values = values;
  }

  get size(): number {
    return this.#values.size;
  }

  get sizeBytes(): number {
    return sizeBytesOf('list', this.size, this.#values.contentBytes);
  }

  get storedBytes(): number {
    return storedBytesOf('list', this.size, this.#values.contentBytes);
  }

  get small(): SmallContent | undefined {
    return this.#values.small;
  }

  fork(): List {
    return new StoredList(this.#values.fork());
  }

  at(position: number): ByteString {
    return this.#values.at(position)!.name;
  }

  range(from: number, to: number, isReversed?: boolean): Iterable<ByteString> {
    return this.#values.range(nameOf, from, to, isReversed);
  }

  apply(edit: ListEdit): void {
    if (edit.kind === 'listInsert') this.#values.insert(edit.at, itemOf(edit.value));
    else if (edit.kind === 'listReplace') this.#values.replace(edit.at, itemOf(edit.value));
    else if (edit.kind === 'listRemove') this.#values.remove(edit.at, edit.count);
    else this.#append(LIST.measure(edit.value)!);
  }

  extend(edits: readonly ListEdit[]): boolean {
    if (!edits.every((edit) => edit.kind === 'listInsert')) return false;
    const { size } = this;
    if (edits.some(({ at }, index) => at !== size + index)) return false;
    this.#values.append(edits.map(({ value }) => itemOf(value)));
    return true;
  }

  rebuild(): Iterable<ListEdit> {
    let at = 0;
    return this.#values.range(({ name }) => ({ kind: 'listInsert', at: at++, value: name }));
  }

  #append(content: SmallContent): void {
    const values = this.#values;
    if (values.small === undefined && fitsLeaf(content.size, content.leaf.length))
      values.appendLeaf(content);
    else values.append(new PackedTree(LIST, content).items());
  }
}
