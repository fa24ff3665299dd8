/**
 * A cluster whose members change under faults: nodes join, leave, and lose their disks permanently.
 *
 * Time is virtual, as in `cluster.ts`. Entries and stop signs are strings. Two invariants are added
 * to those of every cluster: one stop sign is effective per configuration, and a node that has
 * accepted in a configuration has the preceding stop sign on its disk (M1).
 */

import { checkedTick } from './checked-tick.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import type { Configuration } from '../../src/core/base/membership.ts';
import type { Ballot } from '../../src/core/log/omnipaxos/model/ballot.ts';
import type { StopSign, StopSigns } from '../../src/core/log/omnipaxos/model/stop-sign.ts';
import { EventQueue } from '../../src/lab/simulator/base/event-queue.ts';
import { Prng } from '../../src/lab/simulator/base/prng.ts';
import { ClusterNode, type NodeHooks } from './cluster-node.ts';
import { Invariants, InvariantViolation, type DecidingQuorum } from './invariants.ts';
import { GOOD_LINK, Network, type Range } from './network.ts';
import { Snapshots } from './snapshots.ts';

const STOP = 'stop sign ';

export const textStopSigns: StopSigns<string> = {
  of: (entry) =>
    entry.startsWith(STOP) ? (JSON.parse(entry.slice(STOP.length)) as StopSign) : undefined,
  entryOf: (stopSign) => STOP + JSON.stringify(stopSign),
};

export class ChangingCluster {
  readonly seed: string;
  readonly prng: Prng;
  readonly events = new EventQueue();
  readonly network: Network<string>;
  readonly invariants: Invariants<string>;
  readonly snapshots: Snapshots;
  readonly nodes = new Map<number, ClusterNode>();
  /** The nodes whose disks are permanently lost. */
  readonly lost = new Set<number>();
  flushUs: Range = { min: 50, max: 3_000 };
  entryBytes = 32;
  enteredCount = 0;
  /** Every ballot with which a node has stood for election. */
  readonly ballots: Ballot[] = [];
  readonly #first: Configuration;
  /** The effective stop signs, with their indices. */
  readonly #stopSigns: { readonly idx: number; readonly next: Configuration }[] = [];
  #scannedIdx = 0;
  #entryCount = 0;
  readonly #reads: number[] = [];
  readonly #diskPrng: Prng;

  constructor(options: { readonly seed: string; readonly nodes: number }) {
    this.seed = options.seed;
    this.prng = new Prng(this.seed);
    this.#diskPrng = this.prng.split('disk');
    this.network = new Network({
      events: this.events,
      prng: this.prng.split('network'),
      behaviour: GOOD_LINK,
      deliver: (message) => {
        const node = this.nodes.get(message.to);
        if (node === undefined || this.lost.has(message.to)) return;
        node.input(() => node.omniPaxos.handleIncoming(message));
      },
    });
    this.invariants = new Invariants({
      nodes: () => this.nodes.values(),
      quorumAt: (idx) => this.#quorumAt(idx),
    });
    this.snapshots = new Snapshots({
      events: this.events,
      prng: this.prng.split('snapshots'),
      source: (pid, reader) => {
        const isThere = !this.lost.has(pid) && this.network.isUp(pid, reader);
        return isThere ? this.nodes.get(pid) : undefined;
      },
      configurationIn,
    });
    const members = Array.from({ length: options.nodes }, (_, i) => i + 1);
    const majority = Math.floor(members.length / 2) + 1;
    const quorums = { readQuorumSize: majority, writeQuorumSize: majority };
    const lastPid = members.length;
    this.#first = { configurationId: 1, members, ...quorums, sinceIdx: 0, lastPid };
    for (const pid of members) this.#create(pid, members, { isJoining: false });
  }

  get nowMs(): number {
    return this.events.nowUs / 1_000;
  }

  /** The newest configuration that was ever decided. */
  get configuration(): Configuration {
    this.#scan();
    return this.#stopSigns.at(-1)?.next ?? this.#first;
  }

  get living(): ClusterNode[] {
    return [...this.nodes.values()].filter(({ pid }) => !this.lost.has(pid));
  }

  /** The serving leader of the newest configuration. */
  get leader(): ClusterNode | undefined {
    const { configurationId } = this.configuration;
    return this.living.find(({ isRunning, omniPaxos }) => {
      const own = omniPaxos.getConfiguration()?.configurationId;
      return isRunning && own === configurationId && omniPaxos.status().isServing;
    });
  }

  runFor(ms: number): void {
    const untilUs = this.events.nowUs + Math.round(ms * 1_000);
    while (this.events.step(untilUs));
  }

  runUntil(what: string, condition: () => boolean, withinMs = 10_000): void {
    const deadlineUs = this.events.nowUs + withinMs * 1_000;
    while (!condition()) {
      if (this.events.step(deadlineUs)) continue;
      throw new Error(`not in time: ${what}: ${this.describe()}`);
    }
  }

  /** Adds a learner with the next id. It votes once a stop sign names it. */
  join(): ClusterNode {
    const pid = this.nodes.size + 1;
    return this.#create(pid, this.configuration.members, { isJoining: true });
  }

