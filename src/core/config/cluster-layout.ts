/**
 * The paths of all files in a cluster directory, for the server, the CLI and the tests.
 *
 * This class never creates, changes or removes a file. If the sockets cannot be stored in `run/`
 * (N2), `run/sockets` names a directory with a short path for them, which
 * `cluster/directory/socket-directory.ts` creates. A new path also needs a rule in
 * `cluster/directory/own-files.ts` or in its feature's `files`, which decide what a command may change.
 *
 * An application often shares the directory, and nodemon restarts it whenever a `.json` file changes.
 * A file that a running process keeps rewriting must therefore have another extension.
 */

import { startNodes } from '../base/advice/index.ts';
import { unixEndpoint, type Endpoints } from '../base/endpoint.ts';
import { join, relative, resolve } from 'node:path';

import { OmnikvError } from '../base/errors.ts';
import { MAX_PID, MAX_SOCKET_PATH_BYTES } from '../base/limits.ts';
import type { FileSystem } from '../base/platform/ports/index.ts';
import { DISK_FOLDER } from '../base/disk-folder.ts';
import { isLinkGone, type DirectoryLinks } from '../base/platform/node/directory-links.ts';
import { readSocketPointer } from './socket-pointer.ts';

export const FOLDERS = ['config', 'data', 'logs', 'run', 'tls'] as const;

const NODE_FILE = /^node([1-9][0-9]{0,9})\.toml$/;
const NODE_DATA = /^node([1-9][0-9]{0,9})$/;

export interface ClusterLayoutOptions {
  /** The cluster directory. A relative path is resolved against the working directory. */
  readonly directory: string;
  readonly fileSystem: FileSystem;
  /**
   * Makes all paths relative, so that they stay valid when the directory is renamed or moved. Only
   * for a process whose working directory is the cluster directory.
   */
  readonly isRelative?: boolean;
  /**
   * Makes the paths in linked folders bypass the links, so that they stay valid when the directory is
   * deleted. Only for a process that keeps running, and never moves or removes the folders.
   */
  readonly links?: DirectoryLinks | undefined;
  /** See `withGateway`. */
  readonly gatewayName?: string;
}

export class ClusterLayout {
  readonly directory: string;
  /** The marker file that identifies a cluster directory. */
  readonly clusterFile: string;
  /** `destroy` first renames the marker to this path, so that an interrupted run can be resumed. */
  readonly destroyedFile: string;
  /** Release 0.10.0 wrote the path of the cluster directory here. It is read once, and then removed. */
  readonly originFile: string;
  readonly configDirectory: string;
  readonly dataDirectory: string;
  readonly logDirectory: string;
  readonly runDirectory: string;
  readonly cliLockFile: string;
  /** The injected link faults. Commands write this file and nodes apply it. */
  readonly linksFile: string;
  /** `omnikv dev` creates this file, and a node removes it when a native client names a key. */
  readonly unusedFile: string;
  /** The dashboard's port and token, readable only by the owner. */
  readonly dashboardFile: string;
  /** Lists the dashboard's test writers that may have left a key. */
  readonly dashboardWritersFile: string;
  /** Names the socket directory if that is not `run/`. See `socket-pointer.ts`. */
  readonly socketPointerFile: string;
  /** The certificate and key of a guest directory, which has no nodes of its own. */
  readonly clientCredentialsFile: string;
  /** The members and their addresses, as the clients of this directory last saw them. */
  readonly knownMembersFile: string;
  /** The certificates of the authorities that the nodes trust. */
  readonly authorityFile: string;
  readonly authorityKeyFile: string;
  /** The settings of the Redis gateway. If this file exists, `start` and `stop` manage one. */
  readonly redisConfigFile: string;
  /** Names the process and the addresses of the running Redis gateway. */
  readonly redisRunFile: string;
  /** The running gateway rewrites this file with its state and its counters. */
  readonly redisReportFile: string;
  readonly redisLogFile: string;
  /** The base name of the gateway's socket, run files and log. */
  readonly gatewayName: string;
  /** The settings of the archiver. If this file exists, `start` and `run` keep one running. */
  readonly backupConfigFile: string;
  /** The mount points of the archives that have their own file system. */
  readonly backupDisksFile: string;
  /** Names the archiver's process, and says what it does or how it has ended. */
  readonly backupRunFile: string;
  readonly backupLogFile: string;
  readonly links: DirectoryLinks | undefined;
  readonly #root: string;
  readonly #fileSystem: FileSystem;

