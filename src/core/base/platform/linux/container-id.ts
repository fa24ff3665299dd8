import { readFileSync } from 'node:fs';

/** Docker and Podman mount a file from a directory that is named after the container. */
export function readContainerId(): string | undefined {
  try {
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
    return /containers\/([0-9a-f]{12})[0-9a-f]{52}\/\S* \/etc\/hostname /.exec(mounts)?.[1];
  } catch {
    return undefined;
  }
}
