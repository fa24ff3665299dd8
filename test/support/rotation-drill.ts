/**
 * Nodes and clients in directories of their own, with ports on one loopback address, and a BullMQ
 * application beside a gateway of its own.
 */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';

import { freePorts } from '../../bench/ports.ts';
import { LONG_LOCKS, spawnLocalLoad, type JobCounter, type LocalLoad } from './job-load.ts';
import { TempCluster } from './temp-cluster.ts';
import { until } from './until.ts';

export class RotationDrill {
  readonly host: string;
  readonly db1: TempCluster;
  /** The directory from which the operator works. */
  admin: TempCluster;
  /** The port of db1's gateway, whose certificate comes from the cluster's authority. */
  redisPort = 0;
  readonly #directories: TempCluster[] = [];
  readonly #addresses = new Map<TempCluster, string>();
  #load: LocalLoad | undefined;

  /** `host` is a loopback address that no other test uses. */
  constructor(host: string) {
    this.host = host;
    this.admin = this.db1 = this.newDirectory();
  }

  newDirectory(): TempCluster {
    this.#directories.push(new TempCluster());
    return this.#directories.at(-1)!;
  }

  addressOf(node: TempCluster): string {
    return this.#addresses.get(node)!;
  }

  async found(): Promise<void> {
    const { db1 } = this;
    await db1.ok('init', '--nodes', '1', '--listen', await this.#newAddress(db1));
    [this.redisPort] = (await freePorts(1)) as [number];
    writeFileSync(db1.path('password'), 'secret');
    const listen = `listen = "127.0.0.1:${this.redisPort}"`;
    const settings = [listen, 'tls = true', 'password_file = "password"'];
    writeFileSync(db1.path('config', 'redis.toml'), settings.join('\n'));
    await db1.ok('start');
  }

  /** Waits until every node has confirmed the phase, and returns the state of the rotation. */
  async settled() {
    return await until(async () => {
      const state = await this.admin.json('authority');
      return state.ok && String(state.waitingNodes) === '' && state;
    }, 'all nodes to confirm');
  }

  async invite(...offer: readonly string[]): Promise<string> {
    return String((await this.admin.json('invite', ...offer)).invitation);
  }

  async addNode(...flags: readonly string[]): Promise<TempCluster> {
    const node = this.newDirectory();
    const listen = ['--listen', await this.#newAddress(node)];
    await node.ok('join', await this.invite('node', ...flags), ...listen);
    await node.ok('start');
    return node;
  }

  async addClient(role: string, name: string, ...flags: readonly string[]): Promise<TempCluster> {
    const client = this.newDirectory();
    await client.ok('join', await this.invite(role, name), ...flags);
    return client;
  }

  /** Returns the directory of the application's gateway, whose credential is `app`. */
  async startJobs({ hasLongLocks = true } = {}): Promise<TempCluster> {
    const [port] = await freePorts(1);
    const app = await this.addClient('writer', 'app', '--redis', `${this.host}:${port}`);
    await app.ok('start');
    this.#load = spawnLocalLoad(app.directory, ['bullmq:beside'], {
      REDIS_URL: `unix://${app.path('run', 'redis.sock')}`,
      ...(hasLongLocks && LONG_LOCKS),
    });
    await this.jobs.begin();
    return app;
  }

  get jobs(): JobCounter {
    return this.#load!.jobs;
  }

  /** Whether a Redis client with these authorities accepts db1's gateway. */
  async verifiesGateway(ca: string): Promise<boolean> {
    const socket = connect({ host: '127.0.0.1', port: this.redisPort, ca });
    return await once(socket, 'secureConnect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  }

  async dispose(): Promise<void> {
    this.#load?.stop();
    await Promise.all(
      this.#directories.map(async (directory) => {
        await directory.run(['stop']);
        await directory.dispose();
      }),
    );
  }

  async #newAddress(node: TempCluster): Promise<string> {
    const [port] = await freePorts(1);
    this.#addresses.set(node, `${this.host}:${port}`);
    return this.addressOf(node);
  }
}

export function trustOf(node: TempCluster): string {
  return readFileSync(node.path('tls', 'ca.pem'), 'utf8');
}
