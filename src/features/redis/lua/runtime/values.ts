/** Lua's values. They are in one file because tables, functions and values refer to each other. */

import { journal, record, save } from './journal.ts';
import { allocate, charge, chargeScan, SLOT_BYTES } from './meter.ts';
import { addressOf } from './run-state.ts';

/** The only userdata: `cjson.null`. */
export const NULL_POINTER = Symbol('null');

/** Nil is `undefined`. A string has one character, from 0 to 255, for each byte. */
export type Value =
  | undefined
  | boolean
  | number
  | string
  | LuaTable
  | LuaFunction
  | typeof NULL_POINTER;

export type Key = Exclude<Value, undefined>;

/** What a function returns: one value, or a list of any length that the caller must not change. */
export type Result = Value | Value[];

export const NO_VALUES: Value[] = [];

/** A function that is written in TypeScript. It may keep or change the list of its arguments. */
export type Native = (args: Value[]) => Result;

/** The variables of one call. `calls.ts` describes the layout. */
export type Frame = unknown[];

/** The compiled code that all closures of one function expression share. */
export interface Prototype {
  readonly parameterCount: number;
  readonly isVararg: boolean;
  readonly frameSize: number;
  readonly body: (frame: Frame) => unknown;
  /** The memory of the whole chunk, whose functions share this object. */
  readonly source: { readonly sizeBytes: number };
}

export class LuaFunction {
  readonly code: Prototype | Native;
  readonly upvalues: unknown[];
  /** Replaces the strings that a native function holds by equal ones. */
  readonly replaceHeld: ((replace: (text: string) => string) => void) | undefined;

  constructor(
    code: Prototype | Native,
    upvalues: unknown[] = NO_VALUES,
    replaceHeld?: (replace: (text: string) => string) => void,
  ) {
    this.code = code;
    this.upvalues = upvalues;
    this.replaceHeld = replaceHeld;
  }
}

export function isTruthy(value: Value): boolean {
  return value !== undefined && value !== false;
}

export function firstOf(result: Result): Value {
  return Array.isArray(result) ? result[0] : result;
}

export function listOf(result: Result): Value[] {
  return Array.isArray(result) ? result : [result];
}

export function typeName(value: Value): string {
  if (typeof value === 'object') return value instanceof LuaTable ? 'table' : 'function';
  if (value === undefined) return 'nil';
  return value === NULL_POINTER ? 'userdata' : typeof value;
}

/** A string key whose hash is computed once. */
export interface Field {
  readonly name: string;
  readonly hash: number;
}

export function fieldOf(name: string): Field {
  return { name, hash: hashOf(name) };
}

// A node of the hash part is four adjacent elements, and is identified by the index of the first.
const VALUE = 1;
const NEXT = 2;
const HASH = 3;
const NODE_SIZE = 4;
const NO_NODE = -1;

const TABLE_BYTES = 72;
/** A copy of an array shares the values, and needs only a pointer to each. */
const POINTER_BYTES = 8;

function arrayBytes(length: number): number {
  return 48 + length * SLOT_BYTES;
}

/**
 * A table with an array part and a chained hash part.
 *
 * Hashes, collisions and growth follow Lua 5.1, because scripts can observe them in the order of
 * `pairs` and `cjson.encode`, and in the length of a list with holes. A `Map` would also hide the
 * cost of colliding keys from the meter. No method consults the metatable or `isReadOnly`.
 */
export class LuaTable {
  private array: Value[];
  metatable: LuaTable | undefined = undefined;
  isReadOnly = false;
  private nodes: Value[] = NO_VALUES;
  /** No node from this index on is free. */
  private freeEnd = 0;
  /** The run that has created `array` and `nodes`. The journal must record a later run's changes. */
  private run = journal.run;

