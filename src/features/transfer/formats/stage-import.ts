/**
 * Reads and validates a whole input before anything is written to a cluster.
 *
 * The records are sorted, in a temporary file if there are many. That keeps memory bounded, lets a
 * pipe be validated like a file, and brings duplicate keys together, so that each key is written
 * once.
 */

import { bytesOfText } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { nameOfInput, type Input } from '../../../core/files/index.ts';
import { checkKey, checkValue } from '../../../core/store/kv/model/validate.ts';
import {
  describeKey,
  exceededLimit,
  mapFieldTimes,
  workOf,
  type KeyPiece,
  type KeyPlace,
  type Times,
} from '../../redis/key-readers/key-piece.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { detectLayout, type CsvChoice } from './csv-layout.ts';
import { readSample, type DetectedFormat, type ImportFormat } from './detect-format.ts';
import {
  describeExpired,
  splitExportFields,
  StatedRecords,
  type Shortfall,
} from './export-fields.ts';
import { PieceSequence } from './piece-sequence.ts';
import { PieceSorter } from './piece-sorter.ts';
import { readCsv } from './read-csv.ts';
import { readEnv } from './read-env.ts';
import { readJson, type JsonChoice } from './read-json.ts';
import { readScan } from './read-scan.ts';
import { RecordSorter } from './record-sorter.ts';
import { FormatError, quoted, type KeyRecord, type RecordSink } from './record.ts';
import { AppendedUtf16, decodeText, forEachLine } from './text-input.ts';

export interface StageOptions extends CsvChoice {
  readonly format: DetectedFormat;
  /** Whether the user named the format. */
  readonly isFormatNamed?: boolean;
  readonly encoding?: string | undefined;
  readonly prefix?: string | undefined;
  /** Lets every TTL count from the import, even if the record says from when it counts. */
  readonly keepsDeadlines?: boolean | undefined;
  /** Returns the Unix time. Is called only if a key or a hash field has a deadline. Default: this host's. */
  readonly readTime?: () => Promise<number>;
  /** Reads one line of the format `operations`, the input of `omnikv batch`. Throws FormatError. */
  readonly readOperation: (text: string, line: number) => readonly KeyRecord[];
}

export interface StagedImport {
  readonly format: ImportFormat;
  /** Distinct keys, including those of Redis records. */
  readonly keyCount: number;
  /** The number of `records`, plus `workOf` for each of the `pieces`. */
  readonly work: number;
  /** Records that a later record with the same key replaces. */
  readonly duplicateCount: number;
  readonly notes: readonly string[];
  /** What cannot be imported faithfully, and is missing from the records. */
  readonly obstacles: readonly string[];
  /** The keys that are left out for that reason. */
  readonly skippedKeys: readonly KeyPlace[];
  readonly obstacleCount: number;
  /** Whether the input says that its source has more keys. */
  readonly isPartial: boolean;
  /** Set if the input is an export that has lost records. */
  readonly shortfall: Shortfall | undefined;
  /** In key order, with the last value of each key. */
  records(): Iterable<KeyRecord>;
  /** The Redis records, in key order, with the last value of each key. */
  pieces(): Iterable<KeyPiece>;
  /** Whether the input has Redis records, even if their keys have expired. */
  readonly hasPieces: boolean;
  readonly libraries: readonly OwnedLibrary[];
  /** The names of the records and pieces. */
  keys(): Iterable<KeyPlace>;
  close(): void;
}

const MAX_NOTES = 20;

/**
 * Rejects invalid content with OMNIKV_USAGE, OMNIKV_INVALID_KEY or OMNIKV_VALUE_TOO_LARGE, naming
 * the line if there is one. Errors of the input or the temporary file pass through.
 */
export async function stageImport(input: Input, options: StageOptions): Promise<StagedImport> {
  const stage = new Stage(input, options);
  const { sorter, pieces } = stage;
  const close = (): void => {
    sorter.close();
    pieces.close();
  };
  try {
    const format = await readRecords(input, options, stage);
    stage.sequence.end();
    const nowMs = stage.hasDeadlines ? await (options.readTime?.() ?? Date.now()) : 0;
    return { format, ...stage.report(), ...currentKeysOf(stage, nowMs), close };
  } catch (error) {
    close();
    const mixed = error instanceof FormatError ? stage.utf16.explain(error) : undefined;
    throw importError(input, mixed ?? error);
  }
}

