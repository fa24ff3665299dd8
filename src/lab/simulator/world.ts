/**
 * A whole cluster in one thread and in virtual time: nodes, disks, network and clients.
 *
 * The world passes events between them, and reports each event to the trace, the coverage marks
 * (counters of rare events) and the invariant checks. The nemesis (nemesis.ts) calls its methods to
 * inject faults. The first violation ends the run and is stored in `violation`, wherever it was
 * thrown.
 */

import { AssertionCounter } from '../../core/base/assert.ts';
import { OmnikvError, reasonOf } from '../../core/base/errors.ts';
import { isPartEntry } from '../../core/store/kv/operations/command-codec.ts';
import { HAND_OVER_TIMEOUT_MS } from '../../core/base/limits.ts';
import {
  differenceOf,
  membershipOf,
  type Configuration,
  type Membership,
} from '../../core/base/membership.ts';
import { parseBallot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../core/log/omnipaxos/model/messages.ts';
import { ClientNetwork, type AnswerListener } from './clients/client-network.ts';
import { drawClientPlan, type ClientPlan } from './clients/client-plan.ts';
import { ConfirmingReader } from './clients/confirming-reader.ts';
import { CoordinationMix } from './clients/coordination-mix.ts';
import { Holders, LockUser } from './clients/lock-user.ts';
import { machineMix } from './clients/machine-mix.ts';
import { redisActors } from './clients/redis-actors.ts';
import { Watcher } from './clients/watcher.ts';
import { SimulatedClient, type SimulatedClientOptions } from './clients/simulated-client.ts';
import { describeMessage } from './base/describe-message.ts';
import { Deployments, STEADY_CLIENT } from './deployments.ts';
import type { DiskEvent } from './disk/faults.ts';
import { EventQueue } from './base/event-queue.ts';
import { checksumOf, EventTrace } from './base/event-trace.ts';
import {
  InvariantViolation,
  violationIn,
  type Violation,
} from './invariants/invariant-violation.ts';
import { checkAssertions } from './invariants/end.ts';
import { Invariants } from './invariants/invariants.ts';
import { EarlyAllowance } from './invariants/leases.ts';
import { observeAnswer } from './invariants/observe-answers.ts';
import { ReadQuorumCheck } from './invariants/read-quorums.ts';
import { ReadRoundCheck } from './read-rounds.ts';
import { MarkCounter } from './base/marks.ts';
import {
  markAnswer,
  markPowerCut,
  markNamed,
  markRenamed,
  markWeather,
  MemberMarks,
  RelayMarks,
  OF_DISK_EVENTS,
  OF_LOG_EVENTS,
  OF_MESSAGES,
  OF_NETWORK_EVENTS,
} from './mark-events.ts';
import { NeededMembers } from './needed-members.ts';
import type { CutLink } from './network/partitions.ts';
import { SimulatedNetwork } from './network/simulated-network.ts';
import type { LinkWeather } from './network/path.ts';
import { PeerReceiver } from './node/peer-traffic.ts';
import type { CoordinationPlan, RedisPlan, RunPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import type { Workload } from './base/workload.ts';
import { RecordedHistory } from './recorded-history.ts';
import { copiesOf, SimulatedNode, type NodeState } from './node/simulated-node.ts';
import { encodeRelay, type ClientRequest, type SideMessage } from '../../core/store/wire/index.ts';
import { encodePeerMessage } from '../../core/log/wire/peer-codec.ts';
import { decodeChunk } from '../../core/store/wire/snapshot-codec.ts';
import type { Reconfiguration } from '../../core/store/wire/client-messages.ts';

export interface WorldOptions {
  readonly plan: RunPlan;
  readonly prng: Prng;
  /** Default: the key-value store. */
  readonly workload?: Workload | undefined;
  readonly onTrace?: ((line: string) => void) | undefined;
  /** Called when a node has exited by itself and may be restarted. */
  readonly onExit: (pid: number) => void;
  /** Called when a leader sends a part of a Redis command without the entry that commits it. */
  readonly onPartSent?: (pid: number) => void;
}

/** Work takes no virtual time, so a process that spins would otherwise hang the simulator. */
const MAX_EVENTS_AT_ONCE = 100_000;

export class World {
  readonly queue = new EventQueue();
  readonly trace: EventTrace;
  readonly marks = new MarkCounter();
  /** The initial membership. */
  readonly membership: Membership;
  /** Every node that has ever existed, including lost ones. */
  readonly nodes = new Map<number, SimulatedNode>();
  readonly clients = new Map<number, SimulatedClient>();
  readonly history = new RecordedHistory(() => this.queue.nowUs);
  readonly network: SimulatedNetwork;
  readonly clientNetwork: ClientNetwork;
  readonly invariants: Invariants;
  readonly needed: NeededMembers;
  /**
   * How often each node has begun to fetch a snapshot. liveness.ts resets and checks the counts.
   */
  readonly fetchCounts = new Map<number, number>();
  /** When a leader last became ready, which means that an accept quorum had accepted its log. */
  leaderReadyUs = 0;
  violation: Violation | undefined;
  /** A test that makes an assertion fail on purpose replaces this. */
  assertions: Pick<AssertionCounter, 'last'> = new AssertionCounter();
  /** Undefined unless some nodes run older code of a user's machine. */
  readonly #deployments: Deployments | undefined;
  readonly #earlyAllowance = new EarlyAllowance();
  readonly #holders = new Holders();
  readonly #options: WorldOptions;
  readonly #receivers = new Map<number, PeerReceiver>();
  readonly #relayMarks = new RelayMarks(this.marks);
  readonly #memberMarks: MemberMarks;
  /** Only the bursts of a gateway's reads put many rounds into one tick. */
  readonly #readRounds: ReadRoundCheck | undefined;
  #readQuorums: ReadQuorumCheck | undefined;

  constructor(options: WorldOptions) {
    const { plan, prng } = options;
    const { nodeCount, flexibleQuorum } = plan.cluster;
    this.#options = options;
    this.trace = new EventTrace(this.queue, options.onTrace);
    const pids = Array.from({ length: nodeCount }, (_, i) => i + 1);
    const [pid = 1, ...peers] = pids;
    this.membership = membershipOf({ configurationId: 1, pid, peers, flexibleQuorum });
    this.invariants = new Invariants({
      membership: this.membership,
      nodes: () => this.nodes.values(),
      newStateMachine: options.workload?.newStateMachine,
      openCopy: copiesOf(plan.cluster),
      nowUs: () => this.queue.nowUs,
      mark: (mark) => this.marks.hit(mark),
      earlyAllowance: this.#earlyAllowance,
      hasMemoryLimit: plan.gateways?.cache?.limit === 'memory',
    });
    const { configurations } = this.invariants;
    this.needed = new NeededMembers(configurations, (pid) => !this.node(pid).isDamaged);
    this.#memberMarks = new MemberMarks(this.marks, configurations);
    this.#deployments = this.#buildDeployments();
    this.#readRounds = plan.gateways && new ReadRoundCheck(this.queue, plan.cluster.tickMs);
    this.network = this.#buildNetwork(pids);
    for (const pid of pids) this.nodes.set(pid, this.#buildNode(pid, pids, { isJoining: false }));
    this.clientNetwork = new ClientNetwork({
      queue: this.queue,
      prng: prng.split('client network'),
      plan: plan.clients,
      nodes: this.nodes,
      onRequest: (node, request) => this.#requested(node, request),
      trace: this.trace,
    });
    for (let id = 1; id <= plan.clients.count; id++) this.addClient(id);
    if (this.#deployments === undefined && options.workload?.hasReleases !== true) return;
    const steady = { ...drawClientPlan(prng.split('steady client')), ...STEADY_CLIENT };
    this.addClient(plan.clients.count + 1, steady);
  }

  /** The ids of all nodes except the permanently lost ones. */
  get pids(): readonly number[] {
    return [...this.nodes.keys()].filter((pid) => this.stateOf(pid) !== 'lost');
  }

  /** The newest configuration in the decided log. */
  get inForce(): Configuration {
    return this.invariants.configurations.inForce;
  }

  node(pid: number): SimulatedNode {
    const node = this.nodes.get(pid);
    if (node === undefined) throw new RangeError(`there is no node ${pid}`);
    return node;
  }

  /** Runs until `isReached`, a violation or `untilUs`. Returns true only in the first case. */
  run(untilUs: number, isReached: () => boolean = () => false): boolean {
    for (let atOnceCount = 0; this.violation === undefined;) {
      if (isReached()) return true;
      try {
        const { nowUs } = this.queue;
        const hasStepped = this.queue.step(untilUs);
        checkAssertions(this.assertions);
        if (!hasStepped) return false;
        atOnceCount = this.queue.nowUs === nowUs ? atOnceCount + 1 : 0;
        if (atOnceCount > MAX_EVENTS_AT_ONCE)
          throw new InvariantViolation(49, `${MAX_EVENTS_AT_ONCE} events ran at the same time`);
      } catch (error) {
        this.#noteViolation(error);
      }
    }
    return false;
  }

  /**
   * Adds a client without starting it. Its plan (operations, concurrency and deadlines) is drawn at
   * random if none is given.
   */
  addClient(
    id: number,
    plan?: ClientPlan,
    actorsFor?: SimulatedClientOptions['actorsFor'],
  ): SimulatedClient {
    const { workload } = this.#options;
    const client = new SimulatedClient({
      id,
      prng: this.#options.prng.split(`client ${id}`),
      queue: this.queue,
      network: this.clientNetwork,
      history: this.history.recorder,
      plan,
      ...(actorsFor && { actorsFor }),
      ...(workload && { mixFor: (_, prng) => machineMix(workload.drawCommand, prng) }),
    });
    this.clients.set(id, client);
    return client;
  }

  /** Adds a client that uses TTLs, transactions, locks and watches, without starting it. */
  addCoordinatingClient(id: number, plan: CoordinationPlan): SimulatedClient {
    const prng = this.#options.prng.split(`client ${id}`);
    const { marks } = this;
    const log = this.invariants.coordination;
    const client = new SimulatedClient({
      id,
      prng,
      queue: this.queue,
      network: this.clientNetwork,
      history: this.history.recorder,
      plan: { ...drawClientPlan(prng.split('plan')), thinkUs: plan.thinkUs, callerCount: 1 },
      mixFor: (callerId, own) => new CoordinationMix(callerId, plan, own),
      actorsFor: (process) => [
        ...Array.from({ length: plan.lockUserCount }, (_, i) => {
          return new LockUser({
            process,
            plan,
            prng: prng.split(`locks ${i}`),
            holders: this.#holders,
            marks,
          });
        }),
        ...Array.from({ length: plan.watcherCount }, (_, i) => {
          return new Watcher({ process, prng: prng.split(`watcher ${i}`), log, marks });
        }),
      ],
    });
    this.clients.set(id, client);
    return client;
  }

  /** Adds a client that sends batches of Redis commands, without starting it. */
  addRedisClient(id: number, plan: RedisPlan): SimulatedClient {
    const prng = this.#options.prng.split(`client ${id}`);
    const { invariants, marks } = this;
    const client = new SimulatedClient({
      id,
      prng,
      queue: this.queue,
      network: this.clientNetwork,
      history: this.history.recorder,
      plan: { ...drawClientPlan(prng.split('plan')), callerCount: 0 },
      actorsFor: (process) => redisActors(id, { process, plan, prng, invariants, marks }),
    });
    this.clients.set(id, client);
    return client;
  }

  /** Adds a client that confirms its reads itself, without starting it. */
  addReader(id: number): SimulatedClient {
    const prng = this.#options.prng.split(`reader ${id}`);
    const { invariants, marks } = this;
    const quorums = (this.#readQuorums ??= new ReadQuorumCheck(invariants.configurations));
    const plan = { ...drawClientPlan(prng.split('plan')), callerCount: 0 };
    return this.addClient(id, plan, (process) => [
      new ConfirmingReader({ process, prng, invariants, quorums, marks }),
    ]);
  }

  // -- what the nemesis may do -----------------------------------------------------------------

  /** Whether any entry has been decided. */
  get hasBegun(): boolean {
    return this.invariants.decided.length > 0;
  }

  stateOf(pid: number): NodeState {
    return this.node(pid).state;
  }

  start(pid: number): void {
    this.#say(pid, 'starts');
    this.node(pid).start();
  }

  kill(pid: number): void {
    this.#say(pid, 'is killed');
    this.marks.hit('process killed');
    this.node(pid).kill();
    this.#gone(pid);
    this.invariants.onCrash(this.node(pid));
  }

  powerCut(pid: number): void {
    this.marks.hit('power cut');
    this.invariants.onCrash(this.node(pid));
    const summary = this.node(pid).powerCut();
    this.#say(pid, `loses power: ${JSON.stringify(summary)}`);
    markPowerCut(this.marks, summary);
    this.#gone(pid);
  }

  blackout(): void {
    this.marks.hit('power cut of all nodes');
    for (const pid of this.pids) this.powerCut(pid);
  }

  stop(pid: number): void {
    this.#say(pid, 'is stopped');
    this.marks.hit('process stopped');
    this.node(pid).stop();
    this.#readRounds?.onStopped(pid);
  }

  /** Suspends the node's host until `resume`. */
  suspend(pid: number): void {
    this.#say(pid, 'is suspended');
    this.marks.hit('host suspended');
    this.node(pid).suspend();
    this.#readRounds?.onStopped(pid);
  }

  resume(pid: number): void {
    this.#say(pid, 'goes on');
    this.node(pid).resume();
  }

  partition(name: string, cuts: readonly CutLink[]): void {
    if (cuts.length > 0) this.marks.hit('partition');
    this.#note(`* partition ${name}: ${cuts.map((cut) => cut.join('>')).join(' ')}`);
    for (const [from, to] of cuts) this.network.cut(from, to);
  }

  heal(cuts: readonly CutLink[]): void {
    this.#note(`* healed: ${cuts.map((cut) => cut.join('>')).join(' ')}`);
    for (const [from, to] of cuts) this.network.heal(from, to);
  }

  /** Sets the extra loss and latency of these links until the next call. */
  setWeather(links: readonly CutLink[], weather: LinkWeather): void {
    markWeather(this.marks, weather);
    for (const [from, to] of links) this.network.setWeather(from, to, weather);
  }

  clog([from, to]: CutLink, forUs: number): void {
    this.marks.hit('link clogged');
    this.#note(`* link ${from}>${to} is clogged for ${Math.round(forUs / 1_000)} ms`);
    this.network.clog(from, to, this.queue.nowUs + forUs);
  }

  /**
   * Makes the wall clock of one node, always the same, jump by up to a day, and returns the jump. The
   * clock moves forwards only if that node can never be a prepare quorum by itself (V14).
   */
  setWrongClock(prng: Prng): number {
    const { outages, nemesis, cluster } = this.#options.plan;
    const pid = 1 + Math.floor((outages?.wrongShare ?? 0) * cluster.nodeCount);
    const isOutvoted = this.membership.readQuorumSize > 1 && nemesis.changeEveryMs === Infinity;
    const sign = isOutvoted && prng.chance(0.7) ? 1 : -1;
    const byMs = sign * Math.round(prng.fraction() * prng.pick([3_000, 30_000, 86_400_000]));
    this.#say(pid, `has its wall clock set by ${byMs} ms`);
    this.node(pid).clocks.jump(byMs);
    this.#earlyAllowance.onClockSet(byMs);
    return byMs;
  }

  /** Asks a node to hand over if it leads. If `to` is 0, any suitable node may take over (E8). */
  handOver(pid: number, to: number): void {
    this.node(pid).handle((replica) => {
      replica.handOver({ to, timeoutMs: HAND_OVER_TIMEOUT_MS }, () => undefined);
    });
  }

  /**
   * Adds a learner (a joining node that does not vote yet) without starting it, and returns its id,
   * which is higher than all others.
   */
  join(): number {
    const pid = this.nodes.size + 1;
    this.marks.hit('node joined');
    this.network.add(pid);
    this.nodes.set(pid, this.#buildNode(pid, this.inForce.members, { isJoining: true }));
    return pid;
  }

  /** Asks a node to change the membership, as `omnikv member` does. */
  reconfigure(pid: number, change: Reconfiguration): void {
    this.node(pid).handle((replica) => {
      const refusal = replica.reconfigure(change);
      const answer = refusal?.code ?? 'taken';
      this.#say(pid, `is asked for the members ${change.members.join(', ')}: ${answer}`);
      if (refusal === undefined) this.needed.proposed(change);
      const isTaken = refusal === undefined;
      this.marks.hit(`change of the members ${isTaken ? 'proposed' : 'refused'}`);
    });
  }

  /** Destroys a node and its disk permanently. */
  lose(pid: number): void {
    if (this.inForce.members.includes(pid)) this.marks.hit('disk of a member lost for good');
    this.#say(pid, 'is lost with its disk');
    this.node(pid).lose();
    this.#gone(pid);
  }

  /** Destroys a removed node, after checking that the cluster no longer needs it (M8). */
  release(pid: number): void {
    this.marks.hit('removed node gone');
    this.invariants.onReleased(pid);
    this.lose(pid);
  }

  /** Corrupts the disk of a node that is down. Returns false if there is nothing to corrupt. */
  damage(pid: number): boolean {
    const node = this.node(pid);
    const damage = node.disk.damageAtRest();
    if (damage === undefined) return false;
    node.isDamaged = true;
    this.marks.hit('damage at rest');
    this.#say(pid, `is damaged at rest: ${damage}`);
    return true;
  }

  /** Corrupts the snapshot of a running node (D42). Returns false if it has none. */
  damageSnapshot(pid: number): boolean {
    const node = this.node(pid);
    const damage = node.disk.damageSnapshot();
    if (damage === undefined) return false;
    // If the node stops before it has replaced the file, it cannot start again.
    node.isDamaged = true;
    this.marks.hit('snapshot damaged under a running node');
    this.#say(pid, `is damaged while it runs: ${damage}`);
    return true;
  }

  /**
   * Sets a node's quorum sizes for its next start. By default it restores the original ones (M12).
   * A node that joined later has no configured sizes, and is left unchanged.
   */
  editQuorum(pid: number, flexibleQuorum = this.#options.plan.cluster.flexibleQuorum): void {
    const node = this.node(pid);
    if (!node.hasJoined) node.flexibleQuorum = flexibleQuorum;
  }

  // -- construction ----------------------------------------------------------------------------

  #buildDeployments(): Deployments | undefined {
    const { workload, prng, plan } = this.#options;
    if (workload?.hasOlderCode !== true) return undefined;
    return new Deployments({
      workload,
      prng: prng.split('deployments'),
      queue: this.queue,
      safetyMs: plan.safetyMs,
    });
  }

  #buildNetwork(pids: readonly number[]): SimulatedNetwork {
    return new SimulatedNetwork({
      pids,
      prng: this.#options.prng.split('network'),
      queue: this.queue,
      plan: this.#options.plan.network,
      handlers: {
        onBytes: (to, from, bytes, connection) => this.#receive(to, from, bytes, connection),
        isWelcome: (at, peer) => this.#isWelcome(at, peer),
        isKept: (at, peer) => {
          const node = this.node(at);
          return node.isAlive && node.keptPeers.includes(peer);
        },
        onUp: (at, peer) => this.node(at).handle((replica) => replica.linkUp(peer)),
        onDown: (at, peer) => this.node(at).handle((replica) => replica.linkDown(peer)),
      },
      onEvent: (event) => {
        if (event.kind === 'split') return;
        this.marks.hit(OF_NETWORK_EVENTS[event.kind]);
        this.trace.record('link', `n${event.from} → n${event.to}`, [event.from, event.to], () => {
          return `* ${event.kind}`;
        });
      },
    });
  }

  #buildNode(
    pid: number,
    members: readonly number[],
    { isJoining }: { readonly isJoining: boolean },
  ): SimulatedNode {
    const { workload } = this.#options;
    return new SimulatedNode({
      pid,
      isJoining,
      peers: members.filter((peer) => peer !== pid),
      decided: this.invariants.decided,
      newStateMachine: this.#deployments?.stateMachinesOf(pid) ?? workload?.newStateMachine,
      plan: this.#options.plan,
      prng: this.#options.prng.split(`node ${pid}`),
      queue: this.queue,
      handlers: {
        onMessages: (node, messages) => this.#send(node, messages),
        onRelay: (node, to, message) => this.#sendRelay(node, to, message),
        onApplied: (node, index, command, reply) => {
          this.invariants.onApplied(node, index, command, reply);
        },
        onLoaded: (node, snapshotIdx) => this.invariants.onLoaded(node, snapshotIdx),
        onNamed: (_node, snapshot) => markNamed(this.marks, snapshot),
        onStopSignCut: () => this.marks.hit('stop sign cut'),
        onRenamed: (path) => markRenamed(this.marks, path),
        onRemoved: (node) => {
          this.marks.hit('segment removed');
          this.invariants.onRemoved(node);
        },
        afterEvent: (node) => this.invariants.afterEvent(node),
        onStarted: (node) => {
          this.#receivers.set(pid, new PeerReceiver());
          this.network.nodeUp(pid);
          this.#say(pid, `is up at ${node.consensus.getDecidedIdx()}`);
        },
        onMembers: () => this.network.dialKept(pid),
        onExit: (node, error) => this.#exited(node, error),
        onLog: (node, event, fields) => this.#logged(node, event, fields),
        onDiskEvent: (node, event) => this.#diskDid(node, event),
      },
    });
  }

  // -- traffic ---------------------------------------------------------------------------------

  #send(node: SimulatedNode, messages: readonly Message<Uint8Array>[]): void {
    for (const message of messages) {
      this.invariants.onSend(node, message);
      this.#readRounds?.onSend(node, message);
      this.marks.hit(OF_MESSAGES[message.body.kind]);
      const frame = encodePeerMessage(message);
      this.trace.record('send', `n${node.pid} → n${message.to}`, checksumOf(frame), () => {
        return describeMessage(message);
      });
      this.network.send(node.pid, message.to, frame);
      const last = message.body.kind === 'acceptDecide' ? message.body.entries.at(-1) : undefined;
      if (last !== undefined && isPartEntry(last)) this.#options.onPartSent?.(node.pid);
    }
  }

  #sendRelay(node: SimulatedNode, to: number, message: SideMessage): void {
    if (message.kind === 'chunk' && message.bytes !== undefined && !decodeChunk(message.bytes).ok) {
      this.violation ??= {
        title: 'a node sends only intact chunks of a snapshot',
        message: `node ${node.pid} sent chunk ${message.number} of snapshot ${message.snapshotIdx} damaged`,
      };
    }
    if (message.kind === 'clockNotice')
      this.#earlyAllowance.onNotice(message.reading, this.queue.nowUs);
    const frame = encodeRelay(message);
    this.#relayMarks.sent(node.pid, to, message);
    const { kind } = message;
    this.trace.record('send', `n${node.pid} → n${to}`, checksumOf(frame), () => `relayed ${kind}`);
    this.network.send(node.pid, to, frame);
  }

  #receive(to: number, from: number, bytes: Uint8Array, connection: number): void {
    this.node(to).handle((replica) => {
      const received = this.#receivers.get(to)?.receive(from, connection, bytes) ?? [];
      for (const each of received) {
        if (each.kind === 'relay') {
          replica.handleSideMessage(from, each.relay);
          continue;
        }
        const { message } = each;
        this.trace.record('deliver', `n${from} ⇢ n${to}`, [from, to], () => {
          return describeMessage(message);
        });
        this.#readRounds?.onReceive(message);
        replica.handleIncoming(message);
      }
      replica.bytesArrived(from, bytes.length, this.#receivers.get(to)?.openBytes(connection) ?? 0);
    });
  }

  #requested(node: SimulatedNode, request: ClientRequest): AnswerListener {
    const observe = observeAnswer(this.invariants, node, request);
    const count = this.#readQuorums?.onRequest(node.pid, node.consensus.getPromise(), request.body);
    return (answer) => {
      count?.(answer);
      markAnswer(this.marks, answer);
      observe(answer);
    };
  }

  /** Compares memberships as the handshake in `transport/dial.ts` does (M12). */
  #isWelcome(at: number, peer: number): boolean {
    const [ours, theirs] = [this.node(at), this.node(peer)];
    if (!ours.isAlive || !theirs.isAlive) return true;
    // A node that joined later gets its membership from the log, not from its configuration.
    if (ours.membership === undefined || theirs.membership === undefined) return true;
    if (differenceOf(ours.membership, theirs.membership) === undefined) return true;
    this.marks.hit('other quorums refused in a handshake');
    return false;
  }

  // -- what the nodes do -----------------------------------------------------------------------

  #gone(pid: number): void {
    this.network.nodeDown(pid);
    this.clientNetwork.nodeDied(pid);
  }

  #exited(node: SimulatedNode, error: unknown): void {
    this.#say(node.pid, `ends by itself: ${reasonOf(error)}`);
    this.#gone(node.pid);
    this.#noteViolation(error, { orGoOn: true });
    if (error instanceof OmnikvError && error.code === 'OMNIKV_CONFIG_CHANGED') {
      this.marks.hit('other quorums refused over data');
      return;
    }
    if (this.#deployments?.explains(node.pid, error) === true) {
      // The node must have kept its data, which this audits.
      this.invariants.onExit(node, undefined, true);
      this.#options.onExit(node.pid);
      return;
    }
    const isRefusal = node.state === 'refused';
    this.marks.hit(isRefusal ? 'node refused damaged data' : 'node stopped by a disk error');
    const isExpected = isRefusal ? node.isDamaged : node.hasMetDiskFault || node.isDamaged;
    this.invariants.onExit(node, error, isExpected);
    if (!isRefusal) this.#options.onExit(node.pid);
  }

  #logged(node: SimulatedNode, event: string, fields: unknown): void {
    this.marks.hit(OF_LOG_EVENTS[event]);
    if (event === 'logs-differ')
      throw new InvariantViolation(62, `node ${node.pid} sees a fork: ${JSON.stringify(fields)}`);
    if (event === 'leader-ready') this.#leaderReady(node.pid, fields);
    if (event === 'downtime-counted') this.#downtimeCounted(fields);
    if (event === 'configuration-entered') this.#memberMarks.entered();
    if (event === 'snapshot-fetched') {
      this.fetchCounts.set(node.pid, (this.fetchCounts.get(node.pid) ?? 0) + 1);
    }
    this.trace.record('protocol', `n${node.pid}`, [node.pid, event.length], () => {
      return `${event} ${fields === undefined ? '' : JSON.stringify(fields)}`;
    });
  }

  #downtimeCounted(fields: unknown): void {
    const { olderBallots } = fields as { readonly olderBallots?: readonly string[] };
    if (olderBallots === undefined) return;
    this.marks.hit('downtime confirmed by older readings');
    this.#earlyAllowance.onConfirmedByOlder(olderBallots, this.queue.nowUs);
  }

  #leaderReady(pid: number, fields: unknown): void {
    this.leaderReadyUs = this.queue.nowUs;
    const { ballot } = fields as { readonly ballot: string };
    const { configurationId = 0 } = parseBallot(ballot) ?? {};
    const wasSettled = this.needed.isSettled;
    this.needed.leaderReady(configurationId);
    // Check removed nodes now, the earliest moment at which they may go. By the time the nemesis
    // destroys one, the others have long caught up (M8).
    const released = wasSettled ? [] : this.pids.filter((each) => this.needed.isReleased(each));
    for (const each of released) this.invariants.onReleased(each);
    this.#memberMarks.leaderReady(configurationId, pid);
  }

  #diskDid(node: SimulatedNode, event: DiskEvent): void {
    this.marks.hit(OF_DISK_EVENTS[event.kind]);
    this.trace.record('disk', `n${node.pid}`, [node.pid], () => `* ${event.kind} ${event.detail}`);
  }

  #say(pid: number, text: string): void {
    this.trace.record('node', `n${pid}`, [pid, text.length], () => `* ${text}`);
  }

  #note(text: string): void {
    this.trace.record('nemesis', '', [text.length], () => text);
  }

  /** Records a violation, even a wrapped one. Other errors are rethrown unless `orGoOn` is set. */
  #noteViolation(error: unknown, { orGoOn = false } = {}): void {
    const violation = violationIn(error);
    if (violation !== undefined) this.violation ??= violation;
    else if (!orGoOn) throw error;
  }
}
