/**
 * Where everything of a cluster directory lies.
 *
 * Paths only: nothing here makes, changes or removes a file. Server, command line and tests all
 * take their paths from here. Sockets that cannot lie in `run/` (N2) lie in a short directory that
 * `run/sockets` names; `cluster/directory/socket-directory.ts` makes it.
 */

import { unixEndpoint, type Endpoints } from '../endpoint.js';
import { join, resolve } from 'node:path';

import { OmnikvError } from '../errors.js';
import { MAX_PID, MAX_SOCKET_PATH_BYTES } from '../limits.js';
import type { FileSystem } from '../platform/ports/index.js';
import { readSocketPointer } from './socket-pointer.js';

const NODE_FILE = /^node([1-9][0-9]{0,9})\.toml$/;
const NODE_DATA = /^node([1-9][0-9]{0,9})$/;

export interface ClusterLayoutOptions {
  /** The cluster directory, made absolute here. */
  readonly directory: string;
  readonly fileSystem: FileSystem;
  /**
   * Only for a process whose working directory is the cluster directory. All paths are then relative,
   * so they stay valid when the directory is renamed or moved.
   */
  readonly isRelative?: boolean;
}

export class ClusterLayout {
  readonly directory: string;
  /** The marker that the walk-up looks for. */
  readonly clusterFile: string;
  /** `destroy` first renames the marker to this, so that the next one can finish its work. */
  readonly destroyedFile: string;
  readonly configDirectory: string;
  readonly dataDirectory: string;
  readonly logDirectory: string;
  readonly runDirectory: string;
  readonly cliLockFile: string;
  /** Faults of the links; commands write it, nodes obey it. */
  readonly linksFile: string;
  /** Port and token of the dashboard, for its owner alone. */
  readonly dashboardFile: string;
  /** The short directory, if sockets cannot lie in `run/`; see `socket-pointer.ts`. */
  readonly socketPointerFile: string;
  readonly #root: string;
  readonly #fileSystem: FileSystem;

  constructor(options: ClusterLayoutOptions) {
    this.directory = resolve(options.directory);
    this.#root = options.isRelative === true ? '.' : this.directory;
    this.configDirectory = join(this.#root, 'config');
    this.clusterFile = join(this.configDirectory, 'cluster.toml');
    this.destroyedFile = `${this.clusterFile}.destroyed`;
    this.dataDirectory = join(this.#root, 'data');
    this.logDirectory = join(this.#root, 'logs');
    this.runDirectory = join(this.#root, 'run');
    this.cliLockFile = join(this.runDirectory, 'cli.lock');
    this.linksFile = join(this.runDirectory, 'links.json');
    this.dashboardFile = join(this.runDirectory, 'dashboard.json');
    this.socketPointerFile = join(this.runDirectory, 'sockets');
    this.#fileSystem = options.fileSystem;
  }

  /** An absolute path in the form of this layout: relative, if it is inside a relative layout. */
  localPath(path: string): string {
    const prefix = `${this.directory}/`;
    return path.startsWith(prefix) ? join(this.#root, path.slice(prefix.length)) : path;
  }

  nodeConfigFile(pid: number): string {
    return join(this.configDirectory, `node${pid}.toml`);
  }

  nodeDataDirectory(pid: number): string {
    return join(this.dataDirectory, `node${pid}`);
  }

  /** The default, if the configuration names no other (Z8). */
  defaultLogFile(pid: number): string {
    return join(this.logDirectory, `node${pid}.log`);
  }

  /** Written by the node once it holds its data directory. */
  runFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.json`);
  }

  /** Written by the command that spawned the node, until the node's own run file is there. */
  spawnFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.spawn.json`);
  }

  /** Written by a node that could not start. */
  failureFile(pid: number): string {
    return join(this.runDirectory, `node${pid}.failure.json`);
  }

  /**
   * The nodes that have a configuration file, ascending; and those that lost it, but have data and a
   * log file: they may go on running.
   */
  pids(): readonly number[] {
    const pids = pidsIn(this.#fileSystem.list(this.configDirectory), NODE_FILE);
    const others = pidsIn(this.#namesIn(this.dataDirectory), NODE_DATA).filter((pid) => {
      if (pids.includes(pid)) return false;
      return this.#fileSystem.status(this.defaultLogFile(pid)) !== undefined;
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

  /** `dev:inode` of the cluster directory, which a copy does not share; undefined: it is gone. */
  get identity(): string | undefined {
    return this.#fileSystem.status(this.#root)?.identity;
  }

  /** Read anew at each call: a start may have moved it. `OMNIKV_UNREACHABLE` before the first. */
  get socketDirectory(): string {
    const pointed = this.pointedDirectory;
    if (pointed !== undefined) return pointed;
    if (this.hasShortRunDirectory) return this.runDirectory;
    throw new OmnikvError(
      'OMNIKV_UNREACHABLE',
      `no socket directory is known for ${this.directory}: its nodes have not been started`,
      { suggestions: ['omnikv start'] },
    );
  }

  /** The short directory that `run/sockets` names for this cluster directory and no other. */
  get pointedDirectory(): string | undefined {
    const path = this.socketPointerFile;
    const pointer = readSocketPointer({ fileSystem: this.#fileSystem, path });
    if (pointer === undefined) return undefined;
    const { directory, owner } = pointer;
    // Earlier versions did not say whose it is, and used it only for long paths.
    const isOwn = owner === undefined ? !this.hasShortRunDirectory : owner === this.identity;
    return isOwn ? directory : undefined;
  }

  /** Of all nodes that have a configuration file, whenever they are asked for. */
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

export function socketName(pid: number): string {
  return `node${pid}.sock`;
}
