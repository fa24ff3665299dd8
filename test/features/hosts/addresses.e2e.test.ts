/** Hosts in network namespaces whose addresses come late, change, or are IPv6 only. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../../style/sources.ts';
import { RUN_JS } from '../../support/cli.ts';
import { HostCluster } from '../../support/host-cluster.ts';
import { Hosts, lacksHosts, type Host } from '../../support/hosts.ts';
import { DEADLINE_MS, until } from '../../support/until.ts';

const TOKEN = '0123456789abcdef'.repeat(4);

async function singleHost(): Promise<Host> {
  const hosts = await Hosts.create(['db1'], 'shared');
  onTestFinished(() => hosts.close());
  return hosts.get('db1');
}

async function shell(host: Host, script: string): Promise<void> {
  const { status, stderr } = await host.exec(['sh', '-ec', script]);
  expect(status, stderr).toBe(0);
}

/** All hosts share one /etc/hosts. */
async function setNames(host: Host, names: Readonly<Record<string, string>>): Promise<void> {
  const lines = Object.entries(names).map(([name, address]) => `${address} ${name}\n`);
  await shell(host, `printf '127.0.0.1 localhost\n${lines.join('')}' > /etc/hosts`);
}

async function setAddress(host: Host, address: string): Promise<void> {
  const network = address.includes(':') ? `${address}/64 nodad` : `${address}/24`;
  await shell(host, `ip address flush dev eth0 scope global; ip address add dev eth0 ${network}`);
}

function run(host: Host, ...words: readonly string[]) {
  const command = [process.execPath, RUN_JS, 'run', ...words];
  const node = host.spawn(command, { environment: { OMNIKV_TOKEN: TOKEN } });
  let log = '';
  node.child.stderr?.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const ended = new Promise((resolve) => node.child.once('close', resolve));
  return {
    logged: (pattern: RegExp) =>
      until(
        () => pattern.test(log),
        () => `${pattern} in ${log}`,
      ),
    stop: () => (node.kill('SIGTERM'), ended),
  };
}

/** Waits until the page, fetched from this host, has the text. */
async function untilPage(host: Host, url: string, text: string): Promise<void> {
  const script = `const wanted = async () => (await (await fetch('${url}')).text()).includes('${text}');
    while (!(await wanted().catch(() => false))) await new Promise((done) => setTimeout(done, 100));`;
  const command = [process.execPath, '--input-type=module', '--eval', script];
  expect((await host.exec(command, { timeoutMs: DEADLINE_MS })).status).toBe(0);
}

describe.skipIf(lacksHosts())('a node whose address does not exist yet', () => {
  it('waits for its host name, its IP address and its HTTP address, and says so', async () => {
    const host = await singleHost();
    await host.ok('init', '--nodes', '1', '--listen', 'late:16664');
    const started = await host.run(['start', '--timeout', '1s']);
    expect(started.status).toBe(69);
    await until(async () => {
      const { stdout } = await host.run(['why']);
      return stdout.includes('waits for its address: cannot listen at late:16664');
    }, 'why to name the address');
    await host.ok('stop');

    const node = run(host, '--http', '10.204.0.2:16680');
    await node.logged(/waiting-for-address.*the name late cannot be resolved/);
    await setNames(host, { late: '10.204.0.1' });
    await shell(host, 'ip address add 10.204.0.2/24 dev eth0');
    await untilPage(host, 'http://10.204.0.2:16680/readyz', '10.204.0.1 is not an address');
    await shell(host, 'ip address add 10.204.0.1/24 dev eth0');
    await untilPage(host, 'http://10.204.0.2:16680/readyz', 'ok');
    expect(await node.stop()).toBe(0);
  });

  it('founds its cluster once the address exists', async () => {
    const host = await singleHost();
    const node = run(host, '--members', '10.204.0.1', '--advertise', '10.204.0.1');
    await node.logged(/waiting-for-address/);
    await setAddress(host, '10.204.0.1');
    await node.logged(/leader-ready/);
  });
});

