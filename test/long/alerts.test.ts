/** Each shipped alert is silent on a healthy cluster, and fires on the metrics of nodes in its fault. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { connectToCluster } from '../../src/core/cluster/directory/connect-to-cluster.ts';
import { locateCluster } from '../../src/core/cluster/directory/find-cluster.ts';
import { ALERT_NAMES, AlertRules, type Course } from '../support/alert-rules.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { rewritten, stopAtSnapshot } from '../support/changed-snapshot.ts';
import { DamagedHosts } from '../support/damaged-hosts.ts';
import { OMNIKV, RunProcess } from '../support/run-process.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

/** queue-alerts.test.ts has the faults of these, some of which take ten minutes. */
const tested = new Set([
  ...ALERT_NAMES.filter((name) => name.startsWith('OmnikvQueue')),
  'OmnikvFlushed',
  'OmnikvFormerHostHasKey',
]);
let cluster: TempCluster;
let rules: AlertRules;

function itFires(names: string, fault: string, cause: () => unknown, course?: Course): void {
  const alerts = names.split(' ').map((name) => `Omnikv${name}`);
  for (const alert of alerts) tested.add(alert);
  it(`${alerts.join(', ')}: ${fault}`, async () => {
    await cause();
    await rules.expectFiring(alerts, course);
  });
}

/** Runs omnikv commands, whose words are separated by spaces. */
function commands(...lines: string[]): () => Promise<void> {
  return async () => {
    for (const line of lines) await cluster.ok(...line.split(' '));
  };
}

function osPidOf(name: string): number {
  const record = readFileSync(cluster.path('run', `${name}.json`), 'utf8');
  return (JSON.parse(record) as { osPid: number }).osPid;
}

function openRedis(db = 0): Redis {
  const redis = new Redis({ path: cluster.path('run', 'redis.sock'), db });
  onTestFinished(() => redis.disconnect());
  return redis.on('error', () => undefined);
}

describe('on three nodes', () => {
  beforeAll(async () => {
    cluster = new TempCluster();
    await cluster.ok('init', '--zone', 'a,b,c', '--redis');
    const ports = await freePorts(3);
    for (const [at, port] of ports.entries()) {
      appendFileSync(
        cluster.path('config', `node${at + 1}.toml`),
        `listen = "127.0.0.1:${port}"\n`,
      );
    }
    rules = new AlertRules(cluster, () => ports);
  });
  beforeEach(async () => {
    await commands('start', 'resume', 'heal', 'disk --heal', 'wait --for synced')();
    await commands('leader move 1')();
    await rules.expectSilence({ repeat: commands('put key 1') });
  });
  afterAll(() => cluster.dispose());

  itFires('NodeDown LinkDown', 'a node is dead', commands('crash 3'));
  itFires('NoLeader NodeNotReady RedisUnavailable', 'two are dead', commands('crash 2 3'));
  itFires('ClusterDown', 'all are dead', commands('crash all'));
  itFires('LinkDown', 'a link is cut', commands('cut 2-3'));
  itFires('NodeFrozen', 'a node is paused', commands('pause 3'), { ageing: /link_silent/ });
  itFires('DiskStalled', 'a sync does not end', commands('disk 3 --stall', 'put key 2'));
  itFires('RedisGatewayNotReady RedisUnavailable', 'the gateway is dead', () =>
    process.kill(osPidOf('redis'), 'SIGKILL'),
  );
  itFires('FrequentLeaderChanges', 'the leader keeps changing', commands(), {
    repeat: commands('leader move'),
  });
  itFires('SlowDisk', 'a sync takes 200 ms', commands('disk 3 --delay 200ms'), {
    repeat: commands('put key 3', 'wait --for synced'),
  });
  itFires('FollowerFallsBehind', 'a follower stores nothing', commands('disk 3 --stall'), {
    repeat: commands('bench --op put --concurrency 256 --duration 1s'),
    growing: /link_lag/,
  });
  itFires('CpuStarved', 'a node is suspended again and again', commands(), {
    async repeat() {
      process.kill(osPidOf('node3'), 'SIGSTOP');
      await sleep(400);
      process.kill(osPidOf('node3'), 'SIGCONT');
    },
  });
  tested.add('OmnikvStatesDiffer');
  it('OmnikvStatesDiffer: a value has changed in the snapshot of one node', async () => {
    const redis = openRedis();
    const snapshot = async () =>
      /^omnikv_snapshot_index .*/m.exec(await cluster.ok('metrics', '3'))![0];
    const earlier = await snapshot();
    for (let at = 0; at < 6 || (await snapshot()) === earlier; at++)
      await redis.set(`large${at % 6}`, 'x'.repeat(1_000_000));
    await commands('verify')();
    await rules.expectSilence();
    const { path, bytes } = await stopAtSnapshot(cluster);
    writeFileSync(path, rewritten(path, { flip: 1 }));
    await commands('start', 'wait --for synced', 'incr other')();
    await rules.expectFiring(['OmnikvStatesDiffer'], { repeat: () => cluster.run(['verify']) });
    await commands('stop 3')();
    writeFileSync(path, bytes);
  });
  // This fault is the last one, because it stays.
  itFires('ZoneLossRisksWrites', 'two nodes share a zone', async () => {
    const path = cluster.path('config', 'node2.toml');
    writeFileSync(path, readFileSync(path, 'utf8').replace('zone = "b"', 'zone = "a"'));
    await cluster.ok('restart', '2');
  });
});

