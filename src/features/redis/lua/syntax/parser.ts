/**
 * A recursive-descent parser for Lua 5.1. It is written here because it must charge the meter, bound
 * its depth, read byte strings, and report errors in Lua's words, which clients show to their users.
 */

import { toNumber } from '../runtime/numbers.ts';
import type { Chunk } from '../runtime/stack.ts';
import { describeToken, Lexer, type Token } from './lexer.ts';
import { FunctionScope } from './scope.ts';
import type {
  BinaryOperator,
  Block,
  Call,
  Expression,
  FunctionNode,
  Statement,
  TableItem,
  Target,
} from './tree.ts';

const MAX_SYNTAX_LEVELS = 200;

/** How tightly each operator binds on its left and on its right. */
// prettier-ignore
const PRECEDENCE = new Map<string, readonly [number, number]>(Object.entries({
  or: [1, 1], and: [2, 2],
  '==': [3, 3], '~=': [3, 3], '<': [3, 3], '<=': [3, 3], '>': [3, 3], '>=': [3, 3],
  '..': [5, 4], '+': [6, 6], '-': [6, 6], '*': [7, 7], '/': [7, 7], '%': [7, 7], '^': [10, 9],
} as const));
const UNARY_PRECEDENCE = 8;
const BLOCK_ENDS = new Set(['else', 'elseif', 'end', 'until', '<eof>']);

/** Returns the chunk as a function, or raises a Lua error with the message of a syntax error. */
export function parse(source: string, chunk: Chunk): FunctionNode {
  return new Parser(new Lexer(source, chunk)).mainFunction();
}

class Parser {
  private readonly lexer: Lexer;
  private token: Token;
  private lookahead: Token | undefined;
  /** The line of the last token that was consumed. */
  private line = 1;
  private level = 0;
  private scope: FunctionScope;

  constructor(lexer: Lexer) {
    this.lexer = lexer;
    this.token = lexer.next();
    this.scope = new FunctionScope(undefined, 0, (message) => lexer.fail(message));
  }

  mainFunction(): FunctionNode {
    this.scope.isVararg = true;
    const body = this.statements();
    this.expect('<eof>');
    const { localCount, captures } = this.scope;
    return {
      kind: 'function',
      parameters: [],
      isVararg: true,
      arg: undefined,
      usesVararg: true,
      localCount,
      captures,
      body,
    };
  }

  private advance(): Token {
    const { token } = this;
    this.line = token.line;
    this.token = this.lookahead ?? this.lexer.next();
    this.lookahead = undefined;
    return token;
  }

  private isAt(type: string): boolean {
    return this.token.type === type;
  }

  private accept(type: string): boolean {
    if (!this.isAt(type)) return false;
    this.advance();
    return true;
  }

  private expect(type: string): Token {
    if (!this.isAt(type)) this.fail(`'${type}' expected`);
    return this.advance();
  }

  private expectClosing(type: string, opening: string, line: number): void {
    if (!this.isAt(type) && line !== this.token.line) {
      this.fail(`'${type}' expected (to close '${opening}' at line ${line})`);
    }
    this.expect(type);
  }

  private name(): string {
    return this.expect('<name>').text;
  }

  private fail(message: string): never {
    this.lexer.fail(message, describeToken(this.token));
  }

  private descend(): void {
    if (++this.level >= MAX_SYNTAX_LEVELS) this.lexer.fail('chunk has too many syntax levels');
  }

  private statements(): Block {
    this.descend();
    const block: Statement[] = [];
    while (!BLOCK_ENDS.has(this.token.type)) {
      const statement = this.statement();
      block.push(statement);
      this.accept(';');
      if (statement.kind === 'return' || statement.kind === 'break') break;
    }
    this.level--;
    return block;
  }

  private block(): Block {
    return this.scope.inBlock(() => this.statements());
  }

  private loopBody(): Block {
    this.scope.loopDepth++;
    const body = this.statements();
    this.scope.loopDepth--;
    return body;
  }

