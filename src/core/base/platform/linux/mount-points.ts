/** Lists the mount points from /proc, which is the only place where a bind mount is visible. */

import { readFileSync } from 'node:fs';

/** Reads field 5 of /proc/self/mountinfo, in which a space is escaped as \040. */
export function readMountPoints(): ReadonlySet<string> {
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  const unescape = (text: string) =>
    text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
  return new Set(lines.map((line) => unescape(line.split(' ')[4] ?? '')));
}
