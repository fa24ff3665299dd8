/** The archiver of `--backup` goes on through the loss of hosts and each kind of rescue. */

import { rmSync } from 'node:fs';
import { execa } from 'execa';
import { expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import type { NodeStatus } from '../../src/core/store/wire/node-status.ts';
import { connectToCluster, findCluster } from '../../src/core/cluster/index.ts';
import { openCatalog } from '../../src/features/backup/archive/index.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { cliEnvironment } from '../support/cli.ts';
import { lacksHosts } from '../support/hosts.ts';
import { backupIn, untilArchiver } from '../support/kept-backup.ts';
import { MockBucket } from '../support/mock-bucket.ts';
import { clusterIdOf } from '../support/rescue-hosts.ts';
import { OMNIKV, RunProcess } from '../support/run-process.ts';
import { useS3Endpoint } from '../support/s3-server.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

const PLACE = 's3://acme-backups/shop';

vi.setConfig({ testTimeout: 600_000 });

function newDirectory(): TempCluster {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  return cluster;
}

/** Returns the hosts, and first the one whose archiver writes. */
async function startHosts(count: number) {
  useS3Endpoint(await new MockBucket({}).start());
  onTestFinished(() => void vi.unstubAllEnvs());
  const members = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const environment = { OMNIKV_TOKEN: await newDirectory().ok('token') };
  const hosts = members.map((address) => {
    const cluster = newDirectory();
    const words = ['--members', members.join(), '--advertise', address, '--backup', PLACE];
    const node = new RunProcess(words, { cwd: cluster.directory, environment });
    onTestFinished(() => void node.child.kill('SIGKILL'));
    const lose = async (): Promise<void> => {
      const { osPid } = (await backupIn(cluster)).archiver!;
      process.kill(osPid!, 'SIGKILL');
      node.child.kill('SIGKILL');
    };
    return { cluster, node, lose };
  });
  const writer = await until(() => hosts.find(({ node }) => writes(node)), 'a writer', 180_000);
  const others = hosts.filter((host) => host !== writer);
  for (const { cluster, node } of others) {
    await node.logged('started');
    await untilArchiver(cluster, 'standby');
  }
  await until(
    async () => ((await writer.cluster.json('status')).members as number[]).length === count,
    'all members',
  );
  return [writer, ...others];
}

function writes(node: RunProcess): boolean {
  return node.lines.some(({ source, event }) => source === 'backup' && event === 'running');
}

async function expectArchived(cluster: TempCluster, ...source: readonly string[]): Promise<void> {
  await untilArchiver(cluster, 'running');
  await cluster.ok('put', 'after', '1');
  await cluster.ok('stop');
  const exported = await cluster.ok(
    'export',
    ...source,
    '--cluster',
    clusterIdOf(cluster),
    '--native-only',
  );
  expect(exported).toMatch(/"after".*"before"/s);
}

it('a rescue on one machine reads the archive with the configured key, and continues it', async () => {
  const cluster = newDirectory();
  await cluster.ok('keygen', '../key');
  await cluster.ok('start', '--backup', '../archive', '--backup-key-file', '../key');
  await cluster.ok('put', 'before', '1');
  await cluster.ok('restart', 'backup');
  await cluster.ok('crash', 'all');
  for (const pid of [1, 2, 3]) rmSync(cluster.path(`data/node${pid}`), { recursive: true });
  expect(await cluster.json('rescue', '--yes')).toMatchObject({ outcome: 'restored' });
  await expectArchived(cluster, '../archive', '--key-file', '../key');
});

it('keeps a working archiver if a wrong key shows only at the end of a long listing', async () => {
  const [cluster, bucket] = [newDirectory(), new MockBucket({})];
  useS3Endpoint(await bucket.start());
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ['../key', '../wrong']) await cluster.ok('keygen', name);
  await cluster.ok('start', '--backup', PLACE, '--backup-key-file', '../key');
  const osPid = await untilArchiver(cluster, 'running');
  // The listing takes longer than the 20 s for which a trial may be silent.
  Object.assign(bucket.behaviour, {
    pageLength: 1,
    pageDelayMs: 24_000 / (bucket.objects.size + 1),
  });
  const { error } = await cluster.json('start', '--backup', PLACE, '--backup-key-file', '../wrong');
  bucket.behaviour.pageDelayMs = 0;
  expect(error?.code).toBe('OMNIKV_KEY_FILE');
  expect((await backupIn(cluster)).archiver).toMatchObject({ osPid });
});

it('backup --follow keeps its history through a restart, if the leader has joined an idle cluster', async () => {
  const cluster = newDirectory();
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  await cluster.ok('put', 'early', '1');
  const follow = async (): Promise<ArchiverProcess> => {
    const archiver = new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    return archiver;
  };
  const first = await follow();
  for (let count = 0; count < 2; count++) await cluster.ok('member', 'add');
  await until(async () => {
    await pace();
    return /members are 1, 2,? (and )?3[^]*transaction/.test(await cluster.ok('entries', '3'));
  }, "the archiver's write on the last node");
  await first.stop('SIGTERM');
  await cluster.ok('crash', '1');
  await cluster.ok('leader', 'move', '3');
  await cluster.ok('put', 'meanwhile', '1');
  await follow();
  expect((await openCatalog(cluster.path('archive'))).contents.ranges).toHaveLength(1);
});

