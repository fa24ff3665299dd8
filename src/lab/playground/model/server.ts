/** One real `OmniPaxos` instance, on a disk that syncs only when it is told to. */

import { MemoryStorage } from '../../../core/log/storage/memory-storage.ts';
import { ballotsEqual, compareBallots } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../core/log/omnipaxos/model/messages.ts';
import type { Storage, StorageBatch } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { OmniPaxos, type OmniPaxosStatus } from '../../../core/log/omnipaxos/omnipaxos.ts';
import type { Entry, Reply, ServerState, Stored } from './state.ts';

const ELECTION_TICKS = 5;
/** Resends are rare, so that they do not crowd out the steps of an election. */
const TIMEOUTS = {
  electionTickTimeout: ELECTION_TICKS,
  resendMessageTickTimeout: 3 * ELECTION_TICKS,
};

/** Every timeout of the protocol has fired after this many heartbeat rounds without news. */
const IDLE_ROUNDS = 6;
/** Late replies lengthen a round to twice their delay, up to this limit. */
const MAX_ROUND_TICKS = 8 * ELECTION_TICKS;
/** A leader whose followers had slow disks may wait this long for its disk before it gives up. */
const MAX_STALL_TICKS = 100 * ELECTION_TICKS;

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
  #unsyncedTicks = 0;
  /** The protocol's status has only completed rounds, so the current one is read from the messages. */
  #heartbeatRound: number | undefined;
  readonly #replies = new Map<number, Reply>();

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
      followed: status?.election.followed ?? this.#written.promise,
      heartbeatRound: this.#heartbeatRound,
      lastReplies: (status?.peers ?? []).flatMap(({ pid, lastReply }) =>
        lastReply === undefined ? [] : [replyOf(pid, lastReply)],
      ),
      replies: [...this.#replies.values()],
      decidedIdx: (status ?? this.#cache.state()).decidedIdx,
      durable: this.#durable,
      disk: this.disk,
      ...this.#written,
    };
  }

  /** After this many ticks without news, no further tick changes anything. */
  get idleTicks(): number {
    const status = this.paxos?.status();
    const delays = status?.peers.map(({ roundTripTicks = 0 }) => roundTripTicks) ?? [];
    const roundTicks = Math.min(Math.max(ELECTION_TICKS, 2 * Math.max(...delays)), MAX_ROUND_TICKS);
    const mayGiveUp =
      roleOf(status) === 'leader' && status!.election.isHappy && this.#unsynced.length > 0;
    const stallTicks = mayGiveUp ? Math.max(0, MAX_STALL_TICKS - this.#unsyncedTicks) : 0;
    return stallTicks + IDLE_ROUNDS * roundTicks;
  }

  tick(): void {
    if (this.#unsynced.length > 0) this.#unsyncedTicks += 1;
    this.paxos?.tick();
  }

  receive(message: Message<Entry>): void {
    const { from, body } = message;
    if (body.kind === 'heartbeatReply' && body.heartbeatRound === this.#heartbeatRound)
      this.#replies.set(from, replyOf(from, body));
    this.paxos?.handleIncoming(message);
  }

  takeMessages(): readonly Message<Entry>[] {
    const messages = this.paxos?.takeOutgoingMessages() ?? [];
    for (const { body } of messages)
      if (body.kind === 'heartbeatRequest') this.#startRound(body.heartbeatRound);
    return messages;
  }

  sync(): void {
    this.#synced.push(...this.#unsynced.splice(0));
    this.#unsyncedTicks = 0;
    this.#durable = this.#written;
    this.paxos?.durable(this.#position);
  }

  crash(): void {
    this.paxos = undefined;
    this.#startRound(undefined);
    this.#unsynced = [];
    this.#unsyncedTicks = 0;
    this.#position = 0;
    this.#cache = new MemoryStorage();
    for (const batch of this.#synced) this.#cache.submit(batch);
    this.#written = contentOf(this.#cache);
  }

  recover(): void {
    this.#start().failRecovery();
  }

  #startRound(heartbeatRound: number | undefined): void {
    this.#heartbeatRound = heartbeatRound;
    this.#replies.clear();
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
        const { promise } = cache.state();
        // A new candidate starts a round, but sends its requests only once its ballot is durable.
        if (promise.pid === this.pid && !ballotsEqual(promise, this.#written.promise))
          this.#startRound(undefined);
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

function replyOf(pid: number, { ballot, followed, isHappy }: Omit<Reply, 'pid'>): Reply {
  return { pid, ballot, followed, isHappy };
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
