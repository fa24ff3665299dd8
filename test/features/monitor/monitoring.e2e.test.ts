/** Real nodes have the metrics that deploy/ relies on, and their health checks follow the quorum. */

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  copyFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Redis } from 'ioredis';

import { flagsFor } from '../../../src/core/base/platform/memory/start-flags.ts';
import { ROOT } from '../../style/sources.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster();
const deployed = (name: string): string => join(ROOT, 'deploy', name);
const alerts = readFileSync(deployed('alerts.yaml'), 'utf8');
const dashboard = readFileSync(deployed('grafana.json'), 'utf8');
let port: number;

function lacks(program: string): boolean {
  const isMissing = spawnSync(program, ['--version']).error !== undefined;
  if (isMissing) process.stderr.write(`skipped: ${program} is not installed\n`);
  return isMissing;
}

function expectSuccess(program: string, words: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(program, words, { input, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
  return stdout + stderr;
}

async function get(path: string, method = 'GET'): Promise<readonly [number, string]> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
  return [response.status, await response.text()];
}

function valueOf(text: string, series: string): number {
  const line = text.split('\n').find((each) => each.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

/** The metrics of all nodes, after a write, a read and a redirect. */
let texts: string[];

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3', '--redis');
  appendFileSync(cluster.path('config', 'node1.toml'), 'listen = "127.0.0.1:0"\n');
  await cluster.ok('start');
  const log = cluster.path('logs', 'node1.log');
  const listening = () => /"http-listening".*"port":(\d+)/.exec(readFileSync(log, 'utf8'))?.[1];
  port = Number(await until(listening, 'the HTTP port'));
  await cluster.ok('quota', '1MiB');
  await cluster.ok('put', 'secret-key', 'secret-value');
  await cluster.ok('get', 'secret-key');
  const redis = new Redis({ path: cluster.path('run', 'redis.sock'), db: 1 });
  const job = { class: 'Work', args: [], jid: '1', queue: 'secret-queue', enqueued_at: 1 };
  await redis.set('a', 1);
  await redis.flushdb();
  await redis.lpush('queue:secret-queue', JSON.stringify(job));
  await redis.zadd('retry', 1e10, JSON.stringify(job));
  redis.disconnect();
  await cluster.ok('wait', '--for', 'synced');
  await cluster.ok('backup', 'once.omnikv');
});
afterAll(async () => await cluster.dispose());

describe('the metrics', () => {
  it('include every series of the alerts and the dashboard, and no key or value', async () => {
    const wanted = new Set(`${alerts}${dashboard}`.match(/\bomnikv_\w+/g));
    // This one has a sample only once a request has been rejected.
    wanted.delete('omnikv_requests_rejected_total');
    // These need omnikv run and a supplied certificate. redis-port.test.ts has both.
    wanted.delete('omnikv_redis_restarts_total');
    wanted.delete('omnikv_redis_certificate_expiry_timestamp_seconds');
    // This one needs zones. test/features/hosts/zones.e2e.test.ts has them.
    wanted.delete('omnikv_zone_loss_cost');
    // These need a restored cluster. retire-after-rotation.test.ts has one.
    wanted.delete('omnikv_successor_running');
    wanted.delete('omnikv_rival_running');
    // These need an archiver. test/long/alerts.test.ts has one.
    wanted.delete('omnikv_archive_age_seconds');
    wanted.delete('omnikv_archive_gaps');
    wanted.delete('omnikv_archive_error');
    wanted.delete('omnikv_archiver_state');
    wanted.delete('omnikv_archiver_error');
    let missing: string[] = [];
    await until(
      async () => {
        texts = [];
        for (const pid of ['1', '2', '3']) texts.push(`${await cluster.ok('metrics', pid)}\n`);
        const found = new Set(texts.join('').match(/^\w+/gm));
        missing = [...wanted].filter((name) => !found.has(name));
        // After an election between two scrapes, both leaders would have counted the queue.
        return missing.length === 0 && texts.join('').match(/^omnikv_is_leader 1$/gm)?.length === 1;
      },
      () => `the metrics ${missing.join(', ')}`,
    );
    expect(wanted.size).toBeGreaterThan(15);
    expect(texts.join('')).not.toContain('secret');
    const total = (series: string) => texts.reduce((sum, text) => sum + valueOf(text, series), 0);
    expect(total('omnikv_keys')).toBe(9);
    expect(total('omnikv_requests_total{kind="write"}')).toBeGreaterThanOrEqual(2);
    expect(total('omnikv_request_duration_seconds_count{kind="read"}')).toBeGreaterThanOrEqual(1);
    expect(total('omnikv_log_sync_duration_seconds_count')).toBeGreaterThanOrEqual(6);
  });

  it('count a queue once in the cluster', () => {
    const waiting = texts.join('').match(/^omnikv_queue_jobs.*"waiting".*/gm);
    expect(waiting).toEqual(['omnikv_queue_jobs{library="sidekiq",db="1",state="waiting"} 1']);
  });

  it('are all in docs/reference/metrics.md', () => {
    const guide = readFileSync(join(ROOT, 'docs/reference/metrics.md'), 'utf8');
    const names = [...texts[0]!.matchAll(/^# TYPE omnikv_(\w+)/gm)].map(([, name]) => name);
    expect(names.filter((name) => !guide.includes(`\`${name}`))).toEqual([]);
  });

  describe.skipIf(lacks('promtool'))('satisfy promtool', () => {
    it('in their text, and in the queries of the dashboard', async () => {
      const [, text] = await get('/metrics');
      expectSuccess('promtool', ['check', 'metrics'], text);
      const { panels } = JSON.parse(dashboard) as { panels: { targets: { expr: string }[] }[] };
      const rules = panels
        .flatMap(({ targets }) => targets)
        .map(({ expr }, at) => ({
          record: `q${at}`,
          expr: expr.replaceAll('$__rate_interval', '1m'),
        }));
      writeFileSync(
        cluster.path('panels.json'),
        JSON.stringify({ groups: [{ name: 'a', rules }] }),
      );
      expectSuccess('promtool', ['check', 'rules', cluster.path('panels.json')]);
    });

    it('and each alert fires for its cause', () => {
      expectSuccess('promtool', ['test', 'rules', join(ROOT, 'test/fixtures/alerts-test.yaml')]);
    });
  });
});

describe('the HTTP server', () => {
  it('answers only GET and HEAD on its three paths, and survives garbage and pipelining', async () => {
    expect(await get('/livez?verbose', 'HEAD')).toEqual([200, '']);
    expect((await get('/'))[0]).toBe(404);
    expect((await get('/metrics', 'POST'))[0]).toBe(405);
    const request = 'GET /livez HTTP/1.1\r\nHost: a\r\n\r\n';
    for (const [bytes, statuses] of [
      ['\0garbage\r\n\r\n', ['HTTP/1.1 400']],
      [request.repeat(100), ['HTTP/1.1 200']],
    ] as const) {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      socket.write(bytes);
      expect((await readAll(socket)).match(/HTTP\/1\.1 \d+/g)).toEqual(statuses);
    }
  });

  it('is not ready during a stall, which the status, the metrics and the log name', async () => {
    await cluster.ok('disk', '1', '--stall');
    await cluster.ok('put', 'key', '1');
    const isStalled = async () => /^the disk has stalled/.test((await get('/readyz'))[1]);
    await until(isStalled, 'the stall');
    expect((await get('/readyz'))[0]).toBe(503);
    const [, metrics] = await get('/metrics');
    expect(valueOf(metrics, 'omnikv_is_disk_stalled')).toBe(1);
    expect(valueOf(metrics, 'omnikv_log_sync_pending_seconds')).toBeGreaterThanOrEqual(5);
    const { summary } = await cluster.statusOnce(3);
    expect(summary).toMatch(/the disk of node 1 has stalled.*may not survive/);
    await cluster.ok('disk', '1', '--heal');
    const log = () => readFileSync(cluster.path('logs', 'node1.log'), 'utf8');
    await until(() => log().includes('"disk-stalled-ended"'), 'the end of the stall');
    await cluster.statusOnce(0);
  });

  it('stays live without a quorum, but is ready only with one', async () => {
    const readiness = (status: number) => {
      return until(async () => (await get('/readyz'))[0] === status, `/readyz to be ${status}`);
    };
    await readiness(200);
    await cluster.ok('crash', '2,3');
    await readiness(503);
    expect(await get('/livez')).toEqual([200, 'ok\n']);
    await until(async () => {
      await cluster.run(['put', 'key', '5', '--timeout', '2s']);
      return /^omnikv_requests_rejected_total\{code="OMNIKV_/m.test((await get('/metrics'))[1]);
    }, 'a rejected request');
    await cluster.ok('recover', '2');
    await readiness(200);
  });
});

describe('deploy/', () => {
  it('gives the image the V8 flags of a spawned node', () => {
    const dockerfile = readFileSync(deployed('Dockerfile'), 'utf8');
    const [, words = ''] = /^ENTRYPOINT (.*)$/m.exec(dockerfile) ?? [];
    const version = /^FROM node:(\d+)/m.exec(dockerfile)![1]!;
    // The size of the heap depends on the container, so `run` adds it.
    const flags = flagsFor('node', '--max-old-space-size', { version });
    expect((JSON.parse(words) as string[]).slice(1, -1)).toEqual(flags);
  });

  it('leaves it to the disruption budget when a pod is replaced', () => {
    const manifest = readFileSync(deployed('kubernetes.yaml'), 'utf8');
    expect(manifest).toMatch(/^ {2}updateStrategy:\n {4}type: OnDelete$/m);
  });

  it.skipIf(lacks('systemd'))(
    'has a unit that always restarts, and that the boot does not wait for',
    () => {
      // In its test mode, systemd only prints the units and their order. It refuses to run as root.
      const units = mkdtempSync(join(tmpdir(), 'omnikv-units-'));
      onTestFinished(() => rmSync(units, { recursive: true }));
      chmodSync(units, 0o755);
      copyFileSync(deployed('omnikv.service'), join(units, 'omnikv.service'));
      writeFileSync(join(units, 'boot.target'), '[Unit]\nWants=omnikv.service\n');
      const { stdout } = spawnSync('systemd', ['--test', '--system', '--unit=boot.target'], {
        env: { PATH: process.env.PATH, SYSTEMD_UNIT_PATH: `${units}:` },
        uid: process.getuid?.() === 0 ? 65_534 : undefined,
        encoding: 'utf8',
        maxBuffer: Infinity,
      });
      const unit = stdout.split('-> Unit ').find((text) => text.startsWith('omnikv.service:'));
      expect(unit).toMatch(/WantedBy: boot\.target/);
      expect(unit).not.toMatch(/Before: boot\.target/);
      expect(unit).toMatch(/Before: shutdown\.target/);
      expect(unit).toMatch(/Type: notify/);
      expect(readFileSync(deployed('omnikv.service'), 'utf8')).toMatch(
        /^StartLimitIntervalSec=0$/m,
      );
    },
  );

  it.skipIf(lacks('systemd-analyze'))('has units that systemd accepts without a warning', () => {
    const units = ['omnikv.service', 'omnikv-redis.service', 'omnikv-backup.service'].map(deployed);
    const output = expectSuccess('systemd-analyze', ['verify', ...units]);
    expect(output.split('\n').filter((line) => line.includes('omnikv'))).toEqual([]);
  });
});
