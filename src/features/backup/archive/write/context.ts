/** What the archiver's loops share. */

import type { Retention } from '../model/plan-upkeep.ts';
import type { ArchivedCluster, ArchiveKeys, Host } from '../model/ports.ts';
import type { Catalog } from '../read/catalog.ts';
import type { Divergence } from './divergence.ts';

export type ArchiveEvent =
  /** The archive can restore the cluster's latest state, for the first time or again. */
  | { readonly kind: 'current'; readonly idx: number }
  | { readonly kind: 'snapshot'; readonly idx: number; readonly sizeBytes: number }
  /** The identities `added` restore only the moments from `sinceMs` on. --keep ends the others at `untilMs`. */
  | {
      readonly kind: 'keyAdded';
      readonly added: readonly string[];
      readonly sinceMs: number;
      readonly untilMs: number;
    }
  /** Each of the several identities in the key file restores every moment. */
  | { readonly kind: 'keysEqual' }
  /** A history has ended at `fromIdx` and `sinceMs`, and the next one begins at `toIdx`. */
  | {
      readonly kind: 'gap';
      readonly fromIdx: number;
      readonly toIdx: number;
      readonly sinceMs: number;
      readonly history: number;
      readonly cause: GapCause;
    }
  /** The cluster was restored, and its archive is below that of the cluster which it replaces. */
  | { readonly kind: 'continued'; readonly location: string }
  | { readonly kind: 'problem'; readonly message: string };

export type GapCause = 'compacted' | 'differs' | 'incomparable' | 'damaged' | 'full';

export interface ArchiverSettings extends Retention {
  /** How long a write may wait before its object is closed. */
  readonly intervalMs: number;
  /** Whether a supervisor starts the archiver again, with new variables, after it exits. */
  readonly isSupervised?: boolean | undefined;
  /** The host and the directory of this archiver, which the archive records for a rival's error. */
  readonly writer?: string | undefined;
  /** If set, a cluster that lacks archived entries begins a new history. Only `adopt --yes` sets it (Y71). */
  readonly onDivergence?: ((divergence: Divergence) => void) | undefined;
  readonly onEvent: (event: ArchiveEvent) => void;
  /** If set, it is called in place of an event when the archiver waits for another writer's lease. */
  readonly onLeaseWait?: (() => void) | undefined;
}

/** The intervals that the simulator shortens. */
export const PACE = {
  pollMs: 200,
  /** How long entries that change no user's data may wait. */
  quietMs: 60_000,
  reportMs: 4_000,
  /** How often the objects of the latest state are listed, and how often all objects. */
  listMs: 15_000,
  listAllMs: 3_600_000,
  /** A store whose listings are free gets whole ones sooner, with this many names in each `listMs`. */
  freeNameCount: 0,
  /** The objects of about this time are merged, and are deleted this much later. */
  mergeMs: 300_000,
  verifyMs: 86_400_000,
  /** The longest pause before another attempt at a snapshot or a merge. */
  retryMs: 60_000,
  leaseMs: 10_000,
};

export interface Context extends ArchiverSettings {
  readonly cluster: ArchivedCluster;
  readonly catalog: Catalog;
  /** Undefined if the archive is not encrypted. */
  readonly keys?: ArchiveKeys | undefined;
  readonly host: Host;
  readonly pace: typeof PACE;
}
