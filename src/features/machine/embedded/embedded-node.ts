/**
 * A node of a user's machine inside the user's process: the server's host, with a client in front.
 *
 * The client is the store's, so sessions, retries and redirects are the same. It reaches this node
 * directly, and the leader over a socket. A fatal error stops the node and not the process.
 */

import { setMaxListeners } from 'node:events';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

import { READ_INDEX } from '../../../core/client/coordination/read-index.ts';
import type { Client } from '../../../core/client/client.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { repeatHandOver } from '../../../core/client/hand-over.ts';
import { checkArgument, checkOptions, nameOf } from '../../../core/client/kv/call-check.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import type { CallOptions } from '../../../core/client/options.ts';
import { OmniPaxosConfig } from '../../../core/log/config/omnipaxos-config.ts';
import { formatEndpoint, type Endpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { KvStateMachine } from '../../../core/store/kv/index.ts';
import type { LogTime } from '../../../core/store/kv/application.ts';
import {
  EFFECTS_LEVEL,
  LOWEST_SERVED_LEVEL,
} from '../../../core/store/kv/model/format-constants.ts';
import {
  MAX_MACHINE_STATE_BYTES,
  SNAPSHOT_PIECE_BYTES,
  TICK_MS,
} from '../../../core/base/limits.ts';
import { decodeData } from '../state/data-codec.ts';
import type { MachineApplication } from '../state/application/machine-application.ts';
import type { ErrorClass } from '../state/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { MemorySnapshot } from '../../../core/node/replica/snapshot/memory-snapshot.ts';
import type { ClientServiceOptions } from '../../../core/node/server/client-service.ts';
import { RequestMeter } from '../../../core/node/server/request-meter.ts';
import { NodeHost } from '../../../core/node/server/node-host.ts';
import { SnapshotDownload } from '../../../core/node/server/snapshot-download.ts';
import type { PersistentStorage } from '../../../core/log/storage/index.ts';
import { commandFailure, encodeCommand, forCaller, runQuery } from './calls.ts';
import { changeMembers } from './change-members.ts';
import { askProgress, nodeStatusOf, STATUS_DEADLINE_MS } from './cluster-status.ts';
import { confirmCluster, hasRemoved, removedError } from './confirm-cluster.ts';
import { feedOf } from './feed.ts';
import { LocalConnection } from './local-connection.ts';
import {
  acceptNodes,
  clientOf,
  connectorOf,
  endpointOf,
  handshakeOf,
  Listener,
  socketPathOf,
  type Handshake,
  type MachineStatus,
  type Progress,
} from './node-contact.ts';
import { dataPathOf, idsOf, type Admission, type TextByNode } from './node-directory.ts';
import { QueryClock } from './query-clock.ts';
import type {
  AppliedCommand,
  AppliedOptions,
  BackupReport,
  NodeStatus,
  QueryContext,
  ReplicatedNode,
  Truthy,
} from './replicated-node.ts';
import type { BackupTools } from './restore.ts';
import { isNodeId, type EmbeddedSettings } from './settings.ts';
import { Conditions, withDeadline } from './waiting.ts';
import { Startup } from './startup.ts';
import { statusService } from './status-server.ts';
import { OutcomeRecorder } from '../replica/outcome-recorder.ts';

export interface EmbeddedNodeParts {
  readonly settings: EmbeddedSettings;
  readonly application: MachineApplication;
  readonly errorClasses: readonly ErrorClass[] | undefined;
  /** The node closes the storage when it stops. */
  readonly storage: PersistentStorage<Uint8Array>;
  readonly admission: Admission;
  readonly writeFile: BackupTools['writeFile'];
}

const RECONFIGURE_DEADLINE_MS = 60_000;
/** `waitFor` calls a query that reads the time this often. */
const TIME_QUERY_PERIOD_MS = 100;
const LOG_TIME = { kind: 'logTime' } as const;

type Query<State, Value> = (state: State, context: QueryContext) => Value;

export class EmbeddedNode<State, Command, Result> implements ReplicatedNode<
  State,
  Command,
  Result
> {
  readonly id: number;
  readonly stopped: Promise<OmnikvError | undefined>;
  readonly #parts: EmbeddedNodeParts;
  readonly #stateMachine: KvStateMachine;
  readonly #handshake: Handshake;
  readonly #host: NodeHost;
  readonly #listener: Listener;
  readonly #sockets: Connector;
  readonly #client: Client;
  readonly #conditions = new Conditions();
  /** Aborts when the node begins to stop, with the error that later calls get. */
  readonly #ending = new AbortController();
  #onStopped!: (failure: OmnikvError | undefined) => void;
  #onFailed: (() => void) | undefined;
  #closing: Promise<void> | undefined;
  #failure: OmnikvError | undefined;
  #isLeader = false;
  #isOversized = false;
  #hasAskedToFinish = false;

  constructor(parts: EmbeddedNodeParts) {
    const { settings, application } = parts;
    this.id = settings.pid;
    this.stopped = new Promise((resolve) => (this.#onStopped = resolve));
    this.#parts = parts;
    // Every waiting call listens to this signal.
    setMaxListeners(0, this.#ending.signal);
    this.#stateMachine = new KvStateMachine(undefined, application);
    this.#handshake = handshakeOf(settings, parts.admission);
    this.#host = this.#buildHost();
    this.#listener = new Listener(settings, this.#host.socketServer);
    this.#sockets = connectorOf(settings, (pid) => this.#endpointOf(pid), this.#handshake);
    const connector: Connector = (pid, handlers) =>
      pid === this.id
        ? new LocalConnection(this.#host.replica, handlers)
        : this.#sockets(pid, handlers);
    this.#client = clientOf(connector, () => this.#knownNodes(), {
      deadlineMs: settings.deadlineMs,
      isPersistent: true,
    });
  }

  get members(): readonly number[] {
    // A joining node has no configuration until it sees the first change.
    const members = this.#host.replica.configuration?.members;
    return members === undefined ? idsOf(this.#parts.admission.founders) : [...members];
  }

  get isLeader(): boolean {
    return this.#isLeader && this.#closing === undefined;
  }

  /** Resolves when the node has caught up with a leader. After a rejection, the node is closed. */
  async start(startup: Startup, { isRestart }: { readonly isRestart: boolean }): Promise<void> {
    try {
      // The replica starts without links, because its log may hold the only address of a member.
      this.#host.replica.start();
      if (this.#removal !== undefined) await this.#passOnRemoval(startup);
      await this.#connect(startup, { isRestart });
      await startup.retry((signal) => this.#catchUp({ signal }));
      // A new cluster has no state until its first leader has logged the initial one.
      while (this.#stateMachine.level < LOWEST_SERVED_LEVEL)
        await startup.retry((signal) => sleep(TICK_MS).then(() => this.#catchUp({ signal })));
    } catch (error) {
      await this.close().catch(() => undefined);
      // A node that has failed meanwhile may have closed the listener before it began to listen.
      await this.#listener.close();
      throw this.#failure ?? error;
    }
  }

  async submit(command: Command, options?: CallOptions): Promise<Result> {
    checkOptions('submit', options);
    const operation = {
      kind: 'apply',
      command: encodeCommand(command, this.#stateMachine.level),
    } as const;
    try {
      this.#requireRunning();
      const limits = this.#host.replica.isMember ? options : await this.#becomeMember(options);
      const reply = await this.#client.send(operation, limits);
      if (reply.kind !== 'applied') throw commandFailure(reply, this.#parts.errorClasses);
      return decodeData(reply.result) as Result;
    } catch (error) {
      throw forCaller(error, this.#failure);
    }
  }

  async read<Value>(query: Query<State, Value>, options?: CallOptions): Promise<Value> {
    checkQuery('read', query, options);
    return this.#run(query, (await this.#serveRead(options)).confirmed);
  }

  async waitFor<Value>(query: Query<State, Value>, options?: CallOptions): Promise<Truthy<Value>> {
    checkQuery('waitFor', query, options);
    const { deadlineMs = Infinity, signal } = options ?? {};
    const remaining = this.#countDown({ deadlineMs, signal });
    const { replica } = this.#host;
    // Even a wait without a deadline must tell a node that it is not a member.
    if (!replica.isMember) await this.#serveRead(options);
    let clock = await this.#serveRead(remaining());
    const limits = { ...remaining(), signal, closing: this.#ending.signal };
    return await withDeadline(limits, async (ending) => {
      for (let isConfirmed = true; ;) {
        // The query runs between the replica's turns, so an error in it cannot stop the node.
        const seenIdx = this.#stateMachine.appliedIdx;
        const value: Value = this.#run(query, isConfirmed ? clock.confirmed : clock.estimated);
        if (value && (isConfirmed || !clock.wasRead)) return value as Truthy<Value>;
        // A value that rests on an estimated time counts only if the leader's time gives one too.
        isConfirmed = Boolean(value);
        if (isConfirmed) clock = await this.#serveRead(remaining());
        else {
          const hasChanged = () => this.#stateMachine.appliedIdx > seenIdx || !replica.isMember;
          const periodMs = clock.wasRead ? TIME_QUERY_PERIOD_MS : undefined;
          await this.#conditions.until(hasChanged, ending, periodMs);
          this.#requireServing(ending);
        }
      }
    });
  }

  async *applied(options: AppliedOptions): AsyncGenerator<AppliedCommand<Command, Result>, void> {
    checkFeedOptions(options);
    const { after, signal } = options;
    const { replica } = this.#host;
    const ending = AbortSignal.any([this.#ending.signal, ...(signal ? [signal] : [])]);
    const hasEnded = (): boolean => ending.aborted && this.#failure === undefined;
    try {
      if (!replica.isMember) await this.#serveRead({ signal });
      await this.#serveRead({ deadlineMs: Infinity, signal });
    } catch (error) {
      if (hasEnded()) return;
      throw error;
    }
    const until = async (isMet: () => boolean): Promise<boolean> => {
      await this.#conditions.until(() => isMet() || !replica.isMember, ending);
      if (hasEnded()) return false;
      this.#requireServing(ending);
      return true;
    };
    const { application } = this.#parts;
    const appliedIdx = (): number => this.#stateMachine.appliedIdx;
    yield* feedOf({ log: replica.decidedLog, application, appliedIdx, until }, after);
  }

  async backup(file: string, options?: CallOptions): Promise<BackupReport> {
    if (typeof file !== 'string' || file === '')
      throw wrongCall(`backup takes the path of a new file, not ${nameOf(file)}`);
    checkOptions('backup', options);
    const path = resolve(file);
    let snapshot;
    // A node that loads a peer's snapshot has no state to save.
    while (snapshot === undefined) {
      await this.#serveRead(options);
      snapshot = this.#host.replica.snapshots?.fromMemory();
    }
    const { appliedIdx } = this.#stateMachine;
    const pieces = piecesOf(snapshot);
    const limits = { deadlineMs: Infinity, signal: options?.signal, closing: this.#ending.signal };
    await withDeadline(limits, async (ending) => {
      await this.#parts.writeFile(path, Readable.from(pieces), ending).catch((error: unknown) => {
        throw forCaller(ending.aborted ? ending.reason : error, undefined);
      });
    });
    return { appliedIdx, sizeBytes: pieces.reduce((sum, piece) => sum + piece.length, 0) };
  }

  async status(options?: CallOptions): Promise<NodeStatus> {
    checkOptions('status', options);
    const { deadlineMs = STATUS_DEADLINE_MS, signal } = options ?? {};
    const { members, id: pid } = this;
    const others = members.filter((member) => member !== pid);
    return await withDeadline(
      { deadlineMs, signal, closing: this.#ending.signal },
      async (ending) => {
        const answers = await Promise.all(
          others.map((peer) => askProgress(this.#sockets, peer, ending)),
        );
        if (this.#ending.signal.aborted || signal?.aborted === true)
          throw forCaller(this.#ending.signal.reason ?? ending.reason, this.#failure);
        return nodeStatusOf({ pid, ...this.#progress() }, members, answers);
      },
    );
  }

  async handOver(to: number, options?: CallOptions): Promise<void> {
    if (!isNodeId(to)) throw wrongCall(`handOver takes the id of a member, not ${nameOf(to)}`);
    checkOptions('handOver', options);
    const remaining = this.#countDown(options);
    try {
      const attempt = (): Promise<unknown> => {
        this.#requireRunning();
        return this.#client.send({ kind: 'handOver', to }, remaining());
      };
      await repeatHandOver(attempt, () => remaining().deadlineMs, sleep);
      // The old leader answers as soon as it has promised, and only a leader that serves answers a read.
      await this.#client.send(READ_INDEX, remaining());
    } catch (error) {
      throw forCaller(error, this.#failure);
    }
  }

  async reconfigure(members: readonly number[], options?: CallOptions): Promise<void> {
    const given: unknown = members;
    if (
      !Array.isArray(given) ||
      given.length === 0 ||
      !given.every(isNodeId) ||
      new Set(given).size < given.length
    ) {
      throw wrongCall('reconfigure takes the ids of all next members, such as [1, 2, 4]');
    }
    checkOptions('reconfigure', options);
    const { deadlineMs = RECONFIGURE_DEADLINE_MS, signal } = options ?? {};
    const change = {
      members: members.toSorted((a, b) => a - b),
      connector: this.#sockets,
      findNodes: () => [...new Set([...this.#knownNodes(), ...members])],
    };
    await withDeadline({ deadlineMs, signal, closing: this.#ending.signal }, async (ending) => {
      await changeMembers({ ...change, signal: ending });
      // The change is complete. Waiting only makes `members` show it, which a removed node may never do.
      const isShown = (): boolean => this.members.join() === change.members.join();
      if (members.includes(this.id)) await this.#conditions.until(isShown, ending);
    });
  }

  async finishUpgrade(options?: CallOptions): Promise<void> {
    checkOptions('finishUpgrade', options);
    try {
      this.#requireRunning();
      await this.#client.send({ kind: 'finishUpgrade', level: EFFECTS_LEVEL }, options);
    } catch (error) {
      throw forCaller(error, this.#failure);
    }
  }

  async *leadership(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncGenerator<{ readonly isLeader: boolean }, void> {
    const ending = AbortSignal.any([
      this.#ending.signal,
      ...(options?.signal ? [options.signal] : []),
    ]);
    let isLeader = false;
    while (!ending.aborted) {
      const told = (isLeader = this.isLeader);
      yield { isLeader };
      await this.#conditions.until(() => this.isLeader !== told, ending);
    }
    // A caller that works only while it leads must learn that it has to stop.
    if (isLeader && this.#ending.signal.aborted) yield { isLeader: false };
  }

  close(): Promise<void> {
    this.#closing ??= this.#stop();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #stop(): Promise<void> {
    this.#ending.abort(
      this.#failure ?? new OmnikvError('OMNIKV_SHUTTING_DOWN', `node ${this.id} was closed`),
    );
    try {
      // A fatal error is reported from within the replica's own code, which must return first.
      await sleep(0);
      await this.#finishNeededSnapshot();
      // Each step runs even if an earlier one fails, so that the data directory is released.
      await this.#host
        .stop()
        .finally(async () => {
          // The last replies reach the client in a microtask.
          await sleep(0);
          this.#client.close();
        })
        .finally(() => this.#listener.close())
        .finally(() => this.#parts.storage.close());
    } catch (error) {
      if (this.#failure !== undefined) return;
      this.#failure = asFailure(error);
      throw error;
    } finally {
      this.#onStopped(this.#failure);
    }
  }

  /** The next start may have other code, which must not run the commands from before level 10 (F18). */
  async #finishNeededSnapshot(): Promise<void> {
    const { snapshotNeededIdx } = this.#stateMachine;
    if (snapshotNeededIdx <= this.#parts.storage.state().snapshotIdx) return;
    const { promise, resolve: done } = Promise.withResolvers<unknown>();
    this.#onFailed = () => done(undefined);
    if (this.#failure !== undefined) return;
    this.#host.replica.snapshots?.request(snapshotNeededIdx, done);
    await promise;
  }

  #run<Value>(query: Query<State, Value>, context: QueryContext): Value {
    return runQuery((state) => query(state, context), this.#parts.application.current as State);
  }

  /** Throws the caller's error if a wait has ended, or this node can no longer serve. */
  #requireServing(ending: AbortSignal): void {
    try {
      ending.throwIfAborted();
      this.#requireRunning();
    } catch (error) {
      throw forCaller(error, this.#failure);
    }
  }

  #fail(error: unknown): void {
    const failure = asFailure(error);
    this.#failure ??= failure;
    this.#onFailed?.();
    this.#parts.settings.alert('node-failed', `node ${this.id} has stopped: ${failure.message}`);
    void this.close().catch(() => undefined);
  }

  #requireRunning(): void {
    this.#ending.signal.throwIfAborted();
    const removal = this.#removal;
    if (removal !== undefined) throw removal;
  }

  get #removal(): OmnikvError | undefined {
    const { configuration } = this.#host.replica;
    if (configuration === undefined || !hasRemoved(configuration, this.id)) return undefined;
    return removedError(this.id, configuration);
  }

  async #connect(startup: Startup, { isRestart }: { readonly isRestart: boolean }): Promise<void> {
    if (isRestart) await this.#confirmCluster(startup);
    await this.#listener.listen(startup);
    this.#ending.signal.throwIfAborted();
    this.#host.connect();
  }

  /**
   * A removed node may be the only one that knows that its removal was decided. It therefore serves
   * its log until a leader of the members answers, or until the default deadline (F15).
   */
  async #passOnRemoval({ signal: given }: Startup): Promise<never> {
    const { settings } = this.#parts;
    const limits = { deadlineMs: settings.deadlineMs, signal: given, closing: this.#ending.signal };
    await withDeadline(limits, async (ending) => {
      const startup = new Startup(settings, ending);
      try {
        await this.#connect(startup, { isRestart: true });
        await startup.retry((signal) => this.#client.send(READ_INDEX, { signal }));
      } catch (error) {
        if (!ending.aborted) throw error;
      }
    });
    throw this.#removal!;
  }

  async #confirmCluster(startup: Startup): Promise<void> {
    const { settings } = this.#parts;
    const findPeers = (): readonly number[] => {
      this.#ending.signal.throwIfAborted();
      const pids = new Set([...this.#knownNodes(), ...settings.endpoints.keys()]);
      return [...pids].filter((pid) => pid !== this.id);
    };
    const connector = connectorOf(settings, (pid) => this.#endpointOf(pid));
    const isAlone = this.members.join() === String(this.id);
    const restart = { connector, findPeers, isAlone, status: () => this.#status() };
    await confirmCluster(settings, restart, startup);
  }

  /** Returns a function that gives the options with the part of their deadline that is left. */
  #countDown(
    options: CallOptions | undefined,
  ): () => CallOptions & { readonly deadlineMs: number } {
    const untilMs = nodeClock.nowMs() + (options?.deadlineMs ?? this.#parts.settings.deadlineMs);
    return () => ({
      deadlineMs: Math.max(untilMs - nodeClock.nowMs(), 1),
      signal: options?.signal,
    });
  }

  /**
   * Waits until this node has a vote, because a node that served without one would make its cluster
   * look safer than it is (F14). Returns the options for the rest of the call.
   */
  async #becomeMember(options: CallOptions | undefined): Promise<CallOptions> {
    const { replica } = this.#host;
    const remaining = this.#countDown(options);
    const { deadlineMs = this.#parts.settings.deadlineMs, signal } = options ?? {};
    await withDeadline({ deadlineMs, signal, closing: this.#ending.signal }, async (ending) => {
      await this.#conditions.until(() => this.id <= (replica.configuration?.lastPid ?? 0), ending);
      this.#requireRunning();
      if (replica.isMember) return;
      if (signal?.aborted === true) throw ending.reason as OmnikvError;
      const next = new Set([...this.members, ...this.#parts.settings.endpoints.keys()]);
      const message = `node ${this.id} is not among the members ${this.members.join(', ')}. To add it, name all next members, as in reconfigure([${[...next].join(', ')}])`;
      throw new OmnikvError('OMNIKV_NOT_A_MEMBER', message);
    });
    return remaining();
  }

  async #serveRead(options: CallOptions | undefined): Promise<QueryClock> {
    try {
      this.#requireRunning();
      const limits = this.#host.replica.isMember ? options : await this.#becomeMember(options);
      return new QueryClock(this.#parts.application, await this.#catchUp(limits ?? {}));
    } catch (error) {
      throw forCaller(error, this.#failure);
    }
  }

  /**
   * Waits until this node has applied everything that was decided before the call (F5). From feature
   * level 10 on, it resolves to the leader's time.
   */
  async #catchUp(options: CallOptions): Promise<LogTime | undefined> {
    this.#requireRunning();
    const untilMs = nodeClock.nowMs() + (options.deadlineMs ?? this.#parts.settings.deadlineMs);
    const request = this.#stateMachine.level >= EFFECTS_LEVEL ? LOG_TIME : READ_INDEX;
    const answer = await this.#client.send(request, options);
    const time = answer.kind === 'logTime' ? answer : undefined;
    const isApplied = (): boolean => this.#stateMachine.appliedIdx >= answer.appliedIdx;
    // After a fatal error, the state may show half of a command.
    if (isApplied() && this.#failure === undefined) return time;
    const limits = { deadlineMs: untilMs - nodeClock.nowMs(), signal: options.signal };
    await withDeadline({ ...limits, closing: this.#ending.signal }, async (ending) => {
      await this.#conditions.until(isApplied, ending);
      ending.throwIfAborted();
    });
    return time;
  }

  #endpointOf(pid: number): Endpoint | undefined {
    const { settings, application, admission } = this.#parts;
    return endpointOf(settings, pid, application.addressOf(pid) ?? admission.addresses?.[pid]);
  }

  #addresses(): TextByNode {
    const known = this.members.flatMap((pid) => {
      const endpoint = this.#endpointOf(pid);
      return endpoint === undefined ? [] : [[pid, formatEndpoint(endpoint)] as const];
    });
    return Object.fromEntries(known);
  }

  /** A node that is not a member may know only old members, so it also tries its first contacts. */
  #knownNodes(): readonly number[] {
    if (this.#host.replica.isMember) return this.members;
    const { settings, admission } = this.#parts;
    return [...new Set([...this.members, ...admission.peers, ...settings.endpoints.keys()])];
  }

  #buildHost(): NodeHost {
    const { settings, storage, admission } = this.#parts;
    const { pid, clusterId, electionTickTimeout, logger } = settings;
    const { clusterId: handshakeId, credentials } = this.#handshake;
    // A joining node learns from this status that the cluster was restored. It names no leader,
    // which a node of the old cluster would take for its own.
    const guestStatus = (): MachineStatus => ({ ...this.#status(), leads: undefined });
    const reason = `node ${pid} belongs to a restored cluster`;
    return new NodeHost({
      clusterId,
      handshakeId,
      guests: admission.origin && statusService(settings, guestStatus, reason),
      protocol: new OmniPaxosConfig({
        configurationId: 1,
        pid,
        peers: admission.peers,
        electionTickTimeout,
      }),
      tickMs: TICK_MS,
      audience: { supervisor: 'program' },
      hasJoined: !(pid in admission.founders),
      contacts: [...settings.endpoints.keys()],
      storage,
      dataPath: dataPathOf(settings),
      countsDowntime: settings.countsDowntime,
      stateMachine: this.#stateMachine,
      redis: undefined,
      machine: (context) => new OutcomeRecorder(context),
      socketPath: socketPathOf(settings),
      hasPort: credentials !== undefined,
      endpointOf: (peer) => this.#endpointOf(peer),
      credentials: () => credentials,
      gate: acceptNodes,
      services: this.#services(),
      handlers: {
        onEvent: () => (this.#isLeader = this.#host.replica.status().isServing),
        onTurnEnd: () => {
          this.#conditions.check();
          this.#checkSize();
          this.#askToFinishUpgrade();
        },
        onFatal: (error) => this.#fail(error),
      },
      logger,
    });
  }

  #services(): Omit<ClientServiceOptions, 'replica' | 'requestDigest' | 'reconfigure' | 'abandon'> {
    return {
      meter: new RequestMeter(nodeClock),
      describeStatus: () => JSON.stringify(this.#status()),
      members: () => {
        const { appliedIdx: idx, leaderHint: leader } = this.#host.replica;
        const addresses = this.#addresses();
        const members = this.members.map((pid) => ({
          pid,
          address: addresses[pid],
          isJoining: false,
        }));
        return { kind: 'members', idx, leader, members };
      },
      invite: () =>
        Promise.reject(
          new OmnikvError('OMNIKV_WRONG_MACHINE', 'only the key-value store has invitations'),
        ),
      metrics: () => Promise.resolve(''),
      describeEvents: () => '[]',
      newDownload: () => new SnapshotDownload(dataPathOf(this.#parts.settings), nodeScheduler),
      exceedsQuota: () => false,
      reloadFaults: () => undefined,
    };
  }

  #status(): MachineStatus {
    const { settings, storage, admission } = this.#parts;
    const { replica } = this.#host;
    return {
      machineName: settings.machineName,
      dirId: storage.identity.dirId,
      pids: [...settings.endpoints.keys()],
      founders: admission.founders,
      origin: admission.origin,
      addresses: this.#addresses(),
      configuration: replica.configuration,
      leads: replica.status().isServing ? replica.configuration : undefined,
      progress: this.#progress(),
    };
  }

  #progress(): Progress {
    const { replica } = this.#host;
    const { acceptedRound, acceptedIdx } = this.#parts.storage.state();
    const log = { acceptedRound, acceptedIdx };
    return { appliedIdx: replica.appliedIdx, isServing: replica.status().isServing, log };
  }

  #askToFinishUpgrade(): void {
    if (this.#hasAskedToFinish || !this.#host.replica.mayFinishUpgrade) return;
    this.#hasAskedToFinish = true;
    const { settings } = this.#parts;
    settings.alert(
      'upgrade-not-finished',
      `all members of machine ${settings.machineName} run this version of omnikv. Call node.finishUpgrade() once you no longer want to roll back. Until then, apply must be deterministic, and a release must not change the effect of old commands`,
    );
  }

  /** Warns once each time the state passes the bound. Rejecting commands would prevent shrinking it. */
  #checkSize(): void {
    const { settings, application } = this.#parts;
    const isOversized = application.contentBytes() > MAX_MACHINE_STATE_BYTES;
    if (isOversized === this.#isOversized) return;
    this.#isOversized = isOversized;
    if (!isOversized) return;
    const [size, bound] = [application.contentBytes(), MAX_MACHINE_STATE_BYTES].map((bytes) =>
      Math.round(bytes / 2 ** 20),
    );
    settings.alert(
      'state-too-large',
      `the state of machine ${settings.machineName} has ${size} MiB, and should stay below ${bound} MiB: saving it blocks the event loop`,
    );
  }
}

/** Reads the whole snapshot at once, because the node may replace its state while a file is written. */
function piecesOf(snapshot: MemorySnapshot): readonly Uint8Array[] {
  const pieces: Uint8Array[] = [];
  while (snapshot.hasMore)
    pieces.push(snapshot.read(pieces.length * SNAPSHOT_PIECE_BYTES, SNAPSHOT_PIECE_BYTES)!);
  snapshot.close();
  return pieces;
}

function checkQuery(call: string, query: unknown, options: CallOptions | undefined): void {
  if (typeof query !== 'function')
    throw wrongCall(`${call} takes a function of the state, not ${nameOf(query)}`);
  checkOptions(call, options);
}

function checkFeedOptions(options: AppliedOptions): void {
  const { after, signal, ...others } = { ...options };
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw wrongCall(`applied has no option ${nameOf(unknown)}: it takes after, signal`);
  if (!Number.isSafeInteger(after) || after < 0)
    throw wrongCall(`applied needs the option after, a log index or 0, not ${nameOf(after)}`);
  if (signal !== undefined) checkArgument('signal', signal);
}

function asFailure(error: unknown): OmnikvError {
  if (error instanceof OmnikvError) return error;
  return new OmnikvError('OMNIKV_INTERNAL', reasonOf(error), { cause: error });
}
