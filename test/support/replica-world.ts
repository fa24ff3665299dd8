/**
 * Replicas in one thread, with the real protocol, state machine and codecs. The test controls the
 * clock, disks and links.
 */

import type { DiskRoom } from '../../src/core/log/storage/directory/disk-reserve.ts';
import { KvStateMachine } from '../../src/core/store/kv/index.ts';
import type { Operation } from '../../src/core/store/kv/operations/index.ts';
import { MAX_PEER_FRAME_BYTES } from '../../src/core/base/limits.ts';
import type { Message } from '../../src/core/log/omnipaxos/model/messages.ts';
import { OmniPaxos } from '../../src/core/log/omnipaxos/omnipaxos.ts';
import { silentLogger } from '../../src/core/base/platform/node/file-logger.ts';
import { Replica } from '../../src/core/node/replica/replica.ts';
import type { ReplySink } from '../../src/core/node/replica/requests/request.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../src/core/store/wire/client-messages.ts';
import { isReplicaRequest } from '../../src/core/store/wire/client-request-codec.ts';
import {
  commandStopSigns,
  decodeRelay,
  encodeRelay,
  isRelayFrameKind,
  type SideMessage,
} from '../../src/core/store/wire/index.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/core/log/wire/peer-codec.ts';
import { FrameReader } from '../../src/core/log/wire/frame-reader.ts';
import { DEFAULT_DISTANCES } from '../../src/core/node/replica/snapshot/snapshotter.ts';
import { ManualDisk } from './manual-disk.ts';
import { ManualScheduler } from './manual-scheduler.ts';
import { MemorySnapshots } from './memory-snapshots.ts';
import type { ReplicaOptions } from '../../src/core/node/replica/replica-options.ts';
import { OutcomeRecorder } from '../../src/features/machine/replica/outcome-recorder.ts';
import {
  RedisService,
  type RedisServiceOptions,
} from '../../src/features/redis/replica/redis-service.ts';

const TICK_MS = 10;
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';
let lifeCount = 0;
let nonceCount = 0;

export class ReplicaNode implements ReplySink {
  readonly pid: number;
  readonly disk;
  readonly snapshots;
  readonly replies = new Map<number, ServerReplyBody>();
  readonly stateMachine: KvStateMachine;
  readonly fatal: unknown[] = [];
  readonly omniPaxos: OmniPaxos<Uint8Array>;
  readonly replica: Replica;
  isDown = false;
  diskRoom: DiskRoom = 'enough';
  memoryBudget = { heapBytes: Infinity, totalBytes: Infinity };
  #lastRequest = 0;

  constructor(
    pid: number,
    world: ReplicaWorld,
    peers: readonly number[],
    disk = new ManualDisk(),
    snapshots = new MemorySnapshots(world.scheduler, () => disk.state().snapshotIdx),
  ) {
    this.pid = pid;
    this.disk = disk;
    this.snapshots = snapshots;
    this.omniPaxos = new OmniPaxos<Uint8Array>(
      {
        configurationId: 1,
        pid,
        peers,
        leaderPriority: world.priorities[pid - 1],
        stopSigns: commandStopSigns,
      },
      disk,
    );
    const ownOptions = world.optionsOf(pid, world.scheduler);
    this.stateMachine = ownOptions.stateMachine ?? new KvStateMachine();
    this.replica = new Replica({
      pid,
      consensus: this.omniPaxos,
      storage: disk,
      stateMachine: this.stateMachine,
      ports: { clock: world.scheduler, scheduler: world.scheduler, logger: silentLogger },
      redis: (context) => new RedisService(context, world.replicaOptions),
      machine: (context) => new OutcomeRecorder(context),
      diskRoom: () => this.diskRoom,
      memoryBudget: () => this.memoryBudget,
      snapshots: { store: snapshots, clusterId: CLUSTER_ID, distances: world.distances },
      ...world.replicaOptions,
      ...ownOptions,
      firstRelayId: ++lifeCount * 1_000_000,
      handlers: {
        onMessages: (messages) => {
          for (const message of messages) world.post(message);
        },
        onRelay: (to, message) => world.postRelay(pid, to, message),
        onTurnEnd: () => undefined,
        onFatal: (error) => this.fatal.push(error),
      },
    });
    this.replica.start();
  }

  reply(requestId: number, body: ServerReplyBody): void {
    if (this.replies.has(requestId)) throw new Error(`request ${requestId} was answered twice`);
    this.replies.set(requestId, body);
  }

  /** Returns the id under which the response will appear in `replies`. */
  ask(
    body: ClientRequestBody,
    deadlineMs = 60_000,
    { isRelayable = false }: { readonly isRelayable?: boolean } = {},
  ): number {
    const id = ++this.#lastRequest;
    const request = { id, deadlineMs, body, isRelayable, commandBytes: undefined };
    if (!isReplicaRequest(request)) throw new Error(`a replica does not serve ${body.kind}`);
    this.replica.submit(this, request);
    return id;
  }

