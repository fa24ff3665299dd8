/** Declares the commands that do not use the cursor yet. */

import type { Arguments, Command, Context } from './command.js';
import * as declare from './command.js';
import type { Reply } from './reply.js';

export * from './command.js';

type Run = (args: Arguments, context: Context) => Reply;

export function readCommand(name: string, arity: number, run: Run, more?: Partial<Command>) {
  return declare.readCommand(name, arity, (args, context) => run(args.all, context), more);
}

export function writeCommand(name: string, arity: number, run: Run, more?: Partial<Command>) {
  return declare.writeCommand(name, arity, (args, context) => run(args.all, context), more);
}
