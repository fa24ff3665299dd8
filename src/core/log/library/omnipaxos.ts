/**
 * The public `OmniPaxos` and `OmniPaxosConfig` classes.
 *
 * The protocol keeps references to its inputs and returns references to its state. That suits
 * omnikv's own nodes, which never mutate a value. A program may reuse a buffer or edit a result, so
 * these subclasses copy every value in both directions. They also add what the pure protocol cannot
 * do: flushing the storage, writing a log file and warning of mistakes. The folder named/ has what
 * the option `clusterName` adds.
 */

/* eslint-disable eslint-js/no-restricted-syntax -- Subclasses keep every method that needs no copy, and its documentation. */

import type { Message, MessageBody } from '../omnipaxos/model/messages.ts';
import { NO_SERVER_FIELDS, readConfigFile } from '../config/config-file.ts';
import {
  OmniPaxosConfig as ProtocolConfig,
  type BuildOptions as ProtocolBuildOptions,
} from '../config/omnipaxos-config.ts';
import { rejectUnknownOptions } from '../../base/unknown-options.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import type { NextMembers } from '../omnipaxos/reconfiguration.ts';
import type { Configuration } from '../../base/membership.ts';
import { DEFAULT_ELECTION_TICK_TIMEOUT } from '../../base/limits.ts';
import {
  formatBallot,
  type Ballot,
  type LogIndex,
  type Pid,
  type StoragePosition,
} from '../omnipaxos/model/ballot.ts';
import { malformedField } from '../omnipaxos/model/message-check.ts';
import { plainStopSigns, type StopSigns } from '../omnipaxos/model/stop-sign.ts';
import type { SnapshotInfo, SnapshotOffer } from '../omnipaxos/model/messages.ts';
import type { Storage } from '../omnipaxos/model/storage-port.ts';
import {
  OmniPaxos as Protocol,
  type LogRead,
  type OmniPaxosOptions,
  type ProtocolEvent,
  type OmniPaxosStatus,
} from '../omnipaxos/omnipaxos.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { copyValue } from '../storage/format/copy-value.ts';
import { PersistentStorage } from '../storage/persistent-storage.ts';
import {
  type NodeLogger,
  loggingObserver,
  openServerLog,
  printWarning,
  warningOnce,
} from './server-log.ts';
import {
  checkAwaited,
  checkBuildOptions,
  checkDecoded,
  checkIndex,
  checkLogger,
  checkServerOptions,
  checkStorage,
  clusterOptionsOf,
  isAsyncFunction,
  mistake,
} from './argument-checks.ts';
import { AwaitedAppends } from './awaited-appends.ts';
import {
  copyEntries,
  copyMessage,
  detachBallot,
  type Copy,
  type EntryCopying,
} from './copy-message.ts';
import { DecidedCursor, type Decided, type TakeOptions } from './decided-cursor.ts';
import { FlushWatch } from './flush-watch.ts';
import { Forwarding, ForwardQueue } from './forwarding.ts';
import { throwAdvised } from './library-advice.ts';
import { copyLeadership, LogLineage } from './log-lineage.ts';
import { acceptingBallot, headerOf, isFrequent, malformedHeaderField } from './message-header.ts';
import { MistakeWatch } from './mistake-watch.ts';
import {
  isControlMessage,
  malformedControlField,
  type ClusterMessage,
  type ControlMessage,
} from './named/control-messages.ts';
import { NamedServer, type ClusterOptions } from './named/named-server.ts';
import type { ServerContext } from './named/server-context.ts';
import { PeerFilter } from './peer-filter.ts';
import { copyOptions, entryCopier, messageCopying } from './protocol-options.ts';
import { LossAdvice, Rescue, survivorsOf, type RescueOptions } from './rescue.ts';
import { STOP_SIGNS_OF_SENDER } from './stop-sign-codec.ts';
import { checkOwner, takeOver } from './storage-owner.ts';
import {
  asSent,
  checkInstances,
  isEncoded,
  isIntactAcceptDecide,
  withWireForms,
} from './wire-form.ts';