  /** The table keeps `array` as the values of the keys 1, 2 and so on. */
  constructor(array: Value[] = NO_VALUES, fieldCount = 0) {
    this.array = array;
    allocate(array === NO_VALUES ? TABLE_BYTES : TABLE_BYTES + arrayBytes(array.length));
    if (fieldCount > 0) this.allocateNodes(fieldCount);
  }

  /** The memory of the table itself, without that of its keys and values. */
  get sizeBytes(): number {
    return (
      TABLE_BYTES + arrayBytes(this.array.length) + arrayBytes((3 * this.nodes.length) / NODE_SIZE)
    );
  }

  /** Replaces each key and value by an equal one. A key whose value is nil is still stored. */
  replaceEach(replace: (value: Value) => Value): void {
    const { array, nodes } = this;
    for (let at = 0; at < array.length; at++) array[at] = replace(array[at]);
    for (let node = 0; node < nodes.length; node += NODE_SIZE) {
      nodes[node] = replace(nodes[node]);
      nodes[node + VALUE] = replace(nodes[node + VALUE]);
    }
  }

  get(key: Value): Value {
    if (this.isInArray(key)) return this.array[key - 1];
    if (key === undefined || this.nodes.length === 0) return undefined;
    const node = this.find(key, hashOf(key));
    return node === NO_NODE ? undefined : this.nodes[node + VALUE];
  }

  getField(field: Field): Value {
    const node = this.find(field.name, field.hash);
    return node === NO_NODE ? undefined : this.nodes[node + VALUE];
  }

  /** The key must not be NaN. */
  set(key: Key, value: Value): void {
    if (this.isInArray(key)) this.setElement(key - 1, value);
    else this.setHashed(key, hashOf(key), value);
  }

  setField(field: Field, value: Value): void {
    this.setHashed(field.name, field.hash, value);
  }

  setMetatable(metatable: LuaTable | undefined): void {
    if (this.run < journal.run) save<LuaTable>(this, 'metatable');
    this.metatable = metatable;
  }

  /** The result of `#`: an index whose value is not nil and whose successor's is, or 0. */
  length(): number {
    const { array } = this;
    let present = 0;
    let absent = array.length;
    if (absent === 0 || array[absent - 1] !== undefined) {
      if (this.nodes.length === 0) return absent;
      present = absent++;
      while (this.get(absent) !== undefined) {
        present = absent;
        absent *= 2;
        if (absent > 2 ** 31 - 3) return this.countFromOne();
      }
    }
    charge((32 - Math.clz32(absent - present)) >> 1);
    while (absent - present > 1) {
      const middle = (present + absent) >>> 1;
      if (this.get(middle) === undefined) absent = middle;
      else present = middle;
    }
    return present;
  }

  /** Returns the first position from `start` on that holds a value, or -1. Traversal starts at 0. */
  nextPosition(start: number): number {
    const end = this.array.length + this.nodes.length / NODE_SIZE;
    let position = start;
    while (position < end && this.valueAt(position) === undefined) position++;
    chargeScan(position - start);
    return position < end ? position : -1;
  }

  /** Returns -1 if the key is unknown. A key whose value was set to nil keeps its position. */
  positionOf(key: Key): number {
    if (this.isInArray(key)) return key - 1;
    const node = this.find(key, hashOf(key));
    return node === NO_NODE ? -1 : this.array.length + node / NODE_SIZE;
  }

  keyAt(position: number): Key {
    const beyond = position - this.array.length;
    return beyond < 0 ? position + 1 : this.nodes[beyond * NODE_SIZE]!;
  }

  valueAt(position: number): Value {
    const beyond = position - this.array.length;
    return beyond < 0 ? this.array[position] : this.nodes[beyond * NODE_SIZE + VALUE];
  }

  /** Grows the array part to at least this size. */
  reserve(arraySize: number): void {
    if (arraySize > this.array.length) this.resize(arraySize, this.nodes.length / NODE_SIZE);
  }

  private isInArray(key: Value): key is number & { readonly isInArray: true } {
    return typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length;
  }

