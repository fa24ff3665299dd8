/** The three clusters whose throughput is compared. All run on loopback, in one directory each. */

import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { runOmnikv } from '../omnikv/omnikv-system.ts';
import { startEtcd } from '../peers/etcd-system.ts';
import { freePorts } from '../ports.ts';
import { stopAll, untilReady } from '../processes.ts';

const NODES = [1, 2, 3];

export interface LoadedCluster {
  /** The module of the driver, relative to bench/. */
  readonly driver: string;
  readonly address: string;
  stop(): Promise<void>;
}

/** omnikv over Unix sockets, with the URLs of its nodes' metrics. */
export async function startOverUnix(
  directory: string,
): Promise<LoadedCluster & { readonly metricsUrls: readonly string[] }> {
  const ports = await freePorts(NODES.length);
  await runOmnikv(directory, 'init', '--nodes', String(NODES.length));
  for (const pid of NODES) {
    const path = join(directory, 'config', `node${pid}.toml`);
    const section = `[http]\nlisten = "127.0.0.1:${ports[pid - 1]}"`;
    await writeFile(path, (await readFile(path, 'utf8')).replace(/^\[http\]$/m, section));
  }
  await runOmnikv(directory, 'start');
  return {
    driver: 'hosts/driver.ts',
    address: directory,
    metricsUrls: ports.map((port) => `http://127.0.0.1:${port}/metrics`),
    stop: async () => void (await runOmnikv(directory, 'stop')),
  };
}

/** Each node and the client have a directory of their own, so every link uses TLS. */
export async function startOverTls(directory: string): Promise<LoadedCluster> {
  const addresses = (await freePorts(NODES.length)).map((port) => `127.0.0.1:${port}`);
  const first = join(directory, 'db1');
  const created: string[] = [];
  const stop = async (): Promise<void> => {
    for (const host of created) await runOmnikv(host, 'stop');
  };
  const invite = async (...offer: readonly string[]): Promise<string> => {
    return fieldOf(await runOmnikv(first, 'invite', ...offer, '--json'), 'invitation');
  };
  try {
    for (const [at, address] of addresses.entries()) {
      const host = join(directory, `db${at + 1}`);
      const create = at === 0 ? ['init', '--nodes', '1'] : ['join', await invite('node')];
      await runOmnikv(host, ...create, '--listen', address);
      created.push(host);
      await runOmnikv(host, 'start');
    }
    const joined = await runOmnikv(
      join(directory, 'app'),
      'join',
      await invite('writer', 'app'),
      '--json',
    );
    return { driver: 'hosts/driver.ts', address: fieldOf(joined, 'url'), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

export function fieldOf(json: string, name: string): string {
  return String((JSON.parse(json) as Record<string, unknown>)[name]);
}

/** etcd with mutual TLS between its members and to its client, which connects to the leader. */
export async function startEtcdOverTls(directory: string): Promise<LoadedCluster> {
  const { certificate, key } = await createCertificate(directory);
  const ports = await freePorts(3 * NODES.length);
  const members = NODES.map((number, at) => ({
    name: `etcd${number}`,
    dataPath: join(directory, `etcd${number}`),
    clientUrl: `https://127.0.0.1:${ports[3 * at]}`,
    peerUrl: `https://127.0.0.1:${ports[3 * at + 1]}`,
    /** Only the search for the leader uses this port. */
    statusUrl: `http://127.0.0.1:${ports[3 * at + 2]}`,
  }));
  const tlsFlags = ['--', '--peer-'].flatMap((prefix) => [
    `${prefix}cert-file=${certificate}`,
    `${prefix}key-file=${key}`,
    `${prefix}trusted-ca-file=${certificate}`,
    `${prefix}client-cert-auth`,
  ]);
  const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const children = members.map((member) => {
    // If HTTP has no port of its own, etcd serves gRPC over TLS through Go's slower HTTP server.
    const listen = `--listen-client-http-urls=${member.statusUrl}`;
    return startEtcd(member, cluster, [...tlsFlags, listen]);
  });
  let url = '';
  try {
    await untilReady('etcd', async () => {
      const at = (await Promise.all(members.map(({ statusUrl }) => isLeader(statusUrl)))).indexOf(
        true,
      );
      url = members[at]?.clientUrl ?? '';
      return url !== '';
    });
  } catch (error) {
    await stopAll(children);
    throw error;
  }
  const address = JSON.stringify({ url, certificate, key });
  return { driver: 'peers/etcd-driver.ts', address, stop: () => stopAll(children, 'SIGKILL') };
}

async function isLeader(statusUrl: string): Promise<boolean> {
  const response = await fetch(`${statusUrl}/metrics`);
  return /^etcd_server_is_leader 1$/m.test(await response.text());
}

/** One self-signed certificate serves as authority, server and client. It uses omnikv's curve. */
async function createCertificate(directory: string) {
  const [certificate, key] = [join(directory, 'etcd.pem'), join(directory, 'etcd.key')];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd';
  const names = ['-addext', 'subjectAltName=IP:127.0.0.1,DNS:etcd'];
  await promisify(execFile)('openssl', [
    ...request.split(' '),
    ...names,
    '-keyout',
    key,
    '-out',
    certificate,
  ]);
  return { certificate, key };
}
