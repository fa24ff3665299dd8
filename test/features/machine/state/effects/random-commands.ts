/** Commands that do random things to any state, and report all that they see. */

import { inspect, isDeepStrictEqual, types } from 'node:util';

/* oxlint-disable typescript/no-explicit-any -- The commands take whatever they find. */
type Any = any;
type Draw = (count: number) => number;

export const { Temporal } = globalThis as Any;

const KEYS = ['a', 'b', 'c', 'd', '0', '7', '$', 'constructor', 'x y'];
const PRIMITIVES = [0, -0, 1, 2, 1.5, NaN, '', 'a', 'b\n\ud800', true, null, undefined, 5n];
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

export function drawsOf(seed: number): Draw {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  return (count) => {
    state = (state + 0x6d2b79f5) | 0;
    const mixed = Math.imul(state ^ (state >>> 15), state | 1);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % count;
  };
}

function childrenOf(value: Any): unknown[] {
  if (types.isMap(value)) return [...value].flat();
  if (types.isSet(value)) return [...value];
  return ArrayBuffer.isView(value) ? [] : Object.values(value);
}

/** The content with its order of keys and its shared references. It uses none of omnikv's code. */
export function dump(root: unknown, showsLocks = true): string {
  const numbers = new Map<object, number>();
  const nameOf = (value: unknown): string => {
    if (!isObject(value)) return inspect(value);
    if (!numbers.has(value)) numbers.set(value, numbers.size);
    return `#${numbers.get(value)}`;
  };
  const lines = [nameOf(root)];
  for (const value of numbers.keys() as Iterable<Any>) {
    const tag = tagOf(value);
    const parts = [Object.getPrototypeOf(value)?.constructor.name];
    // V8 calls an empty sealed array frozen, but not a proxy of it.
    if (showsLocks && !ArrayBuffer.isView(value)) {
      const isFrozen = Object.isFrozen(value) && Object.keys(value).length > 0;
      parts.push(Object.isExtensible(value), Object.isSealed(value), isFrozen);
    }
    if (tag === 'Date') parts.push(value.getTime());
    else if (ArrayBuffer.isView(value)) parts.push(...(value as Uint8Array));
    else if (tag.startsWith('Temporal')) parts.push(String(value));
    else parts.push(Array.isArray(value) && value.length, Object.keys(value).join());
    lines.push([...parts, ...childrenOf(value).map(nameOf)].join(' '));
  }
  return lines.join('\n');
}

class Command {
  readonly state: object;
  readonly draw: Draw;
  readonly seen: unknown[] = [];

  constructor(state: object, draw: Draw) {
    this.state = state;
    this.draw = draw;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.draw(items.length || 1)]!;
  }

  /** Walks into the state, by one of the ways in which code obtains a child. */
  find(): Any {
    let found: Any = this.state;
    for (let steps = this.draw(5); steps > 0; steps--) {
      const child = this.#childOf(found);
      if (isObject(child)) found = child;
    }
    return found;
  }

  #childOf(value: Any): unknown {
    const way = this.draw(3);
    if (way === 0 || ArrayBuffer.isView(value)) return this.pick(childrenOf(value));
    if (types.isMap(value)) return value.get(this.key(value));
    const at = this.draw(Math.min(value.length ?? 0, 50) || 1);
    if (Array.isArray(value)) return way === 1 ? value[at] : value.find((_, each) => each === at);
    const key = this.pick(Object.keys(value));
    return way === 1 ? value[key] : Object.getOwnPropertyDescriptor(value, key)?.value;
  }

  key(collection: Any): unknown {
    if (this.draw(4) === 0) return this.value(2);
    return this.draw(3) === 0 ? this.pick([...collection.keys()]) : this.draw(45);
  }

  value(depth = 0): Any {
    const list = (): Any[] => {
      const length = depth === 0 && this.draw(3) === 0 ? 40 : this.draw(4);
      return Array.from({ length }, () => this.value(length > 4 ? 1 : depth + 1));
    };
    if (depth > 1) return this.draw(3) === 0 ? this.find() : this.pick(PRIMITIVES);
    return this.pick<() => unknown>([
      () => this.pick(PRIMITIVES),
      () => this.draw(100),
      () => this.find(),
      () => ({ a: this.value(depth + 1), b: this.draw(9) }),
      () => ({ c: this.draw(9) }),
      () => Object.assign(Object.create(null), { a: this.value(depth + 1) }),
      () => Object.freeze({ a: this.value(depth + 1) }),
      list,
      list,
      () => new Map(list().map((item, at) => [this.draw(9) === 0 ? item : at, item])),
      () => new Set(list().map((item, at) => (this.draw(2) === 0 ? item : at))),
      () =>
        this.pick<() => unknown>([
          () => new Date(this.draw(1e6)),
          () => Buffer.from([1, 2, this.draw(9)]),
          () => Float64Array.of(0.5, this.draw(9)),
          () => new Temporal.PlainDate(2030, 1, 1 + this.draw(9)),
        ])(),
    ])();
  }

  step(): void {
    const target = this.find();
    const steps = { Array: arraySteps, Map: mapSteps, Set: setSteps, Object: objectSteps };
    const stepsOf = steps[tagOf(target) as keyof typeof steps] ?? leafSteps;
    const step = this.pick(this.draw(12) === 0 ? commonSteps(this, target) : stepsOf(this, target));
    this.seen.push(tagOf(target), String(step).slice(6, 50));
    try {
      const result = step();
      this.seen.push(isObject(result) ? [tagOf(result), result === target] : inspect(result));
    } catch (error) {
      this.seen.push((error as Error).name);
    }
  }
}

