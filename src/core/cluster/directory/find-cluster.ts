/**
 * Finds a cluster by its URL, or finds its directory the way git finds a repository: at an explicit
 * path, or by searching upwards from the working directory.
 *
 * Every `omnikv put` and `omnikv get` runs this code, so it must stay cheap. It never writes.
 */

import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';

import { advice, omnikv } from '../../base/advice/index.ts';
import type { Identity } from '../../base/identity.ts';
import type { Credentials } from '../../transport/credentials.ts';
import { parseClusterUrl } from '../../base/cluster-url.ts';
import { parseSeeds, readClusterConfig } from '../../config/cluster-config.ts';
import { ClusterLayout } from '../../config/cluster-layout.ts';
import {
  readDirectoryLinks,
  type DirectoryLinks,
} from '../../base/platform/node/directory-links.ts';
import { formatEndpoint } from '../../base/endpoint.ts';
import { attempt, hasCode, OmnikvError, type ErrorId } from '../../base/errors.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import type { FileSystem } from '../../base/platform/ports/index.ts';
import { socketSurroundings, workingDirectory } from '../../base/platform/surroundings.ts';
import { requireSystem } from '../../base/platform/system.ts';
import { reading } from './cluster-files.ts';
import { homeOf } from './cluster-home.ts';
import type {
  Cluster,
  ClusterEnvironment,
  ClusterFeature,
  ClusterLocation,
  Place,
  RemoteCluster,
} from './cluster-handle.ts';

export function isRemote(location: ClusterLocation): location is RemoteCluster {
  return 'isRemote' in location;
}

/**
 * Returns the cluster's directory on this host, or undefined for a URL. A guest directory,
 * which has only seed addresses and credentials, is returned as a cluster without nodes.
 */
export function localDirectoryOf(location: ClusterLocation): Cluster | undefined {
  if (!isRemote(location)) return location;
  const { layout, clusterId, features } = location;
  const environment = socketSurroundings();
  return (
    layout && { layout, clusterId, pids: [], environment, fileSystem: nodeFileSystem, features }
  );
}

/** The directory need not exist. */
export function placeAt(directory: string, features: readonly ClusterFeature[]): Place {
  const fileSystem = nodeFileSystem;
  return { layout: new ClusterLayout({ directory, fileSystem }), fileSystem, features };
}

/** Reads `path`, and more authorities from `authorityPath`. Throws `OMNIKV_NO_CREDENTIALS`. */
export function loadCredentials(
  features: readonly ClusterFeature[],
  path: string,
  authorityPath?: string,
): Credentials {
  const read = features.find((feature) => feature.readCredentials)?.readCredentials;
  if (read !== undefined) return read(path, authorityPath);
  throw new OmnikvError('OMNIKV_NO_CREDENTIALS', `cannot use ${path}: this build has no TLS`);
}

/** Reads what the credential of a guest directory or a URL says about its holder. */
export function identityOf({ features, credentialsPath }: RemoteCluster): Identity {
  return loadCredentials(features, credentialsPath).identity;
}

export interface FindClusterOptions {
  readonly features: readonly ClusterFeature[];
  /** What the links of `directory` led to when a long-running process was started there. */
  readonly links?: DirectoryLinks | undefined;
  /** This and `environment` default to those of the current process. */
  readonly workingDirectory?: string;
  /** The value of `--dir` or `OMNIKV_DIR`. If it is set, parent directories are not searched. */
  readonly directory?: string | undefined;
  /** The value of `--url` or `OMNIKV_URL`. It takes precedence over `directory`. */
  readonly url?: string | undefined;
  readonly environment?: ClusterEnvironment;
}

export type ClusterName = Pick<FindClusterOptions, 'directory' | 'url'>;

/**
 * Returns the directory or the URL that the user gave, or else the one in `OMNIKV_DIR` or
 * `OMNIKV_URL`. An empty variable counts as unset. Throws `OMNIKV_USAGE` if that leaves both.
 */
