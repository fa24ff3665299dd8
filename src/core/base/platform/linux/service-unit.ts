import { readFileSync } from 'node:fs';

/** The name of the systemd service whose cgroup this process is in, if there is one. */
export function readServiceUnit(): string | undefined {
  try {
    return /\/([\w@.-]+)\.service$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}