/** Keeps the last value of each key, unless that has expired by `nowMs`. */
function currentKeysOf(stage: Stage, nowMs: number) {
  const { sorter, pieces, notes } = stage;
  const isLive = ({ expiresAtMs = Infinity }: Partial<Times>): boolean => expiresAtMs > nowMs;
  const native = countKeys(sorter.sorted(), isLive);
  const redis = countKeys(lastPieces(pieces), isLive);
  const example =
    (native.example && quoted(native.example.key)) ?? (redis.example && describeKey(redis.example));
  if (example !== undefined)
    notes.add(`some keys occur more than once, such as ${example}; the last value counts`);
  const expiredCount = native.expiredCount + redis.expiredCount;
  if (expiredCount > 0) notes.add(describeExpired(expiredCount));
  const records = () => lastOfEachKey(sorter.sorted(), isLive);
  const hasAllPieces = redis.duplicateCount + redis.expiredCount === 0;
  return {
    keyCount: native.keyCount + redis.keyCount,
    work: native.keyCount + stage.pieceWork,
    duplicateCount: native.duplicateCount + redis.duplicateCount,
    notes: [...notes],
    records,
    pieces: () => (hasAllPieces ? pieces.sorted() : currentPieces(pieces, isLive)),
    hasPieces: pieces.count > 0,
    *keys() {
      for (const { key } of records()) yield { db: 0, key: bytesOfText(key) };
      yield* lastOfEachKey(lastPieces(pieces), isLive);
    },
  };
}

class Stage implements RecordSink {
  readonly sorter = new RecordSorter();
  readonly pieces = new PieceSorter();
  readonly sequence = new PieceSequence();
  readonly notes = new Set<string>();
  readonly utf16 = new AppendedUtf16();
  pieceWork = 0;
  hasDeadlines = false;
  readonly #libraries: OwnedLibrary[] = [];
  /** The keys that each obstacle leaves out. */
  readonly #obstacles = new Map<string, string[]>();
  #isPartial = false;
  readonly #stated = new StatedRecords();
  readonly #input: Input;
  readonly #prefix: string;
  readonly #keepsDeadlines: boolean;

  constructor(input: Input, { prefix = '', keepsDeadlines = false }: StageOptions) {
    this.#input = input;
    this.#prefix = prefix;
    this.#keepsDeadlines = keepsDeadlines;
  }

