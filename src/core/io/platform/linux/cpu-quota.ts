/** Reads the CPU quota of this process's control group, in version 1 or 2; see cgroups(7). */

import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';

const ROOT = '/sys/fs/cgroup';

/** Returns the number of CPUs that the lowest quota on the way to the root allows, or Infinity. */
export function readCpuQuota(read: (path: string) => string = readIfPossible): number {
  const quotas = read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
      if (controllers === undefined || path === undefined) return [];
      if (controllers === '') return ancestorsOf(path).map((at) => read(`${ROOT}${at}/cpu.max`));
      if (!controllers.split(',').includes('cpu')) return [];
      return ancestorsOf(path).map((at) => {
        const files = `${ROOT}/${controllers}${at}/cpu.cfs`;
        return `${read(`${files}_quota_us`)} ${read(`${files}_period_us`)}`;
      });
    });
  const shares = quotas.map((text) => {
    const [quotaUs, periodUs] = text.trim().split(/\s+/);
    return Number(quotaUs) / Number(periodUs);
  });
  // A group without a quota has "max" or -1.
  return Math.min(...shares.filter((share) => share > 0));
}

/** A container may see its own group at the root, whatever the path says. */
function ancestorsOf(path: string): string[] {
  return path === '/' ? [''] : [path, ...ancestorsOf(dirname(path))];
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
