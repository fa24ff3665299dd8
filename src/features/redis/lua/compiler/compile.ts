/** Compiles source to closures. The result holds no state, so it can run any number of times. */

import { FIRST_LOCAL_SLOT, VARARGS_SLOT } from '../runtime/calls.ts';
import { allocate, allocatedSoFar, charge, chargeScan, SLOT_BYTES } from '../runtime/meter.ts';
import { occupy } from '../runtime/stack.ts';
import { LuaFunction, LuaTable, NO_VALUES, type Prototype, type Value } from '../runtime/values.ts';
import { parse } from '../syntax/parser.ts';
import type { Block, Branches, Expression, FunctionNode, Statement } from '../syntax/tree.ts';
import { compileAssignment, compileDeclaration } from './assignments.ts';
import { asOutcome, compileCall, compileList, compileMultiple } from './calls.ts';
import { BREAK, Context, type Evaluate, type Execute } from './context.ts';
import { compileConditionalLoop, compileGenericFor, compileNumericFor } from './loops.ts';
import { compileBinary, compileTest, compileUnary } from './operators.ts';
import { compileGlobal, compileIndex, compileTable } from './tables.ts';
import {
  compileCaptures,
  compileInitialization,
  compileRead,
  compileWrite,
  isInCell,
  slotOf,
} from './variables.ts';

/** The JavaScript frames that the parser and the compiler need for the deepest source. */
const COMPILER_FRAMES = 2_000;

/** Raises a Lua error if the source is invalid. */
export function compileChunk(source: string, name: string): LuaFunction {
  const startBytes = allocatedSoFar();
  charge(500);
  allocate(1_024);
  occupy(COMPILER_FRAMES);
  const chunk = { name, label: labelOf(name), sizeBytes: 0 };
  const prototype = compilePrototype(parse(source, chunk), new Context(chunk, compileExpression));
  occupy(-COMPILER_FRAMES);
  chunk.sizeBytes = allocatedSoFar() - startBytes + source.length + name.length;
  return new LuaFunction(prototype);
}

/** A name that starts with `=` or `@` is shown as it is, and any other is taken to be source. */
function labelOf(name: string): string {
  chargeScan(name.length);
  if (name.startsWith('=')) return name.slice(1, 60);
  if (name.startsWith('@')) return name.length > 53 ? `...${name.slice(-52)}` : name.slice(1);
  const start = /^[^\n\r]{0,43}/.exec(name)![0];
  return `[string "${start}${start === name ? '' : '...'}"]`;
}

function compileExpression(node: Expression, context: Context): Evaluate {
  switch (node.kind) {
    case 'constant': {
      const { value } = node;
      return () => value;
    }
    case 'local':
    case 'upvalue':
      return compileRead(node);
    case 'global':
      return compileGlobal(node.name, node.line, context);
    case 'vararg':
      return (frame) => (frame[VARARGS_SLOT] as Value[])[0];
    case 'parentheses':
      return context.expression(node.inner);
    case 'index':
      return compileIndex(node, context);
    case 'call':
      return compileCall(node, context, 'first');
    case 'unary':
      return compileUnary(node, context);
    case 'binary':
      return compileBinary(node, context);
    case 'table':
      return compileTable(node.items, context);
    case 'function': {
      const prototype = context.inFunction(() => compilePrototype(node, context));
      const capture = compileCaptures(node.captures);
      const bytes = 88 + SLOT_BYTES * node.captures.length;
      return (frame) => {
        charge(4);
        allocate(bytes);
        return new LuaFunction(prototype, capture(frame));
      };
    }
  }
}

