/** One real `OmniPaxos` instance, on a disk that syncs only when it is told to. */

import { MemoryStorage } from '../../core/io/storage/memory-storage.js';
import { compareBallots } from '../../core/logic/omnipaxos/model/ballot.js';
import type { HeartbeatReply, Message } from '../../core/logic/omnipaxos/model/messages.js';
import type { Storage, StorageBatch } from '../../core/logic/omnipaxos/model/storage-port.js';
import { OmniPaxos, type OmniPaxosStatus } from '../../core/logic/omnipaxos/omnipaxos.js';
import type { Entry, ServerState, Stored } from './state.js';

export const ELECTION_TICKS = 5;
/** Resends are rare, so that they do not crowd out the steps of an election. */
const TIMEOUTS = {
  electionTickTimeout: ELECTION_TICKS,
  resendMessageTickTimeout: 3 * ELECTION_TICKS,
};

export class Server {
  readonly pid: number;
  readonly #peers: readonly number[];
  /** Undefined while the server is crashed. */
  paxos: OmniPaxos<Entry> | undefined;
  isStalled = false;
  readonly #synced: StorageBatch<Entry>[] = [];
  #unsynced: StorageBatch<Entry>[] = [];
  /** The result of all batches, synced or not, like an operating system's page cache. */
  #cache = new MemoryStorage<Entry>();
  #written = contentOf(this.#cache);
  #durable = this.#written;
  /** The number of batches that the current instance has submitted. */
  #position = 0;
  #heartbeatRound = 0;
  /** The latest reply of each peer. */
  readonly #replies = new Map<number, HeartbeatReply>();

  constructor(pid: number, pids: readonly number[]) {
    this.pid = pid;
    this.#peers = pids.filter((peer) => peer !== pid);
    this.#start();
  }

  get disk(): ServerState['disk'] {
    if (this.isStalled) return 'stalled';
    return this.#unsynced.length > 0 ? 'syncing' : 'idle';
  }

  get state(): ServerState {
    const status = this.paxos?.status();
    return {
      pid: this.pid,
      role: roleOf(status),
      isHappy: status?.election.isHappy ?? false,
      hasQuorum: status?.election.hasQuorum ?? false,
      lacksLeader:
        status?.election.isHappy === false &&
        compareBallots(this.#written.promise, status.election.followed) <= 0,
      heard: [...this.#replies]
        .filter(([, { heartbeatRound }]) => heartbeatRound >= this.#heartbeatRound - 1)
        .map(([pid, { isHappy }]) => ({ pid, isHappy })),
      decidedIdx: (status ?? this.#cache.state()).decidedIdx,
      durable: this.#durable,
      disk: this.disk,
      ...this.#written,
    };
  }

  receive(message: Message<Entry>): void {
    if (message.body.kind === 'heartbeatReply') this.#replies.set(message.from, message.body);
    this.paxos?.handleIncoming(message);
  }

  takeMessages(): readonly Message<Entry>[] {
    const messages = this.paxos?.takeOutgoingMessages() ?? [];
    for (const { body } of messages)
      if (body.kind === 'heartbeatRequest') this.#heartbeatRound = body.heartbeatRound;
    return messages;
  }

  sync(): void {
    this.#synced.push(...this.#unsynced.splice(0));
    this.#durable = this.#written;
    this.paxos?.durable(this.#position);
  }

  crash(): void {
    this.paxos = undefined;
    this.#replies.clear();
    this.#unsynced = [];
    this.#position = 0;
    this.#cache = new MemoryStorage();
    for (const batch of this.#synced) this.#cache.submit(batch);
    this.#written = contentOf(this.#cache);
  }

  recover(): void {
    this.#start().failRecovery();
  }

  #start(): OmniPaxos<Entry> {
    const options = { configurationId: 1, pid: this.pid, peers: this.#peers, ...TIMEOUTS };
    this.paxos = new OmniPaxos(options, this.#storage());
    return this.paxos;
  }

  /** The instance learns what is durable only from `sync`. */
  #storage(): Storage<Entry> {
    const cache = this.#cache;
    const unused = (): never => {
      throw new Error('the protocol never flushes or closes its storage');
    };
    return {
      isUsed: cache.isUsed,
      durablePosition: 0,
      failure: undefined,
      state: () => cache.state(),
      entries: (...range) => cache.entries(...range),
      sizeOf: (entry) => cache.sizeOf(entry),
      submit: (batch) => {
        cache.submit(batch);
        this.#unsynced.push(batch);
        this.#written = contentOf(cache);
        return ++this.#position;
      },
      startFlush: unused,
      flush: unused,
      close: unused,
    };
  }
}

function contentOf(storage: Storage<Entry>): Stored {
  const { promise, acceptedRound, acceptedIdx } = storage.state();
  return { promise, acceptedRound, log: storage.entries(0, acceptedIdx, Infinity, 'byReference') };
}

function roleOf(status: OmniPaxosStatus | undefined): ServerState['role'] {
  if (status === undefined) return 'crashed';
  if (status.role === 'leader') return status.phase === 'accept' ? 'leader' : 'candidate';
  return status.phase === 'recover' ? 'recovering' : 'follower';
}
