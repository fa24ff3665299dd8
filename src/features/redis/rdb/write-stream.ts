/** Writes a stream in the encoding of Redis 7.0. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type {
  Consumer,
  Group,
  StreamCounters,
  StreamEdit,
} from '../../../core/store/kv/redis/stream/edit.ts';
import {
  idOfEntry,
  itemsOfEntry,
  type StreamEntry,
} from '../../../core/store/kv/redis/stream/entry.ts';
import { MIN_ID, type StreamId } from '../../../core/store/kv/redis/stream/id.ts';
import { encodeLength, encodeString, halvesOf, littleEndian } from './encode.ts';
import { ENTRY_HAS_SAME_FIELDS, UNMETERED, type Meter } from './format.ts';
import { encodeListpack, type ChooseForm, type Element } from './packed.ts';

export interface WriteOptions {
  /** Counts the work of packing a stream. All other work is proportional to the writes. */
  readonly meter?: Meter;
  readonly chooseForm?: ChooseForm;
}

interface GroupRecords {
  readonly group: Group;
  readonly deliveries: ByteString[];
  readonly consumers: Map<ByteString, Omit<Consumer, 'activeMs'> & { readonly ids: StreamId[] }>;
}

/** These are Redis's own defaults. */
const NODE_ENTRIES = 100;
const NODE_BYTES = 4_096;
const EDIT_WORK = 80;
const EDIT_BYTES = 128;
const ITEM_WORK = 15;
const UNKNOWN_COUNT = 2n ** 64n - 1n;

/** Takes the edits in the order of `Stream.rebuild`. The groups are held until the end. */
export class StreamWriter {
  nodeCount = 0;
  readonly #write: (bytes: ByteString) => void;
  readonly #meter: Meter;
  readonly #chooseForm: ChooseForm | undefined;
  readonly #groups = new Map<ByteString, GroupRecords>();
  #entries: StreamEntry[] = [];
  #heldBytes = 0;
  #size = 0;
  #firstId = MIN_ID;

  constructor(write: (bytes: ByteString) => void, options: WriteOptions) {
    this.#write = write;
    this.#meter = options.meter ?? UNMETERED;
    this.#chooseForm = options.chooseForm;
  }

  add(edit: StreamEdit): void {
    this.#meter.charge(EDIT_WORK);
    this.#meter.allocate(EDIT_BYTES);
    switch (edit.kind) {
      case 'groupPut':
        this.#groups.set(edit.group, { group: edit, deliveries: [], consumers: new Map() });
        return;
      case 'consumerPut':
      case 'consumerSeen':
        this.#groups.get(edit.group)!.consumers.set(edit.consumer, { ...edit, ids: [] });
        return;
      case 'pendingPut': {
        const { id, deliveredMs, deliveryCount } = edit;
        const { deliveries, consumers } = this.#groups.get(edit.group)!;
        deliveries.push(id + littleEndian(deliveredMs, 8) + encodeLength(deliveryCount));
        consumers.get(edit.consumer)!.ids.push(id);
        return;
      }
      case 'streamAdd':
        this.#addEntry(edit.entry);
        return;
      case 'streamCounters':
        this.#end(edit);
        return;
      default:
        throw new Error(`an edit of the kind ${edit.kind} does not build a stream`);
    }
  }

  #addEntry(entry: StreamEntry): void {
    const isFull =
      this.#entries.length === NODE_ENTRIES || this.#heldBytes + entry.length > NODE_BYTES;
    if (isFull) this.#writeNode();
    if (this.#size === 0) this.#firstId = idOfEntry(entry);
    this.#size += 1;
    this.#entries.push(entry);
    this.#heldBytes += entry.length;
  }

  #writeNode(): void {
    const [first] = this.#entries;
    if (first === undefined) return;
    const node = encodeListpack(elementsOf(this.#entries, this.#meter), this.#chooseForm);
    this.#write(encodeString(idOfEntry(first)) + encodeString(node));
    this.nodeCount += 1;
    this.#entries = [];
    this.#heldBytes = 0;
  }

  #end({ lastId, addedCount, maxDeletedId }: StreamCounters): void {
    this.#writeNode();
    const write = this.#write;
    const ids = [lastId, this.#firstId, maxDeletedId].map(encodeId).join('');
    write(encodeLength(this.#size) + ids + encodeLength(addedCount));
    write(encodeLength(this.#groups.size));
    const writeAll = (records: readonly ByteString[]): void => {
      write(encodeLength(records.length));
      for (const record of records) write(record);
    };
    for (const { group, deliveries, consumers } of this.#groups.values()) {
      write(encodeString(group.group) + encodeId(group.lastId));
      write(encodeLength(group.readCount ?? UNKNOWN_COUNT));
      writeAll(deliveries);
      write(encodeLength(consumers.size));
      for (const consumer of consumers.values()) {
        write(encodeString(consumer.consumer) + littleEndian(consumer.seenMs, 8));
        writeAll(consumer.ids);
      }
    }
  }
}

function elementsOf(entries: readonly StreamEntry[], meter: Meter): readonly Element[] {
  const [baseMs, baseSequence] = halvesOf(entries[0]!);
  const fields = itemsOfEntry(entries[0]!).filter((_, at) => at % 2 === 0);
  const elements: Element[] = [entries.length, 0, fields.length, ...fields, 0];
  for (const entry of entries) {
    const [ms, sequence] = halvesOf(entry);
    const items = itemsOfEntry(entry);
    meter.charge(ITEM_WORK * items.length);
    const isSame =
      items.length === 2 * fields.length && fields.every((field, at) => field === items[2 * at]);
    const from = elements.length;
    elements.push(
      isSame ? ENTRY_HAS_SAME_FIELDS : 0,
      BigInt.asIntN(64, ms - baseMs),
      BigInt.asIntN(64, sequence - baseSequence),
    );
    if (!isSame) elements.push(items.length / 2);
    for (const [at, item] of items.entries()) if (!isSame || at % 2 === 1) elements.push(item);
    elements.push(elements.length - from);
  }
  return elements;
}

function encodeId(id: StreamId): ByteString {
  return halvesOf(id).map(encodeLength).join('');
}
