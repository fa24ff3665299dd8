/** Warns of the mistakes that the protocol's own messages and state reveal. It sends and drops nothing. */

import type { LogIndex, Pid } from '../omnipaxos/model/ballot.ts';
import type { Message, SnapshotOffer } from '../omnipaxos/model/messages.ts';
import type { ServerContext } from './named/server-context.ts';

/** A warning needs evidence from this many election timeouts, so that a stray message causes none. */
const MISTAKE_TIMEOUTS = 10;
/** A program that transfers snapshots itself needs some time for that. */
const SNAPSHOT_TIMEOUTS = 50;

const NO_SNAPSHOT =
  'it cannot catch up without a snapshot, and none has been installed. Unless your program is still ' +
  'transferring one for installSnapshot, build all servers with the options clusterName and snapshots';

export class MistakeWatch<T> {
  readonly #context: ServerContext<T>;
  readonly #evidence = new Map<string, { readonly count: number; readonly atTick: number }>();
  /** A configuration that a peer is in, and an index by which this server must have entered it. */
  #later: { readonly configurationId: number; readonly decidedIdx: LogIndex } | undefined;
  #waitingAtIdx: LogIndex | undefined;
  #awaitedTicks = 0;

  constructor(context: ServerContext<T>) {
    this.#context = context;
  }

  /** `decidedIdx` is that of the sender. */
  noteHeartbeat({ from, to, configurationId }: Message<T>, decidedIdx: LogIndex): void {
    const { pid, server } = this.#context;
    const ours = server.getConfiguration();
    if (to !== pid) {
      // A joining server may have taken over the address of the member that it replaces.
      if (ours?.members.includes(pid) === true && ours.members.includes(to))
        this.#suspect(
          'it keeps getting messages for other servers, and ignores them. Send each message to its message.to',
        );
    } else if (ours === undefined || configurationId > ours.configurationId)
      this.#noteLaterConfiguration(configurationId, decidedIdx);
    else if (configurationId < ours.configurationId && ours.sinceIdx === 0)
      this.#suspect(
        `server ${from} has the configurationId ${configurationId} instead of ${ours.configurationId}. The first members must all start with the same one`,
      );
    else if (
      from > ours.lastPid ||
      (configurationId === ours.configurationId && !ours.members.includes(from))
    )
      this.#suspectStranger(from, ours.members);
  }

  noteOffer({ isAnswer, snapshot }: SnapshotOffer, isGettingSnapshot: boolean): void {
    const decidedIdx = this.#context.server.getDecidedIdx();
    if (!isAnswer || snapshot.snapshotIdx <= decidedIdx) return;
    if (isGettingSnapshot || decidedIdx !== this.#waitingAtIdx) this.#evidence.delete(NO_SNAPSHOT);
    this.#waitingAtIdx = decidedIdx;
    this.#suspect(NO_SNAPSHOT, SNAPSHOT_TIMEOUTS);
  }

  /** Called in every tick with the first members for which this server waits. */
  noteAwaited(pids: readonly Pid[]): void {
    this.#awaitedTicks = pids.length === 0 ? 0 : this.#awaitedTicks + 1;
    if (this.#awaitedTicks !== MISTAKE_TIMEOUTS * this.#context.timeoutTicks) return;
    this.#context.warn(
      `its log is empty, so it waits for all first members, and gets no answer from server ${pids.join(', ')}. ` +
        'Start every first member, and give all the same members. If one will never start, create the cluster again ' +
        'on new storages without it in peers; any entries that only the missing servers hold are then lost',
    );
  }

  /** A server that is merely behind enters the configuration before it reaches the peer's index. */
  #noteLaterConfiguration(configurationId: number, decidedIdx: LogIndex): void {
    const { server } = this.#context;
    const ownId = server.getConfiguration()?.configurationId ?? 0;
    if (this.#later === undefined || this.#later.configurationId <= ownId)
      this.#later = { configurationId, decidedIdx };
    if (server.getDecidedIdx() < this.#later.decidedIdx) return;
    this.#suspect(
      `it has the entries of a peer in configuration ${this.#later.configurationId}, but has not entered that configuration. ` +
        'Either it started with another configurationId, installSnapshot got no configuration, a codec altered the stop sign, ' +
        'or its peers list it as a first member although it has isJoining. Correct that, and replace this server under a new pid',
    );
  }

  #suspectStranger(from: Pid, members: readonly Pid[]): void {
    this.#suspect(
      `server ${from} acts as a member, but the members here are ${members.join(', ')}, so the two may decide different entries. ` +
        'The first members must all list each other as peers, and a later one needs isJoining',
    );
  }

  #suspect(warning: string, timeouts = MISTAKE_TIMEOUTS): void {
    const { nowTicks, timeoutTicks, warn } = this.#context;
    const { count, atTick } = this.#evidence.get(warning) ?? { count: 0, atTick: -Infinity };
    if (nowTicks() - atTick < timeoutTicks) return;
    this.#evidence.set(warning, { count: count + 1, atTick: nowTicks() });
    if (count + 1 >= timeouts) warn(warning);
  }
}
