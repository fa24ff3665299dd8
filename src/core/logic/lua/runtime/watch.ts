/** Detects changes of the values that a host keeps between runs. */

import { charge } from './meter.js';
import { LuaFunction, LuaTable } from './values.js';

const listeners = new WeakMap<LuaTable, () => void>();

/**
 * Returns a function that says whether everything reachable from the roots is still as it is now.
 * A watched table is marked read-only until its first write, so other tables need no further check.
 */
export function watchValues(roots: Iterable<LuaFunction>): () => boolean {
  let isIntact = true;
  const onWrite = (): void => void (isIntact = false);
  const cells: (readonly [cell: { value: unknown }, value: unknown])[] = [];
  const reached = new Set<unknown>(roots);
  for (const item of reached) {
    charge(8);
    if (item instanceof LuaFunction) {
      // A native function, such as an iterator, may have state that cannot be watched.
      if (typeof item.code === 'function') isIntact = false;
      for (const upvalue of item.upvalues) reached.add(upvalue);
    } else if (item instanceof LuaTable) {
      if (item.isReadOnly) continue;
      item.isReadOnly = true;
      listeners.set(item, onWrite);
      reached.add(item.metatable);
      for (let at = item.nextPosition(0); at >= 0; at = item.nextPosition(at + 1)) {
        // The hash of such a key is its address, which lasts for one run.
        if (typeof item.keyAt(at) === 'object') isIntact = false;
        if (typeof item.valueAt(at) === 'object') reached.add(item.valueAt(at));
      }
    } else if (typeof item === 'object' && item !== null && 'value' in item) {
      cells.push([item, item.value]);
      reached.add(item.value);
    }
  }
  return () => isIntact && cells.every(([cell, value]) => Object.is(cell.value, value));
}

/** Reports a write to a watched table, and makes it writable. Returns false for any other table. */
export function releaseWatched(table: LuaTable): boolean {
  const onWrite = listeners.get(table);
  if (onWrite === undefined) return false;
  onWrite();
  table.isReadOnly = false;
  return true;
}
