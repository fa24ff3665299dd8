/** A running Redis as the source of an import: what it holds, and what of that cannot be copied. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { formatDuration } from '../../../core/base/text.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { SHARED } from '../../../core/store/kv/redis/libraries.ts';
import { DatabaseReader } from './database-reader.ts';
import { RejectionError, type Exchange } from './exchange.ts';
import type { Finding, KeyFinding, Writes } from './import-source.ts';
import type { WallClock } from './leader-clock.ts';
import { readDatabase, withFieldTtls } from './read-database.ts';
import type { RedisAddress } from './redis-address.ts';

export interface Overview {
  /** The databases to copy. */
  readonly databases: readonly number[];
  /** The number of keys in them, as the server counts. */
  readonly keyCount: number;
  /** What cannot be copied, apart from single keys. */
  readonly obstacles: readonly string[];
  /** Whether the server is a replica that may lack keys of its primary. */
  readonly isPartial: boolean;
  /** Whether the server is a node of a Redis Cluster, and so has only the keys of its own slots. */
  readonly isClusterNode: boolean;
  readonly notes: readonly string[];
  readonly hasLibraries: boolean;
  /** omnikv does not count its libraries, and some of them may be private (G62). */
  readonly hasOwners: boolean;
  readonly activity: Activity;
}

/** Each field differs between two overviews if something of its kind happened in between. */
interface Activity {
  /** The writes since the last save, which resets this count. omnikv has no such count. */
  readonly writes: string | undefined;
  readonly saves: string;
  /** The calls of commands that may write. Undefined if the server does not count them. */
  readonly calls: string | undefined;
  /** Whether a write may leave the copied keys as they were: in another database, or by deleting an expired key on a replica. */
  readonly countsOthers: boolean;
  /** Whether the server is omnikv, whose gateway counts only its own clients. */
  readonly isIncomplete: boolean;
}

/** The deadlines of a server whose clock differs by less than this are copied unchanged. */
export const MAX_SKEW_MS = 5_000;
const OMNIKV_URL = 'a URL leaves out private function libraries; a backup has them';
const DETACHED_REPLICA = 'what this replica has not received: its link to the primary is down';
/** The commands of this import, of monitoring, and of saving. None of them changes a key. */
const HARMLESS_COMMAND =
  /^(?:auth|hello|select|quit|ping|info|time|dbsize|scan|type|pttl|httl|eval_ro|h?pexpiretime|hgetall|smembers|zrange|memory|strlen|get|lrange|[hsz]scan|xinfo|xrange|xpending|save|bgsave|bgrewriteaof|lastsave|client|cluster|command|config|latency|slowlog|function\|list|role|replconf|p?sync|publish|subscribe)(?:\||$)/;

/** Says whether the server accepted writes between two overviews. */
export function writesBetween(
  { activity: before }: Overview,
  { activity: after }: Overview,
): Writes {
  if (after.isIncomplete) return 'unknown';
  const hasSameCalls = before.calls !== undefined && before.calls === after.calls;
  if (before.writes === undefined || before.saves !== after.saves)
    return hasSameCalls ? 'none' : 'unknown';
  if (before.writes === after.writes) return 'none';
  return hasSameCalls || after.countsOthers ? 'unknown' : 'some';
}

/** The server read its clock at some moment of the request, so a slow reply is no skew. */
function skewOf(
  info: ReadonlyMap<string, string>,
  askedAtMs: number,
  answeredAtMs: number,
): number {
  // A gateway of omnikv reports its own time, but the leader's deadlines.
  if (info.has('omnikv_version')) return 0;
  const serverMs = Math.round(Number(info.get('server_time_usec')) / 1_000);
  const skewMs = serverMs - Math.min(Math.max(serverMs, askedAtMs), answeredAtMs);
  return Math.abs(skewMs) > MAX_SKEW_MS ? skewMs : 0;
}

export class RedisSource {
  readonly #exchange: Exchange;
  readonly #address: Pick<RedisAddress, 'db' | 'name'>;
  /** The databases in which an overview has found that fields may expire. */
  readonly #withFieldTtls = new Set<number>();
  readonly #clock: WallClock;
  /** Is measured once, so that every read gives a key the same deadline. */
  #skewMs: number | undefined;

  /** All times that the source yields are those of `clock`. */
  constructor(
    exchange: Exchange,
    address: Pick<RedisAddress, 'db' | 'name'>,
    clock: WallClock = Date.now,
  ) {
    this.#clock = clock;
    this.#exchange = exchange;
    this.#address = address;
  }

