/**
 * Copies a running Redis or an RDB file for `omnikv import`. The source is read twice: first to say
 * what cannot be copied before anything is written, and then to copy. Neither pass keeps the data.
 */

import { MAX_REDIS_KEY_BYTES } from '../../core/logic/kv/model/format-constants.js';
import { printable } from '../../core/base/text.js';
import {
  describeKey,
  workOf,
  type ImportSource,
  type KeyPiece,
  type KeyWriter,
  type Unfinished,
} from '../../core/tools/redis-transfer/index.js';
import { counted } from '../terminal/counted.js';

export interface RedisImportOptions {
  /** The bytes to put before every key. */
  readonly prefix: string;
  readonly signal: AbortSignal;
  readonly note: (text: string) => void;
}

type Place = Pick<KeyPiece, 'db' | 'key'>;

interface Visitor {
  readonly onPiece: (piece: KeyPiece) => Promise<void> | void;
  /** Gets the keys of which some pieces were visited. */
  readonly onUnfinished: (key: Unfinished) => void;
  readonly onNote?: (text: string) => void;
}

/** Further obstacles are only counted, so that the memory and the output stay bounded. */
const MAX_NAMED_OBSTACLES = 1_000;

export class RedisImport {
  /** The keys that the survey found to be copyable. */
  keyCount = 0;
  /** The sum of `workOf` over their pieces. */
  work = 0;
  /** What the latest pass could not copy. */
  obstacleCount = 0;
  readonly #source: ImportSource;
  readonly #options: RedisImportOptions;
  readonly #named = new Set<string>();
  /** Keys whose obstacle comes after their first piece. The copy leaves the cluster's key alone. */
  readonly #skipped = new Set<string>();

  constructor(source: ImportSource, options: RedisImportOptions) {
    this.#source = source;
    this.#options = options;
  }

  async survey(): Promise<void> {
    await this.#read({
      onPiece: (piece) => {
        this.work += workOf(piece);
        if (piece.isLast) this.keyCount += 1;
      },
      onUnfinished: (key) => {
        const isRemembered = key.reason !== undefined && this.#skipped.size < MAX_NAMED_OBSTACLES;
        if (isRemembered) this.#skipped.add(placeOf(key));
      },
      onNote: this.#options.note,
    });
  }

  async copy(writer: KeyWriter): Promise<void> {
    const isSkipped = (key: Place): boolean =>
      this.#skipped.size > 0 && this.#skipped.has(placeOf(key));
    await this.#read({
      onPiece: (piece) => (isSkipped(piece) ? undefined : writer.write(piece)),
      onUnfinished: (key) => (isSkipped(key) ? undefined : writer.abandon(key)),
    });
    await writer.flush();
  }

  async #read({ onPiece, onUnfinished, onNote }: Visitor): Promise<void> {
    const { prefix, signal, note } = this.#options;
    this.obstacleCount = 0;
    for await (const findings of this.#source.read()) {
      signal.throwIfAborted();
      for (const finding of findings) {
        if (!('key' in finding)) {
          if ('note' in finding) onNote?.(finding.note);
          else this.#report(finding.obstacle);
          continue;
        }
        const key = prefix + finding.key;
        const fits = key.length <= MAX_REDIS_KEY_BYTES;
        if ('reason' in finding) {
          const { reason, pieceCount } = finding;
          if (reason !== undefined) this.#report(`${describeKey(finding)}: ${reason}`);
          if (fits && pieceCount > 0) onUnfinished({ ...finding, key });
        } else if (fits) await onPiece({ ...finding, key });
        else if (finding.isLast)
          this.#report(`${describeKey(finding)}: the prefix makes it too long`);
      }
    }
    const unnamedCount = this.obstacleCount - MAX_NAMED_OBSTACLES;
    if (unnamedCount > 0) note(`cannot copy ${counted(unnamedCount, 'further key')}`);
  }

  /** The second pass names only what the first one has not. */
  #report(obstacle: string): void {
    this.obstacleCount += 1;
    if (this.obstacleCount > MAX_NAMED_OBSTACLES || this.#named.has(obstacle)) return;
    this.#named.add(obstacle);
    this.#options.note(printable(`cannot copy ${obstacle}`));
  }
}

function placeOf({ db, key }: Place): string {
  return `${db} ${key}`;
}
