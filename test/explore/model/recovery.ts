/**
 * Runs some servers without faults, with the real election and timers, until they decide a new entry.
 *
 * All other servers stay down, and every earlier message is lost. The servers are not told of new
 * connections, so they must find each other with their own heartbeats and requests.
 */

import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type { Entry } from './inputs.ts';
import { areCompatible, mostDecided, Violation } from './invariants.ts';
import { ELECTION_TICKS, type Server, type Setup } from './server.ts';

const MAX_ELECTION_TIMEOUTS = 30;
/** Servers that answer each other without end must not keep the time from passing. */
const MAX_HOPS_PER_TICK = 8;
const NEW_ENTRY = 'new';

/** A violation that shows while the servers `running` try to go on. */
export class Stall extends Violation {
  readonly running: readonly Pid[];

  constructor(running: readonly Pid[], problem: string) {
    super(`after the faults have stopped and only n${running.join()} run, ${problem}`);
    this.running = running;
  }
}

/**
 * Throws a `Stall` unless the running members first catch up with a leader without any write, and
 * then all decide a new entry, which a read must see. If they are a scenario's survivors,
 * `member abandon` runs too.
 */
export function recover({ protocol, scenario }: Setup, servers: readonly Server[]): void {
  const running = servers.map(({ pid }) => pid);
  const abandons = scenario.survivors?.some((survivors) => survivors.join() === running.join());
  protocol.electionMode.isFree = false;
  try {
    new Recovery(servers, abandons === true).run();
  } catch (error) {
    throw error instanceof Violation ? new Stall(running, error.message) : error;
  } finally {
    protocol.electionMode.isFree = true;
  }
}

class Recovery {
  readonly #servers: readonly Server[];
  readonly #abandons: boolean;
  #network: Message<Entry>[] = [];

  constructor(servers: readonly Server[], abandons: boolean) {
    this.#servers = servers;
    this.#abandons = abandons;
  }

  run(): void {
    this.#onEach(({ disk, node }) => {
      disk.isSlow = false;
      while (disk.flushOne());
      node.durable(disk.durablePosition);
    });
    for (let tick = 0; tick < MAX_ELECTION_TIMEOUTS * ELECTION_TICKS; tick++) {
      this.#onEach(({ node }) => node.tick());
      if (this.#abandons) this.#onEach((server) => this.#abandon(server));
      const leader = this.#servers.find((server) => this.#isFollowed(server));
      if (leader === undefined) continue;
      this.#use(leader, ({ node }) => node.appendNow([NEW_ENTRY]));
      this.#deliver();
      if (!this.#isFollowed(leader) || !leader.decided.includes(NEW_ENTRY)) continue;
      this.#checkLogs();
      return this.#checkRead(leader);
    }
    const timeouts = `${MAX_ELECTION_TIMEOUTS} election timeouts`;
    throw new Violation(`they do not catch up and decide a new entry within ${timeouts}`);
  }

  /** Whether the server is a ready leader, whose whole log all running members have decided. */
  #isFollowed({ node, pid }: Server): boolean {
    const leader = node.getCurrentLeader();
    if (leader?.pid !== pid || !leader.isReady) return false;
    const members = node.getConfiguration()?.members ?? [];
    return this.#servers.every(
      (other) =>
        !members.includes(other.pid) || other.node.getDecidedIdx() === node.getAcceptedIdx(),
    );
  }

  #abandon(server: Server): void {
    const members = this.#servers.map(({ pid }) => pid);
    server.narrow(members, MAX_ELECTION_TIMEOUTS * ELECTION_TICKS);
    if (server.node._configurations.members.isNarrowed) server.change({ members });
  }

  #checkLogs(): void {
    const longest = mostDecided(this.#servers).decided;
    if (this.#servers.every(({ decided }) => areCompatible(decided, longest))) return;
    throw new Violation('they decide different entries');
  }

  #checkRead(leader: Server): void {
    const { servedReadCount, decided } = leader;
    this.#use(leader, ({ node }) => node.requestRead(decided.length));
    this.#deliver();
    if (leader.servedReadCount === servedReadCount)
      throw new Violation('their leader serves no read');
  }

  #onEach(use: (server: Server) => unknown): void {
    for (const server of this.#servers) this.#use(server, use);
    this.#deliver();
  }

  #use(server: Server, use: (server: Server) => unknown): void {
    this.#network.push(...server.run(() => void use(server))!);
  }

  #deliver(): void {
    for (let hop = 0; hop < MAX_HOPS_PER_TICK && this.#network.length > 0; hop++) {
      const messages = this.#network;
      this.#network = [];
      for (const message of messages) {
        const receiver = this.#servers.find(({ pid }) => pid === message.to);
        if (receiver !== undefined) this.#use(receiver, () => receiver.receive(message));
      }
    }
  }
}
