/** An undo ends before the kernel would kill a process of its container. */

import { describe, expect, it } from 'vitest';

import { Interruption } from '../../../../src/cli/terminal/interruption.ts';
import { guardingMemory } from '../../../../src/features/transfer/cli/undo/memory-guard.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { newGroupMemoryGauge } from '../../../../src/core/base/platform/linux/control-group.ts';
import { until } from '../../../support/until.ts';

const MiB = 1_024 * 1_024;

describe('the free memory of a control group', () => {
  const freeMiB = (files: Readonly<Record<string, string | number>>) => {
    const read = (path: string) => String(files[path.replace('/sys/fs/cgroup', '')] ?? '');
    const memory = newGroupMemoryGauge(read, () => ['self', '1', '2', '3'])();
    return memory && memory.freeBytes / MiB;
  };
  const POD = {
    '/proc/self/cgroup': '0::/pod/node',
    '/pod/node/memory.max': 512 * MiB,
    '/pod/node/memory.stat': `anon ${300 * MiB}\nfile ${200 * MiB}\nshmem ${12 * MiB}`,
  };

  it('leaves out cached files, but not those in shared memory', () => {
    expect(freeMiB(POD)).toBe(200);
  });

  it('is that of the tightest group on the way to the root', () => {
    const parent = { '/pod/memory.max': 600 * MiB, '/pod/memory.stat': `anon ${550 * MiB}` };
    expect(freeMiB({ ...POD, ...parent })).toBe(50);
  });

  it('includes the swap space that the group may use', () => {
    const swap = { ...POD, '/proc/meminfo': 'SwapFree:   102400 kB' };
    const allowed = ['max', 0].map((max) => freeMiB({ ...swap, '/pod/node/memory.swap.max': max }));
    expect(allowed).toEqual([300, 200]);
  });

  it('excludes the swap space that the group has used, in both versions', () => {
    const swap = { '/proc/meminfo': 'SwapFree:   102400 kB' };
    const used = {
      '/pod/node/memory.swap.max': 64 * MiB,
      '/pod/node/memory.swap.current': 60 * MiB,
    };
    expect(freeMiB({ ...POD, ...swap, ...used })).toBe(204);
    const first = {
      '/proc/self/cgroup': '4:memory:/',
      '/memory/memory.stat': `total_rss ${500 * MiB}\ntotal_swap ${60 * MiB}`,
      '/memory/memory.limit_in_bytes': 512 * MiB,
      '/memory/memory.memsw.limit_in_bytes': 576 * MiB,
    };
    expect(freeMiB({ ...first, ...swap })).toBe(16);
  });

  it('is read in version 1 too, and is unknown without a limit', () => {
    const files = {
      '/proc/self/cgroup': '4:memory:/',
      '/memory/memory.stat': `rss 0\ntotal_rss ${500 * MiB}`,
    };
    const limits = [512 * MiB, '9223372036854771712'];
    const free = limits.map((limit) =>
      freeMiB({ ...files, '/memory/memory.limit_in_bytes': limit }),
    );
    expect(free).toEqual([12, undefined]);
  });

  it("is derived from the group's processes if there are no statistics", () => {
    const processes = [1, 2, 3].flatMap((osPid) => [
      [`/proc/${osPid}/cgroup`, osPid === 3 ? '0::/other' : '0::/pod/node'] as const,
      [`/proc/${osPid}/status`, 'RssAnon:\t  102400 kB'] as const,
    ]);
    expect(freeMiB({ ...POD, '/pod/node/memory.stat': '', ...Object.fromEntries(processes) })).toBe(
      312,
    );
  });
});

describe('the guard of an undo', () => {
  /** The work goes on until the guard aborts it, and then throws `error`. */
  function runOut(isReplaced: boolean, error = new Error('aborted')) {
    const interruption = new Interruption();
    let freeBytes = 100 * MiB;
    const work = async (onReplaced: () => void) => {
      if (isReplaced) onReplaced();
      await until(() => interruption.isInterrupted, 'the guard');
      throw error;
    };
    const measure = () => ({ limitBytes: 512 * MiB, freeBytes: (freeBytes -= 10 * MiB) });
    return guardingMemory(interruption, work, measure);
  }

  it('says that nothing was replaced, and names places with more memory', async () => {
    await expect(runOut(false)).rejects.toMatchObject({
      code: 'OMNIKV_PROCESS_LIMIT',
      message: expect.stringMatching(/^nothing was replaced: .* 512 MiB/),
      suggestions: expect.arrayContaining([expect.stringContaining('invite admin')]),
    });
  });

  it('never claims that after the exchange, or if its outcome is unknown', async () => {
    await expect(runOut(true)).rejects.toMatchObject({ code: 'OMNIKV_PARTLY_DONE' });
    const unknown = new OmnikvError('OMNIKV_UNKNOWN_OUTCOME', 'no reply');
    await expect(runOut(false, unknown)).rejects.toBe(unknown);
  });

  it('lets an undo that fits run', async () => {
    const interruption = new Interruption();
    let count = 0;
    const measure = () => (count++, { limitBytes: 512 * MiB, freeBytes: 30 * MiB });
    await guardingMemory(interruption, () => until(() => count > 3, 'checks'), measure);
    expect(interruption.isInterrupted).toBe(false);
  });
});
