/** `omnikv undo` takes a flush back from the files of the nodes, on a cluster that has prepared nothing. */

import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, truncateSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { stripVTControlCharacters } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { ArchiverProcess } from '../../support/archiver-process.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { holdAt, killedAt } from '../../support/held-command.ts';
import { printedIn } from '../../support/printed-command.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import {
  keepFlushesFor,
  loseLeadersDisk,
  onTerminal,
  snapshotsOf,
  takeSnapshots,
} from '../../support/undo-cluster.ts';
import { until, wallClockMs } from '../../support/until.ts';

let cluster: TempCluster;
let redis: Redis;

function useCluster(nodeCount: number): void {
  beforeAll(async () => {
    cluster = new TempCluster();
    await cluster.ok('init', '--nodes', String(nodeCount), '--redis');
    await cluster.ok('start');
    redis = new Redis({ path: cluster.path('run', 'redis.sock'), maxRetriesPerRequest: null });
    redis.on('error', () => undefined);
  });
  afterAll(async () => {
    redis.disconnect();
    await discard(cluster);
  });
}

const proposal = async (...words: string[]) =>
  printedIn(await cluster.run(['undo', ...words]), /--yes/);
const refusal = async (...words: string[]) =>
  (await cluster.run(['undo', '--dry-run', ...words])).stderr;
const startArchiver = () =>
  new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.directory, '--interval', '100ms']);
const jobOf = (jid: string) => JSON.stringify({ class: 'Mail', args: [], queue: 'mail', jid });

const MiB = 1_024 * 1_024;
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

/** A control group of files in a private mount, which needs root. Both versions read the root of the hierarchy. */
const IN_GROUP = `mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory &&
for group in /sys/fs/cgroup /sys/fs/cgroup/memory; do
  for name in max limit_in_bytes memsw.limit_in_bytes; do echo ${512 * MiB} > $group/memory.$name; done
  echo 0 > $group/memory.swap.max
  printf 'anon %s\\ntotal_rss %s\\n' "$0" "$0" > $group/memory.stat
done && exec "$@"`;

describe('on three nodes', () => {
  const pids = [1, 2, 3];
  useCluster(3);

  it('needs about ten lines, keeps the newer jobs, and leaves the cluster without an archive', async () => {
    await redis.multi().set('session', 'ada').lpush('queue:mail', jobOf('old')).exec();
    await redis.flushall();
    await redis.multi().set('newer', '1').lpush('queue:mail', jobOf('new')).exec();
    const words = printedIn(await cluster.run(['why']), /omnikv.* undo/);
    const { stdout, status } = await onTerminal(cluster, 'y\ny\n', words);
    expect(status, stdout).toBe(0);
    expect(await redis.mget('session', 'newer')).toEqual(['ada', null]);
    expect(await redis.lrange('queue:mail', 0, -1)).toEqual([jobOf('new'), jobOf('old')]);
    expect(stripVTControlCharacters(stdout).split('\n').length, stdout).toBeLessThanOrEqual(12);
    expect(stdout).not.toMatch(/selection|index/);
    expect(await refusal()).toContain('was undone at');
    expect(await refusal('--at', '1s ago')).toContain('the cluster has no archive');
    expect(await cluster.ok('why')).not.toMatch(/omnikv.* undo/);
    await redis.del('queue:mail', 'queues');
  });

  it('goes on with another node if one hangs and one has a damaged file', async () => {
    await takeSnapshots(cluster, pids);
    await cluster.ok('undo', '--forget', '--yes');
    // The snapshot that is nearest to the flush is tried first.
    const nearest = snapshotsOf(cluster, 3).at(-1)!;
    await redis.flushall();
    await takeSnapshots(cluster, pids);
    truncateSync(nearest, 40);
    await cluster.ok('pause', '1');
    onTestFinished(async () => void (await cluster.ok('resume', '1')));
    await cluster.ok(...(await proposal()));
    expect(await redis.get('session')).toBe('ada');
  });

  it('--forget also reaches a node that is down', async () => {
    await takeSnapshots(cluster, pids);
    const kept = pids.map((pid) => snapshotsOf(cluster, pid).at(-1)!);
    await redis.flushall();
    await takeSnapshots(cluster, pids);
    await cluster.ok('stop', '1');
    expect((await cluster.json('undo', '--forget', '--db', '1', '--yes')).status).toBe(64);
    expect((await onTerminal(cluster, '\n', ['undo', '--forget'])).stdout).toContain(
      'nothing was forgotten',
    );
    await cluster.ok('undo', '--forget', '--dry-run');
    const words = await proposal('--forget');
    expect(kept.filter(existsSync)).toEqual(kept);
    expect(await cluster.json(...words)).toMatchObject({ forgotten: 2, pendingNodes: [1] });
    await cluster.ok('start', '1');
    expect(await refusal()).toContain('an admin has made them forget');
    await until(() => !kept.some(existsSync), 'the removal of the kept snapshots');
    expect(await cluster.ok('why')).not.toMatch(/omnikv.* undo/);
  });

  it("works after further snapshots, a restart of all nodes and the loss of the leader's disk", async () => {
    await redis
      .multi()
      .set('session', 'bob', 'EX', 9_000)
      .lpush('queue:mail', jobOf('older'))
      .exec();
    await redis.flushall();
    await redis.lpush('queue:mail', jobOf('newer'));
    await takeSnapshots(cluster, pids);
    await cluster.ok('stop');
    await cluster.ok('start');
    await loseLeadersDisk(cluster);
    expect(await redis.get('session')).toBeNull();
    expect(await cluster.json(...(await proposal('--keep-jobs')))).toMatchObject({
      ok: true,
      source: 'nodes',
    });
    expect([await redis.get('session'), await redis.llen('queue:mail')]).toEqual(['bob', 2]);
    expect(await redis.ttl('session')).toBeGreaterThan(0);
  });
});