/** Additional options for `OmniPaxosConfig.build`. */
export interface BuildOptions<T> extends ProtocolBuildOptions<T> {
  /**
   * Lets the servers that still have their storage go on without a quorum, as the only members. Decided
   * entries that none of them holds are lost. Afterwards the option has no effect.
   */
  readonly rescue?: RescueOptions | undefined;
  /** Has no effect except a warning, because an empty storage never votes. See `rescue`. */
  readonly trustsEmptyStorage?: boolean | undefined;
  /** Receives the server's diagnostic log, instead of the file at `loggerFilePath`. */
  readonly logger?: NodeLogger | undefined;
}

/** The options of the `OmniPaxos` constructor, which `OmniPaxosConfig.build` usually supplies. */
export interface ServerOptions<T> extends OmniPaxosOptions<T> {
  /** See `BuildOptions`. */
  readonly rescue?: RescueOptions | undefined;
  /** See `BuildOptions`. */
  readonly trustsEmptyStorage?: boolean | undefined;
  /** Receives the server's diagnostic log, instead of the file at `loggerFilePath`. */
  readonly logger?: NodeLogger | undefined;
  /** The file or directory for the diagnostic log. Default: no log. */
  readonly loggerFilePath?: string | undefined;
}

/** A server with a `clusterName`. It differs from `OmniPaxos` only in the type of its messages. */
export interface NamedOmniPaxos<T> extends Omit<OmniPaxos<T>, 'takeOutgoingMessages'> {
  /** Returns and removes the messages that are safe to send now. Send each one to its `to`. */
  takeOutgoingMessages(): ClusterMessage<T>[];
}

/**
 * One server of a replicated log. You bring the network and the clock:
 *
 * ```ts
 * omniPaxos.tick(); // every 10 ms
 * for (const message of omniPaxos.takeOutgoingMessages()) send(message);
 * for (const item of omniPaxos.takeDecided()) if (item.kind === 'entry') apply(item.entry);
 * // and whenever a message arrives: omniPaxos.handleIncoming(message)
 * ```
 *
 * A message leaves only once the writes behind it are durable. `tick` starts a flush of a
 * `PersistentStorage` whose writes have waited since the previous tick. For a lower latency, or with
 * a storage of your own, call `omniPaxos.durable(await storage.flush())` yourself.
 *
 * An instance has no timers or sockets. It copies arguments and results, so you may change them
 * after the call. Once its storage has failed, every input throws OMNIKV_IO.
 */
export class OmniPaxos<T> extends Protocol<T> {
  readonly #copyArgument: Copy<T>;
  readonly #copyResult: Copy<T>;
  readonly #copying: EntryCopying<T>;
  readonly #flushWatch: FlushWatch<T>;
  readonly #logger: NodeLogger | undefined;
  readonly #pid: Pid;
  readonly #ownStopSigns: StopSigns<T> | undefined;
  readonly #mistakes: MistakeWatch<T>;
  readonly #peers: PeerFilter<T>;
  readonly #rescue: Rescue<T> | undefined;
  readonly #forwarding: Forwarding<T>;
  readonly #lineage: LogLineage;
  readonly #awaited: AwaitedAppends<T>;
  readonly #cursor: DecidedCursor<T>;
  readonly #named: NamedServer<T> | undefined;
  readonly #controlMessages: ControlMessage[] = [];
  #ticks = 0;

