/** What a rescue is given, what it asks its operator, and what it reports. */

import type { Authority } from '../../hosts/certificates/index.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import type { ArchiveLocation } from '../../../core/store/wire/node-status.ts';
import type { Abandonment, MemberReport } from '../../../core/admin/index.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import type { SourceEnd } from '../archive/newest-source.ts';
import type { RestoreReport } from '../snapshots/restore-cluster.ts';
import type { EncryptionKey } from '../object-store/index.ts';
import type { UnreadableSource } from './archive-watch.ts';
import type { Loss } from './plan.ts';
import type { RescueRecord } from './record.ts';

export interface Operator {
  /**
   * Called before the archives are opened, with those that lack a key or a bucket's variables. It may
   * set variables.
   */
  askForAccess(locations: readonly string[]): Promise<EncryptionKey | undefined>;
  /** Throws unless the operator agrees. */
  confirm(proposal: Proposal): Promise<void>;
  onStep(step: string): void;
}

export interface RescueOptions {
  readonly features: readonly ClusterFeature[];
  /** An archive or a copy of one. Without a node's data, it may also be a backup file. */
  readonly archive: string | undefined;
  /** The archive of `config/backup.toml`. A node that was down when it began has no report of it. */
  readonly configured?: Omit<ArchiveLocation, 'host'> | undefined;
  /** Copies of the data of other nodes, or of archives. */
  readonly from: readonly string[];
  readonly key: EncryptionKey | undefined;
  /** Default: the authority of the node's directory. */
  readonly authority: Authority | undefined;
  /** Creates a new authority instead, and drops the credentials, which only the old one could renew. */
  readonly isAuthorityNew: boolean;
  /** Default: the addresses of the directory's node. */
  readonly network: NetworkConfig | undefined;
  readonly skipsUnreadable: boolean;
  /** Goes on although a survivor has agreed to the rescue on another host, which is now silent. */
  readonly takesOver: boolean;
  readonly operator: Operator;
  /** How long the lost members must have been silent. */
  readonly silenceMs: number;
  /** How long the survivors may take to serve again. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface Sources {
  readonly ends: readonly SourceEnd[];
  /** The path or the location of the source that is used. */
  readonly path: string;
  /** Whether an archive was compared. */
  readonly hasArchive: boolean;
  /** The archives that are read from a named copy. */
  readonly copied: readonly string[];
  readonly skipped: readonly UnreadableSource[];
}

export type Proposal =
  | { readonly kind: 'abandon'; readonly abandonment: Abandonment }
  /** `loss` is undefined if the directory has no node. */
  | {
      readonly kind: 'restore';
      readonly loss: Loss | undefined;
      readonly sources: Sources;
      readonly nodeCount: number;
      readonly isAuthorityNew: boolean;
    };

/**
 * How a node comes to run when the rescue has ended. This command starts a node that has no
 * supervisor. A node under `omnikv run` starts again in its process or through systemd, or else its
 * container ends, and this command with it.
 */
export type Restart = 'byCommand' | 'byItself' | 'withContainer' | 'byOperator';

export interface Restored {
  readonly kind: 'restored';
  readonly record: RescueRecord;
  /** Undefined if an earlier command has done the rescue, and was killed before it could report. */
  readonly report: RestoreReport | undefined;
  readonly restart: Restart;
}

export type RescueOutcome =
  | { readonly kind: 'unneeded' }
  /** The node of this host was stopped, and starting it was enough. */
  | { readonly kind: 'started' }
  | {
      readonly kind: 'abandoned';
      readonly report: MemberReport;
      readonly others: RescueRecord['others'];
    }
  | Restored;

/** The archive, the backup file and the copies that the operator has named. */
export function namedSources({ archive, from }: RescueOptions): readonly string[] {
  return archive === undefined ? from : [archive, ...from];
}