type Steps = (command: Command, target: Any) => (() => unknown)[];

/** V8 leaves the length of an empty sealed array writable when it freezes it, but not that of a proxy. */
function freeze(target: object): object {
  if (Array.isArray(target)) Object.defineProperty(target, 'length', { writable: false });
  return Object.freeze(target);
}

const commonSteps: Steps = (c, target) => [
  () => dump(target),
  () => target === c.find(),
  () => dump(structuredClone(target)),
  () => JSON.stringify(c.draw(2) === 0 ? Object.keys(target) : { ...target }.a),
  () => isDeepStrictEqual(target, c.pick([{}, [], new Map(), new Set(), target])),
  () => (target === c.state || ArrayBuffer.isView(target) ? 0 : freeze(target)),
  () => (target === c.state || ArrayBuffer.isView(target) ? 0 : Object.seal(target)),
];

const objectSteps: Steps = (c, object) => [
  () => (object[c.pick(KEYS)] = c.value()),
  () => (object[c.pick(KEYS)] = c.value()),
  () => (object[c.pick(KEYS)] = c.value()),
  () => Reflect.deleteProperty(object, c.pick(KEYS)),
  () => Object.assign(object, { d: c.draw(9), a: c.value() }),
  () => (object.b = tagOf(object.b) === 'Object' ? { ...object.b, c: c.value() } : c.value()),
  () => (object.c = Array.isArray(object.c) ? object.c.filter(() => c.draw(5) > 0) : [c.value()]),
  () => (object.d = types.isMap(object.d) ? new Map(object.d).set(1, c.value()) : c.value()),
  () => {
    const property = { value: c.value(), writable: true, enumerable: true, configurable: true };
    return Object.defineProperty(object, c.pick(['a', '__proto__']), property);
  },
];

const arraySteps: Steps = (c, array) => [
  () => array.push(c.value(1), c.value(1)),
  () => array.push(array.shift()),
  () => array.pop(),
  () => array.shift(),
  () => array.unshift(c.value(1)),
  () => array.splice(c.draw(9) - 3, c.draw(4) - 1, c.value(1)).length,
  () => array.splice(c.draw(45)).length,
  () => (array[c.draw(array.length + 1)] = c.value()),
  () => (c.draw(4) === 0 ? (array[array.length + 2] = 1) : array.indexOf(c.find())),
  () => c.draw(4) === 0 && Reflect.deleteProperty(array, c.draw(4)),
  () => (array.length = c.draw(array.length + 2)),
  () => array.reverse(),
  () => array.sort((a: unknown, b: unknown) => tagOf(a).localeCompare(tagOf(b))),
  () => array.copyWithin(1, 3, 5),
  () => Array.prototype.shift.call(array),
  () => array.forEach((item: unknown, at: number, all: unknown[]) => at === 1 && all.push(item)),
  () => array.reduce((count: number, _: unknown, at: number, all: Any) => (all[at] = count + 1), 0),
];

const mapSteps: Steps = (c, map) => [
  () => map.set(c.key(map), c.value(1)),
  () => map.set(c.key(map), c.value(1)),
  () => map.delete(c.key(map)),
  () => map.getOrInsert(c.key(map), c.value(1)),
  () => map.getOrInsertComputed(c.key(map), () => c.value(1)),
  () => Map.prototype.get.call(map, c.key(map)),
  () => Map.prototype.set.call(map, map.size + 1e6 + c.draw(1e6), c.value(1)),
  () => (c.draw(5) === 0 ? map.clear() : map.size),
  () => {
    const key = c.key(map);
    const value = map.get(key);
    return map.delete(key) && map.set(key, value);
  },
];

const setSteps: Steps = (c, set) => [
  () => set.add(c.key(set)),
  () => set.add(c.value(1)),
  () => set.delete(c.key(set)),
  () => set.has(c.find()),
  () => set.union(new Set([1])).size,
  () => (c.draw(5) === 0 ? set.clear() : set.size),
];

const leafSteps: Steps = (c, leaf) => [
  () => (types.isDate(leaf) ? leaf.setTime(c.draw(1e6)) : String(leaf)),
  () => ArrayBuffer.isView(leaf) && (leaf as Uint8Array).fill(c.draw(9), 1, 2),
];

/** One command in five throws after its changes. */
export function applyRandom(state: object, seed: number): string {
  const command = new Command(state, drawsOf(seed));
  for (let count = 1 + command.draw(6); count > 0; count--) command.step();
  const seen = JSON.stringify(command.seen);
  if (command.draw(5) === 0) throw new Error(String(seen.length));
  return seen;
}

export function randomState(seed: number): object {
  const state: Record<string, unknown> = {};
  const command = new Command(state, drawsOf(seed));
  for (const key of 'abcdefgh') state[key] = command.value();
  return state;
}
