/**
 * Reads and writes local variables and upvalues. A closure copies the value of a variable that never
 * changes, and shares a cell with the enclosing function otherwise.
 */

import { FIRST_LOCAL_SLOT, UPVALUES_SLOT } from '../runtime/calls.ts';
import { type Cell, cellOf, setCell } from '../runtime/journal.ts';
import { allocate, allocateString, SLOT_BYTES } from '../runtime/meter.ts';
import type { Frame, Value } from '../runtime/values.ts';
import type { Local, Upvalue, Variable } from '../syntax/tree.ts';
import type { Evaluate } from './context.ts';

/** Returns undefined, so that a statement can end with it. */
export type Store = (frame: Frame, value: Value) => undefined;

/**
 * The value of a local variable between statements of the form `s = s .. x`. The engine copies
 * nothing until the string is read, so only the reader pays for the whole length. Otherwise building
 * a string in a loop would be charged quadratically.
 */
export class GrowingString {
  text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export function slotOf(variable: Variable): number {
  return FIRST_LOCAL_SLOT + variable.index;
}

export function isInCell(variable: Variable): boolean {
  return variable.isCaptured && variable.isAssigned;
}

export function canGrow(variable: Variable): boolean {
  return variable.isAppendedTo && !variable.isCaptured;
}

export function compileRead(node: Local | Upvalue): Evaluate {
  const { variable } = node;
  if (node.kind === 'upvalue') {
    const { index } = node;
    return isInCell(variable)
      ? (frame) => (frame[UPVALUES_SLOT] as Cell<Value>[])[index]!.value
      : (frame) => (frame[UPVALUES_SLOT] as Value[])[index];
  }
  const slot = slotOf(variable);
  if (isInCell(variable)) return (frame) => (frame[slot] as Cell<Value>).value;
  if (!canGrow(variable)) return (frame) => frame[slot] as Value;
  return (frame) => {
    const value = frame[slot] as Value | GrowingString;
    if (!(value instanceof GrowingString)) return value;
    allocateString(value.text.length);
    return (frame[slot] = value.text);
  };
}

export function compileWrite(node: Local | Upvalue): Store {
  if (node.kind === 'upvalue') {
    const { index } = node;
    return (frame, value) => {
      setCell((frame[UPVALUES_SLOT] as Cell<Value>[])[index]!, value);
    };
  }
  if (!isInCell(node.variable)) return compileInitialization(node.variable);
  const slot = slotOf(node.variable);
  // No frame outlives its run, so this cell is new and the journal needs no record of it.
  return (frame, value) => {
    (frame[slot] as Cell<Value>).value = value;
  };
}

/** Each execution of a declaration creates a new variable, which earlier closures do not see. */
export function compileInitialization(variable: Variable): Store {
  const slot = slotOf(variable);
  if (isInCell(variable)) {
    return (frame, value) => {
      allocate(32 + SLOT_BYTES);
      frame[slot] = cellOf(value);
    };
  }
  return (frame, value) => {
    frame[slot] = value;
  };
}

/** Collects the upvalues of a new closure. */
export function compileCaptures(
  captures: readonly (Local | Upvalue)[],
): (frame: Frame) => unknown[] {
  // A negative number is the complement of an index among the enclosing function's upvalues.
  const sources = captures.map((node) =>
    node.kind === 'local' ? slotOf(node.variable) : ~node.index,
  );
  return (frame) => {
    const upvalues = new Array<unknown>(sources.length);
    for (let i = 0; i < sources.length; i++) {
      const source = sources[i]!;
      upvalues[i] = source >= 0 ? frame[source] : (frame[UPVALUES_SLOT] as unknown[])[~source];
    }
    return upvalues;
  };
}
