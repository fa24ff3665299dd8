/**
 * Restores a cluster from copies of different ages, and checks that forked logs are never joined (P14).
 *
 * Such a restore breaks agreement, on which all other invariants rest. It therefore has a cluster of
 * its own, with the real protocol and codec, but without disks, replicas or clients.
 */

import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import type { Pid } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { MessageBody } from '../../../core/log/omnipaxos/model/messages.ts';
import { encodePeerMessage } from '../../../core/log/wire/peer-codec.ts';
import type { Mark } from '../base/marks.ts';
import type { Prng } from '../base/prng.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import { PeerReceiver } from '../node/peer-traffic.ts';
import {
  CopiedServer,
  ELECTION_TICKS,
  type Copy,
  type LogView,
  type State,
} from './copied-server.ts';

const RESTORE_COUNT = 4;
const HISTORY_TICKS = 120;
const FAULTY_TICKS = 120;
const HEALING_TICKS = 40 * ELECTION_TICKS;

interface CopiesOptions {
  readonly prng: Prng;
  readonly onTrace: ((line: string) => void) | undefined;
  readonly onMark: (mark: Mark) => void;
}

interface Frame {
  readonly from: Pid;
  readonly to: Pid;
  readonly atTick: number;
  readonly bytes: Uint8Array;
  readonly sender: LogView;
}

/** Throws an `InvariantViolation`. */
export function restoreCopies(options: CopiesOptions): void {
  for (let count = 0; count < RESTORE_COUNT; count++)
    new Restore({ ...options, prng: options.prng.split(`restore ${count}`) }).run();
}

class Restore {
  readonly #options: CopiesOptions;
  readonly #pids: readonly Pid[];
  readonly #writeShare: number;
  readonly #snapshotShare: number;
  readonly #snapshots: State[] = [];
  readonly #servers = new Map<Pid, CopiedServer>();
  readonly #receiver = new PeerReceiver();
  /** The state on which each entry that was proposed after the restore was first applied. */
  readonly #statesBefore = new Map<number, string>();
  #frames: Frame[] = [];
  #ticks = 0;
  #nextValue = 0;
  #firstNewValue = Infinity;
  #isolated: Pid | undefined;
  #stoppedCount = 0;
  #hasJoinedBlindly = false;