  private statement(): Statement {
    const { line } = this.token;
    if (this.accept('local')) return this.localStatement();
    if (this.accept('if')) return this.ifStatement(line);
    if (this.accept('for')) return this.scope.inBlock(() => this.forStatement(line));
    if (this.accept('function')) return this.functionStatement(line);
    if (this.accept('while')) {
      const condition = this.expression();
      this.expect('do');
      const body = this.scope.inBlock(() => this.loopBody());
      this.expectClosing('end', 'while', line);
      return { kind: 'while', condition, body };
    }
    if (this.accept('repeat')) {
      return this.scope.inBlock(() => {
        const body = this.loopBody();
        this.expectClosing('until', 'repeat', line);
        return { kind: 'repeat', condition: this.expression(), body };
      });
    }
    if (this.accept('do')) {
      const body = this.block();
      this.expectClosing('end', 'do', line);
      return { kind: 'do', body };
    }
    if (this.accept('return')) {
      const isBare = BLOCK_ENDS.has(this.token.type) || this.isAt(';');
      return { kind: 'return', values: isBare ? [] : this.expressions() };
    }
    if (this.accept('break')) {
      if (this.scope.loopDepth === 0) this.fail('no loop to break');
      return { kind: 'break' };
    }
    const first = this.suffixedExpression();
    return first.kind === 'call' ? first : this.assignment(first);
  }

  private localStatement(): Statement {
    if (this.accept('function')) {
      const variable = this.scope.declare(this.name());
      const value = this.functionBody(this.token.line, false);
      // A function that calls itself captures the variable before the variable has its value.
      variable.isAssigned ||= variable.isCaptured;
      return { kind: 'localFunction', variable, value };
    }
    const names = [this.name()];
    while (this.accept(',')) names.push(this.name());
    const values = this.accept('=') ? this.expressions() : [];
    return { kind: 'declare', variables: names.map((name) => this.scope.declare(name)), values };
  }

  private ifStatement(line: number): Statement {
    const branches = [];
    do {
      const condition = this.expression();
      this.expect('then');
      branches.push({ condition, body: this.block() });
    } while (this.accept('elseif'));
    const otherwise = this.accept('else') ? this.block() : undefined;
    this.expectClosing('end', 'if', line);
    return { kind: 'if', branches, otherwise };
  }

  private forStatement(startLine: number): Statement {
    const names = [this.name()];
    const isNumeric = this.accept('=');
    let values: Expression[];
    let valuesLine = 0;
    if (isNumeric) {
      values = [this.expression()];
      this.expect(',');
      values.push(this.expression());
      values.push(this.accept(',') ? this.expression() : { kind: 'constant', value: 1 });
    } else {
      if (!this.isAt(',') && !this.isAt('in')) this.fail("'=' or 'in' expected");
      while (this.accept(',')) names.push(this.name());
      this.expect('in');
      valuesLine = this.token.line;
      values = this.expressions();
    }
    this.expect('do');
    const line = isNumeric ? this.line : valuesLine;
    const variables = names.map((name) => this.scope.declare(name));
    const body = this.loopBody();
    this.expectClosing('end', 'for', startLine);
    return { kind: isNumeric ? 'numericFor' : 'genericFor', variables, values, body, line };
  }

  private functionStatement(line: number): Statement {
    let name: Expression = this.variable();
    while (this.accept('.')) name = this.field(name);
    const isMethod = this.accept(':');
    const targets = [this.target(isMethod ? this.field(name) : name)];
    return { kind: 'assign', targets, values: [this.functionBody(line, isMethod)], line };
  }

  private assignment(first: Expression): Statement {
    const targets = [this.target(first)];
    while (this.accept(',')) targets.push(this.target(this.suffixedExpression()));
    this.expect('=');
    const values = this.expressions();
    const [value] = values;
    if (first.kind === 'local' && value?.kind === 'binary' && value.operator === '..') {
      first.variable.isAppendedTo ||=
        value.left.kind === 'local' && value.left.variable === first.variable;
    }
    return { kind: 'assign', targets, values, line: this.line };
  }

  private target(node: Expression): Target {
    if (node.kind === 'global' || node.kind === 'index') return node;
    if (node.kind !== 'local' && node.kind !== 'upvalue') this.fail('syntax error');
    node.variable.isAssigned = true;
    return node;
  }

  private functionBody(line: number, isMethod: boolean): FunctionNode {
    const outer = this.scope;
    const scope = new FunctionScope(outer, line, (message) => this.lexer.fail(message));
    this.scope = scope;
    this.expect('(');
    const parameters = isMethod ? [scope.declare('self')] : [];
    if (!this.isAt(')')) {
      do {
        if (this.isAt('<name>')) parameters.push(scope.declare(this.name()));
        else if (this.accept('...')) scope.isVararg = true;
        else this.fail("<name> or '...' expected");
      } while (!scope.isVararg && this.accept(','));
    }
    const arg = scope.isVararg ? scope.declare('arg') : undefined;
    this.expect(')');
    const body = this.statements();
    this.expectClosing('end', 'function', line);
    this.scope = outer;
    const { isVararg, usesVararg, localCount, captures } = scope;
    return { kind: 'function', parameters, isVararg, arg, usesVararg, localCount, captures, body };
  }

