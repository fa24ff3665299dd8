/** A backup, or a moment of an archive, as the source of an import. */

import { setImmediate } from 'node:timers/promises';

import { fastViewOf } from '../../../core/base/codec/byte-string.ts';
import {
  isDue,
  NO_EXPIRY,
  timeLeftMs,
  unixDeadlineOf,
  type Lifetime,
} from '../../../core/store/kv/model/expiry.ts';
import {
  REDIS_DATABASES,
  SAVED_NOTES_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { SmallKeyReader } from '../../../core/store/kv/redis/packed-keys.ts';
import { RedisData } from '../../../core/store/kv/redis/redis-data.ts';
import { loadRedisPart, type RedisKeysPart } from '../../../core/store/kv/redis/snapshot-parts.ts';
import { MAX_SLOT_VALUE_BYTES } from '../../../core/store/kv/table/row-values.ts';
import { ageingOf, FieldCounts, NO_AGEING } from '../../backup/snapshots/ageing.ts';
import { SnapshotPieces } from '../../backup/snapshots/redis-pieces.ts';
import { rowsOf } from './sort-records.ts';
import type { StateSource } from '../../backup/snapshots/state-source.ts';
import { ALL_DATABASES, type ImportSource } from '../../redis/key-readers/index.ts';
import type { Times } from '../../redis/key-readers/key-piece.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { librariesIn } from '../../backup/snapshots/libraries.ts';
import type { ImportItem } from './import-data.ts';

type Run = (ImportItem | OwnedLibrary)[];

/** The flush that has ended a state. */
export interface Flushed {
  /** The TTLs that had not started yet count from this Unix time, instead of keeping their full length. */
  readonly timeMs: number;
  /** Only these are read. */
  readonly databases: readonly number[];
}

const NO_TIMES: Times = { ttlMs: undefined };

export class StateKeys implements ImportSource {
  readonly databases: readonly number[];
  readonly checkedShare = undefined;
  /** These four describe the latest call of `read`. */
  ageing = NO_AGEING;
  expiringKeyCount = 0;
  overdueKeyCount = 0;
  fields = new FieldCounts();
  /** The notes in a file of replaced keys. */
  readonly notes = new RedisData();
  readonly #state: StateSource;
  readonly #wallMs: number | undefined;
  readonly #flushed: Flushed | undefined;
  readonly #scratch = fastViewOf(new Uint8Array(MAX_SLOT_VALUE_BYTES));

  /**
   * Keys that expired before `wallMs` are left out. Without it, each key gets the time that it had
   * left in the state. Closing the source closes the state.
   */
  constructor(state: StateSource, wallMs: number | undefined, flushed?: Flushed) {
    this.databases = ALL_DATABASES.filter((db) => flushed?.databases.includes(db) ?? true);
    this.#flushed = flushed;
    this.#state = state;
    this.#wallMs = wallMs;
  }

  async *read(): AsyncGenerator<readonly (ImportItem | OwnedLibrary)[], void> {
    this.expiringKeyCount = this.overdueKeyCount = 0;
    this.fields = new FieldCounts();
    this.notes.clear(SAVED_NOTES_DATABASE);
    const run: Run = [];
    const clock = { isOverdue: this.#isOverdue.bind(this), timesOf: this.#timesOf.bind(this) };
    const pieces = new SnapshotPieces(clock, ({ expiry, unixMs, ...piece }) => {
      if (piece.isLast) this.#count({ expiry, unixMs });
      if (this.#isOverdue({ expiry, unixMs })) return;
      run.push({ ...piece, ...(piece.isLast ? this.#timesOf({ expiry, unixMs }) : NO_TIMES) });
    });
    for (const part of this.#state.parts()) {
      if (part.kind === 'head') this.ageing = ageingOf(part.coordination, this.#wallMs);
      if (this.#flushed?.databases.includes(part.kind === 'redisKeys' ? part.db : 0) === false)
        continue;
      if (part.kind === 'redisKeys') {
        if (part.db < REDIS_DATABASES) this.#addKeys(part, pieces, run);
        this.fields.add(part, clock.isOverdue);
        run.push(...librariesIn(part));
      }
      if (part.kind === 'redisKeys' && part.db === SAVED_NOTES_DATABASE)
        loadRedisPart(this.notes, part);
      for (const { key, value, expiry, unixMs } of part.kind === 'rows' ? rowsOf(part) : []) {
        this.#count({ expiry, unixMs });
        if (!this.#isOverdue({ expiry, unixMs }))
          run.push({ key, value, ...this.#timesOf({ expiry, unixMs }) });
      }
      yield run.splice(0);
      await setImmediate();
    }
    pieces.end();
    yield run;
  }

  close(): void {
    this.#state.close();
  }

  /** Adds the small strings, hashes and lists to the run without decoding their elements, and leaves other keys to `pieces`. */
  #addKeys(part: RedisKeysPart, pieces: SnapshotPieces, run: Run): void {
    const { db } = part;
    for (const piece of part.pieces) {
      if (!('bytes' in piece)) {
        pieces.add({ ...part, pieces: [piece] });
        continue;
      }
      const small = new SmallKeyReader(piece.bytes);
      for (let from = 0; small.next(); from = small.end) {
        const { type, size } = small;
        // The last key may be the first piece of a large collection.
        if (type === 'set' || type === 'zset' || small.end === piece.bytes.length) {
          const bytes = piece.bytes.subarray(from, small.end);
          pieces.add({ ...part, pieces: [{ bytes, expiries: [small.expiry] }] });
          continue;
        }
        pieces.end();
        this.#count(small);
        if (this.#isOverdue(small)) continue;
        const { ttlMs, expiresAtMs } = this.#timesOf(small);
        const [key, body] = [small.key, small.bodyOf(this.#scratch)];
        if (type !== 'string') run.push({ db, key, ttlMs, expiresAtMs, type, size, leaf: body });
        else {
          const content = { type, value: body };
          run.push({ db, key, part: 0, isLast: true, ttlMs, expiresAtMs, content });
        }
      }
    }
  }

  /** A TTL that has not started can still have an absolute time that has passed. */
  #isOverdue(lifetime: Lifetime): boolean {
    const { expiry, unixMs = Infinity } = this.#dated(lifetime);
    return isDue(expiry, this.ageing.logMs) || (expiry < 0 && unixMs <= (this.#wallMs ?? 0));
  }

  #dated(lifetime: Lifetime): Lifetime {
    const { expiry, unixMs } = lifetime;
    if (expiry >= 0 || unixMs !== undefined || this.#flushed === undefined) return lifetime;
    return { expiry, unixMs: this.#flushed.timeMs - expiry };
  }

  #count(lifetime: Lifetime): void {
    if (lifetime.expiry !== NO_EXPIRY) this.expiringKeyCount += 1;
    if (this.#isOverdue(lifetime)) this.overdueKeyCount += 1;
  }

  #timesOf({ expiry, unixMs }: Lifetime): Times {
    const ttlMs = timeLeftMs(expiry, this.ageing.logMs);
    if (ttlMs === undefined || this.#wallMs === undefined) return { ttlMs };
    // A deadline from a clock that is behind would end the key early at the leader.
    if (this.ageing.isClockBehind) return { ttlMs };
    const expiresAtMs = unixDeadlineOf(
      this.#dated({ expiry, unixMs }),
      this.ageing.logMs,
      this.#wallMs,
    );
    return { ttlMs: undefined, expiresAtMs };
  }
}
