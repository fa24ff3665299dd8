/** Reads single facts about this process and its host from /proc. */

import { readFileSync } from 'node:fs';

/** Holds the uid with which the session began. The kernel keeps it through sudo and su. */
export const LOGIN_UID_FILE = '/proc/self/loginuid';

/**
 * Reads field 5 of /proc/self/mountinfo, in which a space is escaped as \040. That file is the only
 * place where a bind mount is visible.
 */
export function readMountPoints(): ReadonlySet<string> {
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  const unescape = (text: string) =>
    text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
  return new Set(lines.map((line) => unescape(line.split(' ')[4] ?? '')));
}

/** Docker and Podman mount a file from a directory that is named after the container. */
export function readContainerId(): string | undefined {
  try {
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
    return /containers\/([0-9a-f]{12})[0-9a-f]{52}\/\S* \/etc\/hostname /.exec(mounts)?.[1];
  } catch {
    return undefined;
  }
}

/** The name of the systemd service whose cgroup this process is in, if there is one. */
export function readServiceUnit(): string | undefined {
  try {
    return /\/([\w@.-]+)\.service$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}

/** Counts the processes that the OOM killer has killed since boot, in any cgroup (Linux 4.13+). */
export function readOomKillCount(): number | undefined {
  try {
    const count = /^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1];
    return count === undefined ? undefined : Number(count);
  } catch {
    return undefined;
  }
}

export function readOpenFileLimit(): number {
  const text = readFileSync('/proc/self/limits', 'utf8');
  const limit = Number(/^Max open files +(\S+)/m.exec(text)?.[1]);
  return Number.isInteger(limit) ? limit : Number.POSITIVE_INFINITY;
}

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