  private expressions(): Expression[] {
    const list = [this.expression()];
    while (this.accept(',')) list.push(this.expression());
    return list;
  }

  /** Parses up to the first operator that binds no more tightly than `limit`. */
  private expression(limit = 0): Expression {
    this.descend();
    const { type } = this.token;
    let left: Expression;
    if (type === '-' || type === 'not' || type === '#') {
      this.advance();
      const operand = this.expression(UNARY_PRECEDENCE);
      left = { kind: 'unary', operator: type, operand, line: this.line };
    } else {
      left = this.simpleExpression();
    }
    for (;;) {
      const precedence = PRECEDENCE.get(this.token.type);
      if (precedence === undefined || precedence[0] <= limit) break;
      const operator = this.advance().type as BinaryOperator;
      const right = this.expression(precedence[1]);
      left = { kind: 'binary', operator, left, right, line: this.line };
    }
    this.level--;
    return left;
  }

  private simpleExpression(): Expression {
    switch (this.token.type) {
      case '<number>':
        return { kind: 'constant', value: toNumber(this.advance().text) };
      case '<string>':
        return { kind: 'constant', value: this.advance().text };
      case 'true':
      case 'false':
        return { kind: 'constant', value: this.advance().type === 'true' };
      case 'nil':
        this.advance();
        return { kind: 'constant', value: undefined };
      case '...':
        if (!this.scope.isVararg) this.fail("cannot use '...' outside a vararg function");
        this.scope.usesVararg = true;
        this.advance();
        return { kind: 'vararg' };
      case '{':
        return this.table();
      case 'function':
        this.advance();
        return this.functionBody(this.token.line, false);
      default:
        return this.suffixedExpression();
    }
  }

  private variable(): Expression {
    const name = this.name();
    return this.scope.resolve(name) ?? { kind: 'global', name, line: this.line };
  }

  private field(object: Expression): Expression {
    const key = { kind: 'constant', value: this.name() } as const;
    return { kind: 'index', object, key, line: this.line };
  }

  private suffixedExpression(): Expression {
    let node: Expression;
    const { line } = this.token;
    if (this.accept('(')) {
      node = { kind: 'parentheses', inner: this.expression() };
      this.expectClosing(')', '(', line);
    } else if (this.isAt('<name>')) {
      node = this.variable();
    } else {
      this.fail('unexpected symbol');
    }
    for (;;) {
      if (this.accept('.')) {
        node = this.field(node);
      } else if (this.accept('[')) {
        const key = this.expression();
        this.expect(']');
        node = { kind: 'index', object: node, key, line: this.line };
      } else if (this.accept(':')) {
        node = this.call(node, this.name());
      } else if (this.isAt('(') || this.isAt('{') || this.isAt('<string>')) {
        node = this.call(node, undefined);
      } else {
        return node;
      }
    }
  }

  private call(target: Expression, method: string | undefined): Call {
    const { line } = this.token;
    let args: Expression[];
    if (this.isAt('{') || this.isAt('<string>')) {
      args = [this.simpleExpression()];
    } else {
      if (!this.isAt('(')) this.fail('function arguments expected');
      if (line !== this.line) this.fail('ambiguous syntax (function call x new statement)');
      this.advance();
      args = this.isAt(')') ? [] : this.expressions();
      this.expectClosing(')', '(', line);
    }
    return { kind: 'call', target, method, args, line };
  }

  private table(): Expression {
    const { line } = this.expect('{');
    const items: TableItem[] = [];
    while (!this.isAt('}')) {
      let key: Expression | undefined;
      if (this.accept('[')) {
        key = this.expression();
        this.expect(']');
      } else if (this.isAt('<name>') && (this.lookahead = this.lexer.next()).type === '=') {
        key = { kind: 'constant', value: this.name() };
      }
      if (key !== undefined) this.expect('=');
      items.push({ key, value: this.expression(), line: this.line });
      if (!this.accept(',') && !this.accept(';')) break;
    }
    this.expectClosing('}', '{', line);
    return { kind: 'table', items };
  }
}