function compilePrototype(node: FunctionNode, context: Context): Prototype {
  const prologue = node.parameters.filter(isInCell).map((parameter): Execute => {
    const store = compileInitialization(parameter);
    const slot = slotOf(parameter);
    return (frame) => store(frame, frame[slot] as Value);
  });
  if (node.arg !== undefined) {
    const store = compileInitialization(node.arg);
    const { usesVararg } = node;
    prologue.push((frame) =>
      store(frame, usesVararg ? undefined : argTableOf(frame[VARARGS_SLOT] as Value[])),
    );
  }
  return {
    parameterCount: node.parameters.length,
    isVararg: node.isVararg,
    frameSize: FIRST_LOCAL_SLOT + node.localCount,
    body: compileBlock(node.body, context, prologue),
    source: context.chunk,
  };
}

function argTableOf(values: Value[]): LuaTable {
  const table = new LuaTable(values, 1);
  table.set('n', values.length);
  return table;
}

/** A block charges for all of its own nodes when it starts, so expressions need not charge. */
function compileBlock(block: Block, context: Context, prologue: Execute[] = []): Execute {
  const outerCount = context.nodeCount;
  context.nodeCount = 0;
  context.descend();
  const statements = [...prologue];
  for (const statement of block) {
    context.descend();
    statements.push(compileStatement(statement, context));
    context.ascend();
  }
  context.ascend();
  const work = 1 + (context.nodeCount >> 1);
  context.nodeCount = outerCount;
  if (statements.length === 1) {
    const only = statements[0]!;
    return (frame) => {
      charge(work);
      return only(frame);
    };
  }
  return (frame) => {
    charge(work);
    // An iterator would double the size of this function's frame.
    // oxlint-disable-next-line typescript/prefer-for-of
    for (let i = 0; i < statements.length; i++) {
      const outcome = statements[i]!(frame);
      if (outcome !== undefined) return outcome;
    }
    return undefined;
  };
}

function compileStatement(node: Statement, context: Context): Execute {
  switch (node.kind) {
    case 'call':
      return compileCall(node, context, 'none');
    case 'declare':
      return compileDeclaration(node, context);
    case 'assign':
      return compileAssignment(node, context);
    case 'localFunction': {
      const { variable, value } = node;
      if (!isInCell(variable)) {
        return compileDeclaration(
          { kind: 'declare', variables: [variable], values: [value] },
          context,
        );
      }
      const declare = compileInitialization(variable);
      const store = compileWrite({ kind: 'local', variable });
      const create = context.expression(value);
      return (frame) => {
        declare(frame, undefined);
        store(frame, create(frame));
      };
    }
    case 'if':
      return compileBranches(node, context);
    case 'do':
      return compileBlock(node.body, context);
    case 'while':
    case 'repeat':
      return compileConditionalLoop(node, compileBlock(node.body, context), context);
    case 'numericFor':
      return compileNumericFor(node, compileBlock(node.body, context), context);
    case 'genericFor': {
      const body = context.nested(() => context.nested(() => compileBlock(node.body, context)));
      return compileGenericFor(node, body, context);
    }
    case 'return':
      return compileReturn(node.values, context);
    case 'break':
      return () => BREAK;
  }
}

function compileBranches({ branches, otherwise }: Branches, context: Context): Execute {
  const tests = branches.map(({ condition }) => compileTest(condition, context));
  const bodies = branches.map(({ body }) => compileBlock(body, context));
  const fallback = otherwise && compileBlock(otherwise, context);
  if (branches.length === 1) {
    const [test, body] = [tests[0]!, bodies[0]!];
    return (frame) => (test(frame) ? body(frame) : fallback?.(frame));
  }
  return (frame) => {
    for (let i = 0; i < tests.length; i++) {
      if (tests[i]!(frame)) return bodies[i]!(frame);
    }
    return fallback?.(frame);
  };
}

function compileReturn(values: readonly Expression[], context: Context): Execute {
  const [first] = values;
  if (first === undefined) return () => NO_VALUES;
  if (values.length > 1) return compileList(values, context);
  if (first.kind === 'call') return compileCall(first, context, 'return');
  const evaluate = compileMultiple(first, context);
  return (frame) => asOutcome(evaluate(frame));
}
