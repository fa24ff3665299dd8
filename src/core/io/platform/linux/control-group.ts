/** Reads the limits of this process's control group, in version 1 or 2; see cgroups(7). */

import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';

const ROOT = '/sys/fs/cgroup';

/** Returns the number of CPUs that the lowest quota on the way to the root allows, or Infinity. */
export function readCpuQuota(read: (path: string) => string = readIfPossible): number {
  const quotas = groupsOf('cpu', read).map(({ path, isUnified }) =>
    isUnified
      ? read(`${path}/cpu.max`)
      : `${read(`${path}/cpu.cfs_quota_us`)} ${read(`${path}/cpu.cfs_period_us`)}`,
  );
  const shares = quotas.map((text) => {
    const [quotaUs, periodUs] = text.trim().split(/\s+/);
    return Number(quotaUs) / Number(periodUs);
  });
  // A group without a quota has "max" or -1.
  return Math.min(...shares.filter((share) => share > 0));
}

/** Returns the lowest limit on memory on the way to the root, or Infinity. */
export function readMemoryLimit(read: (path: string) => string = readIfPossible): number {
  const files = groupsOf('memory', read).flatMap(({ path, isUnified }) =>
    isUnified ? [`${path}/memory.max`, `${path}/memory.high`] : [`${path}/memory.limit_in_bytes`],
  );
  // A group without a limit has "max" or a huge number.
  return Math.min(...files.map((file) => Number(read(file))).filter((bytes) => bytes > 0));
}

/** The directories of the groups that contain this process. A unified one is of version 2. */
function groupsOf(
  controller: string,
  read: (path: string) => string,
): { readonly path: string; readonly isUnified: boolean }[] {
  return read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
      if (controllers === undefined || path === undefined) return [];
      const isUnified = controllers === '';
      if (!isUnified && !controllers.split(',').includes(controller)) return [];
      const root = isUnified ? ROOT : `${ROOT}/${controllers}`;
      return ancestorsOf(path).map((at) => ({ path: root + at, isUnified }));
    });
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
