import { readFileSync } from 'node:fs';

/** How many processes the OOM killer has killed since the boot, in any cgroup. Needs Linux 4.13. */
export function readOomKillCount(): number | undefined {
  try {
    const count = /^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1];
    return count === undefined ? undefined : Number(count);
  } catch {
    return undefined;
  }
}
