/**
 * Checks that data reported as durable really is on disk (invariant 8), by running the real
 * recovery on a copy of the disk without its unsynced data.
 *
 * Opening a log costs more than all other checks. It is therefore done only periodically, at every
 * other crash, after a file is removed, when a process exits by itself, and at the end. The copy is
 * discarded, and the audit neither changes the run nor draws random numbers.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import {
  bytesCodec,
  PersistentStorage,
  type LogOptionFields,
  type StorageIdentity,
} from '../../../core/log/storage/index.ts';
import {
  snapshotFileName,
  snapshotPathOf,
} from '../../../core/log/storage/directory/data-directory.ts';
import type { StoredState } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { ObservedNode } from './observed-node.ts';
import type { SnapshotFold } from './snapshot-fold.ts';
import { keepForUndo } from '../../../core/store/undo/undo-files.ts';

/** The contents of a log that was opened from a copy of a disk. */
export interface AuditedLog {
  readonly state: StoredState;
  /** The entries from `compactedIdx` onwards. */
  readonly entries: readonly Uint8Array[];
  /** The contents of the snapshot file that the log refers to. */
  readonly snapshot?: Uint8Array | undefined;
}

export type OpenCopy = (node: ObservedNode, copy: FileSystem) => AuditedLog;

export interface OpenForAuditOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  readonly identity: StorageIdentity;
  readonly logOptions?: LogOptionFields | undefined;
}

/** Opens the log at `path` and reads all of it, without starting any background work. */
export function openForAudit(options: OpenForAuditOptions): AuditedLog {
  const { fileSystem, path } = options;
  const storage = PersistentStorage.openHeld<Uint8Array>(
    {
      ...options,
      codec: bytesCodec,
      retention: keepForUndo(),
      ports: { fileSystem, ...IDLE_PORTS },
    },
    {
      guard: { release: noPromise },
      directoryIdentity: fileSystem.status(path)?.identity ?? '',
    },
  );
  const state = storage.state();
  const { snapshotIdx, compactedIdx, acceptedIdx } = state;
  const file = `${snapshotPathOf(path)}/${snapshotFileName(snapshotIdx)}`;
  return {
    state,
    entries: storage.entries(compactedIdx, acceptedIdx),
    snapshot: snapshotIdx > 0 ? fileSystem.readFile(file) : undefined,
  };
}

/**
 * Each time the storage reports writes as durable counts 1 towards the next audit. It counts this
 * much if more writes are pending, since only then can the report be premature.
 */
const BUSY_WEIGHT = 4;
const CRASHES_PER_AUDIT = 2;

export interface DiskAuditOptions {
  readonly openCopy: OpenCopy;
  readonly interval: number;
  readonly snapshots: SnapshotFold;
}

export class DiskAudit {
  readonly #options: DiskAuditOptions;
  readonly #reports = new Map<number, number>();

  constructor(options: DiskAuditOptions) {
    this.#options = options;
  }

  /** Counts a durability report towards the next audit. */
  onDurable(node: ObservedNode): void {
    this.#count(node, node.shadow.pendingCount > 0 ? BUSY_WEIGHT : 1);
  }

  /**
   * Counts a crash towards the next audit, and must be called before the restart or the power cut.
   */
  onCrash(node: ObservedNode): void {
    this.#count(node, this.#options.interval / CRASHES_PER_AUDIT);
  }

  /** Checks the disk and returns its log, or undefined if the disk was corrupted on purpose. */
  audit(node: ObservedNode): AuditedLog | undefined {
    if (node.isDamaged) return undefined;
    const log = this.#open(node);
    const loss = node.shadow.lossIn(log.state, log.entries);
    if (loss !== undefined) {
      throw new InvariantViolation(8, `the disk of node ${node.pid}: ${loss.what}`);
    }
    const { snapshot, state } = log;
    if (snapshot !== undefined) {
      this.#options.snapshots.checkFile(node.pid, state.snapshotIdx, snapshot);
    }
    return log;
  }

  #count(node: ObservedNode, weight: number): void {
    const count = (this.#reports.get(node.pid) ?? 0) + weight;
    const { interval } = this.#options;
    this.#reports.set(node.pid, count >= interval ? 0 : count);
    if (count >= interval) this.audit(node);
  }

  #open(node: ObservedNode): AuditedLog {
    try {
      return this.#options.openCopy(node, node.disk.durableCopy());
    } catch (error) {
      const reason = reasonOf(error);
      const what = `the disk of node ${node.pid} cannot be opened after a power cut: ${reason}`;
      throw new InvariantViolation(8, what, { cause: error });
    }
  }
}

const IDLE_PORTS = {
  guard: { acquire: noPromise },
  random: { bytes: (count: number) => new Uint8Array(count), fraction: () => 0 },
  scheduler: { defer: () => undefined, after: () => ({ cancel: () => undefined }) },
};

function noPromise(): never {
  throw new Error('a log that is audited is never closed');
}