it('another host takes the bucket over without a gap, and the last one continues it after a restore', async () => {
  const [first, ...others] = await startHosts(3);
  // No client writes after the nodes have joined, so only the archiver's own write gives them a stamp.
  const client = await connectToCluster(
    findCluster({ features: CLUSTER_FEATURES, directory: first!.cluster.directory }),
  );
  const status = async () => JSON.parse((await client.send({ kind: 'status' })).json) as NodeStatus;
  const { sinceIdx } = (await status()).configuration!;
  const isAnchor = (line: Readonly<Record<string, unknown>>) =>
    line.event === 'members-anchored' && line.sinceIdx === sinceIdx;
  await until(() => first!.node.lines.some(isAnchor), 'a write after the last change of members');
  const { appliedIdx } = await status().finally(() => client.close());
  await until(async () => {
    await pace();
    return (await openCatalog(PLACE)).contents.ranges.at(-1)!.toIdx >= appliedIdx;
  }, 'that write in the archive');
  await first!.lose();
  await others[0]!.cluster.ok('put', 'before', '1');
  const second = await until(
    () => others.find(({ node }) => writes(node)),
    'a new writer',
    180_000,
  );
  expect(second.node.lines.filter(({ event }) => event === 'gap')).toEqual([]);
  await second.lose();
  const { cluster } = others.find((host) => host !== second)!;
  expect(await cluster.json('rescue', '--yes')).toMatchObject({ outcome: 'restored' });
  await expectArchived(cluster, PLACE);
});

it('a writer without a quorum gives up its turn, and goes on after the others are abandoned', async () => {
  const [writer, other] = await startHosts(2);
  const { cluster } = writer!;
  await cluster.ok('put', 'before', '1');
  await other!.lose();
  await untilArchiver(cluster, 'waiting');
  expect(await cluster.json('rescue', '--yes')).toMatchObject({ outcome: 'abandoned' });
  await expectArchived(cluster, PLACE);
});

it('a restore over the writer inherits no archive while the other members serve (Y69)', async () => {
  const [writer] = await startHosts(3);
  await writer!.cluster.ok('backup', '../file');
  await writer!.node.stop('SIGTERM');
  const restore = ['restore', '../file', '--force', '--nodes', '1'];
  expect((await writer!.cluster.run(restore)).stderr).toContain('the new cluster has no backup');
  expect((await writer!.cluster.json('start')).error?.code).toBe('OMNIKV_PARTLY_DONE');
});

/** A host on loopback whose unit and commands see a host name of their own. */
function namedHost(name: string, address: string, members: readonly string[], token: string) {
  const program = ['unshare', '--uts', 'sh', '-c', 'hostname "$0" && exec "$@"', name, ...OMNIKV];
  const flags = ['--members', members.join(), '--advertise', address, '--backup', PLACE];
  let unit: RunProcess | undefined;
  onTestFinished(async () => void (await unit?.stop('SIGTERM')));
  const host = {
    cluster: newDirectory(),
    async start(): Promise<void> {
      const environment = { OMNIKV_TOKEN: token };
      unit = new RunProcess(flags, { cwd: host.cluster.directory, environment, program });
      await unit.logged('started');
    },
    stop: () => unit!.stop('SIGTERM'),
    async restore(...words: string[]): Promise<void> {
      const options = { cwd: host.cluster.directory, env: cliEnvironment(), extendEnv: false };
      await execa(program[0]!, [...program.slice(1), 'restore', ...words], options);
    },
  };
  return host;
}

it.skipIf(lacksHosts())(
  'the backup goes on after a restore on each of three hosts, and a restart of all units (Y69)',
  async () => {
    useS3Endpoint(await new MockBucket({}).start());
    onTestFinished(() => void vi.unstubAllEnvs());
    const members = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const token = await newDirectory().ok('token');
    const hosts = members.map((address, at) => namedHost(`db${at + 1}`, address, members, token));
    const stopAll = async (): Promise<void> => void (await Promise.all(hosts.map((h) => h.stop())));
    const untilComplete = ({ cluster }: (typeof hosts)[number]) =>
      until(
        async () => ((await cluster.json('status')).members as number[] | undefined)?.length === 3,
        'all members',
        180_000,
      );
    const untilArchived = async ({ cluster }: (typeof hosts)[number], value: string) => {
      await cluster.ok('put', value, value);
      const words = ['export', PLACE, '--cluster', clusterIdOf(cluster)];
      await until(async () => (await cluster.run(words)).stdout.includes(value), value, 180_000);
    };
    await Promise.all(hosts.map((host) => host.start()));
    await untilComplete(hosts[0]!);
    await untilArchived(hosts[0]!, 'first');

    for (const [at, host] of hosts.entries()) {
      const others = hosts.filter((other) => other !== host);
      // This host's log ends before the archive does, and another host is the last writer.
      await host.stop();
      await untilArchived(others[0]!, `before-${at}`);
      await Promise.all(others.map((other) => other.stop()));
      await host.restore(PLACE, '--cluster', clusterIdOf(host.cluster), '--force');
      await host.start();
      for (const other of others) other.cluster = newDirectory();
      await Promise.all(others.map((other) => other.start()));
      await untilComplete(host);
      await stopAll();
      await Promise.all(hosts.map((each) => each.start()));
      expect(await host.cluster.ok('get', `before-${at}`)).toBe(`before-${at}`);
      await untilArchived(host, `after-${at}`);
    }

    // The control: a restore into another directory is a trial, whose writes reach no archive.
    const [trial] = hosts as [(typeof hosts)[number]];
    const source = [PLACE, '--cluster', clusterIdOf(trial.cluster)];
    await stopAll();
    trial.cluster = newDirectory();
    await trial.restore(...source, '--nodes', '1', '--listen', members[0]!);
    await trial.start();
    await untilArchiver(trial.cluster, 'failing');
  },
  1_200_000,
);
