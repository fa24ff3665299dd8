let lastBytes = 0;

/**
 * The resident memory of this process, for reports. Node.js opens a file to read it, so a process that
 * is out of file descriptors gets the last reading instead of an exception (R7).
 */
export function residentBytes(): number {
  try {
    return (lastBytes = process.memoryUsage.rss());
  } catch {
    return lastBytes;
  }
}
