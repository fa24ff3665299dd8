/**
 * Clocks and timers that keep running when a test runner installs fake ones. The client and
 * everything behind `omnikv/testing` must use these. Embedded nodes and the library's storage use
 * the ordinary timers.
 *
 * Vitest, Jest and `node:test` replace the global timers, the exports of `node:timers`, `Date`,
 * `performance` and `process.hrtime`, and may do so before this module is loaded.
 */

import process from 'node:process';
import timers from 'node:timers';

import type { Clock, Scheduler, Timer } from '../ports/index.ts';

/** Monotonic time in milliseconds. No test runner replaces `process.uptime`. */
export function nowMs(): number {
  return process.uptime() * 1_000;
}

let pristineDate: DateConstructor | undefined;

/** Wall-clock time in milliseconds, for timestamps that other processes read. */
export function epochMs(): number {
  pristineDate ??= process.getBuiltinModule('node:vm').runInNewContext('Date') as DateConstructor;
  return pristineDate.now();
}

export const realClock: Clock = { nowMs };

const { setImmediate, setTimeout } = timers;

export const realScheduler: Scheduler = {
  defer: isGenuine(setImmediate)
    ? (task) => void setImmediate(task)
    : (task) => void socketTimer(0, task),
  after: isGenuine(setTimeout) ? nodeTimer : socketTimer,
};

/** Resolves after the delay, or rejects with an `AbortError` when the signal aborts. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.cancel();
      const error = new Error('The operation was aborted', { cause: signal?.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    const timer = realScheduler.after(delayMs, () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

/**
 * Node's own timer functions define their promisified form with a getter, and the fakes do not. Any
 * other wrapper also counts as a fake, which only selects the slower timer.
 */
function isGenuine(timer: object): boolean {
  const promisified = Symbol.for('nodejs.util.promisify.custom');
  return Object.getOwnPropertyDescriptor(timer, promisified)?.get !== undefined;
}

function nodeTimer(delayMs: number, task: () => void): Timer {
  const timeout = setTimeout(task, delayMs);
  return { cancel: () => void timeout.close(), unref: () => void timeout.unref() };
}

/**
 * The idle timeout of a socket that never connects, which uses Node's internal timers. Such a
 * timeout does not keep the process alive, so an open message port does that.
 */
function socketTimer(delayMs: number, task: () => void): Timer {
  const socket = new (process.getBuiltinModule('node:net').Socket)();
  const { port1 } = new (process.getBuiltinModule('node:worker_threads').MessageChannel)();
  const cancel = (): void => {
    socket.removeAllListeners('timeout').setTimeout(0);
    port1.close();
  };
  port1.ref();
  // A timeout of 0 would disable the timer.
  socket.setTimeout(Math.max(1, delayMs), () => {
    cancel();
    task();
  });
  return { cancel, unref: () => port1.unref() };
}
