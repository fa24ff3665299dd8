import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { hashOfName } from '../../../../../core/store/kv/redis/collections/name-index.ts';
import type { Meter } from '../../model/command.ts';
import { copyWork, ITEM_BYTES, lookupWork } from './costs.ts';

const MIN_SLOT_COUNT = 8;
const GOLDEN_RATIO = 0x9e37_79b1;
/** On average, a lookup passes fewer than two other members, unless they were chosen to collide. */
const PASSES_PER_LOOKUP = 8;
const SPARE_PASSES = 256;
/** V8 hashes only the length of a longer string, so all such keys of a `Map` may collide. */
const MAX_HASHED_LENGTH = 16_383;

/**
 * A temporary map from the members of collections to values, which charges for its work.
 *
 * A large `Map` is several times slower than this table, because it must fetch each key that it passes from
 * memory. But the table's hash is fixed, so a `Map` takes over if the members were chosen to collide.
 */
export class MemberMap<Value> {
  /** These two are in the order of insertion. */
  readonly members: ByteString[] = [];
  readonly values: Value[] = [];
  readonly #meter: Meter;
  /** A slot is a hash and its member's position plus 1, or two zeros. At most half of the slots are used. */
  #slots = new Int32Array(2 * MIN_SLOT_COUNT);
  #passesLeft = SPARE_PASSES;
  /** The position of each member, once the table is no longer used. */
  #positions: Map<ByteString, number> | undefined;
  #longCount = 0;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  has(member: ByteString): boolean {
    return this.#positionOf(member, hashOfName(member)) >= 0;
  }

  /** Stores the value that `update` derives from the member's current one, unless that is undefined. */
  update(member: ByteString, update: (old: Value | undefined) => Value | undefined): void {
    const hash = hashOfName(member);
    const position = this.#positionOf(member, hash);
    const value = update(position < 0 ? undefined : this.values[position]);
    if (value === undefined) return;
    if (position >= 0) {
      this.values[position] = value;
      return;
    }
    this.#meter.allocate(ITEM_BYTES);
    if (member.length > MAX_HASHED_LENGTH) this.#longCount += 1;
    this.values.push(value);
    const size = this.members.push(member);
    if (this.#positions !== undefined) this.#positions.set(member, size - 1);
    else {
      if (4 * size > this.#slots.length) this.#grow();
      fillSlot(this.#slots, hash, size);
    }
  }

  /** Returns -1 if the member is missing. */
  #positionOf(member: ByteString, hash: number): number {
    this.#meter.charge(lookupWork(member, this.members.length));
    if (this.#passesLeft < 0) return this.#positionInMap(member);
    const slots = this.#slots;
    this.#passesLeft += PASSES_PER_LOOKUP;
    for (let at = offsetOf(hash, slots); slots[at + 1] !== 0; at = (at + 2) & (slots.length - 1)) {
      this.#passesLeft -= 1;
      if (slots[at] !== hash) continue;
      if (this.members[slots[at + 1]! - 1] === member) return slots[at + 1]! - 1;
      this.#meter.charge(copyWork(member.length));
    }
    return -1;
  }

  #positionInMap(member: ByteString): number {
    const chargeFor = ({ length }: ByteString): void =>
      this.#meter.charge(length > MAX_HASHED_LENGTH ? this.#longCount * copyWork(length) : 1);
    if (this.#positions === undefined) {
      this.members.forEach(chargeFor);
      this.#positions = new Map(this.members.map((each, position) => [each, position]));
    }
    chargeFor(member);
    return this.#positions.get(member) ?? -1;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += 2)
      if (old[at + 1] !== 0) fillSlot(this.#slots, old[at]!, old[at + 1]!);
  }
}

function fillSlot(slots: Int32Array, hash: number, nextPosition: number): void {
  let at = offsetOf(hash, slots);
  while (slots[at + 1] !== 0) at = (at + 2) & (slots.length - 1);
  slots[at] = hash;
  slots[at + 1] = nextPosition;
}

/** A large set yields its members in the order of their hashes, which must not crowd neighbouring slots. */
function offsetOf(hash: number, slots: Int32Array): number {
  return (Math.imul(hash, GOLDEN_RATIO) >>> (Math.clz32(slots.length) + 2)) << 1;
}

/** Returns the first occurrence of each name. */
export function distinct(meter: Meter, names: readonly ByteString[]): readonly ByteString[] {
  if (names.length < 2) return names;
  const seen = new MemberMap<true>(meter);
  for (const name of names) seen.update(name, () => true);
  return seen.members;
}
