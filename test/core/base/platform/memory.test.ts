import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

import { readMemoryLimit } from '../../../../src/core/base/platform/linux/control-group.ts';
import { warnOfLittleMemory } from '../../../../src/core/base/platform/memory/memory-limits.ts';
import {
  flagsFor,
  MALLOC_ENVIRONMENT,
} from '../../../../src/core/base/platform/memory/start-flags.ts';
import { ROOT } from '../../../style/sources.ts';

it.each<[string, Record<string, string>, number]>([
  ['0::/a/b', { 'a/b/memory.max': 'max', 'a/memory.max': '700\n' }, 700],
  ['0::/a/b', { 'a/b/memory.max': '900', 'a/memory.high': '800' }, 800],
  ['0::/hidden', { 'memory.max': '600' }, 600],
  ['4:memory:/a/b\n0::/', { 'memory/a/memory.limit_in_bytes': '500' }, 500],
  ['0::/a', { 'a/memory.max': 'max', 'other/memory.max': '1' }, Infinity],
])('the lowest limit on the way to the root of the cgroups counts: %j %j', (own, files, limit) => {
  const read = (path: string) =>
    path === '/proc/self/cgroup' ? own : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  expect(readMemoryLimit(read)).toBe(limit);
});

it('a node warns of a limit below 512 MiB, and names it', () => {
  const lines: unknown[] = [];
  for (const limitMiB of [128, 512, Infinity])
    warnOfLittleMemory({ warn: (...line) => void lines.push(line) }, limitMiB * 2 ** 20);
  expect(lines).toMatchObject([['memory-too-small', { limitMiB: 128 }]]);
});

it("the heap may take the whole machine, unless the user's option says otherwise", () => {
  const flags = (given: string) =>
    flagsFor('node', given, { machineBytes: 24 * 2 ** 30 }).join(' ');
  expect(flags('--trace-gc')).toContain('--max-old-space-size=24576');
  for (const own of [
    '--max_old_space_size=300',
    '--max-heap-size=300',
    '--max-old-space-size-percentage=50',
  ])
    expect(flags(own)).not.toContain('--max-old');
});

it.each(['node', 'gateway'] as const)(
  'a %s that has its flags needs no further start',
  (program) => {
    expect(flagsFor(program, flagsFor(program).join(' '))).toEqual([]);
  },
);

it('this version of Node.js knows each flag that a process sets late', () => {
  const flags = (['loaded', 'busy'] as const).flatMap((stage) => flagsFor('node', '', { stage }));
  expect(flags).not.toEqual([]);
  expect(spawnSync(process.execPath, [...flags, '-e', '0'])).toMatchObject({ status: 0 });
});

it('a future version of Node.js gets no flag that it may lack', () => {
  const flags = (version: string) =>
    ([undefined, 'loaded', 'busy'] as const).flatMap((stage) =>
      flagsFor('gateway', '', { version, machineBytes: 2 ** 34, stage }),
    );
  expect(flags('26.10.0')).toContain('--no-maglev-destroy-on-background');
  expect(flags('27.0.0')).toEqual([]);
});

it("the gateway's unit has the settings of malloc that a spawned gateway gets", () => {
  const settings = Object.entries(MALLOC_ENVIRONMENT).map((each) => each.join('='));
  expect(readFileSync(`${ROOT}/deploy/omnikv-redis.service`, 'utf8')).toContain(settings.join(' '));
});