describe.skipIf(lacksHosts())('nodes with --members', () => {
  const [http = ''] =
    /--http=\S+/.exec(readFileSync(join(ROOT, 'deploy/kubernetes.yaml'), 'utf8')) ?? [];
  let both: readonly [Host, Host];
  let nodes: ReturnType<typeof run>[];

  beforeAll(async () => {
    const hosts = await Hosts.create(['db1', 'db2'], 'shared');
    both = [hosts.get('db1'), hosts.get('db2')];
    return () => hosts.close();
  });

  it('form a cluster over IPv6 with the flags of the manifest', async () => {
    for (const [at, host] of both.entries()) await setAddress(host, `fd77::${at + 1}`);
    await setNames(both[0], { 'db1.old': 'fd77::1', 'db2.old': 'fd77::2' });
    nodes = both.map((host) => run(host, '--members', 'db1.old,db2.old', http));
    await untilPage(both[1], 'http://[fd77::1]:16680/readyz', 'ok');
    await both[0].ok('put', 'day', 'monday');
  });

  it('follow a new list', async () => {
    for (const node of nodes) await node.stop();
    for (const [at, host] of both.entries()) await setAddress(host, `10.204.0.${at + 1}`);
    await setNames(both[0], { 'db1.new': '10.204.0.1', 'db2.new': '10.204.0.2' });
    nodes = both.map((host) => run(host, '--members', 'db1.new,db2.new', http));
    await untilPage(both[0], 'http://10.204.0.2:16680/readyz', 'ok');
    expect(await both[1].ok('get', 'day')).toBe('monday');
  });

  it('serve again after one returns at a new address, while its name has the old one', async () => {
    await nodes[1]!.stop();
    await setAddress(both[1], '10.204.0.22');
    run(both[1], '--members', 'db1.new,db2.new', '--advertise', 'db2.new', http);
    await untilPage(both[0], 'http://10.204.0.22:16680/readyz', 'ok');
    await nodes[0]!.logged(/peer-not-at-its-name.*10\.204\.0\.22/);
  });
});

describe.skipIf(lacksHosts())('a cluster that was set up with invitations', () => {
  let cluster: HostCluster;
  beforeAll(async () => {
    cluster = await HostCluster.create(2, 'shared');
    return () => cluster.hosts.close();
  });

  it('works for a client that reaches one follower through a forwarded port', async () => {
    await cluster.app.ok('leader', 'move', '1');
    const laptop = await cluster.hosts.add('laptop');
    for (const name of ['db1', 'db2']) cluster.hosts.cut('laptop', name);
    const tunnel = `net.createServer((a) => { const b = net.connect(16664, 'db2');
      stream.pipeline(a, b, a, () => {}); }).listen(7000)`;
    cluster.app.spawn([process.execPath, '--eval', tunnel]);
    const { invitation } = await cluster.app.json('invite', 'admin', 'laptop');
    const joined = await laptop.json('join', String(invitation).replace(/.*\//, 'app:7000/'));
    expect(joined.url).toMatch(/^omnikv:\/\/app:7000,/);

    await laptop.ok('put', 'day', 'monday');
    await laptop.ok('backup', 'day.omnikv');
    expect(await laptop.ok('export')).toContain('monday');
    await laptop.ok('invite', 'reader', 'grafana');
    expect(await laptop.ok('metrics', '1')).toContain('node="1"');
    expect(await laptop.ok('verify')).toMatch(/^2 nodes have applied/);
    await cluster.statusOnce(({ health }) => health === 'healthy', laptop);
    await laptop.ok('leader', 'move', '2');
  });

  it('says which addresses it dials after all have changed, and serves once it has seeds', async () => {
    const both = [cluster.db(1), cluster.db(2)] as const;
    await both[0].ok('put', 'day', 'monday');
    for (const [at, host] of both.entries()) {
      await host.ok('stop');
      await setAddress(host, `10.204.0.${at + 1}`);
      await shell(host, `sed -i 's/^listen = .*/listen = "10.204.0.${at + 1}"/' config/node*.toml`);
    }
    for (const host of both) await host.ok('start');
    const dial = `node 1 dials node 2 at db2:16664 (${both[1].address}): connect ENETUNREACH`;
    await until(async () => (await both[0].run(['why'])).stdout.includes(dial), dial);
    expect((await both[0].run(['why'])).stderr).toContain('as seeds in config/cluster.toml');

    await shell(both[1], `sed -i 's/^seeds = .*/seeds = "10.204.0.1"/' config/cluster.toml`);
    await both[1].ok('stop');
    await both[1].ok('start');
    await cluster.statusOnce(({ health }) => health === 'healthy', both[0]);
    expect(await both[0].ok('get', 'day')).toBe('monday');
  });
});