describe('on one node under omnikv run', () => {
  const FILE_LIMIT = 256;
  let node: RunProcess;

  async function start(): Promise<void> {
    const [http, redis] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [
      string,
      string,
    ];
    node = new RunProcess(['--http', http, '--redis', redis], {
      cwd: cluster.directory,
      program: ['prlimit', `--nofile=${FILE_LIMIT}`, ...OMNIKV],
      environment: { NODE_OPTIONS: '--max-old-space-size=128', OMNIKV_REDIS_PASSWORD: 'secret' },
    });
    await node.readiness(200);
    rules = new AlertRules(cluster, () => [Number(http.split(':')[1])]);
  }

  beforeEach(async () => {
    cluster = new TempCluster('small');
    await execa`mount -t tmpfs -o size=2g none ${cluster.directory}`;
    await cluster.ok('init', '--nodes', '1');
    await start();
    await rules.expectSilence();
  });
  afterEach(async () => {
    await node.stop('SIGTERM');
    await execa`umount --lazy ${cluster.directory}`;
    await cluster.dispose();
  });

  async function pushUntilRejected(): Promise<void> {
    const [redis, job] = [openRedis(), 'x'.repeat(20_000)];
    const push = async (): Promise<never> => {
      for (;;) await redis.rpush('jobs', job);
    };
    await expect(push()).rejects.toThrow(/^(MISCONF|OOM) /);
  }

  itFires('MemoryFull MemoryAlmostUsed', 'a queue fills the heap', pushUntilRejected);
  itFires('MemoryFull MemoryAlmostUsed', 'a cache beside that queue frees no heap', async () => {
    await commands('quota 1GiB --evict allkeys-lru --db 1')();
    const cache = openRedis(1);
    for (let at = 0; at < 4_000; at++) await cache.set(`page:${at}`, 'x'.repeat(5_000));
    await pushUntilRejected();
  });
  itFires('QuotaAlmostUsed QuotaUsedUp', 'a queue fills the quota', async () => {
    await commands('quota 1MiB')();
    await pushUntilRejected();
  });

  it('no alert fires for a cache that fills the memory', async () => {
    await commands('quota 1GiB --evict allkeys-lru --db 1')();
    const cache = openRedis(1);
    for (let at = 0; (await cache.dbsize()) === at; at++) {
      await cache.rpush(`page:${at}`, 'x'.repeat(100_000));
    }
    await rules.expectSilence();
  });

  itFires('DiskAlmostFull', 'the disk has 100 MB left', async () => {
    const { blocks, bavail, bsize } = statfsSync(cluster.directory);
    await execa`mount -o remount,size=${(blocks - bavail) * bsize + 100e6} ${cluster.directory}`;
  });

  const day = { ageing: /uptime|backup_age/, minutes: 27 * 60 };
  itFires('BackupOld', 'no backup was ever taken', commands(), day);
  itFires('BackupOld', 'the backups have stopped', commands('backup once.omnikv'), day);

  async function startArchiver(): Promise<ArchiverProcess> {
    const archiver = new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    await until(async () => (await cluster.ok('metrics')).includes('kind="archive"'), 'a report');
    await rules.expectSilence();
    return archiver;
  }

  itFires('ArchiveBehind', 'the archiver is dead', async () => (await startArchiver()).stop(), {
    ageing: /backup_age/,
  });

  itFires(
    'ArchiveMissing',
    'a restored cluster has no archiver',
    async () => {
      await (await startArchiver()).stop('SIGTERM');
      await node.stop('SIGTERM');
      await commands('restore archive --nodes 1 --force')();
      await start();
    },
    { minutes: 20 },
  );
  itFires('ArchiveFailing', 'the volume of the archive is full', async () => {
    const volume = cluster.path('archive');
    await execa`mount --mkdir -t tmpfs -o size=1m none ${volume}`;
    await startArchiver();
    await openRedis().set('incompressible', createHash('shake128', { outputLength: 2e6 }).digest());
  });
  itFires('ArchiverDown', 'the key of --backup is missing', async () => {
    await commands('keygen backup.key', 'init --backup archive --backup-key-file backup.key')();
    rmSync(cluster.path('backup.key'));
  });
  itFires('ArchiveGap', 'log objects of the archive are deleted', startArchiver, {
    async repeat() {
      const logs = () =>
        readdirSync(cluster.path('archive')).filter((name) => /^\d.*\.log/.test(name));
      const earlier = logs();
      await commands('put key 1')();
      await until(() => logs().some((name) => !earlier.includes(name)), 'a log object');
      for (const name of logs()) rmSync(cluster.path('archive', name), { force: true });
      await until(
        async () => /^omnikv_archive_gaps [1-9]/m.test(await cluster.ok('metrics')),
        'the gap',
      );
    },
    growing: /archive_gaps/,
  });

  itFires('RedisGatewayRestarts', 'the gateway keeps dying', commands(), {
    async repeat() {
      const restarts = async () =>
        /^omnikv_redis_restarts_total .*/m.exec(await cluster.ok('metrics'))?.[0];
      const before = await restarts();
      process.kill(osPidOf('redis'), 'SIGKILL');
      await until(async () => (await restarts()) !== before, 'a restart');
      await node.readiness(200);
    },
  });
  itFires(
    'RedisConnectionsAlmostUsed RedisRejectsClients',
    'clients use all connections',
    async () => {
      for (let count = 0; count < FILE_LIMIT; count++) {
        const socket = connect(cluster.path('run', 'redis.sock')).on('error', () => undefined);
        onTestFinished(() => void socket.destroy());
        await once(socket, 'connect');
      }
    },
  );
  itFires('RedisLoginsFail', 'clients send a wrong password ten times a minute', commands(), {
    async repeat() {
      const failures = async () =>
        Number(/^omnikv_redis_logins_failed_total (.*)/m.exec(await cluster.ok('metrics'))?.[1]);
      const before = await failures();
      await Promise.allSettled(Array.from({ length: 10 }, () => openRedis().auth('app', 'wrong')));
      await until(async () => (await failures()) > before, 'the failed logins');
    },
  });
  itFires(
    'RedisCertificateExpires RedisCertificateExpired',
    'the last day of the certificate passes',
    async () => {
      const request =
        'req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=db1 -keyout key -out crt';
      await execa('openssl', request.split(' '), { cwd: cluster.directory });
      await node.stop('SIGTERM');
      writeFileSync(
        cluster.path('config', 'redis.toml'),
        'certificate_file = "crt"\nkey_file = "key"',
      );
      await start();
    },
    { minutes: 25 * 60 },
  );
});

