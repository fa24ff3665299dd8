/**
 * Decides from its first lines which format an input has. A name that ends in .csv, .tsv or .env settles
 * it, unless the content is JSON or operations or begins with a `sep=` line.
 */

import { redisCommandsAdvice, type Input } from '../files/index.js';
import { hasKnownHeader } from './csv-layout.js';
import { ASSIGNMENT } from './read-env.js';
import { isScanOutput } from './read-scan.js';
import { FormatError, MAX_RECORD_LENGTH } from './record.js';
import { decoderFor, detectEncoding } from './text-input.js';

export const IMPORT_FORMATS = [
  'json',
  'jsonl',
  'json-object',
  'csv',
  'tsv',
  'env',
  'etcd',
  'consul',
  'scan',
  'operations',
] as const;

export type ImportFormat = (typeof IMPORT_FORMATS)[number];

/** `any-json` leaves the choice among the JSON formats to their reader. */
export type DetectedFormat = ImportFormat | 'any-json';

export interface DetectOptions {
  readonly encoding?: string | undefined;
  /** Whether `omnikv batch` accepts the line. */
  readonly isOperation: (line: string) => boolean;
}

const SAMPLE_BYTES = 64 * 1024;
/** A row such as `del<TAB>yes` is also an operation, and running it would delete a key. */
const TABLE_ROW = /^\w+\t[^\t]*$/;

/** The commands with which a file for `redis-cli` typically fills a server. */
const REDIS_COMMAND =
  /^\s*(?:(?:[hm]?set(?:nx)?|hmset|p?setex|[lr]push|(?:[szx]|geo|pf)add|setbit|json\.set|[hz]?incrby|p?expire) +\S+ +\S|(?:select \d+|flushdb|flushall|multi|exec)\s*$)/i;

/** Throws FormatError for Redis commands, which could pass for a table if their values have commas. */
export async function detectFormat(input: Input, options: DetectOptions): Promise<DetectedFormat> {
  const { encoding } = options;
  const isOperation = (line: string): boolean => !TABLE_ROW.test(line) && options.isOperation(line);
  // A program may wait for the answer to its first operation before it writes a second one.
  const head = await input.peek((bytes) => {
    return bytes.length >= SAMPLE_BYTES || contentLines(textOf(bytes, encoding)).length > 0;
  });
  const [first] = contentLines(textOf(head, encoding));
  if (first !== undefined && isOperation(first)) return 'operations';

  const sample = await readSample(input, encoding);
  const lines = contentLines(`${sample}\n`);
  const [line] = lines;
  if (
    line === undefined ||
    isOperation(line) ||
    (await isLongOperation(input, line, { encoding, isOperation }))
  ) {
    return 'operations';
  }
  if (/^\s*(?:\{|\/\/|\[\s*(?:[{["\]\d]|$))/.test(line)) {
    const isOtherOperation = (text: string): boolean =>
      !/"op"\s*:\s*"put"/.test(text) && isOperation(text);
    return line.trim().endsWith('}') && lines.some(isOtherOperation) ? 'operations' : 'any-json';
  }
  const name = input.path.toLowerCase().replace(/\.gz$/, '');
  if (/^"?sep=.\W*$/i.test(line) || name.endsWith('.csv')) return 'csv';
  if (name.endsWith('.tsv') && line.includes('\t') && !isScanOutput(lines)) return 'tsv';
  if (ASSIGNMENT.test(line) || name.endsWith('.env')) return 'env';
  if (hasKnownHeader(sample)) return 'csv';
  const commandCount = lines.filter(
    (each) => REDIS_COMMAND.test(each) && !isOperation(each),
  ).length;
  if (2 * commandCount > lines.length) {
    throw new FormatError(
      undefined,
      'the lines are Redis commands, which import does not run',
      ...redisCommandsAdvice(input),
      '--format csv reads them as a table',
    );
  }
  if (lines.some(isOperation) || /^\s*(?:put|get|del|incr|cas) [^,;\t]*$/.test(line)) {
    return 'operations';
  }
  return isScanOutput(lines) ? 'scan' : 'csv';
}

/** The beginning of the input as text, without a last line that may be cut off. */
export async function readSample(input: Input, encoding: string | undefined): Promise<string> {
  const head = await input.peek((bytes) => bytes.length >= SAMPLE_BYTES);
  const text = textOf(head, encoding);
  const end = text.lastIndexOf('\n');
  return head.length < SAMPLE_BYTES || end === -1 ? text : text.slice(0, end + 1);
}

/** An operation with a large value does not fit into the sample. */
async function isLongOperation(
  input: Input,
  start: string,
  { encoding, isOperation }: DetectOptions,
): Promise<boolean> {
  if (!/^\s*(?:\{\s*"(?:op|keys?|value)"|(?:omnikv\s+)?(?:put|cas|del)\s)/.test(start))
    return false;
  // A Redis record is never an operation, and may be much longer than one.
  if (/^\s*\{\s*"op"\s*:\s*"redis"/.test(start)) return false;
  const head = await input.peek((bytes) => {
    return bytes.length > MAX_RECORD_LENGTH || bytes.includes('\n', start.length);
  });
  return isOperation(contentLines(`${textOf(head, encoding)}\n`)[0] ?? '');
}

function textOf(bytes: Buffer, encoding: string | undefined): string {
  return decoderFor(encoding ?? detectEncoding(bytes), false).decode(bytes, { stream: true });
}

/** The complete lines that are neither blank nor comments. */
function contentLines(text: string): readonly string[] {
  const lines = text.split(/\r?\n/).slice(0, -1);
  return lines.filter((line) => !/^\s*(?:#[^\r]*)?$/.test(line));
}
