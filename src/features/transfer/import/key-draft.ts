/**
 * Builds a large collection under a temporary name, and then renames it, so that clients see the old
 * key or the whole new one (G52).
 *
 * The draft has a TTL, which removes it if the import dies. The TTL also proves that the draft is
 * complete: if it is flushed, evicted or expires, the next part creates a key without one.
 */

import { randomBytes } from 'node:crypto';

import { assertRule } from '../../../core/base/assert.ts';
import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { LONG_COMMAND_TIMEOUT_MS, MAX_REDIS_COMMAND_BYTES } from '../../../core/base/limits.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import {
  bytesIn,
  describeKey,
  type Answer,
  type KeyPiece,
  type KeyPlace,
} from '../../redis/key-readers/index.ts';
import { hasFieldTtls } from '../../redis/key-readers/key-piece.ts';
import { expiryOf, transactionsOf, type WriteMode } from './write-commands.ts';

export interface DraftOptions extends WriteMode {
  readonly place: KeyPlace;
  readonly name: ByteString;
  /** How long a transaction of this size may take. */
  readonly timeoutMsOf: (sizeBytes: number) => number;
  /** Runs a transaction, and returns its last answer. Throws if the cluster rejects it. */
  readonly run: (commands: readonly Arguments[]) => Promise<Answer>;
}

/** A draft outlives the retries of a write by this much. */
const SPARE_MS = 30_000;
const LOST = -1;
const PUBLISH = `
if redis.call('PERSIST', KEYS[1]) == 0 then return ${LOST} end
if redis.call(ARGV[1], KEYS[1], KEYS[2]) == 0 then redis.call('DEL', KEYS[1]) return false end
redis.pcall('HDEL', KEYS[2], KEYS[1])
if ARGV[2] then redis.call(ARGV[2], KEYS[2], ARGV[3]) end
return 1`;

export function newDraftName(): ByteString {
  return `omnikv-import:${randomBytes(8).toString('hex')}`;
}

/** The draft of a user who is confined to a prefix has that prefix before its name. */
export function isDraftName(key: ByteString): boolean {
  return /(?:^|:)omnikv-import:[\da-f]{16}$/.test(key);
}

export class KeyDraft {
  readonly #options: DraftOptions;
  #exists = false;
  #pieceCount = 0;
  /**
   * If the store has no space for both versions, the remaining parts wait for the transaction that
   * renames the draft, because only its result must fit.
   */
  #rest: { readonly parts: Arguments[][]; sizeBytes: number; readonly cause: unknown } | undefined;

  constructor(options: DraftOptions) {
    this.#options = options;
  }

  async add(piece: KeyPiece): Promise<void> {
    const { name, place, keepsExisting, run } = this.#options;
    const isNext = piece.key === place.key && piece.part === this.#pieceCount;
    assertRule(isNext, 'G52', 'a draft gets a piece out of order');
    for (const commands of draftTransactionsOf(piece, name)) {
      try {
        if (this.#rest === undefined) await this.#append(commands);
      } catch (cause) {
        const mayFreeSpace = errorIdOf(cause) === 'OMNIKV_QUOTA_EXCEEDED' && !keepsExisting;
        if (!mayFreeSpace || (await run([['EXISTS', place.key]])) === 0) throw cause;
        this.#rest = { parts: [], sizeBytes: 0, cause };
      }
      if (this.#rest === undefined) continue;
      this.#rest.parts.push(commands);
      this.#rest.sizeBytes += bytesIn(commands);
      if (this.#rest.sizeBytes > MAX_REDIS_COMMAND_BYTES) throw this.#rest.cause;
    }
    this.#pieceCount += 1;
  }

  /** Gives the draft its name, and the expiry of its last piece. Returns null if the key was kept. */
  async publish(last: KeyPiece): Promise<Answer> {
    const { name, keepsExisting, run } = this.#options;
    const isWhole = last.isLast && this.#pieceCount === last.part + 1;
    assertRule(isWhole, 'G52', 'a draft is published before its last piece');
    const rest = this.#rest?.parts.flat() ?? [];
    const renewal = await this.#prepare(rest);
    const answer = await run([...rest, renewal, publication(name, last, keepsExisting)]).catch(
      (error: unknown) => {
        throw errorIdOf(error) === 'OMNIKV_OPERATIONS_FAILED'
          ? (this.#rest?.cause ?? error)
          : error;
      },
    );
    if (answer === LOST) throw this.#lost();
    return answer;
  }

  /** If this fails, the draft expires. */
  async discard(): Promise<void> {
    await this.#options.run([['DEL', this.#options.name]]).catch(() => undefined);
  }

  async #append(commands: readonly Arguments[]): Promise<void> {
    const hasTtl = (await this.#options.run([...commands, await this.#prepare(commands)])) === 1;
    if (this.#exists && !hasTtl) throw this.#lost();
    this.#exists = hasTtl;
  }

  /** Returns the command that renews the TTL. Before a large transaction, it also runs it. */
  async #prepare(commands: readonly Arguments[]): Promise<Arguments> {
    const { name, timeoutMsOf, run } = this.#options;
    const timeoutMsFor = (bytes: number) => Math.max(timeoutMsOf(bytes), LONG_COMMAND_TIMEOUT_MS);
    const timeoutMs = timeoutMsFor(bytesIn(commands));
    const renewal = ['PEXPIRE', name, String(Math.ceil(timeoutMs) + SPARE_MS)];
    if (!this.#exists) return renewal;
    renewal.push('XX');
    if (timeoutMs > timeoutMsFor(0)) await run([renewal]);
    return renewal;
  }

  #lost(): OmnikvError {
    const reason =
      'its first parts were flushed, evicted or had expired before the last one arrived';
    return new OmnikvError(
      'OMNIKV_OPERATIONS_FAILED',
      `cannot store ${describeKey(this.#options.place)}: ${reason}`,
      {
        suggestions: ['If the database has an eviction policy, set it only after the import.'],
      },
    );
  }
}

/** One transaction that stores a small collection unless its key exists. Then its last answer is null. */
export function additionOf(pieces: readonly KeyPiece[], name: ByteString): Arguments[] {
  const commands = pieces.flatMap((piece) => draftTransactionsOf(piece, name).flat());
  return [
    ...commands,
    ['PEXPIRE', name, String(SPARE_MS)],
    publication(name, pieces.at(-1)!, true),
  ];
}

/** A hash whose fields all expire would look lost, so it has a field with the draft's name until it is published. */
function draftTransactionsOf(piece: KeyPiece, name: ByteString) {
  const anchor = hasFieldTtls(piece.content) ? [['HSET', name, name, '']] : [];
  return transactionsOf(piece, name).map((commands) => commands.concat(anchor));
}

function publication(name: ByteString, last: KeyPiece, keepsExisting: boolean): Arguments {
  const expiry = expiryOf(last);
  const rename = keepsExisting ? 'RENAMENX' : 'RENAME';
  return [
    'EVAL',
    PUBLISH,
    '2',
    name,
    last.key,
    rename,
    ...(expiry ? [expiry.command, expiry.time] : []),
  ];
}
