/** Compiles loops around their compiled bodies. A body charges the meter each time it runs. */

import { call } from '../runtime/calls.ts';
import { NEXT, NEXT_ELEMENT } from '../runtime/iterators.ts';
import { charge } from '../runtime/meter.ts';
import { toNumber } from '../runtime/numbers.ts';
import { failAt } from '../runtime/stack.ts';
import { type Frame, listOf, LuaTable, type Value } from '../runtime/values.ts';
import type { ConditionalLoop, ForLoop } from '../syntax/tree.ts';
import { compileList } from './calls.ts';
import { BREAK, type Context, type Evaluate, type Execute } from './context.ts';
import { compileTest } from './operators.ts';
import { compileInitialization } from './variables.ts';

function afterLoop(outcome: unknown): unknown {
  return outcome === BREAK ? undefined : outcome;
}

export function compileConditionalLoop(
  node: ConditionalLoop,
  body: Execute,
  context: Context,
): Execute {
  const before = context.nodeCount;
  const test = compileTest(node.condition, context);
  const testWork = (context.nodeCount - before) >> 1;
  if (node.kind === 'while') {
    return (frame) => {
      while (test(frame)) {
        const outcome = body(frame);
        if (outcome !== undefined) return afterLoop(outcome);
        charge(testWork);
      }
      return undefined;
    };
  }
  return (frame) => {
    do {
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
      charge(testWork);
    } while (!test(frame));
    return undefined;
  };
}

export function compileNumericFor(node: ForLoop, body: Execute, context: Context): Execute {
  const [first, last, increment] = node.values.map((value) => context.expression(value)) as [
    Evaluate,
    Evaluate,
    Evaluate,
  ];
  const store = compileInitialization(node.variables[0]!);
  const site = context.site(node.line);
  const numberOf = (value: Value, role: string): number =>
    toNumber(value) ?? failAt(site, `'for' ${role} must be a number`);
  return (frame) => {
    const a = first(frame);
    const b = last(frame);
    const c = increment(frame);
    const start = numberOf(a, 'initial value');
    const limit = numberOf(b, 'limit');
    const step = numberOf(c, 'step');
    // Lua subtracts the step once and adds it before each pass, which can round the first value.
    for (let i = start - step + step; step > 0 ? i <= limit : limit <= i; i += step) {
      store(frame, i);
      const outcome = body(frame);
      if (outcome !== undefined) return afterLoop(outcome);
    }
    return undefined;
  };
}

export function compileGenericFor(node: ForLoop, body: Execute, context: Context): Execute {
  const list = compileList(node.values, context);
  const stores = node.variables.map(compileInitialization);
  const site = { ...context.site(node.line), calleeName: '(for generator)' };
  const pass = (frame: Frame, key: Value, value: Value, all?: Value[]): unknown => {
    charge(stores.length);
    stores[0]!(frame, key);
    for (let i = 1; i < stores.length; i++) stores[i]!(frame, i === 1 ? value : all?.[i]);
    return body(frame);
  };
  return (frame) => {
    const [iterator, state, initial] = list(frame);
    let outcome: unknown;
    // The loops of `pairs` and `ipairs` need neither calls nor a search for the previous key.
    if (iterator === NEXT && state instanceof LuaTable && initial === undefined) {
      for (let at = state.nextPosition(0); at >= 0; at = state.nextPosition(at + 1)) {
        outcome = pass(frame, state.keyAt(at), state.valueAt(at));
        if (outcome !== undefined) break;
      }
    } else if (iterator === NEXT_ELEMENT && state instanceof LuaTable && initial === 0) {
      for (let i = 1; outcome === undefined; i++) {
        const value = state.get(i);
        outcome = value === undefined ? BREAK : pass(frame, i, value);
      }
    } else {
      for (let key = initial; outcome === undefined;) {
        const values = listOf(call(iterator, [state, key], site));
        key = values[0];
        outcome = key === undefined ? BREAK : pass(frame, key, values[1], values);
      }
    }
    return afterLoop(outcome);
  };
}
