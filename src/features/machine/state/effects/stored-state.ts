/** The replicated state of a user's machine. No code of the user can reach it, and only patches change it. */

import { classOf } from '../../../../core/base/codec/tagged-json.ts';
import { LEAVES } from '../leaves.ts';
import { childOf, deepCopy, hasKey, isObject, type Collection } from './data.ts';
import { diff } from './patch-writer.ts';
import { applyPatch, type Edit, type Holder, type Splice, type Step } from './patch.ts';

/** The typical lengths in an encoded state of an object without its content, and of a number. */
const OBJECT_LENGTH = 32;
const PRIMITIVE_LENGTH = 6;
/** A guess looks at this many children of an object, and this many levels deep. */
const SAMPLE_COUNT = 4;
const SAMPLE_DEPTH = 4;

export class StoredState {
  readonly holder: Holder;
  /** The approximate length of `encode()`. */
  length = 0;
  /** The length of the patches since the state was measured, and a guess at what they have added. */
  #patchLength = 0;
  #growth = 0;
  /** A guess is too high if a removed row refers to what stays, and would then be so again. */
  #trustsGuesses = true;

  constructor(original?: StoredState) {
    this.holder = original === undefined ? {} : deepCopy(original.holder, 'stored');
    if (original !== undefined) this.length = original.length;
  }

  /** The patch that turns an empty holder into this one. It depends only on the state. */
  encode(): string {
    const patch = diff(this.holder, {}, 'stored');
    this.#setLength(patch.length);
    return patch;
  }

  apply(patch: string): Step[] {
    if (this.holder.fields === undefined) {
      this.#setLength(patch.length);
      return applyPatch(this.holder, patch);
    }
    const steps = applyPatch(this.holder, patch, this.#weigh);
    this.#patchLength += patch.length;
    // A measurement takes time in proportion to the state, so it waits for as much change.
    const isDue = this.#patchLength > this.length / 2;
    if (isDue || (this.#trustsGuesses && this.#growth < -this.length / 4)) {
      const length = measure(this.holder);
      this.#trustsGuesses = isDue || length < this.length * 0.9;
      this.#setLength(length);
    }
    return steps;
  }

  #setLength(length: number): void {
    this.length = length;
    this.#patchLength = 0;
    this.#growth = 0;
  }

  /** A short patch can remove most of the state, so its length does not tell when to measure. */
  readonly #weigh = (edit: Edit, { objects, decode }: Step): void => {
    const object = objects[edit[1]]!;
    if (edit[0] === 'splice') {
      for (const [start, count, items] of edit.slice(2) as Splice[]) {
        if (count > 0) this.#growth -= count * guess((object as unknown[])[start]);
        if (items.length > 0) this.#growth += items.length * guess(decode(items[0]));
      }
    } else if (edit[0] === 'set' || edit[0] === 'delete') {
      for (let at = 2; at < edit.length; at++) {
        const key = decode(edit[at]);
        if (hasKey(object, key)) this.#growth -= guess(childOf(object, key));
        if (edit[0] === 'set') this.#growth += guess(decode(edit[++at]));
      }
    }
  };
}

function lengthOf(primitive: unknown): number {
  return typeof primitive === 'string' ? primitive.length + 3 : PRIMITIVE_LENGTH;
}

function lengthOfLeaf(leaf: object): number {
  return OBJECT_LENGTH + (ArrayBuffer.isView(leaf) ? Math.ceil((leaf.byteLength * 4) / 3) : 0);
}

function measure(holder: Holder): number {
  const objects = new Set<object>([holder]);
  let length = 0;
  const add = (value: unknown): void => {
    length += lengthOf(value);
    if (isObject(value)) objects.add(value);
  };
  for (const object of objects) {
    length += lengthOfLeaf(object);
    if (object instanceof Map) {
      for (const key of object.keys()) add(key);
      object.forEach(add);
    } else if (object instanceof Set) object.forEach(add);
    else if (Array.isArray(object)) Object.values(object).forEach(add);
    else if (!ArrayBuffer.isView(object)) {
      for (const key of Object.keys(object)) {
        length += lengthOf(key);
        add(childOf(object, key));
      }
    }
  }
  return length;
}

/** Estimates the encoded length of a value from its first children. */
function guess(value: unknown, depth = 0): number {
  if (!isObject(value)) return lengthOf(value);
  if (depth === SAMPLE_DEPTH || LEAVES.has(classOf(value))) return lengthOfLeaf(value);
  const isListed = Array.isArray(value) || value instanceof Map || value instanceof Set;
  const children = (isListed ? value : Object.values(value)) as Collection | unknown[];
  const count = Array.isArray(children) ? children.length : children.size;
  // The fields of an object differ from each other, unlike the rows of a table.
  const sampleCount = Math.min(count, isListed ? 1 : SAMPLE_COUNT ** (depth === 0 ? 2 : 1));
  let sum = 0;
  for (const child of children.values().take(sampleCount)) sum += guess(child, depth + 1);
  return OBJECT_LENGTH + (count === 0 ? 0 : (sum * count) / sampleCount);
}
