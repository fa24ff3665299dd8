/** Three hosts, real job libraries, and a real Prometheus that evaluates the shipped rules in real time. */

import { once } from 'node:events';
import { appendFileSync, copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.js';
import { lacksHosts, type Host, type HostProcess } from '../support/hosts.js';
import { lacksLibraries, PYTHON, urlBeside } from '../support/job-load.js';
import { SiteDrill } from '../support/site-drill.js';
import { until, wallClockMs } from '../support/until.js';

const PATIENCE_MS = 900_000;
const POLL_MS = 2_000;
/** A busy test machine causes these, whatever the drill does. */
const OF_THE_MACHINE = 'OmnikvCpuStarved|OmnikvSlowDisk';
const FIRING = `ALERTS{alertstate="firing",alertname!~"${OF_THE_MACHINE}"}`;

class Prometheus {
  constructor(
    readonly host: Host,
    nodes: readonly Host[],
  ) {
    const targets = nodes.map(({ name }) => `${name}:16680`);
    const config = {
      global: { scrape_interval: '5s', evaluation_interval: '5s' },
      rule_files: ['alerts.yaml'],
      scrape_configs: [{ job_name: 'omnikv', static_configs: [{ targets }] }],
    };
    copyFileSync(packagePath('deploy/alerts.yaml'), join(host.disk, 'alerts.yaml'));
    writeFileSync(join(host.disk, 'prometheus.json'), JSON.stringify(config));
    const flags = [
      '--config.file=prometheus.json',
      '--web.listen-address=127.0.0.1:9090',
      '--storage.tsdb.path=series',
    ];
    host.spawn(['prometheus', ...flags, '--log.level=error']);
  }

  /** Returns each sample as its labels' values and its own, in order. Undefined until the server answers. */
  async query(query: string): Promise<string[] | undefined> {
    const url = `http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(query)}`;
    const script =
      'fetch(process.argv[1]).then((got) => got.json()).then((got) => console.log(JSON.stringify(got.data.result)))';
    const { status, stdout } = await this.host.exec([process.execPath, '-e', script, url]);
    if (status !== 0) return undefined;
    const samples = JSON.parse(stdout) as { metric: Record<string, string>; value: string[] }[];
    return samples
      .map(({ metric, value }) => [...Object.values(metric), value[1]].join(' '))
      .sort();
  }

  async until(query: string, wanted: readonly string[]): Promise<void> {
    let got: string[] | undefined;
    const isThere = async () => {
      got = await this.query(query);
      return String(got) === String(wanted) || (await sleep(POLL_MS, false));
    };
    await until(
      isThere,
      () => `${query} to be [${String(wanted)}], and not [${String(got)}]`,
      PATIENCE_MS,
    );
    process.stderr.write(`${new Date(wallClockMs()).toJSON()} ${query} is [${String(wanted)}]\n`);
  }

  /** Waits until the alert fires, or has ended. */
  async untilAlert(name: string, isFiring = true): Promise<void> {
    await this.until(
      `group(ALERTS{alertstate="firing",alertname="Omnikv${name}"})`,
      isFiring ? ['1'] : [],
    );
  }

  /** The alerts that have fired at any time so far. */
  async history(): Promise<string[] | undefined> {
    const samples = await this.query(`group by (alertname) (max_over_time(${FIRING}[1d]))`);
    return samples?.map((sample) => sample.replaceAll(/^Omnikv| 1$/g, ''));
  }
}

async function startNodes(drill: SiteDrill): Promise<void> {
  const db1 = drill.db(1);
  await db1.ok('init', '--nodes', '1', '--listen', 'db1:16664');
  for (const host of drill.nodes) {
    if (host !== db1) await joinAsNode(db1, host);
    const file = readdirSync(join(host.disk, 'config')).find((name) => name.startsWith('node'))!;
    appendFileSync(join(host.disk, 'config', file), 'listen = "0.0.0.0:16680"\n');
    await host.ok('start');
  }
}

async function joinAsNode(member: Host, host: Host): Promise<void> {
  const { invitation } = await member.json('invite', 'node');
  await host.ok('join', String(invitation), '--listen', `${host.name}:16664`);
}

/** Returns the workers of one BullMQ queue and of the Celery queue. A further worker serves a busy queue. */
async function startJobs(app: Host): Promise<HostProcess[]> {
  const environment = { REDIS_URL: urlBeside(app.disk), C_FORCE_ROOT: '1' };
  const bullmq = [process.execPath, packagePath('test/redis-clients/on-call.js')];
  const celery = [PYTHON, '-B', packagePath('test/redis-clients/python/on_call.py')];
  const start = (...command: string[]) => {
    const program = app.spawn(command, { environment });
    program.child.stderr!.resume();
    return program;
  };
  const workers = [
    start(...bullmq, 'work', 'mail'),
    start(...celery, 'work'),
    start(...bullmq, 'work', 'busy'),
  ];
  for (const program of [bullmq, celery]) start(...program, 'produce');
  await Promise.all(workers.map(({ child }) => once(child.stdout!, 'data')));
  return workers.slice(0, 2);
}

it.skipIf(lacksHosts() || lacksLibraries())(
  'stopped workers, a stopped gateway, a former host and a flush each raise their alert, and a busy queue none',
  async () => {
    const drill = await SiteDrill.createEmpty(3);
    const db1 = drill.db(1);
    const [app, db4, monitor] = [
      await drill.hosts.add('app'),
      await drill.hosts.add('db4'),
      await drill.hosts.add('monitor'),
    ];
    await startNodes(drill);
    const prometheus = new Prometheus(monitor, drill.nodes);
    await app.ok(
      'join',
      String((await db1.json('invite', 'writer', 'app')).invitation),
      '--redis',
      '6379',
    );
    await prometheus.until('sum(omnikv_is_leader) + min(omnikv_redis_expected)', ['2']);
    const workers = await startJobs(app);
    await prometheus.until('sum(omnikv_queues{library="bullmq"})', ['4']);
    expect(await prometheus.history()).toEqual([]);

    for (const worker of workers) worker.kill('SIGTERM');
    await Promise.all(workers.map(({ child }) => once(child, 'exit')));

    // The other faults fit into the five minutes that a stuck queue needs.
    await app.ok('stop', 'redis');
    await prometheus.untilAlert('RedisUnavailable');
    expect((await db1.run(['status'])).status).toBe(3);
    await app.ok('start', 'redis');
    await prometheus.untilAlert('RedisUnavailable', false);
    expect(await prometheus.history()).toEqual(['RedisUnavailable']);

    await joinAsNode(db1, db4);
    await db4.ok('start');
    await db1.ok('member', 'remove', '4');
    await prometheus.untilAlert('FormerHostHasKey');
    await db1.ok('authority', 'replace', '--save', 'saved-tls', '--yes');
    await prometheus.untilAlert('FormerHostHasKey', false);

    // The busy, the paused and the unused queue have had due jobs for longer than these two.
    await prometheus.until(`count by (library) (${FIRING})`, ['bullmq 1', 'celery 1']);
    expect(
      await prometheus.query('max by (library) (max_over_time(omnikv_queues_stuck[1d]))'),
    ).toEqual(['bullmq 1', 'celery 1']);
    expect(await db1.ok('queues')).toMatch(/^bull:mail .*^celery |^celery .*^bull:mail /ms);
    expect(await db1.ok('metrics', 'leader')).not.toMatch(/mail|busy/);

    await app.exec(['redis-cli', '--no-auth-warning', '-u', urlBeside(app.disk), 'flushall']);
    await prometheus.untilAlert('Flushed');
    await db1.ok('undo', '--forget', '--yes');
    await prometheus.untilAlert('Flushed', false);
    expect(await prometheus.history()).toEqual([
      'Flushed',
      'FormerHostHasKey',
      'QueueStuck',
      'RedisUnavailable',
    ]);
  },
  2 * PATIENCE_MS,
);
