/** Reads the limits of this process's control group, in version 1 or 2; see cgroups(7). */

import { readdirSync, readFileSync } from 'node:fs';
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

export interface GroupMemory {
  readonly limitBytes: number;
  /** What the processes of the group can still allocate before the kernel kills one of them. */
  readonly freeBytes: number;
}

/**
 * Returns a function that measures the group with the least free memory, or undefined if none has a
 * limit. Cached files count as free, because the kernel drops them first. So does the swap space that
 * the group may still use.
 */
export function newGroupMemoryGauge(
  read: (path: string) => string = readIfPossible,
  listProcesses: () => readonly string[] = () => readdirSync('/proc'),
): () => GroupMemory | undefined {
  const groups = groupsOf('memory', read).flatMap(({ path, isUnified }) => {
    const numberIn = (name: string): number => Number.parseInt(read(`${path}/memory.${name}`), 10);
    const limitBytes = numberIn(isUnified ? 'max' : 'limit_in_bytes');
    // A group without a limit has "max" or a huge number.
    if (!(limitBytes < Number.MAX_SAFE_INTEGER)) return [];
    const allowed = isUnified
      ? numberIn('swap.max')
      : numberIn('memsw.limit_in_bytes') - limitBytes;
    return [
      { path, isUnified, limitBytes, maxSwapBytes: Number.isNaN(allowed) ? Infinity : allowed },
    ];
  });
  let neighbours: readonly string[] | undefined;
  // Some sandboxes show a limit but no statistics. The group's processes are then summed.
  const sumOfProcesses = (): number => {
    const own = read('/proc/self/cgroup');
    neighbours ??= listProcesses().filter((name) => {
      return /^\d+$/.test(name) && read(`/proc/${name}/cgroup`) === own;
    });
    const sizes = neighbours.map((name) => fieldOf(read(`/proc/${name}/status`), 'RssAnon:') ?? 0);
    return 1_024 * sizes.reduce((sum, each) => sum + each, 0);
  };
  return () => {
    const swapFreeBytes = 1_024 * (fieldOf(read('/proc/meminfo'), 'SwapFree:') ?? 0);
    const measured = groups.map(({ path, isUnified, limitBytes, maxSwapBytes }) => {
      const stat = read(`${path}/memory.stat`);
      // The other statistics count only resident pages.
      const swappedBytes = isUnified
        ? Number(read(`${path}/memory.swap.current`))
        : (fieldOf(stat, 'total_swap') ?? 0);
      const swapBytes = Math.min(maxSwapBytes - swappedBytes, swapFreeBytes);
      const [own, shared = 0] = (isUnified ? ['anon', 'shmem'] : ['total_rss', 'total_shmem']).map(
        (name) => fieldOf(stat, name),
      );
      return { limitBytes, freeBytes: limitBytes + swapBytes - (own ?? sumOfProcesses()) - shared };
    });
    return measured.sort((a, b) => a.freeBytes - b.freeBytes)[0];
  };
}

function fieldOf(text: string, name: string): number | undefined {
  const found = new RegExp(`^${name}\\s+(\\d+)`, 'm').exec(text);
  return found === null ? undefined : Number(found[1]);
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