  constructor(options: ClusterLayoutOptions) {
    this.directory = resolve(options.directory);
    this.#root = options.isRelative === true ? '.' : this.directory;
    this.links = options.links;
    this.configDirectory = this.pathOf('config');
    this.clusterFile = join(this.configDirectory, 'cluster.toml');
    this.destroyedFile = `${this.clusterFile}.destroyed`;
    this.originFile = `${this.clusterFile}.origin`;
    this.dataDirectory = this.pathOf('data');
    this.logDirectory = this.pathOf('logs');
    this.runDirectory = this.pathOf('run');
    this.cliLockFile = join(this.runDirectory, 'cli.lock');
    this.linksFile = join(this.runDirectory, 'links.json');
    this.unusedFile = join(this.runDirectory, 'unused');
    this.dashboardFile = join(this.runDirectory, 'dashboard.json');
    this.dashboardWritersFile = join(this.runDirectory, 'dashboard.writers');
    this.socketPointerFile = join(this.runDirectory, 'sockets');
    this.clientCredentialsFile = this.pathOf('tls/client.pem');
    this.knownMembersFile = join(this.runDirectory, 'members.json');
    this.authorityFile = this.pathOf('tls/ca.pem');
    this.authorityKeyFile = this.pathOf('tls/ca.key');
    this.redisConfigFile = join(this.configDirectory, 'redis.toml');
    this.gatewayName = options.gatewayName ?? 'redis';
    this.redisRunFile = join(this.runDirectory, `${this.gatewayName}.json`);
    this.redisReportFile = join(this.runDirectory, `${this.gatewayName}.report`);
    this.redisLogFile = join(this.logDirectory, `${this.gatewayName}.log`);
    this.backupConfigFile = join(this.configDirectory, 'backup.toml');
    this.backupDisksFile = join(this.configDirectory, 'backup.disks');
    this.backupRunFile = join(this.runDirectory, 'backup.state');
    this.backupLogFile = join(this.logDirectory, 'backup.log');
    this.#fileSystem = options.fileSystem;
  }

  /** If several nodes share a directory, each `omnikv run --redis` has a gateway with its own files. */
  withGateway(gatewayName: string): ClusterLayout {
    const isRelative = this.#root === '.';
    return new ClusterLayout({
      directory: this.directory,
      fileSystem: this.#fileSystem,
      isRelative,
      links: this.links,
      gatewayName,
    });
  }

  /** The path of a name such as `data/node1`. */
  pathOf(name: string): string {
    const [first = '', ...rest] = name.split('/');
    const target = FOLDERS.some((folder) => folder === first) ? this.links?.get(first) : undefined;
    return target === undefined ? this.presentPathOf(name) : join(target, ...rest);
  }

