/**
 * Helpers for long-running work: awaiting a callback-style call, and stopping on an abort signal.
 */

import { setImmediate } from 'node:timers/promises';

import { advice, again } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';

export function ended(call: (done: (error: Error | undefined) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    call((error) => {
      if (error === undefined) resolve();
      else reject(error);
    });
  });
}

export function stopIfAborted(signal: AbortSignal | undefined, command: string): void {
  if (signal?.aborted !== true) return;
  throw new OmnikvError(
    'OMNIKV_INTERRUPTED',
    `${command} was interrupted, and has created nothing`,
    {
      suggestions: [advice`To start over: ${again()}`],
    },
  );
}

/** Yields to the event loop between steps of long work, so that Ctrl-C can be handled. */
export async function nextTurn(): Promise<void> {
  await setImmediate();
}
