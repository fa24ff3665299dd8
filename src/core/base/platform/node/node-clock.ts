/**
 * The real `Clock`. It is monotonic, so changing the system time affects no timer (P12).
 *
 * `process.hrtime` reads the same clock as `performance.now`, whose module would cost half a
 * megabyte of memory.
 */

import process from 'node:process';

import type { Clock } from '../ports/index.ts';

export const nodeClock: Clock = {
  nowMs: () => {
    const [seconds, nanoseconds] = process.hrtime();
    return seconds * 1e3 + nanoseconds / 1e6;
  },
};