  constructor(options: CopiesOptions) {
    const { prng } = options;
    this.#options = options;
    this.#pids = prng.pick([
      [1, 2, 3],
      [1, 2, 3],
      [1, 2, 3, 4, 5],
    ]);
    this.#writeShare = prng.pick([0.03, 0.2, 0.8]);
    this.#snapshotShare = prng.pick([0, 0, 0.02]);
  }

  run(): void {
    const { prng, onMark } = this.#options;
    const isConsistent = prng.chance(0.15);
    const copies = this.#takeCopies(isConsistent);
    this.#servers.clear();
    this.#frames = [];
    this.#firstNewValue = this.#nextValue;
    const starts = this.#pids.map(() => (prng.chance(0.5) ? 0 : this.#drawTick(FAULTY_TICKS)));
    for (let tick = 0; tick < FAULTY_TICKS; tick++) {
      for (const pid of this.#pids) if (starts[pid - 1] === tick) this.#start(pid, copies.get(pid));
      this.#tickWithFaults();
    }
    this.#isolated = undefined;
    for (let tick = 0; tick < HEALING_TICKS; tick++) this.#tick(0);
    if (this.#stoppedCount > 0) onMark('server with a forked log stopped');
    if (isConsistent && this.#stoppedCount > 0) fail('a server of a consistent copy has stopped');
    if (!this.#hasJoinedBlindly) this.#requireProgress(isConsistent);
  }

  /** Runs the original cluster, and copies each server at its own moment, or all at the same one. */
  #takeCopies(isConsistent: boolean): Map<Pid, Copy> {
    const { prng } = this.#options;
    const shared = this.#drawTick(HISTORY_TICKS);
    const moments = this.#pids.map(() => {
      return isConsistent || prng.chance(0.5) ? shared : this.#drawTick(HISTORY_TICKS);
    });
    const copies = new Map<Pid, Copy>();
    for (const pid of this.#pids) this.#start(pid);
    for (let tick = 0; tick < HISTORY_TICKS; tick++) {
      this.#tickWithFaults();
      for (const [pid, server] of this.#servers)
        if (moments[pid - 1] === tick) copies.set(pid, server.copy());
    }
    return copies;
  }

  /** If a quorum of the remaining servers has equal logs, they must all decide a new entry. */
  #requireProgress(isConsistent: boolean): void {
    const servers = [...this.#servers.values()];
    const value = this.#nextValue;
    for (const server of servers) server.append(value);
    for (let tick = 0; tick < 8 * ELECTION_TICKS; tick++) this.#tick(0);
    const quorumSize = this.#quorumSize;
    const serving = servers.filter(({ state }) => state.includes(value));
    if (serving.length === servers.length && serving.length >= quorumSize) return;
    const largestSide = Math.max(
      0,
      ...servers.map(({ paxos }) => servers.length - paxos.forkedPids.length),
    );
    if (serving.length === 0 && largestSide < quorumSize && !isConsistent) return;
    fail(`${serving.length} of ${servers.length} running servers decide a new entry`);
  }

  get #quorumSize(): number {
    return Math.floor(this.#pids.length / 2) + 1;
  }

  #drawTick(tickCount: number): number {
    return Math.floor(this.#options.prng.fraction() * tickCount);
  }

  #start(pid: Pid, copy?: Copy): void {
    this.#options.onTrace?.(`copies: ${pid} starts`);
    this.#servers.set(pid, new CopiedServer(pid, this.#pids, this.#snapshots, copy));
  }

  #tickWithFaults(): void {
    const { prng } = this.#options;
    if (prng.chance(0.03)) this.#isolated = prng.chance(0.5) ? prng.pick(this.#pids) : undefined;
    for (const server of this.#servers.values()) {
      this.#input(server, () => {
        if (prng.chance(0.004)) server.paxos.tryBecomeLeader();
        if (prng.chance(this.#writeShare)) server.append(this.#nextValue++);
        if (prng.chance(this.#snapshotShare)) server.compact(prng.pick([2, 10]));
      });
    }
    this.#tick(0.03);
  }

  #tick(lossShare: number): void {
    const { prng, onTrace } = this.#options;
    this.#ticks += 1;
    const due = this.#frames.filter(({ atTick }) => atTick <= this.#ticks);
    this.#frames = this.#frames.filter(({ atTick }) => atTick > this.#ticks);
    for (const { from, to, bytes, sender } of due) {
      const server = this.#servers.get(to);
      if (server === undefined || from === this.#isolated || to === this.#isolated) continue;
      for (const received of this.#receiver.receive(from, from, bytes)) {
        if (received.kind !== 'message') continue;
        onTrace?.(`copies: ${JSON.stringify(received.message)}`);
        this.#hasJoinedBlindly ||= joinsBlindly(received.message.body, sender, server.view);
        this.#input(server, () => server.paxos.handleIncoming(received.message));
      }
    }
    for (const server of this.#servers.values()) {
      this.#input(server, () => {
        server.paxos.tick();
        for (const message of server.paxos.takeOutgoingMessages()) {
          if (prng.chance(lossShare)) continue;
          const atTick = this.#ticks + (prng.chance(lossShare) ? 3 : 1);
          const { from, to } = message;
          const bytes = encodePeerMessage(message);
          this.#frames.push({ from, to, atTick, bytes, sender: server.view });
        }
      });
    }
  }

  #input(server: CopiedServer, run: () => void): void {
    try {
      run();
      server.apply((value, before) => this.#checkApplied(server.pid, value, before));
    } catch (error) {
      if (error instanceof InvariantViolation) throw error;
      if (errorIdOf(error) !== 'OMNIKV_LOGS_DIFFER')
        fail(`server ${server.pid} has failed: ${reasonOf(error)}`);
      if (server.paxos.forkedPids.length < this.#quorumSize)
        fail(`server ${server.pid} has stopped without a quorum against it`);
      this.#options.onTrace?.(`copies: ${reasonOf(error)}`);
      this.#servers.delete(server.pid);
      this.#stoppedCount += 1;
    }
  }

  /** Two servers that apply the same new entry on different states have joined their logs. */
  #checkApplied(pid: Pid, value: number, before: State): void {
    if (value < this.#firstNewValue || this.#hasJoinedBlindly) return;
    const state = before.join();
    if (!this.#statesBefore.has(value)) this.#statesBefore.set(value, state);
    else if (this.#statesBefore.get(value) !== state)
      fail(`server ${pid} applies entry ${before.length} on another state than a peer did`);
  }
}

/**
 * Whether a message joins two forked logs exactly where one of them begins. The servers then have no
 * entry in common that they could compare, so P14 promises nothing.
 */
function joinsBlindly(body: MessageBody<unknown>, sender: LogView, receiver: LogView): boolean {
  const slice = body.kind === 'promise' ? body.suffix : body;
  if (!('firstIdx' in slice) || slice.firstIdx === 0) return false;
  if (slice.firstIdx !== sender.compactedIdx && slice.firstIdx !== receiver.compactedIdx)
    return false;
  const [sent, own] = [sender, receiver].map(({ state }) => state[slice.firstIdx - 1]);
  return sent !== own;
}

function fail(message: string): never {
  throw new InvariantViolation(62, `after a restore from copies, ${message}`);
}
