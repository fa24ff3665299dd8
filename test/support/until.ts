/**
 * Waiting on the real clock. No other file of test/ reads it (a lint rule checks this): a test
 * that reads the clock judges speed, and fails on a busy machine.
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { sweep } from './sweep.ts';

/**
 * Shorter than a test's timeout, so that the error can say what was awaited. In a whole sweep, the
 * loads run at full speed, and other parts of the release check may share the machine.
 */
export const DEADLINE_MS = sweep({ part: 60_000, whole: 300_000 });
const INTERVAL_MS = 5;

/** Polls until the result is neither false nor undefined, and returns it. */
export async function until<A>(
  ask: () => A | Promise<A>,
  what: string | (() => string),
  timeoutMs = DEADLINE_MS,
): Promise<Exclude<A, false | undefined>> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const answer = await ask();
    if (answer !== false && answer !== undefined) return answer as Exclude<A, false | undefined>;
    if (performance.now() > deadlineMs) {
      throw new Error(`waited in vain: ${typeof what === 'string' ? what : what()}`);
    }
    await sleep(INTERVAL_MS);
  }
}

/** Waits until a Unix socket accepts connections. Its file exists a moment before that. */
export async function untilListening(path: string): Promise<void> {
  await until(async () => {
    const socket = connect(path);
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    return isOpen;
  }, `a listener at ${path}`);
}

/**
 * The pause between two requests of a background writer. Without one, a load uses both cores for as
 * long as its test runs, and slows down the other tests. `npm run test:release` loads at full speed.
 */
export const LOAD_PAUSE_MS = sweep({ part: 50, whole: 0 });

/** A background writer calls this between two requests. */
export async function pace(): Promise<void> {
  if (LOAD_PAUSE_MS > 0) await sleep(LOAD_PAUSE_MS);
}

/** Repeats a step for the duration, for tests in which something must not happen meanwhile. */
export async function during(durationMs: number, step: () => Promise<void>): Promise<void> {
  const endMs = performance.now() + durationMs;
  while (performance.now() < endMs) await step();
}

/** The Unix time, for tests of features that take a time of day. It must not be used to judge speed. */
export function wallClockMs(): number {
  return Date.now();
}