  /** Like `pathOf`, but through the links as they are now, which the next start will follow. */
  presentPathOf(name: string): string {
    return join(this.#root, name);
  }

  /** The inverse of `pathOf`, for a layout that is not relative. */
  nameOf(path: string): string {
    // One linked folder may contain another, so the shortest name within a folder is the right one.
    const [inner] = FOLDERS.map((folder) => ({ folder, rest: relative(this.pathOf(folder), path) }))
      .filter(({ folder, rest }) => this.links?.has(folder) === true && !rest.startsWith('..'))
      .sort((a, b) => a.rest.length - b.rest.length);
    return inner === undefined ? relative(this.directory, path) : join(inner.folder, inner.rest);
  }

  /** Converts an absolute path inside the directory to the form that the paths of this layout have. */
  localPath(path: string): string {
    const prefix = `${this.directory}/`;
    return path.startsWith(prefix) ? this.pathOf(path.slice(prefix.length)) : path;
  }

  /**
   * Returns a path from the settings, or its former target if it led through a link that is gone. Until
   * then, a user may point the link elsewhere, and the nodes know an archive by the path as it was given.
   */
  survivingPath(path: string): string {
    const prefix = `${this.directory}/`;
    if (!path.startsWith(prefix)) return path;
    const [first = '', ...rest] = path.slice(prefix.length).split('/');
    const target = this.links?.get(first);
    return target !== undefined && isLinkGone(this.directory, first) ? join(target, ...rest) : path;
  }

  nodeConfigFile(pid: number): string {
    return join(this.configDirectory, `node${pid}.toml`);
  }

  nodeDataDirectory(pid: number): string {
    return join(this.dataDirectory, `node${pid}`);
  }

  /** The node's key and certificate. They are stored with its data, and lost with it (M16). */
  nodeCredentialsFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'node.pem');
  }

  /** Only a node that joined by invitation has this file. */
  invitationFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'invitation');
  }

  /** The node's cache of the other nodes' addresses. See `addresses-file.ts`. */
  addressesFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'addresses.json');
  }

  /** Exists if the node has retired or ignores a successor. See `successors-file.ts`. */
  successorsFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'successors.json');
  }

  formerCertificatesFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'former.pem');
  }

  /** Exists if the node has agreed to a rescue on another host. See `rescuer-file.ts`. */
  rescuerFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'rescuer');
  }

  /** Holds the id of the node whose ports this one takes once that node has stopped. */
  replacesFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'replaces');
  }

  /** `omnikv rescue` locks this directory, and creates the new cluster in it. */
  get rescueDirectory(): string {
    return join(this.dataDirectory, 'rescue');
  }

  /** Exists from a rescue's point of no return until the new node's files are in place. */
  get rescueMarkerFile(): string {
    return join(this.rescueDirectory, 'committed.json');
  }

  /** Says what a rescue has done, until a command has printed that. See `rescue/record.ts`. */
  get rescueRecordFile(): string {
    return join(this.nodeDataDirectory(1), 'rescued.json');
  }

  /** Exists if the node founded its cluster for a list of several nodes, which must all enter (M14). */
  founderFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'founder');
  }

  /** Exists while `omnikv run --members` has not given this directory a node yet. */
  get foundingFile(): string {
    return join(this.configDirectory, 'founding');
  }

  /** The node's log file, unless its configuration names another (Z8). */
  defaultLogFile(pid: number): string {
    return join(this.logDirectory, `node${pid}.log`);
  }

  /** The file that a node writes once it has locked its data directory. */
  runFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.json`);
  }

  /** The file in which the spawning command identifies the process before the run file exists. */
  spawnFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.spawn.json`);
  }

  /** An empty file that exists while a node is starved of CPU. */
  starvedFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.starved`);
  }

  /** An empty file that asks a node for a thorough check of its segments, before a stop. */
  verifyRequestFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.verify`);
  }

  /** The file that records why a node failed to start or exited. */
  failureFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.failure.json`);
  }

  /** The node's cache of the other nodes' zones. */
  zonesFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'zones.json');
  }

  /** Says when the node was last told of a backup. */
  backupTimesFile(pid: number): string {
    return join(this.nodeDataDirectory(pid), 'backups.json');
  }

  /** Exists if the node's last start was by `omnikv run`, and says what supervised it. */
  supervisorFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.supervisor.json`);
  }

  /**
   * The ids of the nodes in this directory, in ascending order. This includes a node that has lost
   * its configuration file but has data and a log file, because that node may still be running.
   */
  pids(): readonly number[] {
    const pids = pidsIn(this.#fileSystem.list(this.configDirectory), NODE_FILE);
    const others = pidsIn(this.#namesIn(this.dataDirectory), NODE_DATA).filter((pid) => {
      if (pids.includes(pid)) return false;
      if (this.#fileSystem.status(this.defaultLogFile(pid)) === undefined) return false;
      // The mount point of a removed node stays, and holds only what was moved aside.
      const names = this.#namesIn(this.nodeDataDirectory(pid));
      return names.length === 0 || !names.every((name) => DISK_FOLDER.test(name));
    });
    return [...pids, ...others].sort((a, b) => a - b);
  }

  #namesIn(directory: string): readonly string[] {
    const isThere = this.#fileSystem.status(directory)?.kind === 'directory';
    return isThere ? this.#fileSystem.list(directory) : [];
  }

  /** True if the paths of sockets under `run/` are short enough, for any pid. */
  get hasShortRunDirectory(): boolean {
    const longest = join(this.directory, 'run', socketName(MAX_PID));
    return Buffer.byteLength(longest) <= MAX_SOCKET_PATH_BYTES;
  }

  /**
   * The `dev:inode` of the cluster directory, which differs in a copy. Undefined if the directory
   * does not exist.
   */
  get identity(): string | undefined {
    return this.#fileSystem.status(this.#root)?.identity;
  }

  /**
   * Whether a file in `run/` that the directory with this identity has written is no copy. Directories that
   * link to one `run/` share its files.
   */
  isOwnRecord(writer: unknown): boolean {
    const above = () => this.#fileSystem.status(`${this.runDirectory}/..`)?.identity;
    return writer === this.identity || (above() ?? this.identity) !== this.identity;
  }

  /**
   * The directory of the sockets. It is looked up on each call, because a start may change it.
   * Throws `OMNIKV_UNREACHABLE` if `run/` is too long a path and no other directory was chosen yet.
   */
  get socketDirectory(): string {
    const pointed = this.pointedDirectory;
    if (pointed !== undefined) return pointed;
    if (this.hasShortRunDirectory) return this.runDirectory;
    throw new OmnikvError(
      'OMNIKV_UNREACHABLE',
      `no socket directory is known for ${this.directory}: its nodes have not been started`,
      { suggestions: [startNodes()] },
    );
  }

  /** The directory that `run/sockets` names, unless that file was copied from another cluster. */
  get pointedDirectory(): string | undefined {
    const path = this.socketPointerFile;
    const pointer = readSocketPointer({ fileSystem: this.#fileSystem, path });
    if (pointer === undefined) return undefined;
    const { directory, owner } = pointer;
    // Older versions record no owner, and use the pointer only when the path of `run/` is too long.
    const isOwn = owner === undefined ? !this.hasShortRunDirectory : this.isOwnRecord(owner);
    return isOwn ? directory : undefined;
  }

  /**
   * The endpoints of the nodes in this directory. The list and the paths are looked up on each use.
   */
  endpoints(): Endpoints {
    return {
      get: (pid) => () => unixEndpoint(this.socketPath(pid)),
      keys: () => this.pids().values(),
    };
  }

  socketPath(pid: number): string {
    return join(this.socketDirectory, socketName(pid));
  }
}

function pidsIn(names: readonly string[], pattern: RegExp): readonly number[] {
  const pids = names.map((name) => Number(pattern.exec(name)?.[1] ?? 0));
  return pids.filter((pid) => pid >= 1 && pid <= MAX_PID);
}

export const REDIS_SOCKET_NAME = 'redis.sock';

export function socketName(pid: number): string {
  return `node${pid}.sock`;
}
