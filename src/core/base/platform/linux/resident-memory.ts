import { readFileSync } from 'node:fs';

/** The resident memory of this process without mapped files, which the kernel can drop at any time. */
export function readHeldBytes(): number {
  try {
    const found = /^RssAnon:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'latin1'));
    return found === null ? process.memoryUsage.rss() : 1_024 * Number(found[1]);
  } catch {
    // The process may be out of file descriptors for a moment (R7).
    return NaN;
  }
}