describe('on one node', () => {
  useCluster(1);

  /** Leaves no key, and no flush that could be undone. */
  async function startAfresh(): Promise<void> {
    await redis.flushall();
    await cluster.ok('undo', '--forget', '--yes');
  }

  // This group comes first, because the store must never have had a queue.
  describe('while its question is open', () => {
    const jobIn = (queue: string) => JSON.stringify({ class: 'Mail', args: [], queue, jid: queue });

    async function expectToKeep(queue: string, answers: string): Promise<void> {
      const push = () => redis.lpush(`queue:${queue}`, jobIn(queue));
      const { status, stdout } = await onTerminal(cluster, answers, ['undo'], push);
      expect(status, stdout).toBe(0);
      expect(await redis.lrange(`queue:${queue}`, 0, -1)).toEqual([jobIn(queue)]);
    }

    it("offers to keep a store's first job", async () => {
      await cluster.ok('put', 'key', '5');
      await redis.flushall();
      await expectToKeep('first', 'y\ny\n');
    });

    it('keeps a job that arrives, without a second question, and brings a key back', async () => {
      await redis.lpush('queue:early', jobIn('early'));
      await redis.flushall();
      expect((await cluster.run(['get', 'key'])).status).toBe(4);
      await expectToKeep('late', 'y\n');
      expect(await redis.get('key')).toBe('5');
    });
  });

  describe('with --yes', () => {
    const waiting = () => redis.lrange('queue:mail', 0, -1);
    const unique = JSON.stringify({ ...JSON.parse(jobOf('unique')), lock_digest: 'uniquejobs:1' });

    /** Returns the command that undoes the flush. */
    async function flushBefore(...newer: string[]): Promise<string[]> {
      await redis.flushall();
      await redis.lpush('queue:mail', jobOf('old'));
      await cluster.ok('undo', '--forget', '--yes');
      await redis.flushall();
      await redis.lpush('queue:mail', ...newer);
      return await proposal();
    }

    it('carries the newer jobs, names and saves the rest, and changes nothing if it is repeated', async () => {
      const words = await flushBefore(jobOf('new'), unique);
      const { jobs } = await cluster.json(...words);
      expect(await waiting()).toEqual([jobOf('new'), jobOf('old')]);
      expect(jobs).toMatchObject({ carried: [{ id: 'new' }], left: [{ id: 'unique' }] });
      expect(await cluster.ok('export', (jobs as { files: string[] }).files[0]!)).toContain(
        'unique',
      );
      expect(await redis.rpop('queue:mail')).toBe(jobOf('old'));
      expect(await cluster.json(...words)).toMatchObject({ ok: true, resumed: true });
      expect(await waiting()).toEqual([jobOf('new')]);

      await cluster.ok(...printedIn(await cluster.run(words), /--no-keep-jobs/));
      expect(await waiting()).toEqual([jobOf('old')]);
    });

    it.each(['replaced all keys', 'carried '])(
      'carries them when it is repeated after a kill at "%s"',
      async (line) => {
        const words = await flushBefore(jobOf('new'));
        await (await holdAt(cluster, line, words)).kill();
        await cluster.ok(...words);
        expect(await waiting()).toEqual([jobOf('new'), jobOf('old')]);
      },
    );

    it.each([true, false])(
      'fails when it is repeated without its past, if it has removed a job: %s',
      async (hasJob) => {
        const words = await flushBefore(jobOf('new'));
        if (!hasJob) await redis.pipeline().del('queue:mail').set('session', '1').exec();
        await (await holdAt(cluster, 'replaced all keys', words)).kill();
        await cluster.ok('undo', '--forget', '--yes');
        const { status, stderr } = await cluster.run(words);
        expect([status, await waiting()], stderr).toEqual([hasJob ? 75 : 0, [jobOf('old')]]);
        if (!hasJob) return;
        expect(stderr).toContain('1 newer job could not be carried');
        const [, file] = /import (\S+) into a second cluster/.exec(stderr)!;
        expect(await cluster.ok('export', file!)).toContain('queue:mail');
      },
    );

    it('changes nothing if it can carry no newer job, until it is told what to do with them', async () => {
      const words = await flushBefore(unique);
      const forecast = { status: 64, dryRun: true, queues: [expect.anything()] };
      expect(await cluster.json(...words, '--dry-run')).toMatchObject(forecast);
      // Without --yes, a person could still agree to the loss.
      const asking = await cluster.run([...words.filter((word) => word !== '--yes'), '--dry-run']);
      expect([asking.status, asking.stderr]).toEqual([0, expect.stringContaining('would fail')]);
      const refused = await cluster.run(words);
      expect([refused.status, await waiting()]).toEqual([64, [unique]]);
      expect(await cluster.ok(...printedIn(refused, / --keep-jobs/))).toContain('saved the jobs');

      const swapped = await flushBefore(jobOf('new'));
      await redis.pipeline().swapdb(0, 1).swapdb(0, 1).exec();
      const obstacle = await cluster.run(swapped);
      expect(obstacle.stderr).toMatch(/1 newer job would leave .* was swapped/s);
      expect(await waiting()).toEqual([jobOf('new')]);
      await cluster.ok(...printedIn(obstacle, /--no-keep-jobs/));
      expect(await waiting()).toEqual([jobOf('old')]);
    });
  });

  it.skipIf(!canMount)(
    'changes nothing if its container is full, and runs if it fits',
    async () => {
      await startAfresh();
      await cluster.ok('put', 'order', 'paid');
      await redis.flushall();
      const undo = [process.execPath, RUN_JS, ...(await proposal())];
      const undoWith = (usedMiB: number) => {
        const words = [
          '--mount',
          '--propagation',
          'private',
          'sh',
          '-c',
          IN_GROUP,
          `${usedMiB * MiB}`,
        ];
        const options = {
          cwd: cluster.directory,
          env: cliEnvironment(),
          encoding: 'utf8',
        } as const;
        return spawnSync('unshare', [...words, ...undo], options);
      };
      const { stderr } = undoWith(505);
      expect(stderr).toMatch(/OMNIKV_PROCESS_LIMIT nothing was replaced.*512\s+MiB.*invite admin/s);
      expect(await redis.get('order')).toBeNull();
      expect(undoWith(400)).toMatchObject({ status: 0 });
      expect(await redis.get('order')).toBe('paid');
    },
  );

  describe('beside a cache', () => {
    beforeAll(startAfresh);

    it('undoes a small flush amid hundreds of larger ones, and keeps its newer jobs', async () => {
      const clearCache = async (): Promise<void> => {
        for (let count = 0; count < 210; count++)
          await redis.pipeline().select(1).setrange('page', 2_000, 'x').flushdb().select(0).exec();
      };
      await clearCache();
      await redis.lpush('queue:mail', jobOf('old'));
      await redis.flushdb();
      await redis.lpush('queue:mail', jobOf('new'));
      await clearCache();
      await cluster.ok('restart');
      expect(await refusal()).toContain('1 key in database 0');
      await cluster.ok(...(await proposal('--db', '0')), '--keep-jobs');
      expect(await redis.lrange('queue:mail', 0, -1)).toEqual([jobOf('new'), jobOf('old')]);
      await redis.del('queue:mail', 'queues');
    });

    it.each([2, -2])(
      'ages TTLs by the leader if its own clock is off by %i hours, and names an empty file once',
      async (hours) => {
        await cluster.ok('undo', '--forget', '--yes');
        await redis.set('session', 'ada', 'EX', 1_800);
        await redis.flushdb();
        const preload = `const { now } = Date; Date.now = () => now() + ${hours * 3_600_000};`;
        const flags = ['--import', `data:text/javascript,${encodeURIComponent(preload)}`];
        const { stdout, status } = await onTerminal(cluster, 'y\n', ['undo'], undefined, flags);
        expect(status, stdout).toBe(0);
        expect(stdout).not.toMatch(/expired|clock/);
        expect(stdout.match(/replaced-\S+\.omnikv/g), stdout).toHaveLength(1);
        expect(await redis.ttl('session')).toSatisfy((ttl: number) => ttl > 0 && ttl <= 1_800);
        const relative = await onTerminal(
          cluster,
          '',
          ['undo', '--at', '1s ago', '--yes'],
          undefined,
          flags,
        );
        expect(relative.stdout).toMatch(/ambiguous.*By the leader's clock.*By this machine's/s);
      },
    );
  });

  describe('after several flushes and undos', () => {
    beforeAll(startAfresh);

    it('brings back no session that has expired since, also if its TTL had not started', async () => {
      await redis.set('started', '1', 'PX', 3_000);
      await redis
        .pipeline()
        .set('lasting', '1', 'EX', 9_000)
        .set('unstarted', '1', 'PX', 3_000)
        .flushall()
        .exec();
      const expiredMs = wallClockMs() + 3_100;
      await until(() => wallClockMs() > expiredMs, 'the end of the TTLs');
      const words = await proposal();
      const { keys } = await cluster.json(...words, '--keep-deadlines', '--dry-run');
      expect(keys).toBeGreaterThan(1);
      expect(await cluster.json(...words)).toMatchObject({ keys: 1 });
      expect(await redis.keys('*')).toEqual(['lasting']);
      expect(await redis.ttl('lasting')).toBeLessThan(8_998);
    });

    it('still offers the first flush after hundreds of small ones, but not its newer jobs', async () => {
      await redis.mset('a', '1', 'b', '2');
      for (let count = 0; count < 220; count++)
        await redis.pipeline().set('c', '3').flushall().exec();
      const words = await proposal();
      expect((await cluster.run([...words, '--keep-jobs'])).stderr).toContain(
        'the newer jobs cannot be kept',
      );
      await cluster.ok(...words);
      expect(await redis.mget('a', 'b')).toEqual(['1', '2']);
      await cluster.ok('undo', '--forget', '--yes');
    });

    it.each([false, true])(
      'finishes an interrupted undo, and fails if a flush has followed: %s',
      async (isFlushed) => {
        await redis.flushall();
        await onTerminal(cluster, 'y\n', ['undo'], undefined, killedAt('replaced all keys'));
        expect(await redis.get('a')).toBe('1');
        if (isFlushed) await redis.flushall();
        const repeat = await cluster.json('undo');
        expect(repeat).toMatchObject({ ok: !isFlushed, resumed: true });
        if (isFlushed) {
          expect(repeat.error?.code).toBe('OMNIKV_PARTLY_DONE');
          await cluster.ok(...(await proposal()));
        }
        expect(await redis.mget('a', 'b')).toEqual(['1', '2']);
        await cluster.ok('undo', '--forget', '--yes');
      },
    );

    it('asks the archive for a later flush that the nodes lack, and without one does not claim success', async () => {
      const repeatAfterForgetting = async (
        meanwhile: () => Promise<unknown>,
        ...flags: string[]
      ) => {
        await redis.pipeline().mset('a', '1', 'b', '2').flushall().exec();
        await onTerminal(cluster, 'y\n', ['undo'], undefined, killedAt('replaced all keys'));
        await meanwhile();
        await cluster.ok('undo', '--forget', '--yes');
        return await cluster.run(['undo', ...flags]);
      };
      const unknown = await repeatAfterForgetting(() => redis.flushall());
      expect(unknown.stderr).toMatch(/OMNIKV_PARTLY_DONE/);
      expect(unknown.stderr).toContain('it is not known whether');

      const archiver = startArchiver();
      onTestFinished(async () => void (await archiver.stop()));
      await archiver.upToDate();
      const found = await repeatAfterForgetting(() => redis.flushall());
      expect(found.stderr).toMatch(/OMNIKV_PARTLY_DONE/);
      expect(found.stderr).toContain('came after it, and is not undone');
      const none = await repeatAfterForgetting(() => redis.ping());
      expect(none.status, none.stderr).toBe(0);
      expect(none.stderr).not.toContain('not known');

      const behind = await repeatAfterForgetting(
        async () => {
          await archiver.stop('SIGTERM');
          await redis.flushall();
        },
        '--wait',
        '1s',
      );
      expect(behind.stderr).toMatch(/OMNIKV_PARTLY_DONE/);
      expect(behind.stderr).toContain('the archive is behind');

      const unreadable = await repeatAfterForgetting(() =>
        rm(cluster.path('archive'), { recursive: true }),
      );
      expect(unreadable.stderr).toMatch(/OMNIKV_PARTLY_DONE/);
      expect(unreadable.stderr).toContain('it is not known whether');
      await cluster.ok('backup', '--no-archive');
    });

    it('uses whichever of the nodes and the archive has the flush, and each knows the undo of the other (Y57)', async () => {
      const undo = async (...words: string[]): Promise<string> => {
        const { stderr } = await cluster.run(await proposal(...words));
        expect(await redis.get('a'), stderr).toBe('1');
        return stderr;
      };
      await redis.flushall();
      let archiver = startArchiver();
      onTestFinished(async () => void (await archiver.stop()));
      await archiver.upToDate();
      expect(await undo('archive')).toContain('so the undo reads the nodes');

      await archiver.stop('SIGTERM');
      await redis.flushall();
      expect(await undo()).not.toContain('archive');
      archiver = startArchiver();
      await cluster.ok('undo', '--forget', '--yes');
      expect(await refusal()).toMatch(/the archive is [^]*was undone at/);

      await takeSnapshots(cluster, [1]);
      const snapshot = snapshotsOf(cluster, 1).at(-1)!;
      await redis.flushall();
      await takeSnapshots(cluster, [1]);
      truncateSync(snapshot, 40);
      await redis.lpush('queue:mail', jobOf('new'));
      expect(await undo('--keep-jobs')).toContain('so the undo reads the archive');
      expect(await redis.llen('queue:mail')).toBe(1);

      await redis.flushall();
      expect(await cluster.json(...(await proposal()), '--history', '1')).toMatchObject({
        source: 'archive',
      });
      expect(await refusal()).toMatch(/^(?![^]*the archive is)[^]*was undone at/);
      await archiver.stop('SIGTERM');
      await cluster.ok('backup', '--no-archive');
      rmSync(cluster.path('archive'), { recursive: true });
    });

    it.each([
      [1, 'a flush expires after 1 ms'],
      [0, 'keep_for_undo_ms is 0'],
    ])('says why it has no flush with keep_for_undo_ms = %i', async (keepMs, reason) => {
      await redis.pipeline().set('a', '1').flushall().exec();
      keepFlushesFor(cluster, keepMs);
      await cluster.ok('restart');
      expect(await refusal()).toContain(reason);
    });
  });
});
