/**
 * Reads and validates a whole input before anything is written to a cluster.
 *
 * The records are sorted, in a temporary file if there are many. That keeps memory bounded, lets a
 * pipe be validated like a file, and brings duplicate keys together, so that each key is written
 * once.
 */

import { OmnikvError } from '../errors.js';
import { nameOfInput, type Input } from '../files/index.js';
import { checkKey, checkValue } from '../kv/model/validate.js';
import { detectLayout, type CsvChoice } from './csv-layout.js';
import { readSample, type DetectedFormat, type ImportFormat } from './detect-format.js';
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
  /** Distinct keys. */
  readonly keyCount: number;
  /** Records that a later record with the same key replaces. */
  readonly duplicateCount: number;
  readonly notes: readonly string[];
  /** In key order, with the last value of each key. */
  records(): Iterable<KeyRecord>;
  close(): void;
}

const MAX_NOTES = 20;

/**
 * Rejects invalid content with OMNIKV_USAGE, OMNIKV_INVALID_KEY or OMNIKV_VALUE_TOO_LARGE, naming
 * the line if there is one. Errors of the input or the temporary file pass through.
 */
export async function stageImport(input: Input, options: StageOptions): Promise<StagedImport> {
  const sorter = new RecordSorter();
  const notes = new Set<string>();
  const { prefix = '' } = options;
  const sink: RecordSink = {
    add: (record, line) => {
      const key = record.key === '' ? '' : prefix + record.key;
      const violation = checkKey(key) ?? checkValue(record.value);
      if (violation !== undefined) {
        throw new OmnikvError(violation.code, rejection(input, line, violation.message));
      }
      sorter.add({ ...record, key });
    },
    note: (text) => {
      if (notes.size < MAX_NOTES) notes.add(text);
    },
  };
  try {
    const format = await readRecords(input, options, sink);
    const { keyCount, duplicateCount, example } = countKeys(sorter.sorted());
    if (example !== undefined) {
      notes.add(
        `some keys occur more than once, such as ${quoted(example)}; the last value counts`,
      );
    }
    return {
      format,
      keyCount,
      duplicateCount,
      notes: [...notes],
      records: () => lastOfEachKey(sorter.sorted()),
      close: () => sorter.close(),
    };
  } catch (error) {
    sorter.close();
    throw importError(input, error);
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

function countKeys(sorted: Iterable<KeyRecord>) {
  let keyCount = 0;
  let duplicateCount = 0;
  let previous: string | undefined;
  let example: string | undefined;
  for (const { key } of sorted) {
    if (key === previous) {
      duplicateCount += 1;
      example ??= key;
    } else keyCount += 1;
    previous = key;
  }
  return { keyCount, duplicateCount, example };
}

function* lastOfEachKey(sorted: Iterable<KeyRecord>): Generator<KeyRecord, void> {
  let previous: KeyRecord | undefined;
  for (const record of sorted) {
    if (previous !== undefined && previous.key !== record.key) yield previous;
    previous = record;
  }
  if (previous !== undefined) yield previous;
}