  async overview(): Promise<Overview> {
    const askedAtMs = this.#clock();
    const text = await new DatabaseReader(this.#exchange, 0)
      .call<ByteString>('INFO')
      .catch((error: unknown) => {
        throw this.#explained(error);
      });
    const info = new Map(Array.from(text.matchAll(/^(\w+):(.*?)\r?$/gm), ([, a, b]) => [a!, b!]));
    const { name, db: onlyDb } = this.#address;
    if ((info.get('redis_mode') ?? info.get('server_mode')) === 'sentinel') {
      throw new OmnikvError('OMNIKV_USAGE', `${name} is a Sentinel, which holds no data`, {
        suggestions: ['SENTINEL get-master-addr-by-name NAME returns the address to import from.'],
      });
    }
    const databases: number[] = [];
    const isPartial = info.get('master_link_status') === 'down';
    const obstacles = isPartial ? [DETACHED_REPLICA] : [];
    const notes: string[] = [];
    const skewMs = (this.#skewMs ??= skewOf(info, askedAtMs, this.#clock()));
    if (skewMs !== 0) {
      const skew = `${formatDuration(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'}`;
      notes.push(
        `the clock of the Redis is ${skew} the cluster's, so each key gets the time that it has left`,
      );
    }
    let keyCount = 0;
    // Release 0.5.0 of omnikv does not report how many hashes have expiring fields.
    const isUncounted = info.has('omnikv_version') && (await this.#knowsFieldTtls());
    if (isUncounted) notes.push(OMNIKV_URL);
    for (const [field, counts] of info) {
      if (!/^db\d+$/.test(field)) continue;
      const db = Number(field.slice(2));
      const keys = Number(/\bkeys=(\d+)/.exec(counts)?.[1] ?? 0);
      const subject = `database ${db}, which has ${keys === 1 ? '1 key' : `${keys} keys`}`;
      if (onlyDb !== undefined && db !== onlyDb) notes.push(`the URL leaves out ${subject}`);
      else if (db >= REDIS_DATABASES) {
        obstacles.push(`${subject}: omnikv has the databases 0 to ${REDIS_DATABASES - 1}`);
      } else {
        databases.push(db);
        keyCount += keys;
        if (isUncounted || /\b(?:subexpiry|keys_with_volatile_items)=[1-9]/.test(counts))
          this.#withFieldTtls.add(db);
      }
    }
    return {
      databases,
      keyCount,
      obstacles,
      isPartial,
      // Every gateway of omnikv has all keys, also in cluster mode.
      isClusterNode: info.get('cluster_enabled') === '1' && !info.has('omnikv_version'),
      notes,
      hasOwners: isUncounted,
      hasLibraries: Number(info.get('number_of_libraries')) > 0,
      activity: await this.#activity(info, databases),
    };
  }

  /**
   * Reads every key of the databases. This is not one consistent state if the server is in use.
   */
  async *read(databases: readonly number[]): AsyncGenerator<readonly KeyFinding[], void> {
    try {
      for (const db of databases) {
        const reader = new DatabaseReader(this.#exchange, db, this.#clock, this.#skewMs);
        for await (const run of readDatabase(reader))
          yield this.#withFieldTtls.has(db) ? await withFieldTtls(reader, run) : run;
      }
    } catch (error) {
      throw this.#explained(error);
    }
  }

  async libraries({ hasLibraries, hasOwners }: Overview): Promise<Finding[]> {
    if (!hasLibraries && !hasOwners) return [];
    const filter = hasOwners ? ['SHARED'] : [];
    const [answer] = await this.#exchange(0, [['FUNCTION', 'LIST', 'WITHCODE', ...filter]]);
    if (answer instanceof RejectionError)
      return [{ obstacle: `the function libraries: FUNCTION LIST failed with ${answer.message}` }];
    return (answer as ByteString[][]).map((fields) => {
      return { owner: SHARED, code: fields[fields.lastIndexOf('library_code') + 1]! };
    });
  }

  /** A gateway's reported version cannot tell, because it is 7.2 until a leader has confirmed 7.4. */
  async #knowsFieldTtls(): Promise<boolean> {
    const [answer] = await this.#exchange(0, [['HTTL', '', 'FIELDS', '1', '']]);
    return !(answer instanceof RejectionError && answer.isUnknownCommand);
  }

  async #activity(info: ReadonlyMap<string, string>, copied: readonly number[]): Promise<Activity> {
    const [statistics] = await this.#exchange(0, [['INFO', 'commandstats']]);
    const counts =
      typeof statistics === 'string' ? [...statistics.matchAll(/^cmdstat_(.+?):calls=\d+/gm)] : [];
    const mayWrite = counts.filter(([, name]) => !HARMLESS_COMMAND.test(name!));
    return {
      writes: info.get('rdb_changes_since_last_save'),
      countsOthers:
        info.get('role') === 'slave' ||
        this.#address.db !== undefined ||
        [...info.keys()].filter((field) => /^db\d+$/.test(field)).length > copied.length,
      isIncomplete: info.has('omnikv_version'),
      saves: `${info.get('run_id')} ${info.get('rdb_saves')} ${info.get('rdb_last_save_time')}`,
      calls:
        counts.length === 0
          ? undefined
          : mayWrite
              .map(([count]) => count)
              .sort()
              .join(),
    };
  }

  #explained(error: unknown): unknown {
    if (!(error instanceof RejectionError)) return error;
    const message = `${this.#address.name} answered: ${error.message}`;
    if (!['NOAUTH', 'NOPERM', 'DENIED'].includes(error.code)) {
      const suggestions = ['The server must be ready, and must allow INFO, SELECT and SCAN.'];
      return new OmnikvError('OMNIKV_UNREACHABLE', message, { suggestions });
    }
    return new OmnikvError('OMNIKV_NOT_ALLOWED', message, {
      suggestions: [
        'Give the password with --password-file, or in the variable REDISCLI_AUTH.',
        'A user needs the rights ~* +@read +info +select.',
      ],
    });
  }
}
