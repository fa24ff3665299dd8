/** Runs another program for as long as a lock is held. */

import { spawn } from 'node:child_process';
import { constants } from 'node:os';

import type { Lock } from '../../core/client/kv/kv.js';

const FORWARDED = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;
/** A terminal sends these to its whole foreground process group. */
const FROM_KEYBOARD: readonly string[] = ['SIGINT', 'SIGQUIT'];

export type ProcessEnd =
  /** `status` is what a shell reports: 128 plus the number of a fatal signal. */
  | { readonly kind: 'exited'; readonly status: number }
  | { readonly kind: 'notStarted'; readonly error: NodeJS.ErrnoException };

/**
 * When the lock's signal aborts, the program gets SIGTERM, and SIGKILL after `graceMs`.
 *
 * The program leads a process group of its own, so that signals also reach its children. If
 * standard input is a terminal, it stays in this group instead, because it would otherwise lose the
 * terminal.
 */
export async function runWhileHeld(
  lock: Lock,
  [file = '', ...args]: readonly string[],
  graceMs: number,
): Promise<ProcessEnd> {
  const hasOwnGroup = !process.stdin.isTTY;
  const env = {
    ...process.env,
    OMNIKV_LOCK_NAME: lock.name,
    OMNIKV_LOCK_FENCE: String(lock.fence),
  };
  const send = (signal: NodeJS.Signals): void => {
    if (!hasOwnGroup) child.kill(signal);
    else if (child.pid !== undefined) signalGroup(child.pid, signal);
  };
  const forward = (signal: NodeJS.Signals): void => {
    if (hasOwnGroup || !FROM_KEYBOARD.includes(signal)) send(signal);
  };
  let killTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    send('SIGTERM');
    killTimer = setTimeout(() => send('SIGKILL'), Math.min(graceMs, 2 ** 30));
  };
  // Ctrl-Z would suspend this process, which renews the lock, but not a program in another group.
  const ignore = (): void => undefined;
  // Install the listeners before spawning. Otherwise a signal could kill this process and leave the
  // program running without the lock.
  for (const signal of FORWARDED) process.on(signal, forward);
  if (hasOwnGroup) process.on('SIGTSTP', ignore);
  const child = spawn(file, args, { env, stdio: 'inherit', detached: hasOwnGroup });
  lock.signal.addEventListener('abort', stop);
  try {
    return await new Promise((resolve) => {
      child.on('error', (error) => {
        if (child.pid === undefined) resolve({ kind: 'notStarted', error });
      });
      child.on('exit', (code, signal) => {
        resolve({ kind: 'exited', status: code ?? 128 + constants.signals[signal!] });
      });
    });
  } finally {
    lock.signal.removeEventListener('abort', stop);
    for (const signal of FORWARDED) process.removeListener(signal, forward);
    process.removeListener('SIGTSTP', ignore);
    clearTimeout(killTimer);
    if (!lock.isHeld) send('SIGKILL');
  }
}

function signalGroup(leader: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-leader, signal);
  } catch {
    // The group has no process left that this one may signal.
  }
}