  private countFromOne(): number {
    let count = 0;
    while (this.get(count + 1) !== undefined) {
      charge(1);
      count++;
    }
    return count;
  }

  private homeOf(key: Key, hash: number): number {
    const mask = (this.nodes.length >> 2) - 1;
    const isMasked = typeof key === 'string' || typeof key === 'boolean';
    return (isMasked ? hash & mask : (hash >>> 0) % (mask | 1)) * NODE_SIZE;
  }

  private find(key: Key, hash: number): number {
    const { nodes } = this;
    if (nodes.length === 0) return NO_NODE;
    let node = this.homeOf(key, hash);
    for (;;) {
      if (nodes[node + HASH] === hash) {
        if (nodes[node] === key) return node;
        if (typeof key === 'string') charge(key.length >> 5);
      }
      const next = nodes[node + NEXT] as number | undefined;
      if (next === undefined) return NO_NODE;
      node = next;
      charge(1);
    }
  }

  private setElement(at: number, value: Value): void {
    if (this.run < journal.run && !this.copyIfPaid()) save(this.array, at);
    this.array[at] = value;
  }

  private setHashed(key: Key, hash: number, value: Value): void {
    const savesSlots = this.run < journal.run && !this.copyIfPaid();
    const node = this.find(key, hash);
    if (node === NO_NODE) {
      this.insert(key, hash, value);
      return;
    }
    if (savesSlots) save(this.nodes, node + VALUE);
    this.nodes[node + VALUE] = value;
  }

  /**
   * A few stores into a large table are recorded one by one. Once the run's records have cost as much
   * as a copy, the table is copied, so that millions of stores cannot exhaust the budget.
   */
  private copyIfPaid(): boolean {
    const copyBytes = POINTER_BYTES * (this.array.length + this.nodes.length);
    if (journal.creditBytes < copyBytes) return false;
    journal.creditBytes -= copyBytes;
    this.copy();
    return true;
  }

  /** Leaves the table's storage to the journal, and goes on with a copy that needs no further records. */
  private copy(): void {
    const { array, nodes, freeEnd, metatable } = this;
    allocate(POINTER_BYTES * (array.length + nodes.length));
    record(() => Object.assign(this, { array, nodes, freeEnd, metatable }));
    this.array = array.slice();
    this.nodes = nodes.slice();
    this.run = journal.run;
  }

  private saveFreeEnd(): void {
    const { freeEnd } = this;
    record(() => (this.freeEnd = freeEnd));
  }

  private saveNode(node: number): void {
    for (let part = 0; part < NODE_SIZE; part++) save(this.nodes, node + part);
  }

  /** Adds a key that the table does not have. */
  private insert(key: Key, hash: number, value: Value): void {
    if (this.isInArray(key)) {
      this.setElement(key - 1, value);
      return;
    }
    const node = this.claimNode(key, hash);
    if (node === NO_NODE) {
      this.rehash(key);
      this.insert(key, hash, value);
      return;
    }
    const { nodes } = this;
    nodes[node] = key;
    nodes[node + VALUE] = value;
    nodes[node + HASH] = hash;
  }

  /** Returns a node in the key's chain, or `NO_NODE` if the hash part is full. */
  private claimNode(key: Key, hash: number): number {
    const { nodes } = this;
    if (nodes.length === 0) return NO_NODE;
    charge(2);
    const home = this.homeOf(key, hash);
    const isOld = this.run < journal.run;
    if (isOld) this.saveNode(home);
    if (nodes[home + VALUE] === undefined) return home;
    if (isOld) this.saveFreeEnd();
    do {
      if (this.freeEnd === 0) return NO_NODE;
      this.freeEnd -= NODE_SIZE;
    } while (nodes[this.freeEnd] !== undefined);
    const free = this.freeEnd;
    if (isOld) this.saveNode(free);
    let previous = this.homeOf(nodes[home]!, nodes[home + HASH] as number);
    if (previous === home) {
      nodes[free + NEXT] = nodes[home + NEXT];
      nodes[home + NEXT] = free;
      return free;
    }
    // The occupant belongs to another chain, so it moves to the free node.
    while (nodes[previous + NEXT] !== home) {
      previous = nodes[previous + NEXT] as number;
      charge(1);
    }
    if (isOld) save(nodes, previous + NEXT);
    nodes[previous + NEXT] = free;
    for (let part = 0; part < NODE_SIZE; part++) nodes[free + part] = nodes[home + part];
    nodes[home + NEXT] = undefined;
    return home;
  }

