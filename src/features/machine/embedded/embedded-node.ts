/**
 * A node of a user's machine inside the user's process: the server's host, with a client in front.
 *
 * The client is the store's, so sessions, retries and redirects are the same. It reaches this node
 * directly, and the leader over a socket. A fatal error stops the node and not the process. The user's
 * calls are in node-handle.ts.
 */

import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { READ_INDEX } from '../../../core/client/coordination/read-index.ts';
import type { Client } from '../../../core/client/client.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import type { CallOptions } from '../../../core/client/options.ts';
import { OmniPaxosConfig } from '../../../core/log/config/omnipaxos-config.ts';
import { formatEndpoint, type Endpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError, reasonOf, type ErrorId } from '../../../core/base/errors.ts';
import { KvStateMachine } from '../../../core/store/kv/index.ts';
import type { LogTime } from '../../../core/store/kv/application.ts';
import {
  EFFECTS_LEVEL,
  LOWEST_SERVED_LEVEL,
} from '../../../core/store/kv/model/format-constants.ts';
import { MAX_MACHINE_STATE_BYTES, TICK_MS } from '../../../core/base/limits.ts';
import { OutcomeRecorder } from '../replica/outcome-recorder.ts';
import type { MachineApplication } from '../state/application/machine-application.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type {
  ClientServiceOptions,
  RequestHandlers,
} from '../../../core/node/server/client-service.ts';
import { RequestMeter } from '../../../core/node/server/request-meter.ts';
import { NodeHost } from '../../../core/node/server/node-host.ts';
import { SnapshotDownload } from '../../../core/node/server/snapshot-download.ts';
import type { PersistentStorage } from '../../../core/log/storage/index.ts';
import { confirmCluster, hasRemoved, removedError } from './confirm-cluster.ts';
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
import type { EmbeddedSettings } from './settings.ts';
import { Conditions, withDeadline } from './waiting.ts';
import { Startup } from './startup.ts';
import { statusService } from './status-server.ts';

export interface EmbeddedNodeParts {
  readonly settings: EmbeddedSettings;
  readonly application: MachineApplication;
  /** The node closes the storage when it stops. */
  readonly storage: PersistentStorage<Uint8Array>;
  readonly admission: Admission;
}

const LOG_TIME = { kind: 'logTime' } as const;

const rejects = (code: ErrorId, message: string) => () =>
  ({ kind: 'refused', code, message, leader: 0 }) as const;
const NO_ROTATION = 'the authority of an embedded cluster cannot be rotated';
const STORE_REQUESTS: RequestHandlers = {
  invite: rejects('OMNIKV_WRONG_MACHINE', 'only the key-value store has invitations'),
  rotateAuthority: rejects('OMNIKV_USAGE', NO_ROTATION),
  renewalStatus: rejects('OMNIKV_USAGE', NO_ROTATION),
  agreeToRescue: rejects('OMNIKV_USAGE', 'an embedded node takes no part in a rescue'),
};

export class EmbeddedNode {
  readonly id: number;
  readonly stopped: Promise<OmnikvError | undefined>;
  readonly parts: EmbeddedNodeParts;
  readonly stateMachine: KvStateMachine;
  /** Reaches the other nodes. */
  readonly sockets: Connector;
  readonly client: Client;
  readonly conditions = new Conditions();
  readonly #handshake: Handshake;
  readonly #host: NodeHost;
  readonly #listener: Listener;
  /** Aborts when the node begins to stop, with the error that later calls get. */
  readonly #ending = new AbortController();
  readonly #stopped = Promise.withResolvers<OmnikvError | undefined>();
  #onFailed: (() => void) | undefined;
  #closing: Promise<void> | undefined;
  #failure: OmnikvError | undefined;
  #isLeader = false;
  #isOversized = false;
  #hasAskedToFinish = false;

