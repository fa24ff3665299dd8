/** Writes Redis keys to a cluster in batches. One batch is in flight while the next one fills. */

import type { Client, SendOptions } from '../../runtime/client/index.js';
import { textOfBytes } from '../../base/codec/byte-string.js';
import { OmnikvError, type ErrorId } from '../../base/errors.js';
import { unitBytes, type Unit } from '../../logic/redis-commands/batch/batch.js';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../base/limits.js';
import { runWrites, unitOf } from './cluster-exchange.js';
import { RejectionError } from './exchange.js';
import { describeKey, workOf, type KeyPiece } from './key-piece.js';
import { transactionsOf } from './write-commands.js';

interface Write {
  readonly unit: Unit;
  readonly key: KeyPiece['key'];
  /** The piece that this write completes. */
  readonly piece: KeyPiece | undefined;
}

const BATCH_BYTES = 128 * 1_024;
/** A timeout that suits ordinary keys is too short to replicate a large value. */
const BYTES_PER_EXTRA_SECOND = 1_024 * 1_024;
const ERROR_IDS: Readonly<Record<string, ErrorId>> = {
  NOPERM: 'OMNIKV_NOT_ALLOWED',
  OOM: 'OMNIKV_QUOTA_EXCEEDED',
};

export class KeyWriter {
  /** The keys that are stored completely. */
  keyCount = 0;
  /** The sum of `workOf` over the stored pieces. */
  doneWork = 0;
  readonly #client: Pick<Client, 'sender'>;
  readonly #options: SendOptions;
  #writes: Write[] = [];
  #sizeBytes = 0;
  #inFlight: Promise<void> | undefined;

  constructor(client: Pick<Client, 'sender'>, options: SendOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Rejects if an earlier write has failed. The caller awaits each call before the next. */
  async write(piece: KeyPiece): Promise<void> {
    const { db, key } = piece;
    const transactions = transactionsOf(piece);
    // A page of a scan can be empty, and may still be the one that completes its key.
    const units = (transactions.length > 0 ? transactions : [[]]).map((each) => unitOf(db, each));
    for (const [at, unit] of units.entries()) {
      this.#writes.push({ unit, key, piece: at === units.length - 1 ? piece : undefined });
      this.#sizeBytes += unitBytes(unit);
      if (this.#sizeBytes >= BATCH_BYTES) await this.#send();
    }
  }

  /** Deletes a key whose remaining pieces cannot be written. */
  abandon({ db, key }: Pick<KeyPiece, 'db' | 'key'>): void {
    this.#writes.push({ unit: unitOf(db, [['DEL', key]]), key, piece: undefined });
  }

  /** Resolves when everything is stored. */
  async flush(): Promise<void> {
    await this.#send();
    await this.#inFlight;
  }

  /** Waits for the batch in flight, whatever its outcome, so that the counts are final. */
  async settle(): Promise<void> {
    await this.#inFlight?.catch(() => undefined);
  }

  async #send(): Promise<void> {
    await this.#inFlight;
    this.#inFlight = this.#run(this.#writes, this.#sizeBytes);
    // The next call reports a failure.
    void this.settle();
    this.#writes = [];
    this.#sizeBytes = 0;
  }

  async #run(writes: readonly Write[], sizeBytes: number): Promise<void> {
    const units = writes.map(({ unit }) => unit);
    const { deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS } = this.#options;
    const extraMs = Math.floor(sizeBytes / BYTES_PER_EXTRA_SECOND) * 1_000;
    const options = { ...this.#options, deadlineMs: deadlineMs + extraMs };
    const answers = await runWrites(this.#client, units, options);
    for (const [at, { unit, key, piece }] of writes.entries()) {
      const rejection = [answers[at]].flat().find((answer) => answer instanceof RejectionError);
      if (rejection !== undefined) {
        const reason = textOfBytes(rejection.message) ?? rejection.message;
        const id = ERROR_IDS[reason.split(' ', 1)[0]!] ?? 'OMNIKV_OPERATIONS_FAILED';
        throw new OmnikvError(id, `cannot store ${describeKey({ db: unit.db, key })}: ${reason}`);
      }
      if (piece === undefined) continue;
      this.doneWork += workOf(piece);
      if (piece.isLast) this.keyCount += 1;
    }
  }
}