  /** Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another membership or name. */
  constructor(options: ServerOptions<T>, storage: Storage<T>) {
    checkServerOptions(options);
    checkStorage(storage);
    checkLogger(options.logger);
    const { pid, electionTickTimeout = DEFAULT_ELECTION_TICK_TIMEOUT } = options;
    checkOwner(storage, pid);
    const clusterOptions = clusterOptionsOf(options);
    const stopSigns = options.stopSigns ?? plainStopSigns<T>();
    const logger = openServerLog(options);
    const copyEntry = entryCopier(storage);
    const survivors = survivorsOf(options.rescue, pid, storage);
    const advice = new LossAdvice(pid);
    const lossAdvice = (): string[] => advice.suggestions;
    const forwarder = new ForwardQueue<T>();
    const logWatcher = new LogLineage(pid);
    const protocolOptions = copyOptions(options, storage, {
      lossAdvice,
      forwarder,
      logWatcher,
    });
    super(protocolOptions, storage, logger && loggingObserver(logger));
    this.#copyArgument = copyEntry;
    this.#copying = messageCopying(storage, stopSigns);
    // A storage on disk decodes a new object for every read.
    this.#copyResult = storage instanceof PersistentStorage ? (entry) => entry : copyEntry;
    this.#flushWatch = new FlushWatch(storage, electionTickTimeout, (message) => {
      printWarning(pid, message);
      logger?.warn('writes-not-flushed', { message });
    });
    this.#logger = logger;
    logger?.info(storage.isUsed ? 'recovering' : 'started', {
      promise: formatBallot(super.getPromise()),
      decidedIdx: super.getDecidedIdx(),
      acceptedIdx: super.getAcceptedIdx(),
    });
    this.#pid = pid;
    this.#ownStopSigns = options.stopSigns;
    const context = this.#newContext(storage, electionTickTimeout, lossAdvice);
    // With an equality of the program's own, equal entries may have different fields.
    const isComparable = (entry: T): boolean =>
      options.isEqualEntry === undefined && stopSigns.of(entry) === undefined;
    this.#mistakes = new MistakeWatch(context);
    this.#peers = new PeerFilter(context, advice);
    this.#rescue = options.rescue && new Rescue(context, survivors);
    this.#forwarding = new Forwarding(context, forwarder, (entry) => super.appendAll([entry]));
    this.#lineage = logWatcher;
    this.#awaited = new AwaitedAppends(context, forwarder, logWatcher);
    this.#named = clusterOptions && new NamedServer(context, clusterOptions, isComparable);
    this.#cursor = new DecidedCursor(context, this.#named?.snapshots);
    if (options.trustsEmptyStorage === true)
      context.warn(
        'trustsEmptyStorage has no effect, so remove it. A server that has lost its storage prints what to do instead',
      );
    // This is no error, because a program that never reaches a snapshot works.
    if (isAsyncFunction(clusterOptions?.snapshots?.save))
      context.warn('snapshots.save must be synchronous, or takeDecided throws at every snapshot');
    takeOver(storage, { pid, server: this });
  }

  #newContext(
    storage: Storage<T>,
    timeoutTicks: number,
    lossAdvice: () => string[],
  ): ServerContext<T> {
    const pid = this.#pid;
    return {
      pid,
      runId: Buffer.from(nodeRandom.bytes(6)).readUIntLE(0, 6),
      lossAdvice,
      server: this,
      storage,
      stopSigns: this.#ownStopSigns ?? plainStopSigns(),
      timeoutTicks,
      nowTicks: () => this.#ticks,
      warn: warningOnce(pid, this.#logger),
      send: (to, body) => {
        const configurationId = super.getConfiguration()?.configurationId ?? 0;
        this.#controlMessages.push({ configurationId, from: pid, to, body });
      },
      compact: (snapshot, compactedIdx) => this.#compact(snapshot, compactedIdx),
      installSnapshot: (from, offer, configuration) => this.#install(from, offer, configuration),
    };
  }

  /**
   * Yields what has been decided since the last call, in order. After a restart, it begins again with
   * the snapshot or the first entry. An item counts as taken once it is yielded, even if your code
   * then throws. The next call may save your state, so apply all taken items before it, or pass the
   * option `snapshots.appliedIdx`.
   *
   * Throws OMNIKV_HISTORY_GONE at entries that were trimmed, unless the options allow for them.
   */
  takeDecided(options: TakeOptions = {}): Generator<Decided<T>, void, undefined> {
    if (typeof options !== 'object')
      throw mistake('takeDecided takes options, such as { fromIdx }');
    rejectUnknownOptions('takeDecided', options, ['fromIdx', 'acceptsGaps']);
    checkIndex(options.fromIdx, 'fromIdx');
    return this.#cursor.take(options);
  }

  /**
   * Appends an entry on any member, and resolves to its index once this server has decided it. Only
   * your loop settles the promise, so keep it running. The call waits for a leader, and proposes the entry
   * again if an election has lost it. The entry is decided at most once, and the calls on one server that
   * resolve have ascending indices.
   *
   * After an `UnknownOutcomeError`, the entry may or may not be decided. After any other error, it never
   * is: OMNIKV_NO_QUORUM, OMNIKV_OVERLOADED, OMNIKV_INVALID_ENTRY, OMNIKV_NOT_LEADER (this server is not a
   * member), OMNIKV_UPGRADE_PENDING (the leader runs omnikv 0.11.0), or the error that stopped this server.
   */
  async appendNotify(entry: T): Promise<LogIndex> {
    return await this.#awaited.add(this.#copyArgument(entry));
  }

  /** Asks `takeDecided` to take the next snapshot early. It needs the option `snapshots`. */
  snapshot(): void {
    const snapshots = this.#named?.snapshots;
    if (snapshots === undefined) throw mistake('snapshot needs the option snapshots of build');
    snapshots.request();
  }

  /**
   * Discards this server's entries below `idx`, by default as many as possible, and returns the index
   * at which its log will begin. It needs the option `clusterName`, and a log without snapshots.
   *
   * Throws OMNIKV_MEMBERS_BEHIND, which names the servers, unless every member and active joiner has
   * confirmed these entries, and `takeDecided` has yielded them if you use it.
   */
  trim(idx?: LogIndex): LogIndex {
    checkIndex(idx, 'the argument of trim');
    this.#rejectWithSnapshots('trim');
    const trimmer = this.#named?.trimmer;
    if (trimmer === undefined) throw mistake('trim needs the option clusterName of build');
    return trimmer.trim(idx, this.#cursor.readIdx);
  }

  override get quietTicks(): number {
    if (this.#forwarding.isWaiting || this.#awaited.isWaiting) return 0;
    if (this.#rescue?.isActive === true) return 0;
    return Math.min(super.quietTicks, this.#named?.quietTicks ?? Infinity);
  }

  override tick(): void {
    try {
      this.#tick();
    } catch (error) {
      this.#awaited.stop(error);
      throw error;
    }
  }

  #tick(): void {
    super.tick();
    this.#ticks += 1;
    this.#named?.tick();
    this.#peers.storeLogId();
    this.#forwarding.tick();
    this.#awaited.tick();
    this.#cursor.tick();
    this.#rescue?.tick();
    this.#mistakes.noteAwaited(this.awaitedFounders);
    this.#flushWatch.tick(this.hasUnflushed);
  }

  override durable(position: StoragePosition): void {
    if (typeof position !== 'number') checkAwaited(position);
    super.durable(position);
  }

  override appendAll(entries: readonly T[]): void {
    super.appendAll(copyEntries(entries, this.#copyArgument));
  }

  override appendNow(entries: readonly T[]): boolean {
    return super.appendNow(copyEntries(entries, this.#copyArgument));
  }

  override reconfigure(next: NextMembers): void {
    rejectUnknownOptions('reconfigure', next, ['members', 'flexibleQuorum', 'metadata']);
    try {
      super.reconfigure(next);
    } catch (error) {
      throwAdvised(error);
    }
  }

  override handleIncoming(message: ClusterMessage<T>): void {
    const kind: unknown = (message as Partial<Message<T>> | undefined)?.body?.kind;
    // The kinds that every entry causes take the shortest path.
    const isAdmitted = isFrequent(kind) && this.#peers.isAdmitted(message.from);
    if (isAdmitted && this.#named?.handshake.admits(message.from) !== false) {
      // The protocol keeps no part of an Accepted or a Decide, so they need no copy.
      const isKept = kind !== 'accepted' && kind !== 'decide';
      super.handleIncoming(isKept ? this.#copyIncoming(message) : (message as Message<T>));
    } else if (isEncoded(kind)) this.handleIncoming(asSent(message));
    else this.#handleOther(this.#copyIncoming(message));
  }

  #copyIncoming(message: ClusterMessage<T>): Message<T> {
    if (isIntactAcceptDecide(message))
      return copyMessage(message as Message<T>, this.#copying, 'incoming');
    checkDecoded(message);
    const copy = copyMessage(asSent(message) as Message<T>, this.#copying, 'incoming');
    checkInstances(message, copy);
    return copy;
  }

  #handleOther(message: ClusterMessage<T>): void {
    const named = this.#named;
    const isControl = isControlMessage(message);
    // The protocol validates only the messages that reach it.
    const check = isControl ? malformedControlField : malformedField;
    const field = check(message, () => undefined) ?? malformedHeaderField(message);
    if (field !== undefined) throw mistake(`malformed message: ${field}`);
    const isForUs = message.to === this.#pid && message.from !== this.#pid;
    if (isForUs && !this.#peers.admits(message)) return;
    if (isForUs) this.#rescue?.note(message);
    if (isControl) {
      if (isForUs) named?.handle(message);
      return;
    }
    if (isForUs) {
      named?.handshake.heard(message.from);
      if (named?.handshake.admits(message.from) === false || this.#forwarding.handle(message))
        return;
    }
    const { from, to, body } = message;
    const header = isFrequent(body.kind) ? undefined : headerOf(message);
    super.handleIncoming({ ...message, summary: header?.summary, isFounded: header?.isFounded });
    if (body.kind === 'heartbeatRequest') this.#mistakes.noteHeartbeat(message, body.decidedIdx);
    if (body.kind !== 'snapshotOffer' || to !== this.#pid) return;
    named?.handleOffer(from, body);
    this.#mistakes.noteOffer(body, named?.isGettingSnapshot === true);
  }

  #rejectWithSnapshots(method: string): void {
    if (this.#named?.snapshots === undefined) return;
    throw mistake(
      `with the option snapshots, the server compacts its own log: do not call ${method}`,
    );
  }

  override compact(snapshot: SnapshotInfo, compactedIdx?: LogIndex): void {
    this.#rejectWithSnapshots('compact');
    this.#compact(snapshot, compactedIdx);
  }

  #compact(snapshot: SnapshotInfo, compactedIdx?: LogIndex): void {
    super.compact(copyValue(snapshot), compactedIdx);
    const { snapshotIdx } = snapshot;
    this.#logger?.info('log-compacted', { snapshotIdx, compactedIdx: this.getCompactedIdx() });
  }

  override installSnapshot(
    from: Pid,
    offer: SnapshotOffer,
    configuration?: Configuration,
  ): boolean {
    this.#rejectWithSnapshots('installSnapshot');
    return this.#install(from, offer, configuration);
  }

  #install(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    const isInstalled = super.installSnapshot(from, copyValue(offer), copyValue(configuration));
    const { snapshotIdx } = offer.snapshot;
    if (isInstalled) this.#logger?.info('snapshot-installed', { from, snapshotIdx });
    return isInstalled;
  }

  override takeOutgoingMessages(): Message<T>[] {
    this.#awaited.advance();
    const messages = super.takeOutgoingMessages();
    this.#peers.storeLogId();
    if (this.#forwarding.isWaiting) messages.push(...this.#forwarding.takeMessages());
    // Messages to several peers may share their entries, so each message gets its own.
    for (let at = 0; at < messages.length; at++) {
      const message = messages[at]!;
      const { body } = message;
      if (body.kind === 'accepted' || body.kind === 'decide') detachBallot(body);
      else messages[at] = this.#complete(copyMessage(message, this.#copying, 'outgoing'), body);
    }
    if (this.#controlMessages.length === 0) return messages;
    const controls = this.#controlMessages.splice(0).map((message) => this.#withHeader(message));
    // Only a server with a name has control messages, and `build` gives it the wider type.
    return [...controls, ...messages] as Message<T>[];
  }

  #complete(message: { body: MessageBody<T> } & Message<T>, original: MessageBody<T>): Message<T> {
    const body = withWireForms(message.body, original);
    message.body = body;
    if (this.#ownStopSigns !== undefined) STOP_SIGNS_OF_SENDER.set(body, this.#ownStopSigns);
    return isFrequent(body.kind) || body.kind === 'proposalForward'
      ? message
      : this.#withHeader(message);
  }

  #withHeader<Sent extends ClusterMessage<T>>(message: Sent): Sent {
    const { summary, isFounded, ...rest } = message as Sent &
      Pick<Message<T>, 'summary' | 'isFounded'>;
    let header = this.#peers.headerFor(message.to);
    const leadership = acceptingBallot(message) && this.#lineage.leadership;
    if (leadership !== undefined) header = { ...header, leadership: copyLeadership(leadership) };
    if (isFounded !== undefined) header = { ...header, isFounded };
    return { ...rest, header: summary === undefined ? header : { ...header, summary } } as Sent;
  }

  override takeEvents(): ProtocolEvent[] {
    return super.takeEvents().map(copyValue);
  }

  override read(idx: LogIndex): LogRead<T> | undefined {
    return this.readEntries(idx, idx + 1)?.[0];
  }

  override readEntries(fromIdx: LogIndex, toIdx?: LogIndex): LogRead<T>[] | undefined {
    const reads = super.readEntries(fromIdx, toIdx);
    return reads?.map((read) => ({ ...read, entry: this.#copyResult(read.entry) }));
  }

  override readDecidedSuffix(fromIdx: LogIndex): LogRead<T>[] | undefined {
    return this.readEntries(fromIdx, this.getDecidedIdx());
  }

  override readDecided(fromIdx: LogIndex, maxBytes?: number): readonly T[] {
    return copyEntries(super.readDecided(fromIdx, maxBytes), this.#copyResult);
  }

  override getConfiguration(): Configuration | undefined {
    return copyValue(super.getConfiguration());
  }

  override getCurrentLeader(): { pid: Pid; ballot: Ballot; isReady: boolean } | undefined {
    const leader = super.getCurrentLeader();
    return leader && { ...leader, ballot: { ...leader.ballot } };
  }

  override routesToLeader(): { readonly leader: Pid; readonly via: readonly Pid[] } | undefined {
    return copyValue(super.routesToLeader());
  }

  override getPromise(): Ballot {
    return { ...super.getPromise() };
  }

  override status(): OmniPaxosStatus {
    return copyValue(super.status());
  }
}

/**
 * The configuration of one server: validated, and never changed afterwards.
 *
 * ```ts
 * const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [2, 3] });
 * const omniPaxos = config.build(new MemoryStorage<string>());
 * ```
 */
export class OmniPaxosConfig extends ProtocolConfig {
  /**
   * Reads a TOML file in the flat layout of omnipaxos 0.1 or the nested one of 0.2, which has
   * `[cluster_config]` and `[server_config]`. A relative path is resolved against the working
   * directory.
   */
  static withToml(path: string): OmniPaxosConfig {
    try {
      const file = readConfigFile({ fileSystem: nodeFileSystem, path }, NO_SERVER_FIELDS);
      return new OmniPaxosConfig(file.options);
    } catch (error) {
      throwAdvised(error);
    }
  }

  /**
   * Builds a server on `storage`. If that has been used, the server recovers from it, and an earlier
   * server on the same object stops. Throws OMNIKV_CONFIG_CHANGED if that one has another pid.
   */
  override build<T>(
    storage: Storage<T>,
    options?: BuildOptions<T> & { readonly clusterName?: undefined },
  ): OmniPaxos<T>;
  /** Builds a server that may have a `clusterName`, and then also sends control messages. */
  override build<T>(
    storage: Storage<T>,
    options: BuildOptions<T> & Partial<ClusterOptions>,
  ): NamedOmniPaxos<T>;
  // `ReturnType` and `Parameters` read the last signature, so that one stays as in earlier releases.
  override build<T>(storage: Storage<T>, options?: BuildOptions<T>): OmniPaxos<T>;
  override build<T>(storage: Storage<T>, options: BuildOptions<T> = {}): OmniPaxos<T> {
    checkBuildOptions(options);
    return new OmniPaxos<T>(Object.assign({}, this, options), storage);
  }
}
