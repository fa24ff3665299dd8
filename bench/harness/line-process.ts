/** A load process that prints one line when it is ready, and then exchanges lines with its parent. */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';

export interface LineProcess {
  readonly input: Writable;
  /** Returns the next line of output. Rejects if the process has exited instead. */
  line(): Promise<string>;
  kill(): void;
}

export function startLineProcess(
  name: string,
  [program, ...args]: readonly [string, ...string[]],
  signal?: AbortSignal,
): LineProcess {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], signal });
  // Every failure also ends the output, and `line` reports that.
  child.on('error', () => undefined);
  child.stdin.on('error', () => undefined);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    input: child.stdin,
    line: async () => {
      const next = await lines.next();
      if (next.done !== true) return next.value;
      throw new Error(signal?.aborted === true ? 'interrupted' : `${name} ended without a result`);
    },
    kill: () => void child.kill('SIGKILL'),
  };
}
