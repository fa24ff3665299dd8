/** The variables that are visible in one function while it is parsed. */

import { allocate, charge, chargeComparison } from '../runtime/meter.ts';
import type { Local, Upvalue, Variable } from './tree.ts';

const MAX_LOCALS = 200;
const MAX_UPVALUES = 60;

export class FunctionScope {
  readonly parent: FunctionScope | undefined;
  private readonly line: number;
  private readonly fail: (message: string) => never;
  readonly captures: (Local | Upvalue)[] = [];
  /** The most local variables that were visible at once. */
  localCount = 0;
  loopDepth = 0;
  isVararg = false;
  usesVararg = false;
  private readonly visible: Variable[] = [];

  constructor(parent: FunctionScope | undefined, line: number, fail: (message: string) => never) {
    this.parent = parent;
    this.line = line;
    this.fail = fail;
  }

  declare(name: string): Variable {
    const index = this.visible.length;
    if (index === MAX_LOCALS) this.failOnLimit(MAX_LOCALS, 'local variables');
    const variable = { name, index, isCaptured: false, isAssigned: false, isAppendedTo: false };
    this.visible.push(variable);
    this.localCount = Math.max(this.localCount, index + 1);
    return variable;
  }

  /** Hides the variables that `parse` declares when it returns. */
  inBlock<Node>(parse: () => Node): Node {
    const count = this.visible.length;
    const node = parse();
    this.visible.length = count;
    return node;
  }

  /** Returns undefined for a global. */
  resolve(name: string): Local | Upvalue | undefined {
    charge(5 + ((this.visible.length + this.captures.length) >> 1));
    chargeComparison(this.visible.length * name.length);
    const local = this.visible.findLast((each) => each.name === name);
    if (local !== undefined) return { kind: 'local', variable: local };
    const outer = this.parent?.resolve(name);
    if (outer === undefined) return undefined;
    const { variable } = outer;
    variable.isCaptured = true;
    let index = this.captures.findIndex((each) => each.variable === variable);
    if (index < 0) {
      if (this.captures.length === MAX_UPVALUES) this.failOnLimit(MAX_UPVALUES, 'upvalues');
      allocate(80);
      index = this.captures.push(outer) - 1;
    }
    return { kind: 'upvalue', variable, index };
  }

  private failOnLimit(limit: number, what: string): never {
    const owner = this.parent === undefined ? 'main function' : `function at line ${this.line}`;
    this.fail(`${owner} has more than ${limit} ${what}`);
  }
}