  /** Proposes a change at `node`. Returns the error id if the change is rejected. */
  reconfigure(node: ClusterNode, members: readonly number[]): string | undefined {
    try {
      node.input(() => node.omniPaxos.reconfigure({ members }));
      return undefined;
    } catch (error) {
      if (error instanceof OmnikvError && error.code !== 'OMNIKV_IO') return error.code;
      throw error;
    }
  }

  append(node: ClusterNode): void {
    this.#entryCount += 1;
    try {
      node.input(() => node.omniPaxos.append(`entry-${this.#entryCount}`));
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code === 'OMNIKV_IO') throw error;
    }
  }

  requestRead(node: ClusterNode): void {
    const id = this.#reads.push(this.invariants.decided.length) - 1;
    node.input(() => node.omniPaxos.requestRead(id));
  }

  crash(node: ClusterNode, keepFraction = 0): void {
    node.crash(Math.round(node.storage.unsyncedCount * keepFraction));
  }

  /** Destroys the node and its disk. */
  lose(node: ClusterNode): void {
    if (node.state !== 'crashed') this.crash(node);
    this.lost.add(node.pid);
  }

  describe(): string {
    const nodes = this.living.map(({ pid, state, omniPaxos }) => {
      const { compactedIdx, decidedIdx, acceptedIdx, role, phase } = omniPaxos.status();
      const id = omniPaxos.getConfiguration()?.configurationId ?? 0;
      return `${pid}: ${state} c${id} ${role} ${phase} ${compactedIdx}/${decidedIdx}/${acceptedIdx}`;
    });
    return `members ${this.configuration.members.join()}; ${nodes.join('; ')}`;
  }

  #create(
    pid: number,
    members: readonly number[],
    { isJoining }: { readonly isJoining: boolean },
  ): ClusterNode {
    const peers = members.filter((member) => member !== pid);
    const node = new ClusterNode(
      { configurationId: 1, pid, peers, isJoining, stopSigns: textStopSigns },
      this.#hooks(),
    );
    this.nodes.set(pid, node);
    const tick = () => {
      if (this.lost.has(pid)) return;
      if (node.isRunning) node.input(() => checkedTick(node.omniPaxos));
      this.events.after(10_000, tick);
    };
    this.events.after(this.prng.int(0, 9_999), tick);
    this.events.after(0, () => node.start());
    return node;
  }

  #hooks(): NodeHooks {
    return {
      sizeOf: () => this.entryBytes,
      onFlush: (_node, complete) => {
        this.events.after(this.#diskPrng.int(this.flushUs.min, this.flushUs.max), complete);
      },
      onMessage: (node, message) => {
        this.invariants.onSend(node, message);
        this.network.send(message);
      },
      onEvent: (node, event) => {
        if (event.kind === 'configurationEntered') this.enteredCount += 1;
        if (event.kind === 'becameLeader') this.ballots.push(event.ballot);
        if (event.kind === 'snapshotOffered' && event.isNeeded) {
          this.snapshots.fetch(node, event.from, event.offer);
        }
      },
      onRead: (node, read) => {
        if (read.kind !== 'ready') return;
        this.invariants.onRead(node, this.#reads[read.id] ?? 0, read.readIdx);
      },
      afterEvent: (node) => {
        this.invariants.afterEvent(node);
        this.#checkEntered(node);
      },
    };
  }

  #checkEntered({ pid, disk }: ClusterNode): void {
    const { acceptedRound, configuration, decidedIdx } = disk.durable;
    if (acceptedRound.configurationId <= 1) return;
    const hasEntered =
      configuration !== undefined &&
      configuration.configurationId >= acceptedRound.configurationId &&
      decidedIdx >= configuration.sinceIdx;
    if (hasEntered) return;
    throw new InvariantViolation(
      `M1: node ${pid} has accepted in configuration ${acceptedRound.configurationId} without what is before it`,
    );
  }

  #scan(): void {
    const { decided } = this.invariants;
    for (; this.#scannedIdx < decided.length; this.#scannedIdx++) {
      const stopSign = textStopSigns.of(decided[this.#scannedIdx]!);
      if (stopSign === undefined) continue;
      const { configurationId } = this.#stopSigns.at(-1)?.next ?? this.#first;
      if (stopSign.ends > configurationId) {
        throw new InvariantViolation(`${stopSign.ends} ends before it has begun`);
      }
      if (stopSign.ends !== configurationId) continue;
      this.#stopSigns.push({ idx: this.#scannedIdx, next: stopSign.next });
    }
  }

  #quorumAt(idx: number): DecidingQuorum {
    this.#scan();
    const before = this.#stopSigns.filter((stopSign) => stopSign.idx < idx);
    const { members, writeQuorumSize } = before.at(-1)?.next ?? this.#first;
    const end = this.#stopSigns[before.length];
    return {
      isMember: (pid) => members.includes(pid),
      acceptQuorumSize: writeQuorumSize,
      endIdx: end === undefined ? Infinity : end.idx + 1,
    };
  }
}

function configurationIn(content: readonly string[]): Configuration | undefined {
  let configuration: Configuration | undefined;
  for (const entry of content) {
    const stopSign = textStopSigns.of(entry);
    if (stopSign?.ends === (configuration?.configurationId ?? 1)) configuration = stopSign.next;
  }
  return configuration;
}
