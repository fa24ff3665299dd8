/** Cluster directories on one machine, of which `far` reaches the others only through a narrow link. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { commandOf } from '../omnikv/omnikv-system.ts';
import { freePorts } from '../ports.ts';
import { NarrowLink, type LinkShape } from './link.ts';

const SITES = ['far', 'second', 'first'] as const;
type Site = (typeof SITES)[number];

/** The built checkouts that run on the two sides of the link. */
export interface Builds {
  readonly near: string;
  readonly far: string;
}

const addressOf = (port: number): string => `127.0.0.1:${port}`;

export class Sites {
  readonly root: string;
  readonly builds: Builds;
  readonly link: NarrowLink;

  constructor(root: string, builds: Builds, shape: LinkShape) {
    this.root = root;
    this.builds = builds;
    this.link = new NarrowLink(shape);
  }

  run(site: Site, ...words: readonly string[]): Promise<string> {
    const command = commandOf(site === 'far' ? this.builds.far : this.builds.near);
    return command(join(this.root, site), ...words);
  }

  gatewayOf(site: Site): { readonly path: string } {
    return { path: join(this.root, site, 'run/redis.sock') };
  }

  /** Starts one node with a gateway, and lets `far` join as a client with that role and a gateway. */
  async startForClient(role: 'writer' | 'admin'): Promise<void> {
    await this.run('first', 'init', '--nodes', '1', ...(await this.#behindLink()));
    await this.run('first', 'start', '--redis', String(await this.#freePort()));
    const gateway = ['--redis', String(await this.#freePort())];
    await this.run('far', 'join', await this.#invite(role, 'far'), ...gateway);
  }

  /** Starts two nodes, of which the first has a gateway. */
  async startPair(): Promise<void> {
    const direct = async (): Promise<string[]> => {
      const address = addressOf(await this.#freePort());
      return ['--listen', address, '--advertise', address];
    };
    await this.run('first', 'init', '--nodes', '1', ...(await direct()));
    await this.run('first', 'start', '--redis', String(await this.#freePort()));
    await this.run('second', 'join', await this.#invite('node'), ...(await direct()));
    await this.run('second', 'start');
  }

  /** The nodes with lower ids dial the new one, so all their traffic with it crosses the link. */
  async prepareFarNode(): Promise<void> {
    await this.run('far', 'join', await this.#invite('node'), ...(await this.#behindLink()));
  }

  async stop(): Promise<void> {
    for (const site of SITES)
      if (existsSync(join(this.root, site, 'config'))) await this.run(site, 'stop', '--force');
    this.link.close();
  }

  async #behindLink(): Promise<string[]> {
    const [port = 0, targetPort = 0] = await freePorts(2);
    await this.link.listen(port, targetPort);
    return ['--listen', addressOf(targetPort), '--advertise', addressOf(port)];
  }

  async #freePort(): Promise<number> {
    return (await freePorts(1))[0]!;
  }

  async #invite(...words: readonly string[]): Promise<string> {
    const answer = await this.run('first', 'invite', ...words, '--json');
    return (JSON.parse(answer) as { invitation: string }).invitation;
  }
}
