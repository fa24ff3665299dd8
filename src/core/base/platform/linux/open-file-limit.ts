/** Reads this process's limit on open files from /proc. */

import { readFileSync } from 'node:fs';

export function readOpenFileLimit(): number {
  const text = readFileSync('/proc/self/limits', 'utf8');
  const limit = Number(/^Max open files +(\S+)/m.exec(text)?.[1]);
  return Number.isInteger(limit) ? limit : Number.POSITIVE_INFINITY;
}
