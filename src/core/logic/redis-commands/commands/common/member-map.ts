import type { ByteString } from '../../../../base/codec/byte-string.js';
import type { Meter } from '../../model/command.js';
import { copyWork, ITEM_BYTES, lookupWork } from './costs.js';

/** V8 hashes only the length of a longer string, so all such keys of a `Map` may collide. */
const MAX_HASHED_LENGTH = 16_383;

/** A temporary map from the members of collections to values, which charges for its work. */
export class MemberMap<Value> {
  readonly #values = new Map<ByteString, Value>();
  readonly #meter: Meter;
  #longCount = 0;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  get entries(): ReadonlyMap<ByteString, Value> {
    return this.#values;
  }

  get(member: ByteString): Value | undefined {
    const collisionCount = member.length > MAX_HASHED_LENGTH ? this.#longCount : 0;
    const collisionWork = collisionCount * copyWork(member.length);
    this.#meter.charge(lookupWork(member, this.#values.size) + collisionWork);
    return this.#values.get(member);
  }

  /** Stores the value that `update` derives from the member's current one, which it may also return. */
  update(member: ByteString, update: (old: Value | undefined) => Value | undefined): void {
    const old = this.get(member);
    const value = update(old);
    if (value === old) return;
    if (old === undefined) {
      this.#meter.allocate(ITEM_BYTES);
      if (member.length > MAX_HASHED_LENGTH) this.#longCount += 1;
    }
    this.#values.set(member, value!);
  }
}

/** Returns the first occurrence of each name. */
export function distinct(meter: Meter, names: readonly ByteString[]): readonly ByteString[] {
  if (names.length < 2) return names;
  const seen = new MemberMap<true>(meter);
  for (const name of names) seen.update(name, () => true);
  return [...seen.entries.keys()];
}