  /** Chooses the largest array part, a power of two, that would be more than half full. */
  private rehash(newKey: Key): void {
    const end = this.array.length + this.nodes.length / NODE_SIZE;
    charge(12 + (end >> 1));
    INDEX_COUNTS.fill(0);
    let keyCount = 1;
    countIndex(newKey);
    for (let position = 0; position < end; position++) {
      if (this.valueAt(position) === undefined) continue;
      keyCount++;
      countIndex(this.keyAt(position));
    }
    let arraySize = 0;
    let inArray = 0;
    for (let bits = 0, sum = 0; bits <= MAX_ARRAY_BITS && 1 << bits < 2 * keyCount; bits++) {
      const count = INDEX_COUNTS[bits]!;
      sum += count;
      if (count > 0 && 2 * sum > 1 << bits) {
        arraySize = 1 << bits;
        inArray = sum;
      }
    }
    this.resize(arraySize, keyCount - inArray);
  }

  private resize(arraySize: number, fieldCount: number): void {
    if (this.run < journal.run) this.copy();
    const { array, nodes } = this;
    if (arraySize !== array.length) {
      allocate(arrayBytes(arraySize));
      this.array = new Array<Value>(arraySize);
      for (let i = Math.min(arraySize, array.length) - 1; i >= 0; i--) this.array[i] = array[i];
    }
    this.nodes = NO_VALUES;
    if (fieldCount > 0) this.allocateNodes(fieldCount);
    for (let i = arraySize; i < array.length; i++) {
      if (array[i] !== undefined) this.set(i + 1, array[i]);
    }
    for (let node = nodes.length - NODE_SIZE; node >= 0; node -= NODE_SIZE) {
      const value = nodes[node + VALUE];
      if (value !== undefined) this.insert(nodes[node]!, nodes[node + HASH] as number, value);
    }
  }

  private allocateNodes(fieldCount: number): void {
    const size = 1 << (32 - Math.clz32(fieldCount - 1));
    allocate(arrayBytes(3 * size));
    this.nodes = new Array<Value>(size * NODE_SIZE);
    this.freeEnd = this.nodes.length;
  }
}

const MAX_ARRAY_BITS = 26;
/** During a rehash, element n counts the integer keys above 2^(n-1) and up to 2^n. */
const INDEX_COUNTS = new Int32Array(33);

function countIndex(key: Key): void {
  if (typeof key === 'number' && (key | 0) === key && key > 0) {
    INDEX_COUNTS[32 - Math.clz32(key - 1)]!++;
  }
}

const DOUBLE = new Float64Array(1);
const DOUBLE_WORDS = new Int32Array(DOUBLE.buffer);

function hashOf(key: Key): number {
  if (typeof key === 'string') {
    chargeScan(key.length);
    let hash = key.length;
    for (let i = key.length - 1; i >= 0; i--) {
      hash ^= (hash << 5) + (hash >>> 2) + key.charCodeAt(i);
    }
    return hash;
  }
  if (typeof key === 'number') {
    charge(2);
    // Adding zero turns -0 into 0, which is the same key.
    DOUBLE[0] = key + 0;
    return (DOUBLE_WORDS[0]! + DOUBLE_WORDS[1]!) | 0;
  }
  if (typeof key === 'object') return addressOf(key);
  return key === true ? 1 : 0;
}