  add(record: KeyRecord, line: number): void {
    this.utf16.check(line);
    const key = record.key === '' ? '' : this.#prefix + record.key;
    const violation = checkKey(key) ?? checkValue(record.value);
    if (violation !== undefined) {
      throw new OmnikvError(violation.code, rejection(this.#input, line, violation.message));
    }
    this.sorter.add({ ...this.#timed(record), key });
  }

  addPiece(found: KeyPiece | OwnedLibrary, line: number): void {
    if ('code' in found) {
      this.#libraries.push(found);
      return;
    }
    this.sequence.add(found, line);
    const piece = {
      ...this.#timed(found),
      key: bytesOfText(this.#prefix) + found.key,
      content: mapFieldTimes(found.content, (times) => this.#timed(times)),
    };
    const reason = exceededLimit(piece);
    if (reason !== undefined) throw new FormatError(line, `${describeKey(piece)}: ${reason}`);
    this.pieces.add(piece);
    this.pieceWork += workOf(piece);
  }

  note(text: string): void {
    if (this.notes.size < MAX_NOTES) this.notes.add(text);
  }

  unsupported(subject: string, key?: string): void {
    const keys = this.#obstacles.getOrInsert(subject, []);
    if (key !== undefined) keys.push(key);
  }

  partial(): void {
    this.#isPartial = true;
    this.unsupported('the further keys of the source: the listing was written with a limit');
  }

  expect(recordCount: number): void {
    this.#stated.add(recordCount);
  }

  report() {
    const lists = [...this.#obstacles.values()];
    const foundCount = this.sorter.count + this.pieces.count + this.#libraries.length;
    return {
      libraries: this.#libraries,
      obstacles: Array.from(this.#obstacles, ([subject, [key]]) =>
        key === undefined ? subject : `${quoted(key)} and the like: ${subject}`,
      ).slice(0, MAX_NOTES),
      skippedKeys: lists.flat().map((key) => ({ db: 0, key: bytesOfText(this.#prefix + key) })),
      obstacleCount: lists.reduce((sum, keys) => sum + Math.max(1, keys.length), 0),
      isPartial: this.#isPartial,
      shortfall: this.#stated.shortfallOf(foundCount),
    };
  }

  #timed<Item extends Partial<Times>>(item: Item): Item {
    if (item.expiresAtMs === undefined) return item;
    if (this.#keepsDeadlines) return { ...item, expiresAtMs: undefined };
    this.hasDeadlines = true;
    return item;
  }
}

/** Gives a FormatError the name of its input, and returns any other error unchanged. */
export function importError(input: Input, error: unknown): unknown {
  if (!(error instanceof FormatError)) return error;
  const { line, message, advice } = error;
  const suggestions = advice.length > 0 ? advice : ['Correct the file, then import it again.'];
  return new OmnikvError('OMNIKV_USAGE', rejection(input, line, message), { suggestions });
}

function rejection(input: Input, line: number | undefined, message: string): string {
  const place = line === undefined ? '' : `, line ${line}`;
  return `${nameOfInput(input.path)}${place}: ${message}; nothing was imported`;
}

async function readRecords(
  input: Input,
  options: StageOptions,
  sink: Stage,
): Promise<ImportFormat> {
  const { format } = options;
  const sample = await readSample(input, options.encoding);
  const decoded = decodeText(input, options.encoding);
  const text = options.encoding === undefined ? sink.utf16.watch(decoded) : decoded;
  switch (format) {
    case 'csv':
    case 'tsv': {
      const delimiter = options.delimiter ?? (format === 'tsv' ? '\t' : undefined);
      const layout = detectLayout(sample, {
        ...options,
        delimiter: sample.trim() === '' ? ',' : delimiter,
      });
      await readCsv(text, layout, sink, options.quoting !== undefined);
      return layout.delimiter === '\t' ? 'tsv' : 'csv';
    }
    case 'env':
      await readEnv(text, sink);
      return format;
    case 'scan':
      if (options.isFormatNamed !== true) {
        sink.note(
          'the file was read as the output of omnikv scan, so quotes, escapes and base64: were resolved; --format tsv --quoting none keeps them',
        );
      }
      await readScan(text, sink);
      return format;
    case 'operations':
      await forEachLine(text, (content, line) => {
        const { recordCount } = splitExportFields(content, line);
        if (recordCount !== undefined) sink.expect(recordCount);
        for (const record of options.readOperation(content, line)) sink.add(record, line);
      });
      return format;
    case 'any-json':
      return await readJson(text, { ...options, layout: jsonLayoutOf(input.path) }, sink);
    default: {
      // `json` also covers a single object that maps keys to values, but does not take records for
      // those of etcd or Consul, whose values are base64.
      const shape = format === 'jsonl' ? 'json' : format;
      const choice =
        format === 'json' ? ({ isLiteral: true, layout: 'document' } as const) : { shape };
      return await readJson(text, { ...options, ...choice }, sink);
    }
  }
}

function jsonLayoutOf(path: string): JsonChoice['layout'] {
  if (/\.(?:jsonl|ndjson)(?:\.gz)?$/i.test(path)) return 'lines';
  return /\.json(?:\.gz)?$/i.test(path) ? 'document' : undefined;
}

interface Named extends Partial<Times> {
  readonly db?: number;
  readonly key: string;
}

function hasSameKey(a: Named, b: Named): boolean {
  return a.key === b.key && a.db === b.db;
}

type IsLive = (times: Partial<Times>) => boolean;

function countKeys<Item extends Named>(sorted: Iterable<Item>, isLive: IsLive) {
  const counts = { keyCount: 0, expiredCount: 0, duplicateCount: 0 };
  let example: Item | undefined;
  for (const [item, isReplaced] of withReplaced(sorted)) {
    if (isReplaced) example ??= item;
    counts[isReplaced ? 'duplicateCount' : isLive(item) ? 'keyCount' : 'expiredCount'] += 1;
  }
  return { ...counts, example };
}

/** The last piece of a key has its expiry. */
function* lastPieces(pieces: PieceSorter) {
  for (const head of pieces.heads()) if (head.isLast) yield head;
}

/** A second reader runs ahead, to see whether each key has expired or is replaced by the next one. */
function* currentPieces(pieces: PieceSorter, isLive: IsLive): Generator<KeyPiece, void> {
  const ahead = withReplaced(lastPieces(pieces));
  let isCurrent = false;
  for (const piece of pieces.sorted()) {
    if (piece.part === 0) {
      const [last, isReplaced] = ahead.next().value!;
      isCurrent = !isReplaced && isLive(last);
    }
    if (isCurrent) yield piece;
  }
}

function* lastOfEachKey<Item extends Named>(
  sorted: Iterable<Item>,
  isLive: IsLive,
): Generator<Item, void> {
  for (const [item, isReplaced] of withReplaced(sorted))
    if (!isReplaced && isLive(item)) yield item;
}

/** Says for each item whether the next one has the same key. */
function* withReplaced<Item extends Named>(
  sorted: Iterable<Item>,
): Generator<readonly [Item, boolean], undefined> {
  let previous: Item | undefined;
  for (const item of sorted) {
    if (previous !== undefined) yield [previous, hasSameKey(previous, item)];
    previous = item;
  }
  if (previous !== undefined) yield [previous, false];
}
