/**
 * Finds the parts of a state that its encoding cannot hold. A node that loaded such a state from a
 * snapshot would silently differ from one that did not.
 */

import { isDeepStrictEqual, types } from 'node:util';

import { LEAVES } from './leaves.ts';
import { NotData, stepOf, type Integrity } from '../../../core/base/codec/tagged-json.ts';

/** Where an object is in the state. The path is read only for an error. */
interface Location {
  readonly path: string;
}

/** Checks the objects of one state. The methods throw `NotData`. */
export class LossCheck {
  readonly #views = new Map<ArrayBufferLike, [Uint8Array, Location | undefined][]>();

  /** Checks the object's own properties, but not their values. `name` is that of its class. */
  inspect(value: object, name: string, location?: Location): Integrity | undefined {
    if (types.isProxy(value)) throw new NotData('a Proxy');
    const integrity = integrityOf(value);
    switch (name) {
      case 'Object':
      case 'Dictionary':
        for (const key of Reflect.ownKeys(value)) checkProperty(value, key, integrity);
        break;
      case 'Array':
        checkArray(value as unknown[], integrity);
        break;
      case 'Map':
      case 'Set':
        rejectExtra(Reflect.ownKeys(value)[0], `a ${name}`);
        break;
      default:
        if (!LEAVES.has(name)) break;
        if (ArrayBuffer.isView(value)) this.#inspectBytes(value as Uint8Array, name, location);
        else if (LEAVES.get(name)!.is(value)) rejectExtra(Reflect.ownKeys(value)[0], `a ${name}`);
    }
    return integrity;
  }

  /** Byte arrays are saved one by one, so a write to one would no longer show in another. */
  finish(): void {
    for (const views of this.#views.values()) {
      let end = 0;
      for (const [view, location] of views.sort(([a], [b]) => a.byteOffset - b.byteOffset)) {
        if (view.byteOffset < end) throw sharedMemory(location);
        end = view.byteOffset + view.byteLength;
      }
    }
  }

  #inspectBytes(bytes: Uint8Array, name: string, location: Location | undefined): void {
    // Listing the keys would create a string for each byte. A comparison with a bare view does not.
    if (bytes.length === 0 || !isDeepStrictEqual(bytes, bytes.subarray())) {
      rejectExtra(Reflect.ownKeys(bytes)[bytes.length], `a ${name}`);
    }
    if (bytes.length === 0) return;
    const views = this.#views.get(bytes.buffer);
    if (views === undefined) this.#views.set(bytes.buffer, [[bytes, location]]);
    else views.push([bytes, location]);
  }
}

function sharedMemory(location: Location | undefined): NotData {
  if (location === undefined)
    return new NotData('an object with two byte arrays that share memory; copy one of them');
  const error = new NotData('one of two byte arrays that share memory; copy one of them');
  return Object.assign(error, { path: location.path });
}

export function integrityOf(value: object): Integrity | undefined {
  if (Object.isExtensible(value)) return undefined;
  if (ArrayBuffer.isView(value)) return 'fixed';
  if (Object.isFrozen(value)) return 'frozen';
  return Object.isSealed(value) ? 'sealed' : 'fixed';
}

function checkArray(array: readonly unknown[], integrity: Integrity | undefined): void {
  // The indices come first, then `length`, then all other keys.
  const keys = Reflect.ownKeys(array);
  const count = keys.lastIndexOf('length');
  rejectExtra(keys[count + 1], 'an array');
  const isDense = count === array.length;
  for (let at = 0; at < count; at++)
    checkProperty(array, isDense ? at : Number(keys[at]), integrity);
}

function checkProperty(object: object, key: PropertyKey, integrity: Integrity | undefined): void {
  if (typeof key === 'symbol') throw notDataAt(key, 'a property whose key is a symbol');
  const { writable, enumerable, configurable } = Object.getOwnPropertyDescriptor(object, key)!;
  if (writable === undefined) throw notDataAt(key, 'a getter or a setter');
  if (enumerable !== true) throw notDataAt(key, 'a property that is not enumerable');
  if (integrity === 'frozen') return;
  if (!writable) throw notDataAt(key, 'a read-only property');
  if (configurable !== true && integrity !== 'sealed') {
    throw notDataAt(key, 'a property that cannot be deleted');
  }
}

function rejectExtra(key: PropertyKey | undefined, owner: string): void {
  if (key !== undefined) throw notDataAt(key, `an extra property of ${owner}`);
}

function notDataAt(key: PropertyKey, what: string): NotData {
  return Object.assign(new NotData(what), { path: stepOf(key) });
}
