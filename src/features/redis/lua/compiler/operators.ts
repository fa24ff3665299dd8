/**
 * Compiles operators. Each has a closure of its own with the common case inline, because the engine
 * optimizes by source position.
 */

import { failOnType } from '../runtime/calls.ts';
import { allocateString, charge } from '../runtime/meter.ts';
import { toText } from '../runtime/numbers.ts';
import {
  arithmetic,
  concatenate,
  equals,
  isLess,
  isLessOrEqual,
  isText,
  modulo,
  type Operation,
} from '../runtime/operators.ts';
import { type Frame, isTruthy, LuaTable, type Value } from '../runtime/values.ts';
import type { ArithmeticOperator, Binary, Expression, Unary } from '../syntax/tree.ts';
import { compileList } from './calls.ts';
import {
  type Context,
  describe,
  type Evaluate,
  type Execute,
  MAX_SHORT_STRING,
  type Test,
} from './context.ts';
import { GrowingString } from './variables.ts';

const COMPARISONS = new Set(['==', '~=', '<', '<=', '>', '>=']);

export function compileUnary(node: Unary, context: Context): Evaluate {
  if (node.operator === 'not') return compileTest(node, context);
  const operand = context.expression(node.operand);
  const variable = describe(node.operand);
  const site = context.site(node.line);
  if (node.operator === '-') {
    const operation = { site, left: variable, right: variable };
    return (frame) => {
      const value = operand(frame);
      return typeof value === 'number' ? -value : arithmetic('negate', value, value, operation);
    };
  }
  return (frame) => {
    const value = operand(frame);
    if (value instanceof LuaTable) return value.length();
    if (typeof value === 'string') return value.length;
    return failOnType(site, 'get length of', value, variable);
  };
}

export function compileBinary(node: Binary, context: Context): Evaluate {
  const { operator } = node;
  if (COMPARISONS.has(operator)) return compileComparison(node, context);
  if (operator === '..') return compileConcatenation(node, context);
  const left = context.expression(node.left);
  const right = context.expression(node.right);
  if (operator === 'and') {
    return (frame) => {
      const value = left(frame);
      return isTruthy(value) ? right(frame) : value;
    };
  }
  if (operator === 'or') {
    return (frame) => {
      const value = left(frame);
      return isTruthy(value) ? value : right(frame);
    };
  }
  return arithmeticOf(operator as ArithmeticOperator, left, right, operationOf(node, context));
}

function operationOf(node: Binary, context: Context): Operation {
  return { site: context.site(node.line), left: describe(node.left), right: describe(node.right) };
}

function arithmeticOf(
  operator: ArithmeticOperator,
  left: Evaluate,
  right: Evaluate,
  operation: Operation,
): Evaluate {
  switch (operator) {
    case '+':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a + b;
        return arithmetic(operator, a, b, operation);
      };
    case '-':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a - b;
        return arithmetic(operator, a, b, operation);
      };
    case '*':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a * b;
        return arithmetic(operator, a, b, operation);
      };
    case '/':
    case '%':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a !== 'number' || typeof b !== 'number') {
          return arithmetic(operator, a, b, operation);
        }
        return operator === '/' ? a / b : modulo(a, b);
      };
    case '^':
      return (frame) => arithmetic(operator, left(frame), right(frame), operation);
  }
}

/** Compiles an expression of which only the truth matters. */
export function compileTest(node: Expression, context: Context): Test {
  return context.nested((): Test => {
    if (node.kind === 'unary' && node.operator === 'not') {
      const operand = compileTest(node.operand, context);
      return (frame) => !operand(frame);
    }
    if (node.kind === 'binary' && COMPARISONS.has(node.operator)) {
      return compileComparison(node, context);
    }
    const evaluate = context.expression(node);
    return (frame) => isTruthy(evaluate(frame));
  });
}

function compileComparison(node: Binary, context: Context): Test {
  const left = context.expression(node.left);
  const right = context.expression(node.right);
  const site = context.site(node.line);
  switch (node.operator) {
    case '<':
      return (frame) => isLess(left(frame), right(frame), site);
    case '<=':
      return (frame) => isLessOrEqual(left(frame), right(frame), site);
    case '>':
      return (frame) => {
        const a = left(frame);
        return isLess(right(frame), a, site);
      };
    case '>=':
      return (frame) => {
        const a = left(frame);
        return isLessOrEqual(right(frame), a, site);
      };
    default: {
      const isEqual = node.operator === '==';
      if (node.right.kind === 'constant') {
        const { value } = node.right;
        const isShort = typeof value !== 'string' || value.length <= MAX_SHORT_STRING;
        if (isShort) return (frame) => (left(frame) === value) === isEqual;
      }
      return (frame) => equals(left(frame), right(frame), site) === isEqual;
    }
  }
}

/** The operands of `a .. b .. c`, and the operation between each operand and the rest. */
function flatten(node: Binary, context: Context): [Expression[], Operation[]] {
  const operands: Expression[] = [];
  const operations: Operation[] = [];
  let rest: Expression = node;
  for (; rest.kind === 'binary' && rest.operator === '..'; rest = rest.right) {
    operands.push(rest.left);
    operations.push(operationOf(rest, context));
  }
  // The parentheses cut a call at the end down to one value.
  return [[...operands, { kind: 'parentheses', inner: rest }], operations];
}

function compileConcatenation(node: Binary, context: Context): Evaluate {
  const [operands, operations] = flatten(node, context);
  if (operands.length === 2) {
    const left = context.expression(node.left);
    const right = context.expression(node.right);
    const operation = operations[0]!;
    return (frame) => concatenate(left(frame), right(frame), operation);
  }
  const list = compileList(operands, context);
  return (frame) => concatenateAll(list(frame), operations);
}

function concatenateAll(values: readonly Value[], operations: readonly Operation[]): Value {
  if (values.every(isText)) {
    let text = '';
    for (const value of values) {
      const piece = toText(value)!;
      allocateString(piece.length);
      text += piece;
    }
    return text;
  }
  return values.reduceRight((rest, value, i) => concatenate(value, rest, operations[i]!));
}

/** Compiles `s = s .. x` for the local variable in `slot`. */
export function compileAppend(slot: number, node: Binary, context: Context): Execute {
  context.descend();
  const suffix = context.expression(node.right);
  const current = context.expression(node.left);
  const operation = operationOf(node, context);
  context.ascend();
  return (frame: Frame) => {
    // No closure captures the variable, so evaluating the suffix first cannot change it.
    const value = suffix(frame);
    const head = frame[slot];
    if (isText(value) && (head instanceof GrowingString || typeof head === 'string')) {
      const piece = toText(value)!;
      charge(4);
      allocateString(piece.length);
      if (head instanceof GrowingString) head.text += piece;
      else frame[slot] = new GrowingString(head + piece);
    } else {
      frame[slot] = concatenate(current(frame), value, operation);
    }
  };
}
