/** What the parts of the compiler share. Each node of the tree becomes a closure over a frame. */

import { type Chunk, failAt, type Site } from '../runtime/stack.ts';
import { type Field, fieldOf, type Frame, type Value } from '../runtime/values.ts';
import type { Expression } from '../syntax/tree.ts';

export type Evaluate = (frame: Frame) => Value;
export type Test = (frame: Frame) => boolean;

/**
 * Runs a statement. It returns undefined to continue with the next one, `BREAK`, a `TailCall`, or
 * the result of the function.
 */
export type Execute = (frame: Frame) => unknown;

export const BREAK = Symbol('break');

/** A chain such as `a + b + c` is flat for the parser, but each operator nests one more closure. */
const MAX_TREE_DEPTH = 500;
/** The frames that a call needs besides those of the enclosing nodes. */
const FRAMES_PER_CALL = 1;

export class Context {
  readonly chunk: Chunk;
  /** Compiles an expression. It is passed in because expressions and statements contain each other. */
  private readonly compileExpression: (node: Expression, context: Context) => Evaluate;
  /** The number of nodes in the current block, without those of nested blocks. */
  nodeCount = 0;
  private depth = 0;
  private functionDepth = 0;
  private line = 1;

  constructor(chunk: Chunk, compileExpression: (node: Expression, context: Context) => Evaluate) {
    this.chunk = chunk;
    this.compileExpression = compileExpression;
  }

  expression(node: Expression): Evaluate {
    if ('line' in node) this.line = node.line;
    this.descend();
    const evaluate = this.compileExpression(node, this);
    this.ascend();
    return evaluate;
  }

  /** Accounts for a closure that will be on the stack while its children run. */
  descend(): void {
    this.nodeCount++;
    if (++this.depth > MAX_TREE_DEPTH) {
      failAt(this.site(this.line), 'chunk has too many syntax levels');
    }
  }

  ascend(): void {
    this.depth--;
  }

  nested<Code>(compile: () => Code): Code {
    this.descend();
    const code = compile();
    this.ascend();
    return code;
  }

  inFunction<Code>(compile: () => Code): Code {
    const outer = this.functionDepth;
    this.functionDepth = this.depth;
    const code = compile();
    this.functionDepth = outer;
    return code;
  }

  callSite(line: number, calleeName: string, isMethodCall: boolean): Site {
    const height = this.depth - this.functionDepth + FRAMES_PER_CALL;
    return { chunk: this.chunk, line, calleeName, isMethodCall, height };
  }

  /** The site of an operator, which needs more frames to reach a metamethod than a call does. */
  site(line: number): Site {
    const height = this.depth - this.functionDepth + FRAMES_PER_CALL + 5;
    return { chunk: this.chunk, line, calleeName: '?', isMethodCall: false, height };
  }
}

/** Comparing a longer constant with another string has to be charged. */
export const MAX_SHORT_STRING = 64;

export function constantField(node: Expression): Field | undefined {
  const isShort =
    node.kind === 'constant' &&
    typeof node.value === 'string' &&
    node.value.length <= MAX_SHORT_STRING;
  return isShort ? fieldOf(node.value) : undefined;
}

/** Returns the name under which errors mention the value of an expression, if it has one. */
export function nameOf(node: Expression): { kind: string; name: string } | undefined {
  switch (node.kind) {
    case 'local':
    case 'upvalue':
      return { kind: node.kind, name: node.variable.name };
    case 'global':
      return node;
    case 'index': {
      const key = node.key.kind === 'constant' ? node.key.value : undefined;
      return { kind: 'field', name: typeof key === 'string' ? key : '?' };
    }
    case 'parentheses':
      return nameOf(node.inner);
    default:
      return undefined;
  }
}

export function describe(node: Expression): string | undefined {
  const named = nameOf(node);
  return named && `${named.kind} '${named.name}'`;
}