describe('with a gateway beside an application', () => {
  beforeAll(async () => {
    cluster = new TempCluster();
    const [port, http, redis] = await freePorts(3);
    await commands(`init --nodes 1 --listen 127.0.0.1:${port}`)();
    const file = cluster.path('config', 'node1.toml');
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(/^\[http\]$/m, `$&\nlisten = "127.0.0.1:${http}"`),
    );
    await cluster.ok('start');
    const { invitation } = await cluster.json('invite', 'writer', 'shop');
    const application = new TempCluster();
    await application.ok('join', String(invitation), '--redis', String(redis));
    rules = new AlertRules(cluster, () => [http!]);
    return async () => {
      await application.ok('stop');
      await application.dispose();
      await cluster.dispose();
    };
  });

  // No input makes an assertion fail, so the test reports one as an archiver would.
  itFires('AssertionFailed', 'an archiver reports a failed assertion', async () => {
    const client = await connectToCluster(
      locateCluster({ features: CLUSTER_FEATURES, directory: cluster.directory }),
    );
    await client.send({ kind: 'archiveAssertion' }, { node: 1 }).finally(() => client.close());
  });
  itFires('ClientLockedOut', 'its access is revoked', commands('access revoke shop'));
});

describe('with a restored cluster at the address of a member', () => {
  const [second, third] = [new TempCluster(), new TempCluster()];
  let address: string;

  beforeAll(async () => {
    cluster = new TempCluster();
    const [http, ...ports] = await freePorts(4);
    await commands(`init --nodes 1 --listen 127.0.0.1:${ports[0]}`)();
    const file = cluster.path('config', 'node1.toml');
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(/^\[http\]$/m, `$&\nlisten = "127.0.0.1:${http}"`),
    );
    await cluster.ok('start');
    for (const [at, host] of [second, third].entries()) {
      const { invitation } = await cluster.json('invite', 'node');
      address = `127.0.0.1:${ports[at + 1]}`;
      await host.ok('join', String(invitation), '--listen', address);
      await host.ok('start');
    }
    rules = new AlertRules(cluster, () => [http!]);
  }, 120_000);
  afterAll(() => Promise.all([cluster, second, third].map((host) => host.dispose())));

  itFires('TwoClusters', 'the old cluster had never stopped', async () => {
    await third.ok('stop');
    const flags = `--from data --force --nodes 1 --listen ${address} --keep-authority tls`;
    await third.ok('restore', ...flags.split(' '));
    await third.ok('start');
  });
});

describe('on three hosts with one list', () => {
  const hosts = new DamagedHosts();
  const damage = async (...chosen: number[]): Promise<void> => {
    await hosts.stop(...chosen);
    for (const host of chosen) {
      hosts.flip(host, 'log');
      hosts.start(host);
    }
  };
  beforeAll(async () => {
    await hosts.form();
    rules = new AlertRules(hosts.root, () => hosts.httpPorts);
  }, 120_000);
  afterAll(() => hosts.dispose());

  itFires('NodeReplacedItself', 'one node is damaged', async () => {
    await damage(0);
    await hosts.allReady();
  });
  itFires('NodeDamaged', 'two nodes are damaged', () => damage(1, 2));
});

it('every shipped alert has a fault above', () => {
  expect(ALERT_NAMES.filter((name) => !tested.has(name))).toEqual([]);
});
