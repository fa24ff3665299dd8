/** A node's TCP port, through the built product on loopback addresses. */

import { once } from 'node:events';
import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { bytesOfHex } from '../../../src/core/base/bytes.ts';
import {
  ensureNodeCredentials,
  readCredentials,
} from '../../../src/features/hosts/certificates/index.ts';
import { ClusterLayout } from '../../../src/core/config/cluster-layout.ts';
import { tcpEndpoint } from '../../../src/core/base/endpoint.ts';
import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { TlsWorld } from './tls/tls-fixtures.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.43';

const cluster = new TempCluster();
const layout = new ClusterLayout({ directory: cluster.directory, fileSystem: nodeFileSystem });
const world = new TlsWorld();
const [port = 0] = await freePorts(1);

afterAll(async () => {
  await world.close();
  await cluster.dispose();
});

const read = (path: string): string => readFileSync(path, 'utf8');
const osPidOf = (pid: number): number =>
  (JSON.parse(read(layout.runFile(pid))) as { osPid: number }).osPid;
const credentialsOf = (pid: number) =>
  readCredentials(layout.nodeCredentialsFile(pid), layout.authorityFile);

function greet(atPort: number) {
  const credentials = credentialsOf(2);
  const clusterId = bytesOfHex(credentials.identity.clusterId);
  return world.client(tcpEndpoint(HOST, atPort), credentials, { clusterId });
}

async function servedCertificate(): Promise<string | undefined> {
  const socket = world.tls(tcpEndpoint(HOST, port));
  await once(socket, 'secureConnect');
  return socket.getPeerX509Certificate()?.toString();
}

function logged(pid: number, event: string): Promise<true> {
  return until(() => read(layout.defaultLogFile(pid)).includes(`"${event}"`), event);
}

function countTcpSockets(osPid: number): number {
  const table = ['tcp', 'tcp6']
    .map((name) => `/proc/${osPid}/net/${name}`)
    .filter(existsSync)
    .map(read)
    .join('');
  const inodes = new Set(table.split('\n').map((line) => `socket:[${line.trim().split(/ +/)[9]}]`));
  return readdirSync(`/proc/${osPid}/fd`).filter((fd) => {
    try {
      return inodes.has(readlinkSync(`/proc/${osPid}/fd/${fd}`));
    } catch {
      // The node has closed this file since it was listed.
      return false;
    }
  }).length;
}

describe('a cluster that gets a port', () => {
  it('has no port and no keys while it is local', async () => {
    await cluster.ok('init', '--nodes', '2');
    await cluster.ok('start');
    await cluster.ok('put', 'a', 'kept');
    expect([countTcpSockets(osPidOf(1)), existsSync(cluster.path('tls'))]).toEqual([0, false]);
  });

  it('creates its certificates when it restarts with listen in its configuration', async () => {
    await cluster.ok('stop');
    for (const pid of [1, 2]) {
      const path = layout.nodeConfigFile(pid);
      writeFileSync(
        path,
        read(path).replace(/^# listen = .*$/m, `listen = "${HOST}:${port + pid - 1}"`),
      );
    }
    await cluster.ok('start');
    expect([await greet(port), await greet(port + 1)]).toMatchObject([{ pid: 1 }, { pid: 2 }]);
    expect(countTcpSockets(osPidOf(1))).toBeGreaterThan(0);
    expect(await cluster.ok('get', 'a')).toBe('kept');
  });

  it('keeps its certificate if the file is damaged, and loads a new one on SIGHUP', async () => {
    const old = credentialsOf(1);
    writeFileSync(layout.nodeCredentialsFile(1), old.pem().key);
    process.kill(osPidOf(1), 'SIGHUP');
    await logged(1, 'certificates-not-reloaded');
    expect(await servedCertificate()).toBe(old.pem().cert);
    rmSync(layout.nodeCredentialsFile(1));
    await ensureNodeCredentials(layout, old.identity.clusterId, [1]);
    process.kill(osPidOf(1), 'SIGHUP');
    await logged(1, 'certificates-reloaded');
    expect(await servedCertificate()).toBe(credentialsOf(1).pem().cert);
    expect(await greet(port)).toMatchObject({ pid: 1 });
    const secrets = [old.pem().key, read(layout.authorityKeyFile)].map(
      (pem) => pem.split('\n')[2]!,
    );
    for (const secret of secrets) expect(read(layout.defaultLogFile(1))).not.toContain(secret);
  });

  it('says that the port is in use', async () => {
    await cluster.ok('stop');
    const other = createServer().listen(port, HOST);
    await once(other, 'listening');
    const { stderr, status } = await cluster.run(['start', '1']);
    other.close();
    expect(status).not.toBe(0);
    expect(stderr).toContain(`cannot listen at ${HOST}:${port}: the port is in use`);
  });

  it('gets a new authority from init --force, and destroy removes it', async () => {
    const old = read(layout.authorityKeyFile);
    const { stderr } = await cluster.run([
      'init',
      '--force',
      '--nodes',
      '2',
      '--listen',
      `${HOST}:${port}`,
    ]);
    expect(stderr).toContain(`node 2 at ${HOST}:${port + 1}`);
    expect(read(layout.authorityKeyFile)).not.toBe(old);
    expect(credentialsOf(2).identity).toMatchObject({ role: 'node', pid: 2 });
    await cluster.ok('destroy', '--yes');
    expect(readdirSync(cluster.directory)).toEqual([
      '.gitignore',
      expect.stringMatching(/^data\.old-/),
    ]);
  });
});

describe('a local cluster', () => {
  it('never loads node:tls, in the node or in a command', async () => {
    const local = new TempCluster('', { process: 'own' });
    try {
      const probe = local.path('.probe.cjs');
      writeFileSync(
        probe,
        "process.on('exit', () => console.error(process.moduleLoadList.join('\\n')));",
      );
      await local.ok('init', '--nodes', '1');
      const running = local.run(['run'], { nodeOptions: ['--require', probe] });
      await until(() => existsSync(local.path('run', 'node1.json')), 'the node runs');
      const put = await local.run(['put', 'a', '1'], {
        nodeOptions: ['--require', probe],
      });
      await local.ok('stop');
      for (const { stderr } of [put, await running]) {
        expect(stderr).toMatch(/^NativeModule net$/m);
        expect(stderr).not.toMatch(/^NativeModule tls$/m);
      }
    } finally {
      await local.dispose();
    }
  });
});
