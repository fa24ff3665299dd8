/**
 * Executes a KEYS outside MULTI and scripts. The leader lists a small database in one atomic step. A
 * large one is scanned page by page, so that other clients are served meanwhile (R8). The reply then
 * has every key that exists throughout, and each key once.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { HIDDEN } from '../../../logic/redis-commands/batch/hidden-commands.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { CommandError } from '../../../logic/redis-commands/model/errors.js';
import { hashOfName } from '../../../logic/kv/redis/collections/name-index.js';
import { MAX_REDIS_REPLY_BYTES, MAX_SCAN_LIMIT } from '../../../base/limits.js';
import type { Caller } from '../model/connection.js';
import { memoryAdvice } from '../model/memory-limits.js';
import { commandUnit } from '../model/units.js';
import type { Batcher } from './batcher.js';

const NULL = '$-1\r\n';
/** One set for millions of keys would block the event loop whenever it grows. */
const SET_COUNT = 256;
const SEEN_KEY_BYTES = 24;

export class KeyListing {
  readonly #batcher: Batcher;
  readonly #maxBytes: number;
  /** Resolves when the last scan has ended. Scans take turns, as each holds its keys in memory. */
  #lastScan: Promise<unknown> = Promise.resolve();

  constructor(batcher: Batcher, maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#batcher = batcher;
  }

  /** Resolves to the encoded reply. A scan ends early, with no reply, once `isDropped` is true. */
  async list(
    pattern: ByteString,
    { db, user }: Caller,
    isDropped: () => boolean,
  ): Promise<ByteString> {
    // An array of strings is the same in both protocols.
    const caller: Caller = { db, user, protocol: 2 };
    const reply = await this.#read(HIDDEN.fewKeys.encode([pattern]), caller);
    if (reply !== NULL) return reply;
    const scan = this.#lastScan.then(() => this.#scan(pattern, caller, isDropped));
    this.#lastScan = scan.then(ignore, ignore);
    return scan;
  }

  async #scan(pattern: ByteString, caller: Caller, isDropped: () => boolean): Promise<ByteString> {
    // A key that is deleted and written again can appear in two pages.
    const seen = Array.from({ length: SET_COUNT }, () => new Set<ByteString>());
    const options = ['match', pattern, 'count', String(MAX_SCAN_LIMIT)];
    let encoded = '';
    let count = 0;
    let cursor = '0';
    do {
      if (isDropped()) return '';
      const [first, ...items] = bulkStringsOf(
        await this.#read(['scan', cursor, ...options], caller),
      );
      const added = items.filter((item) => {
        const set = seen[hashOfName(item) % SET_COUNT]!;
        return set.size < set.add(item).size;
      });
      encoded += added.join('');
      count += added.length;
      // The sets of seen keys take more memory than short keys themselves.
      if (Math.max(encoded.length, count * SEEN_KEY_BYTES) > this.#maxBytes) throw this.#tooLarge();
      cursor = first!.split('\r\n')[1]!;
    } while (cursor !== '0');
    return `*${count}\r\n${encoded}`;
  }

  #tooLarge(): CommandError {
    const advice = memoryAdvice(this.#maxBytes, MAX_REDIS_REPLY_BYTES);
    return new CommandError(`ERR use SCAN: KEYS lists at most ${this.#maxBytes} bytes${advice}`);
  }

  /** Resolves to the encoded reply, and rejects with an error reply. */
  async #read(args: Arguments, caller: Caller): Promise<ByteString> {
    const { result } = await this.#batcher.readFor(commandUnit(args, caller));
    if (result.kind === 'discarded') throw new CommandError(result.error);
    const reply = result.kind === 'reply' ? result.reply : '';
    if (reply.startsWith('-')) throw new CommandError(reply.slice(1, -2));
    return reply;
  }
}

/** Returns the bulk strings of nested arrays in order, each still encoded. */
function bulkStringsOf(reply: ByteString): ByteString[] {
  const strings: ByteString[] = [];
  for (let at = 0; at < reply.length;) {
    let end = reply.indexOf('\r\n', at) + 2;
    if (reply[at] === '$') {
      end += Number(reply.slice(at + 1, end - 2)) + 2;
      strings.push(reply.slice(at, end));
    }
    at = end;
  }
  return strings;
}

function ignore(): void {
  return undefined;
}
