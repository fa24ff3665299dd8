/**
 * The public `OmniPaxos` and `OmniPaxosConfig` classes.
 *
 * The protocol keeps references to its inputs and returns references to its state. That suits
 * omnikv's own nodes, which never mutate a value. A program may reuse a buffer or edit a result, so
 * these subclasses copy every value in both directions. They also add the field names of earlier
 * releases, and what the pure protocol cannot do: flushing the storage and writing a log file.
 */

/* eslint-disable eslint-js/no-restricted-syntax -- Subclasses keep every method that needs no copy, and its documentation. */

import type { LegacyMessage, Message } from '../compat/messages.js';
import { withOldStatusFields, type OmniPaxosStatus } from '../compat/protocol-status.js';
import { readConfigFile } from '../../io/config/config-file.js';
import {
  OmniPaxosConfig as ProtocolConfig,
  type BuildOptions as ProtocolBuildOptions,
} from '../../io/config/omnipaxos-config.js';
import type { Configuration } from '../../base/membership.js';
import { DEFAULT_ELECTION_TICK_TIMEOUT } from '../../base/limits.js';
import {
  formatBallot,
  type Ballot,
  type LogIndex,
  type Pid,
  type StoragePosition,
} from '../../logic/omnipaxos/model/ballot.js';
import { areEntriesEqual } from '../../logic/omnipaxos/model/entry-equality.js';
import type { SnapshotInfo, SnapshotOffer } from '../../logic/omnipaxos/model/messages.js';
import type { Storage } from '../../logic/omnipaxos/model/storage-port.js';
import {
  OmniPaxos as Protocol,
  type LogRead,
  type OmniPaxosOptions,
  type ProtocolEvent,
} from '../../logic/omnipaxos/omnipaxos.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import type { FileSystem } from '../../io/platform/ports/index.js';
import { copyEntryValue, copyValue } from '../../io/storage/format/copy-value.js';
import { MemoryStorage } from '../../io/storage/memory-storage.js';
import { PersistentStorage } from '../../io/storage/persistent-storage.js';
import type { NodeLogger } from '../../runtime/embedded/replicated-node.js';
import { checkAwaited, checkDecoded, checkLogger, checkStorage } from './argument-checks.js';
import { copyEntries, copyMessage, type Copy, type EntryCopying } from './copy-message.js';
import { FlushWatch } from './flush-watch.js';
import { loggingObserver, openServerLog, printWarning } from './server-log.js';

/** Additional options for `OmniPaxosConfig.build`. */
export interface BuildOptions<T> extends ProtocolBuildOptions<T> {
  /** Receives the server's diagnostic log, instead of the file at `loggerFilePath`. */
  readonly logger?: NodeLogger | undefined;
}

/** The options of the `OmniPaxos` constructor, which `OmniPaxosConfig.build` usually supplies. */
export interface ServerOptions<T> extends OmniPaxosOptions<T> {
  /** Receives the server's diagnostic log, instead of the file at `loggerFilePath`. */
  readonly logger?: NodeLogger | undefined;
  /** The file or directory for the diagnostic log. Default: no log. */
  readonly loggerFilePath?: string | undefined;
}

/** Loading a configuration calls only these two methods. */
type ConfigFiles = Pick<FileSystem, 'status' | 'readFile'> &
  Partial<Record<keyof FileSystem, unknown>>;

