/**
 * Serves a snapshot file to one client connection, for a backup or an export on another host.
 *
 * The file stays open between requests, so it remains readable after the node has replaced it, and
 * a slow download never delays the next snapshot. The client verifies what it receives.
 * If the node cannot write a file, the client asks for the state in its memory instead.
 */

import { open, type FileHandle } from 'node:fs/promises';

import { hasCode, reasonOf } from '../../base/errors.ts';
import {
  MAX_SNAPSHOT_PIECES_IN_FLIGHT,
  SNAPSHOT_DOWNLOAD_IDLE_MS,
  SNAPSHOT_PIECE_BYTES,
} from '../../base/limits.ts';
import type { Scheduler, Timer } from '../../base/platform/ports/index.ts';
import { snapshotFile } from '../../log/storage/index.ts';
import type { ServerReplyBody } from '../../store/wire/client-messages.ts';
import type { RequestOf } from '../../store/wire/requests.ts';
import { MEMORY_SNAPSHOT_IDX } from '../../store/wire/snapshot-codec.ts';
import type { MemorySnapshot } from '../replica/snapshot/memory-snapshot.ts';

const GONE: ServerReplyBody = { kind: 'snapshotBytes', sizeBytes: 0, bytes: new Uint8Array() };

const TOO_MANY: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_OVERLOADED',
  message: `at most ${MAX_SNAPSHOT_PIECES_IN_FLIGHT} pieces of a snapshot may be requested at once`,
  leader: 0,
};

export class SnapshotDownload {
  readonly #dataDirectory: string;
  readonly #scheduler: Scheduler;
  readonly #fromMemory: (() => MemorySnapshot | undefined) | undefined;
  #memory: MemorySnapshot | undefined;
  #open: { readonly snapshotIdx: number; readonly file: FileHandle } | undefined;
  /** File operations run one at a time, because they share their threads with the log's syncs. */
  #queue: Promise<unknown> = Promise.resolve();
  #waitingCount = 0;
  #idleTimer: Timer | undefined;

  constructor(
    dataDirectory: string,
    scheduler: Scheduler,
    fromMemory?: () => MemorySnapshot | undefined,
  ) {
    this.#fromMemory = fromMemory;
    this.#dataDirectory = dataDirectory;
    this.#scheduler = scheduler;
  }

  /** Never rejects. */
  async read(request: RequestOf<'snapshotBytes'>): Promise<ServerReplyBody> {
    if (this.#waitingCount >= MAX_SNAPSHOT_PIECES_IN_FLIGHT) return TOO_MANY;
    this.#waitingCount += 1;
    this.#idleTimer?.cancel();
    this.#idleTimer = this.#scheduler.after(SNAPSHOT_DOWNLOAD_IDLE_MS, () => void this.close());
    const reply = this.#queue.then(() => this.#readPiece(request)).catch(replyToError);
    this.#queue = reply;
    return await reply.finally(() => (this.#waitingCount -= 1));
  }

  /** Closes the file after the pending reads. A later `read` opens it again, if it still exists. */
  async close(): Promise<void> {
    this.#idleTimer?.cancel();
    this.#queue = this.#queue.then(() => this.#closeFile());
    await this.#queue;
  }

  async #readPiece({
    snapshotIdx,
    position,
  }: RequestOf<'snapshotBytes'>): Promise<ServerReplyBody> {
    if (snapshotIdx === MEMORY_SNAPSHOT_IDX) return await this.#readMemory(position);
    if (this.#open?.snapshotIdx !== snapshotIdx) {
      await this.#closeFile();
      this.#open = {
        snapshotIdx,
        file: await open(snapshotFile(this.#dataDirectory, snapshotIdx)),
      };
    }
    const { file } = this.#open;
    const { size: sizeBytes } = await file.stat();
    const buffer = new Uint8Array(
      Math.max(0, Math.min(SNAPSHOT_PIECE_BYTES, sizeBytes - position)),
    );
    const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
    return { kind: 'snapshotBytes', sizeBytes, bytes: buffer.subarray(0, bytesRead) };
  }

  async #readMemory(position: number): Promise<ServerReplyBody> {
    if (position === 0) {
      await this.#closeFile();
      this.#memory = this.#fromMemory?.();
    }
    const bytes = this.#memory?.read(position, SNAPSHOT_PIECE_BYTES);
    const hasMore = bytes !== undefined && this.#memory!.hasMore;
    if (!hasMore) await this.#closeFile();
    if (bytes === undefined) return GONE;
    // The size is known only at the end. Until then, one more byte makes the client ask again.
    return { kind: 'snapshotBytes', sizeBytes: position + bytes.length + Number(hasMore), bytes };
  }

  async #closeFile(): Promise<void> {
    this.#memory?.close();
    this.#memory = undefined;
    const file = this.#open?.file;
    this.#open = undefined;
    // Nothing was written, so a failure to close loses nothing.
    await file?.close().catch(() => undefined);
  }
}

function replyToError(error: unknown): ServerReplyBody {
  if (hasCode(error, 'ENOENT')) return GONE;
  const message = `the node cannot read its snapshot: ${reasonOf(error)}`;
  return { kind: 'refused', code: 'OMNIKV_IO', message, leader: 0 };
}
