/** A Redis stream: its entries in the order of their ids, its counters and its consumer groups. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { Editable, Extensible } from '../collections/collection.ts';
import { copyOf, itemOf } from '../collections/leaf.ts';
import { nameOf } from '../collections/name-index.ts';
import { PackedTree } from '../collections/packed-tree.ts';
import { ELEMENT_BYTES, STREAM_BYTES } from '../collections/usage.ts';
import type { StreamCounters, StreamEdit } from './edit.ts';
import { ENTRIES, idOfEntry, type StreamEntry } from './entry.ts';
import { Groups, type ReadonlyGroups } from './groups.ts';
import { ID_BYTES, MIN_ID, type StreamId } from './id.ts';

const NO_GROUPS: ReadonlyGroups = new Groups();

export class Stream
  implements Editable<Stream, StreamEdit>, Extensible<StreamEdit>, StreamCounters
{
  readonly type = 'stream';
  readonly #entries: PackedTree;
  /** Is created by the first edit of a group, because most streams have none. */
  #groups: Groups | undefined;
  #lastId = MIN_ID;
  #addedCount = 0;
  #maxDeletedId = MIN_ID;

  constructor(entries = new PackedTree(ENTRIES)) {
    this.#entries = entries;
  }

  get size(): number {
    return this.#entries.size;
  }

  get sizeBytes(): number {
    const entryBytes = ELEMENT_BYTES * this.size + this.#entries.contentBytes;
    return STREAM_BYTES + entryBytes + (this.#groups?.sizeBytes ?? 0);
  }

  get storedBytes(): number {
    return this.sizeBytes - (STREAM_BYTES - 3 * ID_BYTES) - (ELEMENT_BYTES - 2) * this.size;
  }

  /** The bytes of all fields and values, with their lengths. */
  get contentBytes(): number {
    return this.#entries.contentBytes - ID_BYTES * this.size;
  }

  get lastId(): StreamId {
    return this.#lastId;
  }

  get addedCount(): number {
    return this.#addedCount;
  }

  get maxDeletedId(): StreamId {
    return this.#maxDeletedId;
  }

  get groups(): ReadonlyGroups {
    return this.#groups ?? NO_GROUPS;
  }

  fork(): Stream {
    const fork = new Stream(this.#entries.fork());
    fork.#groups = this.#groups && new Groups(this.#groups);
    fork.#setCounters(this);
    return fork;
  }

  /** Returns the id of the entry at `rank`, or 0-0 if there is none. */
  idAt(rank: number): StreamId {
    const entry = this.#entries.at(rank)?.name;
    return entry === undefined ? MIN_ID : idOfEntry(entry);
  }

  get(id: StreamId): StreamEntry | undefined {
    const entry = this.#entries.at(this.countBelow(id))?.name;
    return entry?.startsWith(id) ? entry : undefined;
  }

  /** Counts the entries whose id is below `id`. */
  countBelow(id: StreamId): number {
    const rank = this.#entries.rankOf(0, id);
    return rank < 0 ? ~rank : rank;
  }

  /** Counts the entries whose id is at most `id`. */
  countUpTo(id: StreamId): number {
    const count = this.countBelow(id);
    return count + Number(this.#entries.at(count)?.name.startsWith(id) === true);
  }

  /** Yields the ranks from `from` up to, but not including, `to`; the last first if reversed. */
  range(from: number, to: number, isReversed?: boolean): Iterable<StreamEntry> {
    return this.#entries.range(nameOf, from, to, isReversed);
  }

  apply(edit: StreamEdit): void {
    switch (edit.kind) {
      case 'streamAdd':
        this.#add(edit.entry);
        return;
      case 'streamAddAll':
        this.#addAll(edit.value);
        return;
      case 'streamRemove':
        if (this.get(edit.id) === undefined) return;
        this.#entries.remove(this.countBelow(edit.id));
        if (edit.id > this.#maxDeletedId) this.#maxDeletedId = edit.id;
        return;
      case 'streamTrim':
        this.#entries.remove(0, edit.count);
        return;
      case 'streamCounters':
        if (edit.lastId >= this.idAt(this.size - 1)) this.#setCounters(edit);
        return;
      default:
        (this.#groups ??= new Groups()).apply(edit);
    }
  }

  extend(edits: readonly StreamEdit[]): boolean {
    return (
      edits.every((edit) => edit.kind === 'pendingPut') && this.#groups?.deliver(edits) === true
    );
  }

  /** An export relies on this order: the groups, the entries, and then the counters. */
  *rebuild(): Iterable<StreamEdit> {
    if (this.#groups !== undefined) yield* this.#groups.rebuild();
    for (const entry of this.#entries.range(nameOf)) yield { kind: 'streamAdd', entry };
    const { lastId, addedCount, maxDeletedId } = this;
    yield { kind: 'streamCounters', lastId, addedCount, maxDeletedId };
  }

  #add(entry: StreamEntry): void {
    const id = copyOfId(entry);
    if (id <= this.#lastId) return;
    this.#entries.insert(this.size, itemOf(entry));
    this.#lastId = id;
    this.#addedCount = incremented(this.#addedCount);
  }

  #addAll(leaf: ByteString): void {
    if (idOfEntry(ENTRIES.read(leaf, 0).name) <= this.#lastId) return;
    const content = ENTRIES.measure(leaf)!;
    this.#entries.appendLeaf(content);
    this.#lastId = copyOfId(ENTRIES.read(leaf, ENTRIES.skip(leaf, 0, content.size - 1)).name);
    this.#addedCount = incremented(this.#addedCount, content.size);
  }

  #setCounters({ lastId, addedCount, maxDeletedId }: StreamCounters): void {
    this.#lastId = lastId;
    this.#addedCount = addedCount;
    this.#maxDeletedId = maxDeletedId;
  }
}

/** A client can set a counter to the highest number that the format holds. It then stays there. */
export function incremented(counter: number, by = 1): number {
  return Math.min(counter + by, Number.MAX_SAFE_INTEGER);
}

/** As a slice, the last id would keep its entry in memory, even after that entry has been removed. */
function copyOfId(entry: StreamEntry): StreamId {
  return copyOf(entry, 0, ID_BYTES);
}
