/**
 * Nodes and clients in directories of their own, with ports on one loopback address, and a BullMQ
 * application beside a gateway of its own.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';

import { freePorts } from '../../bench/processes.js';
import { TempCluster } from './temp-cluster.js';
import { until } from './until.js';

const JOBS_PROGRAM = fileURLToPath(new URL('rotation-jobs.js', import.meta.url));

export class RotationDrill {
  readonly db1: TempCluster;
  /** The directory from which the operator works. */
  admin: TempCluster;
  /** The port of db1's gateway, whose certificate comes from the cluster's authority. */
  redisPort = 0;
  readonly #directories: TempCluster[] = [];
  readonly #addresses = new Map<TempCluster, string>();
  #jobs: ChildProcess | undefined;
  #printed = '';

  /** `host` is a loopback address that no other test uses. */
  constructor(readonly host: string) {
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
  async startJobs(): Promise<TempCluster> {
    const app = await this.addClient('writer', 'app', '--redis');
    await app.ok('start');
    this.#jobs = spawn(process.execPath, [JOBS_PROGRAM, app.path('run', 'redis.sock')]);
    for (const stream of [this.#jobs.stdout!, this.#jobs.stderr!])
      stream.on('data', (chunk: Buffer) => (this.#printed += String(chunk)));
    await this.moreJobs();
    return app;
  }

  /** Waits until BullMQ has run some more jobs. */
  async moreJobs(): Promise<void> {
    const total = this.#ids('ran').length + 3;
    const what = () => `more jobs after ${this.#printed.slice(-500)}`;
    await until(() => this.#ids('ran').length >= total, what);
  }

  /** Ends the adding. Every job must have been acknowledged, and must have run exactly once. */
  async expectEveryJobOnce(): Promise<void> {
    this.#jobs!.stdin!.write('\n');
    await until(() => this.#printed.includes('ended\n'), 'the last job');
    await until(() => this.#ids('ran').length >= this.#ids('added').length, 'all jobs to run');
    expect(this.#ids('failed')).toEqual([]);
    expect(this.#ids('ran').toSorted()).toEqual(this.#ids('added').toSorted());
  }

  /** Ends the adding, and returns a function that lists the acknowledged jobs which have not run. */
  async endJobs(): Promise<() => string[]> {
    this.#jobs!.stdin!.write('\n');
    await until(() => this.#printed.includes('ended\n'), 'the last job');
    return () => {
      const ran = new Set(this.#ids('ran'));
      return this.#ids('added').filter((id) => !ran.has(id));
    };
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
    this.#jobs?.kill('SIGKILL');
    await Promise.all(
      this.#directories.map(async (directory) => {
        await directory.run(['stop']);
        await directory.dispose();
      }),
    );
  }

  #ids(word: string): string[] {
    return this.#printed.match(new RegExp(`(?<=^${word} ).*(?=\\n)`, 'gm')) ?? [];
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