  get(key: string, consistency: 'linearizable' | 'local' = 'linearizable'): number {
    return this.ask({ kind: 'get', key, consistency });
  }

  request(sessionId: number, sequence: number, operation: Operation, deadlineMs?: number): number {
    const command = { kind: 'request', sessionId, sequence, operation } as const;
    return this.ask({ kind: 'execute', command }, deadlineMs);
  }

  register(seed: number): number {
    const nonce = new Uint8Array(16).fill(seed);
    return this.ask({ kind: 'execute', command: { kind: 'register', nonce } });
  }

  /** Submits a write under a new idempotency key. */
  write(operation: Operation): number {
    const nonce = new Uint8Array(new Float64Array([++nonceCount, 0]).buffer);
    return this.ask({
      kind: 'execute',
      command: { kind: 'oneShot', nonce, floorIdx: 0, operation },
    });
  }

  oneShot(seed: number, operation: Operation, deadlineMs?: number): number {
    const nonce = new Uint8Array(16).fill(seed);
    const command = { kind: 'oneShot', nonce, floorIdx: 0, operation } as const;
    return this.ask({ kind: 'execute', command }, deadlineMs);
  }
}

type WorldOptions = RedisServiceOptions &
  Pick<
    ReplicaOptions,
    'versionOf' | 'freeLogBytes' | 'historySizes' | 'redisSliceEffects' | 'spareDisk' | 'wallMs'
  >;

export class ReplicaWorld {
  readonly distances;
  readonly replicaOptions: WorldOptions;
  readonly optionsOf: (
    pid: number,
    scheduler: ManualScheduler,
  ) => Partial<ReplicaOptions & { stateMachine: KvStateMachine }>;
  /** The priority of each node, starting with node 1. A change applies at its restart. */
  readonly priorities: number[];
  readonly scheduler = new ManualScheduler();
  readonly nodes: ReplicaNode[];
  /** All messages that the replicas have sent. */
  readonly posted: Message<Uint8Array>[] = [];
  onPosted: (message: Message<Uint8Array>) => void = () => undefined;
  /** How long a snapshot chunk is in flight. */
  chunkMs = 0;
  #inFlight: Message<Uint8Array>[] = [];
  readonly #cuts = new Set<string>();
  readonly #silent = new Set<string>();
  readonly relayed: {
    readonly from: number;
    readonly to: number;
    readonly message: SideMessage;
  }[] = [];

  constructor(
    count: number,
    distances = DEFAULT_DISTANCES,
    replicaOptions: WorldOptions = {},
    optionsOf: (
      pid: number,
      scheduler: ManualScheduler,
    ) => Partial<ReplicaOptions & { stateMachine: KvStateMachine }> = () => ({}),
    priorities: number[] = [],
  ) {
    this.distances = distances;
    this.replicaOptions = replicaOptions;
    this.optionsOf = optionsOf;
    this.priorities = priorities;
    const pids = Array.from({ length: count }, (_, index) => index + 1);
    this.nodes = pids.map(
      (pid) =>
        new ReplicaNode(
          pid,
          this,
          pids.filter((peer) => peer !== pid),
        ),
    );
    for (const a of pids) for (const b of pids) if (a !== b) this.node(a).replica.linkUp(b);
  }

  node(pid: number): ReplicaNode {
    const node = this.nodes[pid - 1];
    if (node === undefined) throw new Error(`there is no node ${pid}`);
    return node;
  }

  /** Ticks until a leader serves, and returns it. */
  elect(): ReplicaNode {
    let leader: ReplicaNode | undefined;
    this.until(() => (leader = this.serving()) !== undefined);
    return leader ?? this.node(1);
  }

  serving(): ReplicaNode | undefined {
    return this.nodes.find((node) => !node.isDown && node.omniPaxos.status().isServing);
  }

  followers(leader: ReplicaNode): readonly ReplicaNode[] {
    return this.nodes.filter((node) => node !== leader && !node.isDown);
  }

