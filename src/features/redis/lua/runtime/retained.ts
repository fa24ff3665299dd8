/** Measures the values that a host keeps between runs. */

import type { Cell } from './journal.ts';
import { SLOT_BYTES, STRING_BYTES } from './meter.ts';
import { detached } from './strings.ts';
import { LuaFunction, LuaTable, type Value } from './values.ts';

/** A closure, or a cell of a variable, with the address that it may have. */
const OBJECT_BYTES = 128;

/**
 * Returns the memory of everything that the functions can reach, apart from the code of `chunk`. It stops
 * early above `maxBytes`. Each string is replaced by a copy, because it could keep a longer one alive.
 */
export function retainedBytes(
  roots: Iterable<LuaFunction>,
  chunk: LuaFunction,
  maxBytes: number,
): number {
  let sizeBytes = 0;
  const reached = new Set<unknown>(roots);
  const sources = new Set([typeof chunk.code === 'function' ? undefined : chunk.code.source]);
  const visit = <Item>(item: Item): Item | string => {
    if (sizeBytes > maxBytes) return item;
    if (typeof item === 'string')
      return (sizeBytes += STRING_BYTES + item.length) > maxBytes ? item : detached(item);
    if (typeof item !== 'object' || reached.has(item)) return item;
    reached.add(item);
    sizeBytes += item instanceof LuaTable ? item.sizeBytes : OBJECT_BYTES;
    return item;
  };
  for (const item of reached) {
    if (sizeBytes > maxBytes) break;
    if (item instanceof LuaTable) {
      // Only the standard libraries are read-only, and all scripts share them.
      if (item.isReadOnly) continue;
      visit(item.metatable);
      item.replaceEach(visit);
    } else if (item instanceof LuaFunction) {
      const { code, upvalues } = item;
      sizeBytes += SLOT_BYTES * upvalues.length;
      for (let at = 0; at < upvalues.length; at++) upvalues[at] = visit(upvalues[at]);
      if (typeof code === 'function') item.replaceHeld?.(visit);
      else if (!sources.has(code.source)) {
        sources.add(code.source);
        sizeBytes += code.source.sizeBytes;
      }
    } else {
      const cell = item as Cell<Value>;
      cell.value = visit(cell.value);
    }
  }
  return sizeBytes;
}
