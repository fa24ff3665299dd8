/**
 * Restores the files through which CLI commands find the node (S12).
 *
 * Files in `run/` can vanish while a node runs: a user removes them, a job cleans /tmp, or a login
 * ends. Twice a second the watchdog recreates what is missing: the run file (which identifies the
 * node's process), the socket, and the file that names the socket directory. If a command has moved
 * the sockets, it follows that file.
 *
 * A data directory is never recreated. If it is gone or replaced at two checks in a row, the
 * node exits, because it would otherwise acknowledge writes that are lost. A node that uses paths
 * relative to the cluster directory is not affected when the whole cluster directory moves. Nor does it
 * need that directory to reach a linked folder, because its layout has the link's target.
 */

import { stat } from 'node:fs/promises';
import { join } from 'node:path';

import { type ClusterLayout, socketName } from '../../config/cluster-layout.ts';
import { unixEndpoint, type UnixEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import { RUN_FILE_CHECK_MS } from '../../base/limits.ts';
import { tryPrivateDirectory } from '../../base/platform/node/private-directory.ts';
import type { FileSystem, Logger, Scheduler, Timer } from '../../base/platform/ports/index.ts';
import type { SocketServer } from '../../transport/socket-server.ts';
import type { RunDirectory } from './run-directory.ts';

export interface RunFileWatchdogOptions {
  readonly layout: ClusterLayout;
  readonly pid: number;
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly runDirectory: RunDirectory;
  readonly socketServer: Pick<SocketServer, 'isAt' | 'moveTo'>;
  readonly onDataGone: (error: OmnikvError) => void;
}

export class RunFileWatchdog {
  readonly #options: RunFileWatchdogOptions;
  readonly #dataPath: string;
  readonly #clusterIdentity: string | undefined;
  readonly #dataIdentity: string | undefined;
  #socketDirectory: string;
  /**
   * What was missing at the last check. Only a second miss counts, as a rename may be under way.
   */
  #missed: { readonly data: boolean; readonly socket: boolean } = { data: false, socket: false };
  /** The last problem that was logged, so that it is not repeated at every check. */
  #lastProblem = '';
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: RunFileWatchdogOptions) {
    const { layout, pid, fileSystem } = options;
    this.#options = options;
    this.#dataPath = layout.nodeDataDirectory(pid);
    this.#clusterIdentity = layout.identity;
    this.#dataIdentity = fileSystem.status(this.#dataPath)?.identity;
    this.#socketDirectory = layout.socketDirectory;
  }

  /** The current socket of a node in this directory, which may have been moved. */
  endpointOf(pid: number): UnixEndpoint {
    return unixEndpoint(join(this.#socketDirectory, socketName(pid)));
  }

  start(): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.scheduler.after(RUN_FILE_CHECK_MS, () => {
      void this.check().then(() => this.start());
    });
  }

  /** Stops the checks. The socket server itself waits for a socket that is being recreated. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Runs one check. Never rejects: a repair that fails is retried at the next check. */
  async check(): Promise<void> {
    const { layout, logger } = this.#options;
    // If the disk hangs, these calls block a pool thread and not the event loop (R8). They also
    // warm the kernel's cache for the synchronous calls below. They run one after another, as the
    // pool has only four threads.
    const paths = [`${this.#dataPath}/IDENTITY`, layout.socketPointerFile, layout.clusterFile];
    if (layout.links?.has('data') === true) paths.push(layout.presentPathOf('data'));
    for (const path of paths) await stat(path, { throwIfNoEntry: false }).catch(() => undefined);
    if (this.#isStopped) return;
    try {
      this.#checkData();
      // The cluster directory was moved or removed, so do not recreate files under its old path.
      if (layout.identity !== this.#clusterIdentity) return;
      if (this.#options.runDirectory.restoreRunFile()) logger.warn('run-file-restored');
      await this.#checkSocket();
      this.#lastProblem = '';
    } catch (error) {
      const problem = String(error);
      if (problem !== this.#lastProblem) logger.warn('place-not-restored', { error: problem });
      this.#lastProblem = problem;
    }
  }

  #checkData(): void {
    const problem = this.#dataProblem();
    const wasMissed = this.#missed.data;
    this.#missed = { ...this.#missed, data: problem !== undefined };
    if (problem === undefined || !wasMissed) return;
    this.#options.onDataGone(
      new OmnikvError('OMNIKV_DATA_MISSING', `${problem} while node ${this.#options.pid} ran`),
    );
  }

  #dataProblem(): string | undefined {
    const { fileSystem, layout, pid } = this.#options;
    // If a link leads to other data now, the next start would lack the writes that this node accepts.
    const present = layout.presentPathOf(`data/node${pid}`);
    const next = present === this.#dataPath ? undefined : fileSystem.status(present)?.identity;
    if (next !== undefined && next !== this.#dataIdentity) return `${present} was exchanged`;
    const path = this.#dataPath;
    const identity = fileSystem.status(path)?.identity;
    if (identity === undefined) return `${path} was moved or removed`;
    if (identity !== this.#dataIdentity) return `${path} was exchanged`;
    const isKnown = fileSystem.status(`${path}/IDENTITY`) !== undefined;
    return isKnown ? undefined : `${path} was emptied`;
  }

  async #checkSocket(): Promise<void> {
    const { layout, pid, logger, socketServer } = this.#options;
    const directory = this.#findSocketDirectory();
    this.#socketDirectory = directory;
    const { path } = this.endpointOf(pid);
    const wasMissed = this.#missed.socket;
    const isMissed = !socketServer.isAt(path);
    this.#missed = { ...this.#missed, socket: isMissed };
    if (!isMissed || !wasMissed) return;
    if (directory !== layout.runDirectory) {
      const refusal = tryPrivateDirectory(directory);
      if (refusal !== undefined) throw new Error(`${directory}: ${refusal}`);
    }
    await socketServer.moveTo(path);
    logger.warn('socket-restored', { path });
  }

  /**
   * Returns the directory where commands look for sockets. Rewrites the file that names it if that
   * is missing.
   */
  #findSocketDirectory(): string {
    const { layout, runDirectory } = this.#options;
    const pointed = layout.pointedDirectory;
    if (pointed !== undefined || this.#socketDirectory === layout.runDirectory) {
      return pointed ?? layout.runDirectory;
    }
    const directory = this.#socketDirectory;
    runDirectory.writeSocketPointer({ directory, owner: layout.identity });
    return directory;
  }
}
