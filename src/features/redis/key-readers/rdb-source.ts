/** An RDB file as the source of an import. */

import { setImmediate } from 'node:timers/promises';

import { readByteString } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { APPEND_ONLY_ADVICE, type SeekableFile } from '../../../core/files/index.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Edit } from '../../../core/store/kv/redis/model/effect.ts';
import {
  FileReader,
  MalformedError,
  TruncatedError,
  UnknownEncodingError,
  verifyChecksum,
  type FileRecord,
  type KeyRecord,
} from '../rdb/index.ts';
import { SHARED } from '../../../core/store/kv/redis/libraries.ts';
import { ALL_DATABASES, type Finding, type ImportSource } from './import-source.ts';
import { bytesIn, describeKey, limitDeadline, type KeyPiece } from './key-piece.ts';
import type { WallClock } from './leader-clock.ts';
import { contentOf } from './piece-edits.ts';
import { PAGE_BYTES } from './read-key.ts';

/** Undefined stands for work without a result, after which the event loop may get a turn. */
type Steps = Generator<Finding | undefined, void>;

/** The share of the check that the checksum takes, for the progress bar. */
const CHECKSUM_SHARE = 0.1;
const STEP_BYTES = 256;
/** `redis-cli --rdb -` passes on the mark with which the server ends the transfer. */
const END_MARK = /^[\da-f]{40}$/;
const COMMAND_START = /^(?:#TS:|\*\d)/;
const MAX_TAIL_BYTES = 41;

export class RdbSource implements ImportSource {
  readonly databases = ALL_DATABASES;
  checkedShare = 0;
  readonly #file: SeekableFile;
  readonly #name: string;
  readonly #clock: WallClock;
  #isVerified = false;

  /** `name` is the file's name in messages. Closing the source closes the file. */
  constructor(file: SeekableFile, name: string, clock: WallClock = Date.now) {
    this.#file = file;
    this.#name = name;
    this.#clock = clock;
  }

  async *read(): AsyncGenerator<readonly Finding[], void> {
    let run: Finding[] = [];
    let sizeBytes = 0;
    for (const step of this.#steps()) {
      if (step !== undefined) run.push(step);
      sizeBytes += STEP_BYTES + (step !== undefined && 'content' in step ? bytesIn(step) : 0);
      if (sizeBytes < PAGE_BYTES && step !== undefined) continue;
      yield run;
      [run, sizeBytes] = [[], 0];
      await setImmediate();
    }
    yield run;
  }

  close(): void {
    this.#file.close();
  }

  *#steps(): Steps {
    if (!this.#isVerified) yield* this.#verify();
    this.#isVerified = true;
    const pass = new Pass(this.#clock);
    const end = yield* this.#records((record) => pass.findingsOf(record));
    this.#checkTail(end.position);
    yield* pass.end();
  }

  /** Damage is found before any key is named, because a damaged file yields meaningless keys. */
  *#verify(): Steps {
    if (yield* this.#hasChecksumAt(this.#file.sizeBytes)) return;
    // Only the records can tell why the file does not end in its checksum.
    let count = 0;
    const { position, checksum } = yield* this.#records(() => (++count % 1_000 ? [] : [undefined]));
    this.#checkTail(position);
    if (checksum === undefined)
      yield { note: 'the file has no checksum, so damage may go unnoticed' };
    else if (!(yield* this.#hasChecksumAt(position))) throw this.#damaged('its checksum is wrong');
  }

  *#hasChecksumAt(end: number): Generator<undefined, boolean> {
    const steps = verifyChecksum(this.#file, end);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      this.checkedShare = (CHECKSUM_SHARE * step.value) / end;
      yield;
    }
  }

  /** Returns the reader at the end of the records. */
  *#records(
    stepsOf: (record: FileRecord) => Iterable<Finding | undefined>,
  ): Generator<Finding | undefined, FileReader> {
    let reader: FileReader | undefined;
    let last: FileRecord | undefined;
    try {
      reader = new FileReader(this.#file, this.#clock());
      for (last of reader.records()) {
        for (const step of stepsOf(last)) {
          const share = reader.position / this.#file.sizeBytes;
          this.checkedShare = CHECKSUM_SHARE + (1 - CHECKSUM_SHARE) * share;
          yield step;
        }
        if (last.kind === 'key') last.skip();
        last = undefined;
      }
      return reader;
    } catch (error) {
      if (!(error instanceof MalformedError || error instanceof UnknownEncodingError)) throw error;
      const key = last?.kind === 'key' ? `, in ${describeKey(last)}` : '';
      throw this.#explained(error, `at byte ${reader?.position ?? 0}${key}`);
    }
  }

  #checkTail(position: number): void {
    const tail = readByteString(this.#file.read(position, MAX_TAIL_BYTES));
    if (tail === '' || END_MARK.test(tail)) return;
    if (!COMMAND_START.test(tail))
      throw this.#damaged(`more data follows its end at byte ${position}`);
    const message = `${this.#name} is an append-only log of Redis; nothing was imported`;
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: APPEND_ONLY_ADVICE });
  }

  #explained(error: Error, place: string): OmnikvError {
    if (error instanceof MalformedError) {
      const isCutOff = error instanceof TruncatedError && !this.#isVerified;
      return this.#damaged(`${isCutOff ? 'it seems to be cut off' : error.message} (${place})`);
    }
    const message = `${this.#name} has ${error.message}, which omnikv cannot read (${place})`;
    return new OmnikvError('OMNIKV_INVALID_VALUE', `${message}; nothing was imported`, {
      suggestions: [
        'Load the file into the server that wrote it, and import that server by its redis:// URL.',
        'If the server rejects the file too, it is damaged.',
      ],
    });
  }

  #damaged(problem: string): OmnikvError {
    const message = `${this.#name} is not a valid RDB file: ${problem}; nothing was imported`;
    return new OmnikvError('OMNIKV_CORRUPT_DATA', message, {
      suggestions: ['Use another copy of the file; redis-check-rdb FILE tests one.'],
    });
  }
}

