/**
 * Tells Ctrl-C from `kill -INT`. A terminal signals its whole foreground process group, so a job in
 * that group already has the signal, and a second one would make many programs skip their cleanup.
 * `kill` signals only omnikv, which must pass the signal on.
 *
 * Node does not report who sent a signal. So a shell in the same group serves as a witness: if it
 * still answers after the signal, the signal was not sent to the group.
 */

import type { Readable, Writable } from 'node:stream';

import { spawn, type ChildProcessByStdio } from '../../core/base/platform/node/without-execa.ts';

const SCRIPT = 'trap exit INT QUIT; while read -r line; do echo; done';

type Shell = ChildProcessByStdio<Writable, Readable, null>;

export class GroupWitness {
  #shell = spawnShell();

  /** Whether the signal that this process has just received was sent to its whole group. */
  wasGroupSignalled(): Promise<boolean> {
    const shell = this.#shell;
    this.#shell = spawnShell();
    return new Promise((resolve) => {
      if (shell.stdout.closed) resolve(true);
      shell.stdout.on('data', () => resolve(false)).on('close', () => resolve(true));
      shell.stdin.end('\n');
    });
  }

  close(): void {
    this.#shell.stdin.end();
  }
}

function spawnShell(): Shell {
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { stdio: ['pipe', 'pipe', 'ignore'] });
  // A shell that has exited, or never started, gives no answer.
  shell.on('error', () => undefined).stdin.on('error', () => undefined);
  return shell;
}
