/** What the declarations of the job libraries read, from a live cluster or from any other state. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

export interface StoredElement {
  readonly value: ByteString;
  /** Undefined in a list. */
  readonly score?: number;
}

/**
 * The keys of one database. A key that has another type, or that the caller may not read, counts as
 * missing. The declarations call many functions at once, so a remote reader should batch them.
 */
export interface KeyReader {
  readonly length: (key: ByteString, type: 'list' | 'zset' | 'stream') => Promise<number>;
  /** As in LRANGE and ZRANGE, both positions are included, and a negative one counts from the end. */
  readonly range: (
    key: ByteString,
    type: 'list' | 'zset',
    first: number,
    last: number,
  ) => Promise<readonly StoredElement[]>;
  /** Counts the members of a sorted set whose score is at most `maxScore`. */
  readonly countUpTo: (key: ByteString, maxScore: number) => Promise<number>;
  /** Returns the value of each named field of a hash. */
  readonly fields: (
    key: ByteString,
    names: readonly ByteString[],
  ) => Promise<(ByteString | undefined)[]>;
  /** Returns the values of a hash. */
  readonly values: (key: ByteString) => Promise<readonly ByteString[]>;
  /** Returns the members of a set. A reader may omit those beyond the first thousand. */
  readonly members: (key: ByteString) => Promise<readonly ByteString[]>;
  readonly string: (key: ByteString) => Promise<ByteString | undefined>;
}

/** Also reads the messages of failed jobs. */
export interface MessageReader extends KeyReader {
  /** Returns a field of a hash, unless it is too long to be a message. */
  readonly shortField: (key: ByteString, name: ByteString) => Promise<ByteString | undefined>;
  /** Returns a field of the last entry of a stream. */
  readonly lastField: (key: ByteString, name: ByteString) => Promise<ByteString | undefined>;
}

/** Also reads what the leader needs to tell how the workers are doing. */
export interface WorkerReader extends KeyReader {
  readonly db: number;
  /** Returns the first value of each of the last entries of a stream, with its id. The newest is first. */
  readonly lastEntries: (
    key: ByteString,
    count: number,
  ) => Promise<readonly { readonly id: string; readonly value: ByteString | undefined }[]>;
  /** Returns the channel patterns with this ending to which a client of any gateway subscribes. */
  readonly subscribedPatterns: (suffix: ByteString) => Promise<readonly ByteString[]>;
}

/** Reads each fact once. The keys of one queue lead to the same evidence, and several libraries sample one key. */
export function remembering(keys: KeyReader): KeyReader {
  const once = <Args extends unknown[], Result>(read: (...args: Args) => Result) => {
    const results = new Map<string, Result>();
    return (...args: Args): Result =>
      results.getOrInsertComputed(JSON.stringify(args), () => read(...args));
  };
  return {
    length: once(keys.length),
    range: once(keys.range),
    countUpTo: once(keys.countUpTo),
    fields: once(keys.fields),
    values: once(keys.values),
    members: once(keys.members),
    string: once(keys.string),
  };
}