  constructor(parts: EmbeddedNodeParts) {
    const { settings, application } = parts;
    this.id = settings.pid;
    this.stopped = this.#stopped.promise;
    this.parts = parts;
    // Every waiting call listens to this signal.
    setMaxListeners(0, this.#ending.signal);
    this.stateMachine = new KvStateMachine(undefined, application);
    this.#handshake = handshakeOf(settings, parts.admission);
    this.#host = this.#buildHost();
    this.#listener = new Listener(settings, this.#host.socketServer);
    this.sockets = connectorOf(settings, (pid) => this.#endpointOf(pid), this.#handshake);
    const connector: Connector = (pid, handlers) =>
      pid === this.id
        ? new LocalConnection(this.#host.replica, handlers)
        : this.sockets(pid, handlers);
    this.client = clientOf(connector, () => this.knownNodes(), {
      deadlineMs: settings.deadlineMs,
      isPersistent: true,
    });
  }

  get replica(): Replica {
    return this.#host.replica;
  }

  /** See `CallLimits.closing`. */
  get closing(): AbortSignal {
    return this.#ending.signal;
  }

  /** The error that has stopped the node. */
  get failure(): OmnikvError | undefined {
    return this.#failure;
  }

  get members(): readonly number[] {
    // A joining node has no configuration until it sees the first change.
    const members = this.replica.configuration?.members;
    return members === undefined ? idsOf(this.parts.admission.founders) : [...members];
  }

  get isLeader(): boolean {
    return this.#isLeader && this.#closing === undefined;
  }

  /** Resolves when the node has caught up with a leader. After a rejection, the node is closed. */
  async start(startup: Startup, { isRestart }: { readonly isRestart: boolean }): Promise<void> {
    try {
      // The replica starts without links, because its log may hold the only address of a member.
      this.replica.start();
      if (this.#removal !== undefined) await this.#passOnRemoval(startup);
      await this.#connect(startup, { isRestart });
      await startup.retry((signal) => this.catchUp({ signal }));
      // A new cluster has no state until its first leader has logged the initial one.
      while (this.stateMachine.level < LOWEST_SERVED_LEVEL)
        await startup.retry((signal) => sleep(TICK_MS).then(() => this.catchUp({ signal })));
    } catch (error) {
      await this.close().catch(() => undefined);
      // A node that has failed meanwhile may have closed the listener before it began to listen.
      await this.#listener.close();
      throw this.#failure ?? error;
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#stop();
    return this.#closing;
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
          this.client.close();
        })
        .finally(() => this.#listener.close())
        .finally(() => this.parts.storage.close());
    } catch (error) {
      if (this.#failure !== undefined) return;
      this.#failure = asFailure(error);
      throw error;
    } finally {
      this.#stopped.resolve(this.#failure);
    }
  }

  /** The next start may have other code, which must not run the commands from before level 10 (F18). */
  async #finishNeededSnapshot(): Promise<void> {
    const { snapshotNeededIdx } = this.stateMachine;
    if (snapshotNeededIdx <= this.parts.storage.state().snapshotIdx) return;
    const { promise, resolve: done } = Promise.withResolvers<unknown>();
    this.#onFailed = () => done(undefined);
    if (this.#failure !== undefined) return;
    this.replica.snapshots?.request(snapshotNeededIdx, done);
    await promise;
  }

  #fail(error: unknown): void {
    const failure = asFailure(error);
    this.#failure ??= failure;
    this.#onFailed?.();
    this.parts.settings.alert('node-failed', `node ${this.id} has stopped: ${failure.message}`);
    void this.close().catch(() => undefined);
  }

  requireRunning(): void {
    this.#ending.signal.throwIfAborted();
    const removal = this.#removal;
    if (removal !== undefined) throw removal;
  }

  get #removal(): OmnikvError | undefined {
    const { configuration } = this.replica;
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
    const { settings } = this.parts;
    const limits = { deadlineMs: settings.deadlineMs, signal: given, closing: this.#ending.signal };
    await withDeadline(limits, async (ending) => {
      const startup = new Startup(settings, ending);
      try {
        await this.#connect(startup, { isRestart: true });
        await startup.retry((signal) => this.client.send(READ_INDEX, { signal }));
      } catch (error) {
        if (!ending.aborted) throw error;
      }
    });
    throw this.#removal!;
  }

  async #confirmCluster(startup: Startup): Promise<void> {
    const { settings } = this.parts;
    const findPeers = (): readonly number[] => {
      this.#ending.signal.throwIfAborted();
      const pids = new Set([...this.knownNodes(), ...settings.endpoints.keys()]);
      return [...pids].filter((pid) => pid !== this.id);
    };
    const connector = connectorOf(settings, (pid) => this.#endpointOf(pid));
    const isAlone = this.members.join() === String(this.id);
    const restart = { connector, findPeers, isAlone, status: () => this.#status() };
    await confirmCluster(settings, restart, startup);
  }

  /**
   * Waits until this node has applied everything that was decided before the call (F5). From feature
   * level 10 on, it resolves to the leader's time.
   */
  async catchUp(options: CallOptions): Promise<LogTime | undefined> {
    this.requireRunning();
    const untilMs = nodeClock.nowMs() + (options.deadlineMs ?? this.parts.settings.deadlineMs);
    const request = this.stateMachine.level >= EFFECTS_LEVEL ? LOG_TIME : READ_INDEX;
    const answer = await this.client.send(request, options);
    const time = answer.kind === 'logTime' ? answer : undefined;
    const isApplied = (): boolean => this.stateMachine.appliedIdx >= answer.appliedIdx;
    // After a fatal error, the state may show half of a command.
    if (isApplied() && this.#failure === undefined) return time;
    const limits = { deadlineMs: untilMs - nodeClock.nowMs(), signal: options.signal };
    await withDeadline({ ...limits, closing: this.#ending.signal }, async (ending) => {
      await this.conditions.until(isApplied, ending);
      ending.throwIfAborted();
    });
    return time;
  }

  #endpointOf(pid: number): Endpoint | undefined {
    const { settings, application, admission } = this.parts;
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
  knownNodes(): readonly number[] {
    if (this.replica.isMember) return this.members;
    const { settings, admission } = this.parts;
    return [...new Set([...this.members, ...admission.peers, ...settings.endpoints.keys()])];
  }

  #buildHost(): NodeHost {
    const { settings, storage, admission } = this.parts;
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
      stateMachine: this.stateMachine,
      redis: undefined,
      machine: (context) => new OutcomeRecorder(context),
      socketPath: socketPathOf(settings),
      hasPort: credentials !== undefined,
      endpointOf: (peer) => this.#endpointOf(peer),
      credentials: () => credentials,
      gate: acceptNodes,
      services: this.#services(),
      handlers: {
        onEvent: () => (this.#isLeader = this.replica.status().isServing),
        onTurnEnd: () => {
          this.conditions.check();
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
        const { appliedIdx: idx, leaderHint: leader } = this.replica;
        const addresses = this.#addresses();
        const members = this.members.map((pid) => ({
          pid,
          address: addresses[pid],
          isJoining: false,
        }));
        return { kind: 'members', idx, leader, members };
      },
      handlers: STORE_REQUESTS,
      metrics: () => Promise.resolve(''),
      describeEvents: () => '[]',
      newDownload: () => new SnapshotDownload(dataPathOf(this.parts.settings), nodeScheduler),
      reloadFaults: () => undefined,
    };
  }

  #status(): MachineStatus {
    const { settings, storage, admission } = this.parts;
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
      progress: this.progress(),
    };
  }

  progress(): Progress {
    const { replica } = this.#host;
    const { acceptedRound, acceptedIdx } = this.parts.storage.state();
    const log = { acceptedRound, acceptedIdx };
    return { appliedIdx: replica.appliedIdx, isServing: replica.status().isServing, log };
  }

  #askToFinishUpgrade(): void {
    if (this.#hasAskedToFinish || !this.replica.mayFinishUpgrade) return;
    this.#hasAskedToFinish = true;
    const { settings } = this.parts;
    settings.alert(
      'upgrade-not-finished',
      `all members of machine ${settings.machineName} run this version of omnikv. Call node.finishUpgrade() once you no longer want to roll back. Until then, apply must be deterministic, and a release must not change the effect of old commands`,
    );
  }

  /** Warns once each time the state passes the bound. Rejecting commands would prevent shrinking it. */
  #checkSize(): void {
    const { settings, application } = this.parts;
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

function asFailure(error: unknown): OmnikvError {
  if (error instanceof OmnikvError) return error;
  return new OmnikvError('OMNIKV_INTERNAL', reasonOf(error), { cause: error });
}
