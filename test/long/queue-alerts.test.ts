/** Three hosts, real job libraries, and a real Prometheus that evaluates the shipped rules in real time. */

import { once } from 'node:events';
import { appendFileSync, copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.ts';
import { lacksHosts, type Host, type HostProcess } from '../support/hosts.ts';
import { lacksLibraries, PYTHON, urlBeside } from '../support/job-load.ts';
import { SiteDrill } from '../support/site-drill.ts';
import { until, wallClockMs } from '../support/until.ts';

const PATIENCE_MS = 900_000;
const POLL_MS = 5_000;
const LEADERSHIP_MS = 120_000;
/** A busy test machine causes these, whatever the drill does. */
const OF_THE_MACHINE = 'OmnikvCpuStarved|OmnikvSlowDisk';
const FIRING = `ALERTS{alertstate="firing",alertname!~"${OF_THE_MACHINE}"}`;
const QUEUE_ALERTS = 'ALERTS{alertstate="firing",alertname=~"OmnikvQueue.*"}';

class Prometheus {
  readonly host: Host;

  constructor(host: Host, nodes: readonly Host[]) {
    this.host = host;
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

  async until(
    query: string,
    wanted: readonly string[],
    meanwhile?: () => Promise<void>,
  ): Promise<void> {
    let got: string[] | undefined;
    const isThere = async () => {
      await meanwhile?.();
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

/** Returns a host with a gateway, and a Prometheus that scrapes the nodes. */
async function startSite(drill: SiteDrill): Promise<{ app: Host; prometheus: Prometheus }> {
  const [app, monitor] = [await drill.hosts.add('app'), await drill.hosts.add('monitor')];
  await startNodes(drill);
  const prometheus = new Prometheus(monitor, drill.nodes);
  const { invitation } = await drill.db(1).json('invite', 'writer', 'app');
  await app.ok('join', String(invitation), '--redis', '6379');
  await prometheus.until('sum(omnikv_is_leader) + min(omnikv_redis_expected)', ['2']);
  return { app, prometheus };
}

/** Each kind of queue has a database of its own, by which the alerts tell them apart. */
async function startQueues(app: Host): Promise<void> {
  const bullmq = [process.execPath, packagePath('test/redis-clients/on-call.js')];
  const celery = [PYTHON, '-B', packagePath('test/redis-clients/python/on_call.py')];
  const start = (db: number, ...command: string[]): HostProcess => {
    const environment = { REDIS_URL: `${urlBeside(app.disk)}/${db}`, C_FORCE_ROOT: '1' };
    const program = app.spawn(command, { environment });
    program.child.stderr!.resume();
    return program;
  };
  const startCelery = async (db: number, ...flags: string[]): Promise<HostProcess> => {
    const worker = start(db, ...celery, 'work', ...flags);
    start(db, ...celery, 'produce');
    await once(worker.child.stdout!, 'data');
    return worker;
  };
  start(0, ...bullmq, 'paused', 'limited', 'delayed', 'busy', 'flaky');
  for (const [at, kind] of ['hung', 'failing', 'mistyped', 'stopped'].entries())
    start(1 + at, ...bullmq, kind);
  const [killed] = await Promise.all([startCelery(5), startCelery(6), startCelery(7, '1/h')]);
  expect(await once(start(6, ...celery, 'pause').child, 'exit')).toEqual([0, null]);
  killed.kill('SIGKILL');
}

it.skipIf(lacksHosts() || lacksLibraries())(
  'every stuck queue alerts although the leader keeps changing, and no paused, limited or delayed one pages',
  async () => {
    const drill = await SiteDrill.createEmpty(3);
    const db1 = drill.db(1);
    const { app, prometheus } = await startSite(drill);
    await startQueues(app);
    const history = `group by (alertname, db, severity) (max_over_time(${QUEUE_ALERTS}[1d]))`;
    expect(await prometheus.query(history)).toEqual([]);

    const wanted = [
      'OmnikvQueueFailing 2 warning 1',
      'OmnikvQueueNotMoving 1 warning 1',
      'OmnikvQueueNotMoving 6 warning 1',
      'OmnikvQueueNotMoving 7 warning 1',
      'OmnikvQueueStuck 4 critical 1',
      'OmnikvQueueStuck 5 critical 1',
      'OmnikvQueueWithoutWorker 3 warning 1',
    ];
    // No leader lasts long enough to reach an alert's time by itself.
    let electedAtMs = wallClockMs();
    let electionCount = 0;
    await prometheus.until(history, wanted, async () => {
      if (wallClockMs() - electedAtMs < LEADERSHIP_MS) return;
      await db1.ok('leader', 'move');
      electionCount += 1;
      electedAtMs = wallClockMs();
    });
    expect(electionCount).toBeGreaterThanOrEqual(3);
    expect(await db1.ok('queues')).toMatch(/^bull:stopped /m);
    expect(await db1.ok('metrics', 'leader')).not.toMatch(/mistyped|flaky/);
  },
  2 * PATIENCE_MS,
);

it.skipIf(lacksHosts())(
  'a stopped gateway, a former host and a flush each raise their alert',
  async () => {
    const drill = await SiteDrill.createEmpty(3);
    const [db1, db4] = [drill.db(1), await drill.hosts.add('db4')];
    const { app, prometheus } = await startSite(drill);
    expect(await prometheus.history()).toEqual([]);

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

    await db1.ok('put', 'key', '1');
    await app.exec(['redis-cli', '--no-auth-warning', '-u', urlBeside(app.disk), 'flushall']);
    await prometheus.untilAlert('Flushed');
    await db1.ok('undo', '--forget', '--yes');
    await prometheus.untilAlert('Flushed', false);
    expect(await prometheus.history()).toEqual(['Flushed', 'FormerHostHasKey', 'RedisUnavailable']);
  },
  2 * PATIENCE_MS,
);