/**
 * One server of a replicated log. You bring the network and the clock:
 *
 * ```ts
 * omniPaxos.tick(); // every 10 ms
 * for (const message of omniPaxos.takeOutgoingMessages()) send(message);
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

  /** Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another membership. */
  constructor(options: ServerOptions<T>, storage: Storage<T>) {
    checkStorage(storage);
    checkLogger(options.logger);
    const { pid, electionTickTimeout = DEFAULT_ELECTION_TICK_TIMEOUT } = options;
    const logger = openServerLog(options);
    const copyEntry = entryCopier(storage);
    super(copyOptions(options, copyEntry), storage, logger && loggingObserver(logger));
    this.#copyArgument = copyEntry;
    // Any other storage, including a subclass, may change its entries or give them to the program.
    this.#copying = { copyEntry, canShare: storage.constructor === MemoryStorage };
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
  }

  override tick(): void {
    super.tick();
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

  override handleIncoming(message: Message<T> | LegacyMessage<T>): void {
    checkDecoded(message);
    super.handleIncoming(copyMessage(message, this.#copying, 'incoming'));
  }

  override compact(snapshot: SnapshotInfo, compactedIdx?: LogIndex): void {
    super.compact(copyValue(snapshot), compactedIdx);
    const { snapshotIdx } = snapshot;
    this.#logger?.info('log-compacted', { snapshotIdx, compactedIdx: this.getCompactedIdx() });
  }

  override installSnapshot(
    from: Pid,
    offer: SnapshotOffer,
    configuration?: Configuration,
  ): boolean {
    const isInstalled = super.installSnapshot(from, copyValue(offer), copyValue(configuration));
    const { snapshotIdx } = offer.snapshot;
    if (isInstalled) this.#logger?.info('snapshot-installed', { from, snapshotIdx });
    return isInstalled;
  }

  override takeOutgoingMessages(): Message<T>[] {
    // Messages to several peers may share their entries, so each message gets its own.
    const messages = super.takeOutgoingMessages();
    for (let at = 0; at < messages.length; at++)
      messages[at] = copyMessage(messages[at]!, this.#copying, 'outgoing');
    return messages;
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
    return withOldStatusFields(copyValue(super.status()));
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
  static override withToml(path: string): OmniPaxosConfig;
  /** @deprecated Omit `fileSystem`, or pass the options to the constructor. */
  static override withToml(path: string, fileSystem?: ConfigFiles): OmniPaxosConfig;
  static override withToml(path: string, second?: ConfigFiles): OmniPaxosConfig {
    // In `paths.map(OmniPaxosConfig.withToml)` the second argument is an index.
    const fileSystem = typeof second === 'object' ? (second as FileSystem) : nodeFileSystem;
    return new OmniPaxosConfig(readConfigFile({ fileSystem, path }).options);
  }

  override build<T>(storage: Storage<T>, options: BuildOptions<T> = {}): OmniPaxos<T> {
    return new OmniPaxos<T>(Object.assign({}, this, options), storage);
  }
}

function entryCopier<T>(storage: Storage<T>): Copy<T> {
  if (storage.copyEntry === undefined) return copyEntryValue;
  return (entry) => {
    try {
      return storage.copyEntry?.(entry) as T;
    } catch (error) {
      // Pass an unstorable entry through, so that the protocol rejects it with a more precise
      // error.
      if (!canStore(storage, entry)) return entry;
      throw error;
    }
  };
}

function canStore<T>(storage: Storage<T>, entry: T): boolean {
  try {
    storage.sizeOf(entry);
    return true;
  } catch {
    return false;
  }
}

/** Reads field by field, because the options may be getters of a class. */
function copyOptions<T>(options: OmniPaxosOptions<T>, copyEntry: Copy<T>) {
  const { isEqualEntry } = options;
  return {
    configurationId: options.configurationId,
    pid: options.pid,
    peers: [...options.peers],
    isJoining: options.isJoining,
    flexibleQuorum: copyValue(options.flexibleQuorum),
    leaderPriority: options.leaderPriority,
    electionTickTimeout: options.electionTickTimeout,
    resendMessageTickTimeout: options.resendMessageTickTimeout,
    flushBatchTickTimeout: options.flushBatchTickTimeout,
    batchSize: options.batchSize,
    isEqualEntry: isEqualEntry && acceptingCopies(isEqualEntry, copyEntry),
    stopSigns: options.stopSigns,
    areMessagesChecked: options.areMessagesChecked,
  } satisfies Record<keyof OmniPaxosOptions<T>, unknown>;
}

/**
 * Wraps a program's equality function. One that compares by identity cannot recognise a copy, so
 * such entries are compared by content instead.
 */
function acceptingCopies<T>(isEqual: (a: T, b: T) => boolean, copyEntry: Copy<T>) {
  return (a: T, b: T): boolean =>
    isEqual(a, b) || (!isEqual(a, copyEntry(a)) && areEntriesEqual(a, b));
}
