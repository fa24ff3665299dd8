/** Reads and applies patches, whose format `README.md` describes. This runs no code of the user. */

import { classOf, type Integrity } from '../../../../core/base/codec/tagged-json.ts';
import { bytesOf, LEAVES } from '../leaves.ts';
import { childOf, create, locks, put, remove, shallowCopy, type Collection } from './data.ts';

/** Object 0 of every patch. */
export interface Holder {
  /** The state, or what `save` has made of it. */
  root?: unknown;
  /** The keys of all initial states that this state has met, oldest first. */
  fields?: string[];
  /** The `revision` of the last release that has written the state, which may have added a dropped property again. */
  revision?: number | undefined;
}

export type Source =
  | [code: 'at', parent: number, key: unknown]
  | [code: 'key', parent: number, position: number]
  | [code: 'copy', original: number]
  | [code: 'new', kind: string, text?: string];

export type EditCode = 'set' | 'delete' | 'splice' | 'time' | 'bytes' | 'lock';
export type Edit = [code: EditCode, object: number, ...content: unknown[]];
export type Splice = [start: number, count: number, items: unknown[]];

/** One line of a patch, whose objects have been found or created. */
export interface Step {
  readonly objects: readonly object[];
  readonly edits: readonly Edit[];
  readonly decode: (value: unknown) => unknown;
}

export const NO_CHANGE = '';

/** More splices than this are applied in one pass over the array. */
const MAX_SINGLE_SPLICES = 128;
/** A call with many more arguments would overflow the stack. */
const MAX_SPREAD_COUNT = 8_192;

export function joinPatches(patches: readonly string[]): string {
  return patches.filter((patch) => patch !== NO_CHANGE).join('\n');
}

/** Returns the steps that were applied. `beforeEdit` sees each object as its edit will find it. */
export function applyPatch(
  holder: Holder,
  patch: string,
  beforeEdit?: (edit: Edit, step: Step) => void,
): Step[] {
  if (patch === NO_CHANGE) return [];
  return patch.split('\n').map((line) => {
    const step = readStep(holder, line);
    for (const edit of step.edits) {
      beforeEdit?.(edit, step);
      applyEdit(step.objects[edit[1]]!, edit, step.decode);
    }
    return step;
  });
}

export function encodePrimitive(value: unknown): unknown {
  if (value === undefined) return ['undefined'];
  if (typeof value === 'bigint') return ['bigint', String(value)];
  if (Object.is(value, -0)) return ['number', '-0'];
  return typeof value === 'number' && !Number.isFinite(value) ? ['number', String(value)] : value;
}

function readStep(holder: Holder, line: string): Step {
  const [sources, edits] = JSON.parse(line) as [Source[], Edit[]];
  const objects: object[] = [holder];
  const decode = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    const [tag, text] = value as [number | string, string];
    if (typeof tag === 'number') return objects[tag];
    if (tag === 'undefined') return undefined;
    return tag === 'bigint' ? BigInt(text) : Number(text);
  };
  let keyLists: Map<object, unknown[]> | undefined;
  const keyAt = (collection: Collection, position: number): unknown => {
    if (position === 0) return collection.keys().next().value;
    keyLists ??= new Map();
    if (!keyLists.has(collection)) keyLists.set(collection, [...collection.keys()]);
    return keyLists.get(collection)![position];
  };
  const find = (source: Source): unknown => {
    switch (source[0]) {
      case 'at':
        return childOf(objects[source[1]]!, decode(source[2]));
      case 'key':
        return keyAt(objects[source[1]] as Collection, source[2]);
      case 'copy':
        return shallowCopy(objects[source[1]]!, classOf(objects[source[1]]!));
      case 'new':
        return source[2] === undefined
          ? create(source[1])
          : LEAVES.get(source[1])!.parse(source[2]);
    }
  };
  for (const source of sources) objects.push(find(source) as object);
  return { objects, edits, decode };
}

export function applyEdit(object: object, edit: Edit, decode: Step['decode']): void {
  switch (edit[0]) {
    case 'set':
      for (let at = 2; at < edit.length; at += 2)
        put(object, decode(edit[at]), decode(edit[at + 1]));
      break;
    case 'delete':
      for (let at = 2; at < edit.length; at++) remove(object, decode(edit[at]));
      break;
    case 'splice':
      applySplices(object as unknown[], edit.slice(2) as Splice[], decode);
      break;
    case 'time':
      (object as Date).setTime(decode(edit[2]) as number);
      break;
    case 'bytes':
      bytesOf(object).write(edit[3] as string, edit[2] as number, 'base64');
      break;
    case 'lock':
      if (edit[2] === null) locks.delete(object);
      else locks.set(object, edit[2] as Integrity);
  }
}

function applySplices(array: unknown[], splices: Splice[], decode: Step['decode']): void {
  if (splices.length <= MAX_SINGLE_SPLICES) {
    for (const [start, count, items] of splices.reverse())
      splice(array, start, count, items.map(decode));
    return;
  }
  const old = array.splice(0);
  let next = 0;
  for (const [start, count, items] of splices) {
    while (next < start) array.push(old[next++]);
    for (const item of items) array.push(decode(item));
    next += count;
  }
  while (next < old.length) array.push(old[next++]);
}

/** Like `Array.prototype.splice`, for any number of items. */
export function splice(array: unknown[], start: number, count: number, items: unknown[]): void {
  if (count === items.length) for (let at = 0; at < count; at++) array[start + at] = items[at];
  // V8 shifts an array of moderate size without moving its elements.
  else if (start === 0 && count === 1 && items.length === 0) array.shift();
  else {
    array.splice(start, count, ...items.slice(0, MAX_SPREAD_COUNT));
    for (let from = MAX_SPREAD_COUNT; from < items.length; from += MAX_SPREAD_COUNT)
      array.splice(start + from, 0, ...items.slice(from, from + MAX_SPREAD_COUNT));
  }
}
