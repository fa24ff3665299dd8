/** The files in deploy/ that give an application one Redis URL, on hosts made of network namespaces. */

import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it, onTestFinished } from 'vitest';

import { packagePath } from '../../src/core/base/package-path.ts';
import { RUN_JS } from '../support/cli.ts';
import { Hosts, lacksHosts, type Host } from '../support/hosts.ts';
import { until } from '../support/until.ts';

const NODES = ['db1', 'db2', 'db3'];

/** Increments a counter of its own through a URL, and prints each result with its time. */
const COUNTER = `
  const { Redis } = require(${JSON.stringify(packagePath('node_modules/ioredis'))});
  const [url, key] = process.argv.slice(1);
  const tls = url.startsWith('rediss') ? { tls: { ca: fs.readFileSync('ca.pem') } } : {};
  const redis = new Redis(url, { ...tls, maxRetriesPerRequest: null }).on('error', () => {});
  (async () => {
    for (;;) {
      const count = await redis.incr(key).catch(() => undefined);
      if (count !== undefined) console.log(count, Math.round(performance.now()));
      await new Promise((done) => setTimeout(done, 50));
    }
  })();`;

class Counter {
  readonly name: string;
  readonly counts: number[] = [];
  longestPauseMs = 0;

  constructor(host: Host, url: string, name: string) {
    this.name = name;
    const { child } = host.spawn([process.execPath, '--eval', COUNTER, url, name]);
    let lastMs: number | undefined;
    createInterface(child.stdout!).on('line', (line) => {
      const [count = 0, atMs = 0] = line.split(' ').map(Number);
      this.counts.push(count);
      this.longestPauseMs = Math.max(this.longestPauseMs, atMs - (lastMs ?? atMs));
      lastMs = atMs;
    });
  }

  async progress(): Promise<void> {
    const wanted = this.counts.length + 10;
    await until(() => this.counts.length >= wanted, `progress through ${this.name}`);
  }
}

function lacksHaproxy(): boolean {
  if (spawnSync('haproxy', ['-v']).status === 0) return false;
  process.stderr.write('skipped: haproxy is not installed\n');
  return true;
}

function deployed(name: string): string {
  return readFileSync(packagePath(`deploy/${name}`), 'utf8');
}

async function invite(hosts: Hosts, ...words: readonly string[]): Promise<string> {
  return String((await hosts.get('db1').json('invite', ...words)).invitation);
}

async function startNodes(hosts: Hosts): Promise<void> {
  for (const name of NODES) {
    const host = hosts.get(name);
    const network = ['--listen', '[::]:16664', '--advertise', name];
    if (name === 'db1') await host.ok('init', '--nodes', '1', ...network);
    else await host.ok('join', await invite(hosts, 'node'), ...network);
    host.spawn([process.execPath, RUN_JS, 'run', '--http', '[::]:16680', '--redis', '[::]:6379']);
    await until(async () => (await host.json('status')).health === 'healthy', name);
  }
}

async function throughHaproxy(hosts: Hosts): Promise<Counter> {
  const [db1, host] = [hosts.get('db1'), hosts.get('proxy')];
  const password = await db1.ok('access', 'password', 'shop', '--role', 'writer');
  copyFileSync(join(db1.disk, 'tls/ca.pem'), join(host.disk, 'ca.pem'));
  host.spawn(['haproxy', '-db', '-f', packagePath('deploy/haproxy.cfg')]);
  return new Counter(host, `rediss://shop:${password}@localhost:6379`, 'haproxy');
}

async function throughUnit(hosts: Hosts): Promise<Counter> {
  const host = hosts.get('app');
  // Only a namespace can try the default port, which another program may have on the machine itself.
  await host.ok('join', await invite(hosts, 'writer', 'app'), '--redis');
  const commands = deployed('omnikv-redis.service').matchAll(/^ExecStart.* omnikv (.*)$/gm);
  const [before = [], start = []] = [...commands].map((match) => match[1]!.split(' '));
  await host.ok(...before);
  host.spawn([process.execPath, RUN_JS, ...start]);
  const password = readFileSync(join(host.disk, 'config/gateway.password'), 'utf8').trim();
  return new Counter(host, `redis://default:${password}@127.0.0.1:6379`, 'unit');
}

async function throughSidecar(hosts: Hosts): Promise<Counter> {
  const host = hosts.get('pod');
  await host.ok('join', await invite(hosts, 'writer', 'pod'), '--dir', 'secret');
  const secret = join(host.directory, 'secret/tls');
  writeFileSync(join(host.disk, 'secret/tls/password'), 'secret');
  const manifest = deployed('kubernetes-sidecar.yaml')
    .replaceAll(/\$\(NODES\)-(\d)\.\$\(NODES\)/g, (_, ordinal: string) => NODES[Number(ordinal)]!)
    .replaceAll(/\/(?:etc|tmp)\/omnikv\//g, `${secret}/`);
  host.spawn([process.execPath, RUN_JS, 'redis', ...(manifest.match(/(?<=- )--\S+/g) ?? [])]);
  const probe = [process.execPath, '-e', /-e, "(.*)"/.exec(manifest)![1]!];
  await until(async () => (await host.exec(probe)).status === 0, 'the startup probe');
  return new Counter(host, 'redis://default:secret@127.0.0.1:6379', 'sidecar');
}

describe.skipIf(lacksHosts() || lacksHaproxy())('one URL', () => {
  it('outlives the silence of each host in turn', { timeout: 400_000 }, async () => {
    const names = [...NODES, 'proxy', 'app', 'pod'];
    const hosts = await Hosts.create(names);
    onTestFinished(() => hosts.close());
    await startNodes(hosts);
    const counters = [
      await throughHaproxy(hosts),
      await throughUnit(hosts),
      await throughSidecar(hosts),
    ];
    const progress = () => Promise.all(counters.map((counter) => counter.progress()));
    await progress();
    for (const [at, silent] of NODES.entries()) {
      await hosts.get('db1').ok('leader', 'move', String(at + 1));
      for (const other of names) if (other !== silent) hosts.cut(silent, other);
      await progress();
      hosts.heal();
      await hosts.get(silent).ok('wait', '--for', 'synced');
      await progress();
    }
    for (const { name, counts, longestPauseMs } of counters) {
      expect(counts.filter((count, at) => count <= (counts[at - 1] ?? 0))).toEqual([]);
      process.stderr.write(`the longest pause through ${name} was ${longestPauseMs} ms\n`);
    }
  });
});
