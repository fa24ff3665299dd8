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
const MIN_PAUSE_MS = 5;
const MAX_PAUSE_MS = 250;

/**
 * A poll that runs a command would otherwise keep a core busy for the whole wait. The pause lets it
 * use a quarter of the time, but prolongs no wait by more than a tenth.
 */
function pauseAfter(pollMs: number, waitedMs: number): number {
  return Math.max(MIN_PAUSE_MS, Math.min(3 * pollMs, waitedMs / 10, MAX_PAUSE_MS));
}

/** Polls until the result is neither false nor undefined, and returns it. */
export async function until<A>(
  ask: () => A | Promise<A>,
  what: string | (() => string),
  timeoutMs = DEADLINE_MS,
): Promise<Exclude<A, false | undefined>> {
  const startMs = performance.now();
  for (;;) {
    const askedMs = performance.now();
    const answer = await ask();
    if (answer !== false && answer !== undefined) return answer as Exclude<A, false | undefined>;
    const nowMs = performance.now();
    if (nowMs - startMs > timeoutMs) {
      throw new Error(`waited in vain: ${typeof what === 'string' ? what : what()}`);
    }
    await sleep(pauseAfter(nowMs - askedMs, nowMs - startMs));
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
