/** The syntax tree. Names are already resolved to variables, and `line` is where errors point. */

export interface Variable {
  readonly name: string;
  /** The position among the local variables of its function. */
  readonly index: number;
  /** An inner function uses the variable. */
  isCaptured: boolean;
  /** The value can change after the declaration. */
  isAssigned: boolean;
  /** A statement has the form `x = x .. y`. */
  isAppendedTo: boolean;
}

export interface Local {
  readonly kind: 'local';
  readonly variable: Variable;
}

export interface Upvalue {
  readonly kind: 'upvalue';
  readonly variable: Variable;
  /** The position among the upvalues of the function that uses it. */
  readonly index: number;
}

export interface FunctionNode {
  readonly kind: 'function';
  readonly parameters: readonly Variable[];
  readonly isVararg: boolean;
  /** The implicit variable `arg`: a table of the extra arguments, or nil if the body uses `...`. */
  readonly arg: Variable | undefined;
  readonly usesVararg: boolean;
  readonly localCount: number;
  /** Where the enclosing function finds each upvalue. */
  readonly captures: readonly (Local | Upvalue)[];
  readonly body: Block;
}

export interface Call {
  readonly kind: 'call';
  /** The function, or the object of a method call. */
  readonly target: Expression;
  readonly method: string | undefined;
  readonly args: readonly Expression[];
  readonly line: number;
}

export interface Index {
  readonly kind: 'index';
  readonly object: Expression;
  readonly key: Expression;
  readonly line: number;
}

export interface TableItem {
  /** Undefined for an element of the list. */
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly line: number;
}

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '^';
export type ComparisonOperator = '==' | '~=' | '<' | '<=' | '>' | '>=';
export type BinaryOperator = ArithmeticOperator | ComparisonOperator | 'and' | 'or' | '..';

export interface Binary {
  readonly kind: 'binary';
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
  readonly line: number;
}

export interface Unary {
  readonly kind: 'unary';
  readonly operator: '-' | 'not' | '#';
  readonly operand: Expression;
  readonly line: number;
}

export type Target =
  | Local
  | Upvalue
  | Index
  | { readonly kind: 'global'; readonly name: string; readonly line: number };

export type Expression =
  | Target
  | FunctionNode
  | Call
  | Binary
  | Unary
  | { readonly kind: 'constant'; readonly value: undefined | boolean | number | string }
  | { readonly kind: 'vararg' }
  | { readonly kind: 'parentheses'; readonly inner: Expression }
  | { readonly kind: 'table'; readonly items: readonly TableItem[] };

export interface Assignment {
  readonly kind: 'assign';
  readonly targets: readonly Target[];
  readonly values: readonly Expression[];
  readonly line: number;
}

export interface Declaration {
  readonly kind: 'declare';
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
}

export interface Branches {
  readonly kind: 'if';
  readonly branches: readonly { readonly condition: Expression; readonly body: Block }[];
  readonly otherwise: Block | undefined;
}

export interface ConditionalLoop {
  readonly kind: 'while' | 'repeat';
  readonly condition: Expression;
  readonly body: Block;
}

export interface ForLoop {
  readonly kind: 'numericFor' | 'genericFor';
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
  readonly body: Block;
  readonly line: number;
}

export type Statement =
  | Call
  | Assignment
  | Declaration
  | Branches
  | ConditionalLoop
  | ForLoop
  | { readonly kind: 'localFunction'; readonly variable: Variable; readonly value: FunctionNode }
  | { readonly kind: 'do'; readonly body: Block }
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' };

export type Block = readonly Statement[];
