/**
 * The handle of a cluster, and what a feature can add to a cluster directory.
 *
 * `features/cluster.ts` lists the features. The caller that finds or creates a cluster passes that list,
 * and the handle carries it from then on.
 */

import type { ManagedCluster } from '../../admin/nodes/managed-cluster.ts';
import type { TcpEndpoint } from '../../base/endpoint.ts';
import type { Credentials } from '../../transport/credentials.ts';
import type { FileSystem } from '../../base/platform/ports/index.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import type { FeatureWithSettings } from '../../config/feature-setting.ts';
import type { FileRule } from './file-proofs.ts';

/** The parts of the process's environment that affect a cluster. */
export interface ClusterEnvironment {
  /** `$XDG_RUNTIME_DIR`, if it is set. */
  readonly runtimeDirectory?: string | undefined;
  /** `os.tmpdir()`. */
  readonly temporaryDirectory: string;
  /** The program that a node runs; default: the server of this package. */
  readonly serverEntry?: string | undefined;
  /** Default: the platform of the current process. */
  readonly platform?: string | undefined;
}

/** All that a function needs which reads a directory's files, and does not ask whose they are. */
export interface ClusterFiles {
  readonly layout: ClusterLayout;
  readonly fileSystem: FileSystem;
}

/** A cluster directory, which may be half created or half removed. */
export interface Place extends ClusterFiles {
  readonly features: readonly ClusterFeature[];
}

export interface Cluster extends Place {
  /** 32 hex digits. */
  readonly clusterId: string;
  /**
   * The nodes in this directory, ascending: those with a configuration file, and those that have
   * lost it but still have data and a log file. Other members may be on other hosts.
   */
  readonly pids: readonly number[];
  readonly environment: ClusterEnvironment;
}

/**
 * A cluster without a node here. It is named by a URL or by a guest directory, which holds only
 * seed addresses and credentials.
 */
export interface RemoteCluster {
  readonly isRemote: true;
  readonly clusterId: string;
  readonly seeds: readonly TcpEndpoint[];
  /** An absolute path. */
  readonly credentialsPath: string;
  /** The guest directory; undefined if a URL named the cluster. */
  readonly layout: ClusterLayout | undefined;
  readonly url?: string;
  readonly features: readonly ClusterFeature[];
}

export type ClusterLocation = Cluster | RemoteCluster;

export interface ClusterFeature extends FeatureWithSettings {
  /** The feature's files. No command removes, moves or replaces a file that has no rule (S15). */
  readonly files?: readonly FileRule[];
  /** The process that the feature runs beside the nodes. */
  readonly companion?: CompanionControl;
  /** Reads the credentials with which a client reaches other hosts. Throws `OMNIKV_NO_CREDENTIALS`. */
  readonly readCredentials?: (path: string, authorityPath?: string) => Credentials;
  /** What a new cluster also needs if its nodes have ports. */
  readonly forNetwork?: Addition;
  /** Throws what would keep a node from starting, and changes nothing. */
  readonly requireStartable?: (cluster: Cluster, start: PlannedStart) => Promise<void>;
  /** Tells `status` what only this directory knows about the feature. */
  readonly localState?: (
    location: ClusterLocation,
  ) => Pick<ManagedCluster, 'localArchiver' | 'isOwnGatewayDown'>;
}

export interface CompanionControl {
  /** Whether the process copies the log, so that `destroy` lets it catch up after the others have stopped. */
  readonly followsLog?: true;
  /** Resolves to undefined unless the process is alive. */
  readonly find: (place: Place) => Promise<ProcessIdentity | undefined>;
  /** For `destroy`, the nodes still run. For `replace`, they have stopped, and their files move aside next. */
  readonly stop: (place: Place, purpose: 'destroy' | 'replace') => Promise<void>;
}

/** Files that `init` writes for a feature, such as keys or the settings of a gateway. */
export interface Addition {
  /** Runs before any file is written, and throws if another program's file has one of the names. */
  readonly requireNames: (place: Place) => void;
  /** Runs with the directory locked. Resolves to false if the directory has the files already. */
  readonly write: (cluster: Cluster) => boolean | Promise<boolean>;
}

export interface PlannedStart {
  readonly pid: number;
  readonly hasNetwork: boolean;
  /** The node's ports that no stopping node will free. `setting` names one for the user. */
  readonly ports: readonly { readonly endpoint: TcpEndpoint; readonly setting: string }[];
}
