/** A cluster on test hosts, set up with the commands of the deployment guide, and loads on it. */

import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';

import { planScenario, type ScenarioName } from '../../src/lab/faults/scenario-plan.ts';
import { outputOf, type CliResult } from './cli.ts';
import { Hosts, type Host, type HostProcess } from './hosts.ts';
import { sweep } from './sweep.ts';
import { until } from './until.ts';

const LOAD_PROGRAM = fileURLToPath(new URL('host-load.js', import.meta.url));
const LOAD_TIMEOUT_MS = 600_000;
/** More writes than a load can have in flight, so that most of them began after the wait did. */
const PROGRESS_WRITES = sweep({ part: 5, whole: 20 });
/** A load must leave the nodes enough CPU time on a small machine. */
const PAUSE_MS = sweep({ part: 100, whole: 10 });

export interface HostStatus {
  readonly health: string;
  readonly summary: string;
  readonly leader: number | null;
  readonly members: readonly number[];
  readonly nodes: readonly { readonly pid: number; readonly state: string }[];
}

/** Node N runs on the host `dbN`. The host `app` has no node, and the credentials of an admin. */
export class HostCluster {
  readonly hosts: Hosts;

  private constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  static async create(nodeCount: number, process?: 'shared'): Promise<HostCluster> {
    const hosts = await Hosts.create(['app', 'db1'], process);
    try {
      const cluster = new HostCluster(hosts);
      await cluster.db(1).ok('init', '--nodes', '1', '--listen', 'db1:16664');
      await cluster.db(1).ok('start');
      // The client joins first, so that db1 is its only seed.
      const { invitation } = await cluster.db(1).json('invite', 'admin', 'app');
      await cluster.app.ok('join', String(invitation));
      for (let pid = 2; pid <= nodeCount; pid++) await cluster.addNode(pid, cluster.db(pid - 1));
      return cluster;
    } catch (error) {
      await hosts.close();
      throw error;
    }
  }

  get app(): Host {
    return this.hosts.get('app');
  }

  db(pid: number): Host {
    return this.hosts.get(`db${pid}`);
  }

  /** Runs `invite node` on `inviter`, and `join` and `start` on a new host. */
  async addNode(pid: number, inviter: Host, ...flags: readonly string[]): Promise<void> {
    const host = await this.hosts.add(`db${pid}`);
    const invited = await inviter.json('invite', 'node', ...flags);
    expect(invited.error).toBeUndefined();
    await host.ok('join', String(invited.invitation), '--listen', `${host.name}:16664`);
    await host.ok('start');
  }

  /** Polls `omnikv status` until it satisfies `isWanted`. */
  async statusOnce(
    isWanted: (status: HostStatus) => boolean,
    host = this.app,
  ): Promise<HostStatus> {
    let last: unknown;
    return await until(
      async () => {
        last = await host.json('status', '--timeout', '2s');
        const status = last as HostStatus;
        return 'nodes' in status && isWanted(status) && status;
      },
      () => JSON.stringify(last),
    );
  }

  async healthy(): Promise<HostStatus & { readonly leader: number }> {
    const status = await this.statusOnce(({ health }) => health === 'healthy');
    return { ...status, leader: status.leader! };
  }

  /**
   * Makes one of the paper's partitions with nftables, and returns the nodes that have a role in it.
   * `load` must make progress between the two stages of the constrained scenario.
   */
  async partition(name: ScenarioName, load: HostLoad): Promise<Readonly<Record<string, number>>> {
    const { leader, members } = await this.healthy();
    const { roles, firstLinks, links } = planScenario(name, { pids: members, leader });
    for (const { from, to } of firstLinks) this.hosts.cut(`db${from}`, `db${to}`);
    await load.progress();
    for (const { from, to } of links) this.hosts.cut(`db${from}`, `db${to}`);
    return Object.fromEntries(roles.map(({ role, pid }) => [role, pid]));
  }
}

/** A running `host-load.js`. */
export class HostLoad {
  readonly #host: Host;
  readonly #process: HostProcess;
  readonly #result: Promise<CliResult>;
  #acknowledgedCount = 0;
  #stderr = '';

  /** Without `url`, the load uses the host's cluster directory. */
  constructor(host: Host, url?: string) {
    this.#host = host;
    const environment = url === undefined ? undefined : { OMNIKV_URL: url };
    const command = [process.execPath, LOAD_PROGRAM, 'history.ndjson', String(PAUSE_MS)];
    this.#process = host.spawn(command, { environment, input: '' });
    const { child } = this.#process;
    const { stdout, stderr } = child;
    this.#result = outputOf(child, LOAD_TIMEOUT_MS);
    stdout?.on('data', (chunk: Buffer) => {
      this.#acknowledgedCount += chunk.toString().split('\n').length - 1;
    });
    stderr?.on('data', (chunk: Buffer) => (this.#stderr += chunk.toString()));
  }

  /** Waits until more writes have been acknowledged. */
  async progress(): Promise<void> {
    const wanted = this.#acknowledgedCount + PROGRESS_WRITES;
    await until(
      () => this.#acknowledgedCount >= wanted,
      () => `writes from ${this.#host.name} ${this.#stderr}`,
    );
  }

  /** Ends the load, and checks that its history is linearizable and that it lost no write. */
  async expectCorrect(): Promise<void> {
    this.#process.child.stdin?.end();
    const { stdout, stderr } = await this.#result;
    expect(stderr).toBe('');
    expect(stdout.trimEnd().split('\n').at(-1)).toBe(JSON.stringify({ missing: [] }));
    expect(await this.#host.ok('check', 'history.ndjson')).toMatch(/^VALID/);
  }
}
