/** What an archive's writer and readers need from their surroundings, real or simulated. */

import type { ArchiveReport } from '../../../../core/store/wire/client-messages.ts';
import type { ReportedArchive } from '../../../../core/store/wire/node-status.ts';
import type { StoredObject } from '../../object-store/store.ts';

/**
 * Work that may wait, with `yield*` in the place of `await`. Only ports yield: the real ones a
 * promise, and the simulated ones a delay, because the simulator runs without an event loop.
 */
export type Task<Result = void> = Generator<unknown, Result, unknown>;

export interface Source {
  /** Returns undefined at the end. */
  next(): Task<Uint8Array | undefined>;
  close(): void;
}

export type Sink = (bytes: Uint8Array) => Task;

/** An `ObjectStore` whose objects are compressed and encrypted out of sight. Its errors are the same. */
export interface ArchiveStore {
  readonly location: string;
  /** Returns the stored size. */
  put(name: string, produce: (write: Sink) => Task, ifAbsent?: boolean): Task<number>;
  get(name: string): Source;
  /** Visits the objects, from the name `from` on. */
  scan(visit: (object: StoredObject) => void, from?: string): Task;
  delete(name: string): Task;
  /** Infinity if the store has no known limit. */
  freeBytes(): Task<number>;
}

/** The key file of an encrypted archive. Identities are named by their public keys. */
export interface ArchiveKeys {
  /** Adopts a changed file. Throws OMNIKV_KEY_FILE if that is unusable. */
  reload(): Task;
  publicKeys(): string[];
  /** The identities that can decrypt the object. Undefined if it has no header. */
  readersOf(name: string): Task<string[] | undefined>;
}

export interface LogPage {
  /** Begins at the requested index, and is empty if no node has that entry. */
  readonly entries: readonly Uint8Array[];
  readonly compactedIdx: number;
  readonly decidedIdx: number;
  /** Every write that was acknowledged before this time of the leader is below `decidedIdx`. */
  readonly wallMs: number;
  /** Set if the page repeats `decidedIdx` and `wallMs` of the previous one, without asking again. */
  readonly isContinued?: boolean;
  /** Changes with every new connection, before which the nodes may have got other disks. */
  readonly connectionCount: number;
}

export interface ArchivedCluster {
  readonly clusterId: string;
  readLog(fromIdx: number): Task<LogPage>;
  /** Opens a new snapshot with every acknowledged write. */
  openSnapshot(): Task<Source & { readonly snapshotIdx: number }>;
  /** What a node remembers of this archive's last report. */
  recall?(): Task<Pick<ReportedArchive, 'ageMs' | 'gapCount' | 'keepFromIdx'> | undefined>;
  /** Never throws. The nodes recognize the archive by its `histories` if its host changes (Y39). */
  report(report: ArchiveReport, hasFailedAssertion?: boolean, histories?: readonly string[]): Task;
}

export interface Host {
  /** A monotonic clock. */
  nowMs(): number;
  wallMs(): number;
  /** The time since the host booted. Unlike `nowMs`, it includes a suspension. */
  uptimeMs(): number;
  /** Eight random hex digits. */
  randomId(): string;
  isStopping(): boolean;
  /** Ends early when the archiver is stopping. */
  sleep(durationMs: number): Task;
}

/** Keeps a second writer away. The archive stays correct without it (Y8). */
export interface Lease {
  /** Acquires or renews the lease, and is called often. Throws OMNIKV_DATA_IN_USE. */
  hold(): Task;
  release(): Task;
}
