/**
 * Writes a node's files in `run/`: its run file, through which CLI commands find its process (S5),
 * the record of its supervisor, and the report of a fatal error.
 *
 * Each file is replaced atomically by a rename. None is synced, as none has to survive a power cut.
 * The run file is valid only while the node holds its data directory.
 */

import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';

import type { Supervision } from '../../base/advice/index.ts';
import { hasCode } from '../../base/errors.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import { encodeRunDirectoryFile, type FailureFile, type RunFile } from '../../config/run-file.ts';
import { encodeSocketPointer, type SocketPointer } from '../../config/socket-pointer.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { replaceFile, temporaryOf } from '../../base/platform/replace-file.ts';

export class RunDirectory {
  readonly #layout: ClusterLayout;
  readonly #pid: number;
  #written: Uint8Array | undefined;
  #marking: Promise<void> = Promise.resolve();

  constructor(layout: ClusterLayout, pid: number) {
    this.#layout = layout;
    this.#pid = pid;
  }

  writeRunFile(file: RunFile): void {
    this.#written = encodeRunDirectoryFile(file);
    this.#write(this.#layout.runFile(this.#pid), this.#written);
  }

  /** Rewrites the run file if it is missing or was changed. Returns true if it did (S12). */
  restoreRunFile(): boolean {
    const path = this.#layout.runFile(this.#pid);
    if (this.#written === undefined || isWritten(path, this.#written)) return false;
    this.#write(path, this.#written);
    return true;
  }

  removeRunFile(): void {
    rmSync(this.#layout.starvedFile(this.#pid), { force: true });
    rmSync(this.#layout.runFile(this.#pid), { force: true });
  }

  writeFailure(failure: FailureFile): void {
    this.#write(this.#layout.failureFile(this.#pid), encodeRunDirectoryFile(failure));
  }

  /** Removes the failure report and the starvation marker of an earlier run. */
  removeFailure(): void {
    rmSync(this.#layout.starvedFile(this.#pid), { force: true });
    rmSync(this.#layout.failureFile(this.#pid), { force: true });
  }

  /** Records how the node runs, for the advice of later commands. A full disk must not stop it. */
  recordSupervision(supervision: Supervision | undefined): void {
    const path = this.#layout.supervisorFile(this.#pid);
    try {
      if (supervision === undefined) rmSync(path, { force: true });
      else this.#write(path, encodeRunDirectoryFile(supervision));
    } catch {
      // Commands then give the advice for nodes that `omnikv start` spawns.
    }
  }

  /**
   * Tells commands that the node may answer although they find it suspended, because a tool is
   * throttling it. The write is asynchronous, as the disk may be sick too, and a failure is ignored.
   */
  markStarved(isStarved: boolean): void {
    const path = this.#layout.starvedFile(this.#pid);
    this.#marking = this.#marking
      .then(() => (isStarved ? writeFile(path, '', { mode: 0o600 }) : rm(path, { force: true })))
      .catch(() => undefined);
  }

  /** Records where the sockets are, when they cannot be in `run/` (N2). */
  writeSocketPointer(pointer: SocketPointer): void {
    this.#write(this.#layout.socketPointerFile, encodeSocketPointer(pointer));
  }

  #write(path: string, bytes: Uint8Array): void {
    makeDirectory(this.#layout.runDirectory);
    const temporary = temporaryOf(path, process.pid);
    replaceFile(nodeFileSystem, path, bytes, { temporary, isDurable: false });
  }
}

/** Does not create parents, because a cluster that was removed or moved must not reappear. */
function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
}

function isWritten(path: string, bytes: Uint8Array): boolean {
  try {
    return readFileSync(path).equals(bytes);
  } catch {
    return false;
  }
}
