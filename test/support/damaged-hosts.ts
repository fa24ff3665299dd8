/** Three hosts of `omnikv run --members` on loopback, whose files a test can damage. */

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { freePorts } from '../../bench/ports.ts';
import { RunProcess } from './run-process.ts';
import { TempCluster } from './temp-cluster.ts';

export const HOSTS = [0, 1, 2] as const;

export class DamagedHosts {
  readonly root = new TempCluster();
  readonly running = new Map<number, RunProcess>();
  addresses: readonly string[] = [];
  httpPorts: readonly number[] = [];
  #token = '';

  /** Resolves when the cluster has formed. `flagsOf` adds to the command line of a host. */
  async form(flagsOf: (host: number) => readonly string[] = () => []): Promise<void> {
    const ports = await freePorts(6);
    this.addresses = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
    this.httpPorts = ports.slice(3);
    this.#token = await this.root.ok('token');
    for (const host of HOSTS) this.start(host, flagsOf(host));
    await this.allReady();
  }

  directoryOf(host: number): string {
    return this.root.path(`host${host}`);
  }

  start(host: number, flags: readonly string[] = []): RunProcess {
    const words = [
      ...['--members', this.addresses.join(), '--advertise', this.addresses[host]!],
      // A relative path must survive the restart of the process.
      ...['--dir', `host${host}`, '--http', `127.0.0.1:${this.httpPorts[host]}`, ...flags],
    ];
    const environment = { OMNIKV_TOKEN: this.#token };
    const node = new RunProcess(words, { cwd: this.root.directory, environment });
    this.running.set(host, node);
    return node;
  }

  async allReady(): Promise<void> {
    await Promise.all([...this.running.values()].map((node) => node.readiness(200)));
  }

  async stop(...hosts: readonly number[]): Promise<void> {
    await Promise.all(hosts.flatMap((host) => this.running.get(host)?.stop() ?? []));
  }

  /** The data directory of the host's node. */
  dataOf(host: number): string {
    const data = join(this.directoryOf(host), 'data');
    return join(
      data,
      readdirSync(data).find((name) => /^node\d+$/.test(name))!,
    );
  }

  /** Flips a bit in the first file of a folder. Doing that twice repairs the file. */
  flip(host: number, folder: 'log' | 'snap'): void {
    const directory = join(this.dataOf(host), folder);
    const name = readdirSync(directory)
      .sort()
      .find((each) => each.endsWith(folder === 'log' ? '.seg' : '.snap'))!;
    const bytes = readFileSync(join(directory, name));
    bytes[folder === 'log' ? 20 : bytes.length >> 1]! ^= 1;
    writeFileSync(join(directory, name), bytes);
  }

  /** The digests of the host's files, by path, apart from its logs and run files. */
  filesOf(host: number): Record<string, string> {
    const directory = this.directoryOf(host);
    const digests = readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => relative(directory, join(parentPath, name)))
      .filter((path) => !/^(logs|run)\//.test(path))
      .map((path) => {
        const digest = createHash('sha256').update(readFileSync(join(directory, path)));
        return [path, digest.digest('hex')] as const;
      });
    return Object.fromEntries(digests);
  }

  async dispose(): Promise<void> {
    await this.stop(...HOSTS);
    await this.root.dispose();
  }
}
