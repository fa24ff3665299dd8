/**
 * Reads and validates a whole input before anything is written to a cluster.
 *
 * The records are sorted, in a temporary file if there are many. That keeps memory bounded, lets a
 * pipe be validated like a file, and brings duplicate keys together, so that each key is written
 * once.
 */

import { bytesOfText } from '../../base/codec/byte-string.js';
import { OmnikvError } from '../../base/errors.js';
import { nameOfInput, type Input } from '../files/index.js';
import { checkKey, checkValue } from '../../logic/kv/model/validate.js';
import {
  describeKey,
  exceededLimit,
  workOf,
  type KeyPiece,
  type KeyPlace,
} from '../redis-transfer/key-piece.js';
import type { OwnedLibrary } from '../../logic/kv/redis/libraries.js';
import { detectLayout, type CsvChoice } from './csv-layout.js';
import { readSample, type DetectedFormat, type ImportFormat } from './detect-format.js';
import { PieceSequence } from './piece-sequence.js';
import { PieceSorter } from './piece-sorter.js';
import { readCsv } from './read-csv.js';
import { readEnv } from './read-env.js';
import { readJson } from './read-json.js';
import { readScan } from './read-scan.js';
import { RecordSorter } from './record-sorter.js';
import { FormatError, quoted, type KeyRecord, type RecordSink } from './record.js';
import { decodeText, detectEncoding, forEachLine } from './text-input.js';

export interface StageOptions extends CsvChoice {
  readonly format: DetectedFormat;
  /** Whether the user named the format. */
  readonly isFormatNamed?: boolean;
  readonly encoding?: string | undefined;
  readonly prefix?: string | undefined;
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
  /** In key order, with the last value of each key. */
  records(): Iterable<KeyRecord>;
  /** The Redis records, in key order, with the last value of each key. */
  pieces(): Iterable<KeyPiece>;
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
  const stage = new Stage(input, options.prefix ?? '');
  const { sorter, pieces, notes } = stage;
  const close = (): void => {
    sorter.close();
    pieces.close();
  };
  try {
    const format = await readRecords(input, options, stage);
    stage.sequence.end();
    const native = countKeys(sorter.sorted());
    const redis = countKeys(firstPieces(pieces.heads()));
    const example =
      (native.example && quoted(native.example.key)) ??
      (redis.example && describeKey(redis.example));
    if (example !== undefined) {
      notes.add(`some keys occur more than once, such as ${example}; the last value counts`);
    }
    return {
      format,
      keyCount: native.keyCount + redis.keyCount,
      work: native.keyCount + stage.pieceWork,
      duplicateCount: native.duplicateCount + redis.duplicateCount,
      notes: [...notes],
      records: () => lastOfEachKey(sorter.sorted()),
      pieces: () => (redis.duplicateCount === 0 ? pieces.sorted() : withoutReplaced(pieces)),
      hasPieces: redis.keyCount > 0,
      libraries: stage.libraries,
      *keys() {
        for (const { key } of lastOfEachKey(sorter.sorted()))
          yield { db: 0, key: bytesOfText(key) };
        yield* lastOfEachKey(pieces.heads());
      },
      close,
    };
  } catch (error) {
    close();
    throw importError(input, error);
  }
}

class Stage implements RecordSink {
  readonly sorter = new RecordSorter();
  readonly pieces = new PieceSorter();
  readonly sequence = new PieceSequence();
  readonly notes = new Set<string>();
  readonly libraries: OwnedLibrary[] = [];
  pieceWork = 0;
  readonly #input: Input;
  readonly #prefix: string;

  constructor(input: Input, prefix: string) {
    this.#input = input;
    this.#prefix = prefix;
  }

  add(record: KeyRecord, line: number): void {
    const key = record.key === '' ? '' : this.#prefix + record.key;
    const violation = checkKey(key) ?? checkValue(record.value);
    if (violation !== undefined) {
      throw new OmnikvError(violation.code, rejection(this.#input, line, violation.message));
    }
    this.sorter.add({ ...record, key });
  }

  addPiece(found: KeyPiece | OwnedLibrary, line: number): void {
    if ('code' in found) {
      this.libraries.push(found);
      return;
    }
    this.sequence.add(found, line);
    const piece = { ...found, key: bytesOfText(this.#prefix) + found.key };
    const reason = exceededLimit(piece);
    if (reason !== undefined) throw new FormatError(line, `${describeKey(piece)}: ${reason}`);
    this.pieces.add(piece);
    this.pieceWork += workOf(piece);
  }

  note(text: string): void {
    if (this.notes.size < MAX_NOTES) this.notes.add(text);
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
  sink: RecordSink,
): Promise<ImportFormat> {
  const { format } = options;
  const sample = await readSample(input, options.encoding);
  const text = decodeText(input, options.encoding ?? detectEncoding(await input.peek(() => true)));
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
        for (const record of options.readOperation(content, line)) sink.add(record, line);
      });
      return format;
    case 'any-json':
      return await readJson(text, options, sink);
    default: {
      // `json` also covers a single object that maps keys to values, but does not take records for
      // those of etcd or Consul, whose values are base64.
      const shape = format === 'jsonl' ? 'json' : format;
      const choice = format === 'json' ? { isLiteral: true } : { shape };
      return await readJson(text, { ...options, ...choice }, sink);
    }
  }
}

interface Named {
  readonly db?: number;
  readonly key: string;
}

function hasSameKey(a: Named, b: Named): boolean {
  return a.key === b.key && a.db === b.db;
}

function countKeys<Item extends Named>(sorted: Iterable<Item>) {
  let keyCount = 0;
  let duplicateCount = 0;
  let previous: Item | undefined;
  let example: Item | undefined;
  for (const item of sorted) {
    if (previous !== undefined && hasSameKey(previous, item)) {
      duplicateCount += 1;
      example ??= item;
    } else keyCount += 1;
    previous = item;
  }
  return { keyCount, duplicateCount, example };
}

function* firstPieces<Piece extends Pick<KeyPiece, 'part'>>(
  pieces: Iterable<Piece>,
): Generator<Piece, void> {
  for (const piece of pieces) if (piece.part === 0) yield piece;
}

/** A second reader runs one key ahead, to see whether that key has the same name. */
function* withoutReplaced(pieces: PieceSorter): Generator<KeyPiece, void> {
  const ahead = firstPieces(pieces.heads());
  ahead.next();
  let isReplaced = false;
  for (const piece of pieces.sorted()) {
    if (piece.part === 0) {
      const next = ahead.next();
      isReplaced = next.done !== true && hasSameKey(next.value, piece);
    }
    if (!isReplaced) yield piece;
  }
}

function* lastOfEachKey<Item extends Named>(sorted: Iterable<Item>): Generator<Item, void> {
  let previous: Item | undefined;
  for (const record of sorted) {
    if (previous !== undefined && !hasSameKey(previous, record)) yield previous;
    previous = record;
  }
  if (previous !== undefined) yield previous;
}
