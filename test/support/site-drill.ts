/** Hosts with nodes, applications beside them, and an operator who types only what omnikv prints. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

import { RUN_JS } from './cli.ts';
import { Hosts, type Host, type HostOptions } from './hosts.ts';
import { LONG_LOCKS, startLoad, urlBeside, type JobCounter } from './job-load.ts';
import { until } from './until.ts';
import { PATIENT } from './patient-timeout.ts';

export const PATIENCE_MS = 240_000;

/** Stands in for the installed program. Like that of a `Host`, it is patient with a busy machine. */
const OMNIKV_FUNCTION = `node=$1; program=$2; omnikv() {
  [ "$1" = rescue ] || [ "$1" = init ] || set -- "$@" ${PATIENT.join(' ')}
  "$node" "$program" "$@"
}`;

export interface Typed {
  readonly host: string;
  readonly line: string;
}

/**
 * The commands in the output of `why` or `rescue`, each with the host that its paragraph names.
 * `clients` has the host of each kind of client that exists.
 */
export function commandsIn(
  text: string,
  here: Host,
  clients: Record<string, string> = {},
): Typed[] {
  return text.split('\n\n').flatMap((paragraph) => {
    const words = paragraph.replaceAll('\n', ' ');
    const [, client = ''] = /On the host of ([a-z ]+), as its user/.exec(words) ?? [];
    const [, host = clients[client]] = /On (this host|db\d), as the node's user/.exec(words) ?? [];
    if (host === undefined) return [];
    const lines = paragraph.match(/(?<=^ {2}).*/gm)!;
    return lines.map((line) => ({ host: host === 'this host' ? here.name : host, line }));
  });
}

export class SiteDrill {
  readonly hosts: Hosts;
  readonly nodes: readonly Host[];
  /** How many commands the operator has typed. */
  typedCount = 0;
  #password = '';

  private constructor(hosts: Hosts, nodes: readonly Host[]) {
    this.hosts = hosts;
    this.nodes = nodes;
  }

  /** Creates the hosts db1 and so on, without a cluster. They end with the test. */
  static async createEmpty(nodeCount: number): Promise<SiteDrill> {
    const names = Array.from({ length: nodeCount }, (_, at) => `db${at + 1}`);
    const hosts = await Hosts.create(names);
    onTestFinished(() => hosts.close());
    return new SiteDrill(
      hosts,
      names.map((name) => hosts.get(name)),
    );
  }

  /** Starts a node on each host, and a gateway on the first and the third. */
  static async create(nodeCount = 3): Promise<SiteDrill> {
    const drill = await SiteDrill.createEmpty(nodeCount);
    const db1 = drill.db(1);
    await db1.ok('init', '--nodes', '1', '--listen', 'db1:16664');
    for (const host of drill.nodes) {
      if (host !== db1) {
        const { invitation } = await db1.json('invite', 'node');
        await host.ok('join', String(invitation), '--listen', `${host.name}:16664`);
      }
      const gateway = `listen = "${host.name}:6379"\ntls = true\n`;
      if (/[13]/.test(host.name)) writeFileSync(join(host.disk, 'config', 'redis.toml'), gateway);
      await host.ok('start');
    }
    drill.#password = await db1.ok('access', 'password', 'shop', '--role', 'writer');
    return drill;
  }

  db(number: number): Host {
    return this.nodes[number - 1]!;
  }

  /** Starts an application that uses the gateway of its own host, which must be db1 or db3. */
  async startJobs(host: Host): Promise<JobCounter> {
    const login = { REDIS_USER: 'shop', REDIS_PASSWORD: this.#password, CA_FILE: 'tls/ca.pem' };
    return await startLoad(host, ['bullmq:service'], {
      SERVICE: host.name,
      ...login,
      ...LONG_LOCKS,
    });
  }

  /** Starts BullMQ and Celery on a further host, with a gateway beside them. */
  async startApplications(): Promise<JobCounter> {
    const app = await this.hosts.add('app');
    const { invitation } = await this.db(1).json('invite', 'writer', 'app');
    await app.ok('join', String(invitation), '--redis', '6379');
    return await startLoad(app, ['bullmq:beside', 'celery:beside'], {
      REDIS_URL: urlBeside(app.disk),
    });
  }

  /** Cuts db3 off from the other two. */
  cutSites(): void {
    for (const name of ['db1', 'db2']) this.hosts.cut(name, 'db3');
  }

  /** Drops the packets of these hosts as a power cut would, and then ends their nodes and gateways. */
  async lose(lost: readonly Host[], others: readonly string[]): Promise<void> {
    const names = [...this.nodes.map(({ name }) => name), ...others];
    for (const { name } of lost)
      for (const other of names) if (other !== name) this.hosts.cut(name, other);
    await Promise.all(lost.map((host) => host.ok('crash', 'all')));
    const withGateway = lost.filter(({ disk }) => existsSync(join(disk, 'config', 'redis.toml')));
    await Promise.all(withGateway.map((host) => host.ok('stop', 'redis')));
  }

  /** Waits until `why` advises a rescue, and returns that command. */
  async advice(host: Host): Promise<string> {
    const ask = async () => {
      const commands = commandsIn((await host.run(['why', '--timeout', '3s'])).stdout, host);
      return commands.length === 1 && commands[0]!.line.includes(' rescue') && commands[0]!.line;
    };
    return await until(ask, 'why to advise a rescue', PATIENCE_MS);
  }

  /** Runs one line in a shell on the host. */
  async type(host: Host, line: string, options: HostOptions = {}) {
    this.typedCount += 1;
    const shell = ['sh', '-c', `${OMNIKV_FUNCTION}; ${line}`, 'sh', process.execPath, RUN_JS];
    return await host.exec(shell, { timeoutMs: PATIENCE_MS, ...options });
  }

  /** Runs each line on the host that omnikv has named for it. */
  async paste(commands: readonly Typed[]): Promise<void> {
    let invitation = '';
    for (const { host: name, line } of commands) {
      const filled = line.replace('INVITATION', invitation);
      const { status, stdout, stderr } = await this.type(this.hosts.get(name), filled);
      expect(status, `${name}$ ${line}\n${stderr}`).toBe(0);
      invitation = /^omnikv join (\S+)/.exec(stdout)?.[1] ?? invitation;
    }
  }

  /** Rotates the authority, which the gateway and the archiver follow by themselves. */
  async rotate(host: Host): Promise<void> {
    const steps = ['rotate', 'switch --yes', 'finish --yes'];
    await this.paste(steps.map((step) => ({ host: host.name, line: `omnikv authority ${step}` })));
  }
}

export function clusterIdOf(host: Host): string {
  return /[0-9a-f]{32}/.exec(readFileSync(join(host.disk, 'config', 'cluster.toml'), 'utf8'))![0];
}
