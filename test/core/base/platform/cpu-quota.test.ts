import { expect, it } from 'vitest';

import { readCpuQuota } from '../../../../src/core/base/platform/linux/control-group.ts';

it.each<[groups: string, files: Record<string, string>, cpuCount: number]>([
  ['0::/a/b\n', { '/a/b/cpu.max': 'max 100000\n', '/a/cpu.max': '20000 100000\n' }, 0.2],
  ['0::/\n', { '/cpu.max': '150000 100000\n' }, 1.5],
  [
    '3:cpuset:/\n2:cpu,cpuacct:/docker/1\n',
    { '/cpu,cpuacct/cpu.cfs_quota_us': '5000\n', '/cpu,cpuacct/cpu.cfs_period_us': '50000\n' },
    0.1,
  ],
  [
    '1:cpu:/\n',
    { '/cpu/cpu.cfs_quota_us': '-1\n', '/cpu/cpu.cfs_period_us': '100000\n' },
    Infinity,
  ],
  ['', {}, Infinity],
])('the groups %j with the files %j allow %d CPUs', (groups, files, cpuCount) => {
  const read = (path: string) =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup', '')] ?? '');
  expect(readCpuQuota(read)).toBe(cpuCount);
});
