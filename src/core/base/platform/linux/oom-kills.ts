import { readFileSync } from 'node:fs';

/** Counts the processes that the OOM killer has killed since boot, in any cgroup (Linux 4.13+). */
export function readOomKillCount(): number | undefined {
  try {
    const count = /^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1];
    return count === undefined ? undefined : Number(count);
  } catch {
    return undefined;
  }
}