export function chooseCluster(given: ClusterName): ClusterName {
  const isGiven = given.directory !== undefined || given.url !== undefined;
  const [directory, url] = isGiven
    ? [given.directory, given.url]
    : [process.env.OMNIKV_DIR, process.env.OMNIKV_URL].map((text) =>
        text === '' ? undefined : text,
      );
  if (directory === undefined || url === undefined) return { directory, url };
  const both = isGiven
    ? 'a directory and a URL are both given'
    : 'OMNIKV_DIR and OMNIKV_URL are both set';
  throw new OmnikvError('OMNIKV_USAGE', `${both}, and they may name different clusters`, {
    suggestions: ['Use only one of them.'],
  });
}

/** False once the cluster has been removed or replaced. Any processes there then belong to another. */
export function holdsCluster(directory: string, clusterId: string): boolean {
  const fileSystem = nodeFileSystem;
  const path = new ClusterLayout({ directory, fileSystem }).clusterFile;
  return attempt(() => readClusterConfig({ fileSystem, path }).clusterId) === clusterId;
}

/** Like `locateCluster`, but throws `OMNIKV_NOT_HERE` unless the cluster has a node here. */
export function findCluster(options: FindClusterOptions): Cluster {
  const location = locateCluster(options);
  if (!isRemote(location)) return location;
  const seeds = location.seeds.map(formatEndpoint).join(', ');
  throw new OmnikvError('OMNIKV_NOT_HERE', `this cluster has no node here; its seeds are ${seeds}`);
}

/**
 * Throws `OMNIKV_NOT_A_CLUSTER`, `OMNIKV_INVALID_CONFIG` or `OMNIKV_UNSUPPORTED_PLATFORM`, and for a
 * URL `OMNIKV_USAGE` or `OMNIKV_NO_CREDENTIALS`.
 */
export function locateCluster(options: FindClusterOptions): ClusterLocation {
  if (options.url !== undefined) return clusterAt(options.url, options);
  const environment: ClusterEnvironment = options.environment ?? socketSurroundings();
  requireSystem(environment.platform);
  const fileSystem = nodeFileSystem;
  const { links, features } = options;
  // A directory whose links are known may be gone.
  const directory = (links && options.directory) ?? findDirectory(options, fileSystem);
  const layout = new ClusterLayout({ directory, fileSystem, links });
  const { clusterId, seeds } = reading(layout.clusterFile, () =>
    readClusterConfig({ fileSystem, path: layout.clusterFile }),
  );
  const pids = reading(layout.configDirectory, () => layout.pids());
  // The directory of a node may have seeds too, but has no client's credentials.
  const wasHost = (): boolean =>
    existsSync(layout.authorityKeyFile) && !existsSync(layout.clientCredentialsFile);
  if (pids.length === 0 && seeds !== undefined && !wasHost()) {
    const endpoints = parseSeeds(seeds, layout.clusterFile);
    const credentialsPath = layout.clientCredentialsFile;
    return { isRemote: true, clusterId, seeds: endpoints, credentialsPath, layout, features };
  }
  if (pids.length === 0) {
    const message = `${layout.configDirectory} contains no node configuration (node1.toml …)`;
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, {
      suggestions: [advice`Put the files back, or: ${omnikv`init --nodes 3 --force`}`],
    });
  }
  return withCurrentPids({ layout, clusterId, pids, environment, fileSystem, features });
}

/** Returns the cluster for a process that must outlive the directory, if that only links to the files (S12). */
export function withResolvedLinks(location: Cluster): Cluster;
export function withResolvedLinks(location: ClusterLocation): ClusterLocation;
export function withResolvedLinks(location: ClusterLocation): ClusterLocation {
  const directory = location.layout?.directory;
  if (directory === undefined) return location;
  const environment = isRemote(location) ? undefined : location.environment;
  const links = readDirectoryLinks(directory);
  if (links.size === 0) return location;
  return locateCluster({ directory, environment, links, features: location.features });
}

function clusterAt(
  url: string,
  { features, workingDirectory: from }: FindClusterOptions,
): RemoteCluster {
  const { seeds, credentialsPath: path } = parseClusterUrl(url);
  const credentialsPath = isAbsolute(path) ? path : resolve(from ?? workingDirectory(), path);
  const { clusterId } = loadCredentials(features, credentialsPath).identity;
  return { isRemote: true, clusterId, seeds, credentialsPath, layout: undefined, url, features };
}

