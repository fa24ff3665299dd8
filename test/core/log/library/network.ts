/** Servers on a network that delivers at once. A server that throws leaves, as its process would. */

import * as current from '../../../../src/index.ts';
import { OmniPaxosConfig } from '../../../../src/core/log/config/omnipaxos-config.ts';
import type { Library } from './fault-run.ts';
import { TIMEOUT, type Sent } from './programs.ts';

export const THREE = [1, 2, 3];
/** The bare protocol, in which an empty storage votes. */
export const UNGUARDED = { ...current, OmniPaxosConfig } as unknown as Library;

interface Start extends current.BuildOptions<unknown>, Partial<current.ClusterOptions> {
  readonly members?: readonly number[];
  readonly config?: Partial<current.OmniPaxosConfigOptions>;
  /** Default: the storage of this pid's last start, or a new one. */
  readonly storage?: current.Storage<unknown>;
  readonly library?: Library;
}

export class Network {
  readonly running = new Map<number, current.NamedOmniPaxos<unknown>>();
  readonly storages = new Map<number, current.Storage<unknown>>();
  readonly errors = new Map<number, current.OmnikvError>();
  /** Returns the messages that arrive for one that was sent. */
  carry = (message: Sent): Sent[] => [message];
  #side: readonly number[] = [];

  /** Starts these members, and lets them found a cluster. */
  static of(members: readonly number[], start: Start = {}) {
    const network = new Network();
    for (const pid of members) network.start(pid, { members, ...start });
    return network.run();
  }

  start(pid: number, start: Start = {}) {
    const { members = THREE, config, library = current, storage: given, ...options } = start;
    const storage = given ?? this.storages.get(pid) ?? new current.MemoryStorage();
    const peers = members.filter((peer) => peer !== pid);
    const timeouts = { electionTickTimeout: TIMEOUT, resendMessageTickTimeout: 8 };
    const settings = { configurationId: 1, pid, peers, ...timeouts, ...config };
    const server = new library.OmniPaxosConfig(settings).build(storage, options);
    this.storages.set(pid, storage);
    this.running.set(pid, server);
    this.errors.delete(pid);
    return server;
  }

  startEmpty(pid: number, start: Start = {}) {
    return this.start(pid, { ...start, storage: new current.MemoryStorage() });
  }

  at(pid: number) {
    return this.running.get(pid)!;
  }

  get leader() {
    return [...this.running].find(([, server]) => server.status().isServing)![0];
  }

  get follower() {
    return [...this.running.keys()].find((pid) => pid !== this.leader)!;
  }

  /** Cuts these servers off from all others. Without arguments, it heals the network. */
  cut(...side: number[]) {
    this.#side = side;
    return this;
  }

  run(ticks = 15 * TIMEOUT) {
    for (let tick = 0; tick < ticks; tick++) {
      for (const [pid, server] of this.running) {
        this.#guarded(pid, () => {
          server.tick();
          for (const message of server.takeOutgoingMessages()) this.#send(message);
        });
      }
    }
    return this;
  }

  write(pid: number, entry: unknown) {
    this.at(pid).append(entry);
    return this.run();
  }

  logOf(pid: number) {
    return this.at(pid)
      .readDecided(0)
      .filter((entry) => !current.isStopSign(entry));
  }

  #send(sent: Sent) {
    if (this.#side.includes(sent.from) !== this.#side.includes(sent.to)) return;
    for (const message of this.carry(sent))
      this.#guarded(sent.to, () => this.running.get(sent.to)?.handleIncoming(message));
  }

  #guarded(pid: number, call: () => void) {
    try {
      call();
    } catch (error) {
      if (!(error as current.OmnikvError).code?.startsWith('OMNIKV_')) throw error;
      this.errors.set(pid, error as current.OmnikvError);
      this.running.delete(pid);
    }
  }
}

export const asJson = (message: Sent): Sent[] => [JSON.parse(JSON.stringify(message))];

export const withHeader = (message: Sent, fields: object): Sent =>
  message.header ? { ...message, header: { ...message.header, ...fields } } : message;
