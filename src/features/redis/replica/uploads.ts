/**
 * Collects batches of Redis commands that are too large for one frame. A gateway sends the pieces in
 * order, and then a request that refers to them. Uploads are not replicated: a new leader says that
 * it lacks one, and the gateway sends it again.
 */

import { uploadIdOf } from '../engine/batch/batch.ts';
import { MAX_REDIS_BATCH_BYTES } from '../../../core/base/limits.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import {
  refuse,
  type Read,
  type Refusal,
  type ReplySink,
} from '../../../core/node/replica/requests/request.ts';
import type { Eviction } from './eviction.ts';

interface Upload {
  readonly bytes: Uint8Array;
  receivedBytes: number;
  /** The calls of `expire` since a request last named this upload. */
  idleCount: number;
  /** The connection of the last piece. */
  sink: ReplySink;
}

/** About ten seconds. Calls are counted, so that a long command does not age the uploads. */
const MAX_IDLE_COUNT = 200;
/** About ten minutes. While the sender is connected, its next piece may be on a narrow link (R14). */
const MAX_CONNECTED_IDLE_COUNT = 60 * MAX_IDLE_COUNT;

export const UPLOAD_GONE: Refusal = {
  code: 'OMNIKV_HISTORY_GONE',
  message: 'this node does not have the earlier pieces of the commands',
  leader: 0,
};
const TOO_MANY: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'other large Redis commands are arriving',
  leader: 0,
};

export class Uploads {
  /** By the credential's serial number and the id, so that no other client can use an upload. */
  readonly #uploads = new Map<string, Upload>();
  readonly #memoryBytes: () => number;
  readonly #eviction: Pick<Eviction, 'prepareFor'>;

  /** `memoryBytes` is the memory for all uploads together. */
  constructor(memoryBytes: () => number, eviction: Pick<Eviction, 'prepareFor'>) {
    this.#eviction = eviction;
    this.#memoryBytes = memoryBytes;
  }

  /** Returns the batch itself, or the upload that it refers to, or undefined if that is missing. */
  resolve(batch: Uint8Array, serial: number | undefined): Uint8Array | undefined {
    const id = uploadIdOf(batch);
    if (id === undefined) return batch;
    const upload = this.#uploads.get(`${serial} ${id}`);
    if (upload === undefined || upload.receivedBytes < upload.bytes.length) return undefined;
    upload.idleCount = 0;
    return upload.bytes;
  }

  submit(read: Read, piece: RequestOf<'redisUpload'>): void {
    const refusal = this.#add(`${read.serial} ${piece.id}`, piece, read.sink);
    if (refusal === undefined) read.sink.reply(read.requestId, { kind: 'pong' });
    else refuse(read, refusal);
  }

  /** Drops the uploads of gateways that have died. */
  expire(): void {
    for (const [key, upload] of this.#uploads) {
      const maxCount = upload.sink.isClosed === true ? MAX_IDLE_COUNT : MAX_CONNECTED_IDLE_COUNT;
      if (++upload.idleCount > maxCount) this.#uploads.delete(key);
    }
  }

  #add(key: string, piece: RequestOf<'redisUpload'>, sink: ReplySink): Refusal | undefined {
    const { totalBytes, offset, bytes } = piece;
    if (totalBytes === 0) {
      this.#uploads.delete(key);
      return undefined;
    }
    if (offset === 0 && !this.#uploads.has(key)) {
      const refusal = this.#refusalOf(totalBytes);
      if (refusal !== undefined) return refusal;
      this.#uploads.set(key, {
        bytes: new Uint8Array(totalBytes),
        receivedBytes: 0,
        idleCount: 0,
        sink,
      });
    }
    const upload = this.#uploads.get(key);
    const end = offset + bytes.length;
    if (upload === undefined || offset > upload.receivedBytes || end > upload.bytes.length)
      return UPLOAD_GONE;
    upload.idleCount = 0;
    upload.sink = sink;
    // A piece that was sent twice must not change a batch that may be waiting for its round.
    if (offset < upload.receivedBytes) return undefined;
    upload.bytes.set(bytes, offset);
    upload.receivedBytes = end;
    return undefined;
  }

  #refusalOf(totalBytes: number): Refusal | undefined {
    const maxBytes = Math.min(MAX_REDIS_BATCH_BYTES, this.#memoryBytes());
    if (this.#heldBytes + totalBytes > maxBytes) this.#dropIdle();
    if (totalBytes > maxBytes) {
      const message =
        maxBytes === MAX_REDIS_BATCH_BYTES
          ? `a command or transaction has at most ${maxBytes} bytes`
          : `a command or transaction has at most ${maxBytes} bytes with the memory that the leader has free. Delete keys, or give the nodes more memory`;
      const delay =
        totalBytes <= MAX_REDIS_BATCH_BYTES ? this.#eviction.prepareFor(totalBytes) : undefined;
      return delay ?? { code: 'OMNIKV_TRANSACTION_TOO_LARGE', message, leader: 0 };
    }
    return this.#heldBytes + totalBytes > maxBytes ? TOO_MANY : undefined;
  }

  get #heldBytes(): number {
    let heldBytes = 0;
    for (const { bytes } of this.#uploads.values()) heldBytes += bytes.length;
    return heldBytes;
  }

  /** A frozen gateway stays connected, and must not keep the memory that another upload needs. */
  #dropIdle(): void {
    for (const [key, { idleCount }] of this.#uploads) {
      if (idleCount > MAX_IDLE_COUNT) this.#uploads.delete(key);
    }
  }
}