  post(message: Message<Uint8Array>): void {
    this.posted.push(message);
    this.onPosted(message);
    if (!this.#silent.has(`${message.from}>${message.to}`)) this.#inFlight.push(message);
  }

  /** Passes the message through its frame encoding, as between processes. */
  postRelay(from: number, to: number, message: SideMessage): void {
    this.relayed.push({ from, to, message });
    if (this.#silent.has(`${from}>${to}`)) return;
    const reader = new FrameReader(MAX_PEER_FRAME_BYTES);
    reader.push(encodeRelay(message));
    const frame = reader.next();
    if (frame?.kind !== 'frame' || !isRelayFrameKind(frame.frameKind)) throw new Error('no relay');
    const decoded = decodeRelay(frame.frameKind, frame.body);
    if (!decoded.ok) throw new Error(decoded.error.reason);
    const deliver = (): void => {
      if (!this.node(to).isDown) this.node(to).replica.handleSideMessage(from, decoded.value);
    };
    const delayMs = message.kind === 'chunk' ? this.chunkMs : 0;
    if (delayMs > 0) this.scheduler.after(delayMs, deliver);
    else this.scheduler.defer(deliver);
  }

  /** A silent cut: messages are lost, and neither node is notified. */
  silence(from: number, to: number): void {
    this.#silent.add(`${from}>${to}`);
  }

  unsilence(from: number, to: number): void {
    this.#silent.delete(`${from}>${to}`);
  }

  /** Loses what is in flight between the two nodes, and notifies both. */
  cut(a: number, b: number): void {
    this.#cuts.add(`${a}-${b}`).add(`${b}-${a}`);
    this.#inFlight = this.#inFlight.filter((message) => !this.#isCut(message));
    if (!this.node(a).isDown) this.node(a).replica.linkDown(b);
    if (!this.node(b).isDown) this.node(b).replica.linkDown(a);
  }

  heal(a: number, b: number): void {
    this.#cuts.delete(`${a}-${b}`);
    this.#cuts.delete(`${b}-${a}`);
    this.node(a).replica.linkUp(b);
    this.node(b).replica.linkUp(a);
  }

  isolate(pid: number): void {
    for (const node of this.nodes) if (node.pid !== pid) this.cut(pid, node.pid);
  }

  crash(pid: number): void {
    // The old replica must not run any more.
    this.node(pid).replica.stop();
    this.node(pid).isDown = true;
    this.isolate(pid);
  }

  /** Starts a new process on the old disk, linked to every running node. */
  restart(pid: number): void {
    const others = this.nodes.map((node) => node.pid).filter((other) => other !== pid);
    const { disk, snapshots } = this.node(pid);
    disk.reopen();
    this.nodes[pid - 1] = new ReplicaNode(pid, this, others, disk, snapshots);
    for (const other of others) if (!this.node(other).isDown) this.heal(pid, other);
  }

  /** Restarts every node, and repairs all links and disks. */
  mend(): void {
    for (const node of this.nodes) if (node.isDown) this.restart(node.pid);
    for (const a of this.nodes) {
      a.disk.isFast = true;
      for (const b of this.nodes) if (a.pid < b.pid) this.heal(a.pid, b.pid);
    }
    this.settle();
  }

  /** Runs until nothing moves without another tick. */
  settle(): void {
    for (let round = 0; round < 1_000; round++) {
      const isQuiet = !this.scheduler.hasDeferred && this.#inFlight.length === 0;
      const flushing = this.nodes.filter((node) => node.disk.isFast && node.disk.isFlushing);
      if (isQuiet && flushing.length === 0) return;
      this.scheduler.runDeferred();
      for (const node of flushing) node.disk.completeFlush();
      this.#deliver();
    }
    throw new Error('the replicas never come to rest');
  }

  /**
   * A tick that every node announced as quiet must do nothing, because an owner sleeps through it.
   */
  tick(): void {
    const wasQuiet = this.nodes.every((node) => node.isDown || node.replica.quietTicks > 0);
    const before = this.#doneCount;
    this.scheduler.advance(TICK_MS);
    for (const node of this.nodes) if (!node.isDown) node.replica.tick();
    this.settle();
    if (wasQuiet && this.#doneCount !== before) throw new Error('a quiet tick did something');
  }

  get #doneCount(): number {
    return this.nodes.reduce((sum, node) => sum + node.replies.size, this.posted.length);
  }

  ticks(count: number): void {
    for (let i = 0; i < count; i++) this.tick();
  }

  until(isReached: () => boolean, maxTicks = 1_000): void {
    this.settle();
    for (let i = 0; i < maxTicks; i++) {
      if (isReached()) return;
      this.tick();
    }
    throw new Error(`not reached within ${maxTicks} ticks`);
  }

  #isCut(message: Message<Uint8Array>): boolean {
    return this.#cuts.has(`${message.from}-${message.to}`);
  }

  #deliver(): void {
    const messages = this.#inFlight;
    this.#inFlight = [];
    for (const message of messages) {
      const receiver = this.node(message.to);
      if (!this.#isCut(message) && !receiver.isDown)
        receiver.replica.handleIncoming(recode(message));
    }
  }
}

/** Returns what the receiver would decode: new objects with the same content. */
function recode(message: Message<Uint8Array>): Message<Uint8Array> {
  const reader = new FrameReader(16 * 1024 * 1024);
  reader.push(encodePeerMessage(message));
  const frame = reader.next();
  const decoded = frame?.kind === 'frame' ? decodePeerMessage(frame.body) : undefined;
  if (decoded?.ok !== true) throw new Error(`not a message: ${JSON.stringify(message.body.kind)}`);
  return decoded.value;
}

export function put(key: string, value: bigint): Operation {
  return { kind: 'put', key, value: { kind: 'u64', value }, condition: undefined };
}

export function increment(key: string): Operation {
  return { kind: 'increment', key, by: 1n };
}

/** Three nodes that have elected a leader, with no message or flush in progress. */
export function settledWorld(): { world: ReplicaWorld; leader: ReplicaNode } {
  const world = new ReplicaWorld(3);
  const leader = world.elect();
  world.settle();
  return { world, leader };
}