/** Turns the records of one pass into findings. */
class Pass {
  #expiredCount = 0;
  /** The subjects of the obstacles that are reported only once. */
  readonly #reported = new Set<string>();
  readonly #clock: WallClock;

  constructor(clock: WallClock) {
    this.#clock = clock;
  }

  *findingsOf(record: FileRecord): Steps {
    if (record.kind === 'key') yield* this.#findingsOfKey(record);
    else if (record.kind === 'functionLibrary') {
      const { code } = record;
      yield typeof code === 'string'
        ? { owner: SHARED, code }
        : { obstacle: 'a function library: it is too large' };
    } else if (record.kind === 'moduleData') {
      yield { note: `what the module ${record.module} keeps outside of keys is not imported` };
    } else if (/^aof-(?:base|preamble)$/.test(record.name) && record.value === '1') {
      const subject = 'the writes that follow this file in its append-only log';
      yield* this.#once(subject, 'start a Redis on that log, and import it by its redis:// URL');
      yield { isPartial: true };
    }
  }

  *end(): Steps {
    const count = this.#expiredCount;
    if (count === 0) return;
    yield {
      note: `left out ${count === 1 ? '1 key that has' : `${count} keys that have`} expired`,
    };
  }

  *#findingsOfKey(record: KeyRecord): Steps {
    const { db, key, expiresAtMs = Infinity, findings } = record;
    if (expiresAtMs <= this.#clock()) {
      if (++this.#expiredCount % 1_000 === 0) yield;
      return;
    }
    if (db >= REDIS_DATABASES) {
      yield* this.#once(`database ${db}`, `omnikv has the databases 0 to ${REDIS_DATABASES - 1}`);
      return;
    }
    let pieceCount = 0;
    for (const piece of piecesOf(record)) {
      pieceCount += 1;
      yield piece;
    }
    const { obstacle, isDamaged, loss } = findings;
    if (obstacle !== undefined) yield { db, key, reason: obstacle, isDamaged, pieceCount };
    else if (loss !== undefined) {
      const reason = `omnikv does not have them, and would store ${describeKey(record)} without`;
      yield* this.#once(`${loss} in database ${db}`, reason);
    }
  }

  *#once(subject: string, reason: string): Steps {
    if (this.#reported.has(subject)) return;
    this.#reported.add(subject);
    yield { obstacle: `${subject}: ${reason}` };
  }
}

/** Yields nothing for an empty collection, and no last piece for a key with an obstacle. */
function* piecesOf({
  db,
  key,
  expiresAtMs,
  parts,
  findings,
}: KeyRecord): Generator<KeyPiece, void> {
  let part = 0;
  let held: string | Edit[] = [];
  let heldBytes = 0;
  for (const next of parts) {
    if (heldBytes >= PAGE_BYTES) {
      yield { db, key, part: part++, isLast: false, ttlMs: undefined, content: contentOf(held) };
      [held, heldBytes] = [[], 0];
    }
    if (typeof next === 'string') held = next;
    else (held as Edit[]).push(next);
    heldBytes += bytesIn(next);
  }
  if (heldBytes === 0 || findings.obstacle !== undefined) return;
  const deadlineMs = expiresAtMs === undefined ? undefined : limitDeadline(expiresAtMs);
  yield {
    db,
    key,
    part,
    isLast: true,
    ttlMs: undefined,
    expiresAtMs: deadlineMs,
    content: contentOf(held),
  };
}
