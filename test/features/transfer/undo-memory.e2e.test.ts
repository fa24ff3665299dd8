/** An undo in a container whose memory runs out. Its control group consists of files in a private mount, which needs root. */

import { execFileSync, spawnSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';

import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const MiB = 1_024 * 1_024;
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

/** Both versions of control groups find their files at the root of the hierarchy. */
const IN_GROUP = `mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory &&
for group in /sys/fs/cgroup /sys/fs/cgroup/memory; do
  for name in max limit_in_bytes memsw.limit_in_bytes; do echo ${512 * MiB} > $group/memory.$name; done
  echo 0 > $group/memory.swap.max
  printf 'anon %s\\ntotal_rss %s\\n' "$0" "$0" > $group/memory.stat
done && exec "$@"`;

it.skipIf(!canMount)(
  'an undo changes nothing if its container is full, and runs if it fits',
  async () => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    await cluster.ok('init', '--nodes', '1', '--redis');
    await cluster.ok('start');
    await cluster.ok('put', 'order', 'paid');
    execFileSync('redis-cli', ['-s', 'run/redis.sock', 'flushall'], { cwd: cluster.directory });
    const [, index] = /--before (\d+)/.exec((await cluster.run(['undo', '--yes'])).stderr)!;
    const undoWith = (usedMiB: number) => {
      const undo = [
        process.execPath,
        RUN_JS,
        'undo',
        '--before',
        index!,
        '--yes',
        '--timeout',
        '90s',
      ];
      const words = [
        '--mount',
        '--propagation',
        'private',
        'sh',
        '-c',
        IN_GROUP,
        `${usedMiB * MiB}`,
      ];
      const options = { cwd: cluster.directory, env: cliEnvironment(), encoding: 'utf8' } as const;
      return spawnSync('unshare', [...words, ...undo], options);
    };

    const { stderr } = undoWith(505);
    expect(stderr).toMatch(/OMNIKV_PROCESS_LIMIT nothing was replaced.*512\s+MiB.*invite admin/s);
    expect((await cluster.json('get', 'order')).ok).toBe(false);
    expect(undoWith(400)).toMatchObject({ status: 0 });
    expect(await cluster.ok('get', 'order')).toBe('paid');
  },
);