/** Makes `pids` read the directory on each access, because nodes can be added or removed. */
function withCurrentPids(cluster: Cluster): Cluster {
  let { pids } = cluster;
  return {
    ...cluster,
    get pids() {
      try {
        const now = cluster.layout.pids();
        if (now.length > 0) pids = now;
      } catch {
        // If the directory is gone, keep returning the last known nodes.
      }
      return pids;
    },
  };
}

function findDirectory(options: FindClusterOptions, fileSystem: FileSystem): string {
  const from = resolve(options.workingDirectory ?? workingDirectory());
  if (options.directory !== undefined) {
    const directory = homeOf(resolve(from, options.directory));
    if (isCluster(directory, { from: directory, fileSystem })) return directory;
    const why = existsSync(directory) ? 'it has no config/cluster.toml' : 'it does not exist';
    throw notACluster(directory, `${directory} is not a cluster: ${why}`);
  }
  for (let directory = from; ; directory = dirname(directory)) {
    const home = homeOf(directory);
    if (isCluster(home, { from: directory === from ? home : from, fileSystem })) return home;
    if (directory === dirname(directory)) break;
  }
  throw notACluster(
    homeOf(from),
    `neither ${from} nor any parent directory is a cluster (config/cluster.toml)`,
  );
}

/** Also names what an interrupted command has left in the directory. */
function notACluster(directory: string, message: string): OmnikvError {
  const layout = new ClusterLayout({ directory, fileSystem: nodeFileSystem });
  if (existsSync(layout.destroyedFile)) return interruptedDestroy(layout, 'OMNIKV_NOT_A_CLUSTER');
  if (existsSync(layout.rescueMarkerFile)) {
    return new OmnikvError('OMNIKV_NOT_A_CLUSTER', `${message}; a rescue is not complete yet`, {
      suggestions: [
        advice`If it was interrupted, the next start completes it, and so does ${omnikv`rescue`}`,
      ],
    });
  }
  if (existsSync(layout.foundingFile)) {
    const waits = 'omnikv run --members has not founded or joined a cluster here yet';
    return new OmnikvError('OMNIKV_NOT_A_CLUSTER', `${message}; ${waits}`, {
      suggestions: ['The output of omnikv run, and its /readyz, say what the node waits for.'],
    });
  }
  if (![layout.nodeConfigFile(1), layout.nodeDataDirectory(1)].some((path) => existsSync(path))) {
    return new OmnikvError('OMNIKV_NOT_A_CLUSTER', message);
  }
  const remains =
    'it holds files of nodes, so an init or restore was interrupted, or that file was lost';
  return new OmnikvError('OMNIKV_NOT_A_CLUSTER', `${message}; ${remains}`, {
    suggestions: [
      'If config/cluster.toml was lost, put it back.',
      advice`To move the files aside and create a new cluster: ${omnikv`init --force`}`,
    ],
  });
}

export function interruptedDestroy({ directory }: ClusterLayout, code: ErrorId): OmnikvError {
  return new OmnikvError(code, `${directory} holds the remains of an interrupted omnikv destroy`, {
    suggestions: [omnikv`destroy --yes`],
  });
}

/**
 * Throws `OMNIKV_IO` if the starting directory `from` is itself inaccessible, because it may be
 * another user's cluster.
 */
function isCluster(
  directory: string,
  { from, fileSystem }: { readonly from: string; readonly fileSystem: FileSystem },
): boolean {
  const path = join(directory, 'config', 'cluster.toml');
  return reading(path, () => {
    try {
      return fileSystem.status(path)?.kind === 'file';
    } catch (error) {
      // An inaccessible parent directory cannot be this user's cluster.
      const isHidden = hasCode(error, 'EACCES') && directory !== from;
      if (isHidden || hasCode(error, 'ENOTDIR') || hasCode(error, 'ELOOP')) return false;
      throw error;
    }
  });
}
