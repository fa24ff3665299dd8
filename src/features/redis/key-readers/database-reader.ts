/**
 * Sends read commands to one database. The commands of one turn of the event loop share a round
 * trip, so code that reads one key step by step can run for many keys at once.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_LONG_TTL_MS } from '../../../core/store/kv/model/format-constants.ts';
import type { Arguments } from '../engine/model/command.ts';
import { RejectionError, type Answer, type Exchange } from './exchange.ts';
import type { WallClock } from './leader-clock.ts';

export interface KeyFacts {
  readonly key: ByteString;
  /** As TYPE names it. A module's type has a name of its own. */
  readonly type: string;
  readonly ttlMs: number | undefined;
  /** The server's estimate, or undefined if it does not allow MEMORY USAGE. */
  readonly memoryBytes: number | undefined;
}

interface Call {
  readonly args: Arguments;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: unknown) => void;
}

const SCAN_COUNT = 5_000;

export function scanCommand(cursor: string, prefix: ByteString, count = SCAN_COUNT): Arguments {
  return [
    'SCAN',
    cursor,
    'MATCH',
    `${prefix.replace(/[\\*?[\]]/g, '\\$&')}*`,
    'COUNT',
    String(count),
  ];
}

/** Yields the names that begin with the prefix, in pages, which may be empty. */
export async function* scanKeys(
  reader: DatabaseReader,
  prefix: ByteString,
  firstCursor = 0,
): AsyncGenerator<readonly ByteString[], void> {
  let cursor = String(firstCursor);
  do {
    const page = await reader.call<[string, ByteString[]]>(...scanCommand(cursor, prefix));
    cursor = page[0];
    yield page[1];
  } while (cursor !== '0');
}

export class DatabaseReader {
  readonly db: number;
  /** Turns the durations that the server reports into Unix times. */
  readonly clock: WallClock;
  /** How far the server's clock is ahead of `clock`. */
  readonly skewMs: number;
  readonly #exchange: Exchange;
  #waiting: Call[] = [];

  constructor(exchange: Exchange, db: number, clock: WallClock = Date.now, skewMs = 0) {
    this.skewMs = skewMs;
    this.clock = clock;
    this.#exchange = exchange;
    this.db = db;
  }

  /** `Result` is the shape that Redis documents for the reply. Rejects with `RejectionError`. */
  call<Result = Answer>(...args: Arguments): Promise<Result> {
    return new Promise<Answer>((resolve, reject) => {
      if (this.#waiting.push({ args, resolve, reject }) === 1)
        setImmediate(() => void this.#send());
    }) as Promise<Result>;
  }

  /** Sends many commands at once, which costs less than a call for each. Rejections are answers. */
  async callAll(commands: readonly Arguments[]): Promise<readonly Answer[]> {
    return commands.length === 0 ? [] : await this.#exchange(this.db, commands);
  }

  /** Returns undefined for a key that no longer exists. */
  async factsOf(keys: readonly ByteString[]): Promise<readonly (KeyFacts | undefined)[]> {
    const commands: Arguments[] = [];
    for (const key of keys) commands.push(['TYPE', key], ['PTTL', key], ['MEMORY', 'USAGE', key]);
    const answers = await this.callAll(commands);
    return keys.map((key, at) => {
      const [type, ttlMs, memoryBytes] = answers.slice(3 * at, 3 * at + 3);
      for (const answer of [type, ttlMs]) if (answer instanceof RejectionError) throw answer;
      if (type === 'none' || ttlMs === -2) return undefined;
      return {
        key,
        type: type as string,
        ttlMs: ttlMs === -1 ? undefined : Math.min(ttlMs as number, MAX_LONG_TTL_MS),
        memoryBytes: typeof memoryBytes === 'number' ? memoryBytes : undefined,
      };
    });
  }

  async #send(): Promise<void> {
    const calls = this.#waiting;
    this.#waiting = [];
    try {
      const commands = calls.map(({ args }) => args);
      const answers = await this.#exchange(this.db, commands);
      for (const [at, { resolve, reject }] of calls.entries()) {
        const answer = answers[at]!;
        if (answer instanceof RejectionError) reject(answer);
        else resolve(answer);
      }
    } catch (error) {
      for (const { reject } of calls) reject(error);
    }
  }
}
