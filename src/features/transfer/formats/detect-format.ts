/**
 * Decides from its first lines which format an input has. A name that ends in .csv, .tsv or .env settles
 * it, unless the content is JSON or begins with a `sep=` line.
 *
 * A row such as `del usuario,of the user` is also an operation, and running it would delete a key. So the
 * input is a list of operations only if one of them cannot be a row, and no other line looks like one.
 */

import { advice, again } from '../../../core/base/advice/index.ts';
import { redisCommandsAdvice, type Input } from '../../../core/files/index.ts';
import { hasKnownHeader } from './csv-layout.ts';
import { ASSIGNMENT } from './read-env.ts';
import { isScanOutput } from './read-scan.ts';
import { FormatError, MAX_RECORD_LENGTH, quoted } from './record.ts';
import { decodeHead } from './text-input.ts';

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
  /** Whether the user has given an option that only tables and records have. */
  readonly hasColumns?: boolean;
  /** Whether `omnikv batch` accepts the line. */
  readonly isOperation: (line: string) => boolean;
}

const SAMPLE_BYTES = 64 * 1024;
/** A word, a tab and one more cell are never taken for an operation. */
const TAB_ROW = /^\w+\t[^\t]*$/;
const SEPARATOR = /[,;|\t]/;
const QUOTED_WORD = /(?<=\s)(?:"(?:[^"\\]|\\.)*"|'[^']*')/g;
const JSON_START = /^\s*(?:\{|\/\/|\[\s*(?:[{["\]\d]|$))/;
const FORMAT_NAME = /\.(csv|tsv|env)(?:\.gz)?$|(?:^|\/)\.(env)\.[^/]*$/;

/** The commands with which a file for `redis-cli` typically fills a server. */
const REDIS_COMMAND =
  /^\s*(?:(?:[hm]?set(?:nx)?|hmset|p?setex|[lr]push|(?:[szx]|geo|pf)add|setbit|json\.set|[hz]?incrby|p?expire) +\S+ +\S|(?:select \d+|flushdb|flushall|multi|exec)\s*$)/i;

/** Throws FormatError if the lines could be either rows or commands. */
export async function detectFormat(input: Input, options: DetectOptions): Promise<DetectedFormat> {
  const { encoding, hasColumns = false } = options;
  const isOperation = (line: string): boolean =>
    !hasColumns && !TAB_ROW.test(line) && options.isOperation(line);
  const match = FORMAT_NAME.exec(input.path.toLowerCase());
  const named = match?.[1] ?? match?.[2];
  if (named === undefined && (await beginsWithOperations(input, { encoding, isOperation })))
    return 'operations';

  const sample = await readSample(input, encoding);
  let lines = contentLines(`${sample}\n`);
  if (lines.length === 0 && named !== 'env') lines = rowsLikeComments(sample, named, options);
  const [line] = lines;
  // The reader of JSON skips comments, and rejects any row that follows the sample.
  if (line === undefined) return named === 'env' ? named : 'jsonl';
  const isLong = await isLongOperation(input, line, { encoding, isOperation });
  if (JSON_START.test(line)) {
    const isOtherOperation = (text: string): boolean =>
      !/"op"\s*:\s*"put"/.test(text) && isOperation(text);
    const hasOthers = line.trim().endsWith('}') && lines.some(isOtherOperation);
    return isLong || isOperation(line) || hasOthers ? 'operations' : 'any-json';
  }
  if (/^"?sep=.\W*$/i.test(line) || named === 'csv') return 'csv';
  if (named === 'tsv' && line.includes('\t') && !isScanOutput(lines)) return 'tsv';
  if (ASSIGNMENT.test(line) || named === 'env') return 'env';
  if (hasKnownHeader(sample)) return 'csv';
  rejectRedisCommands(input, lines, isOperation);
  const mayRun = (each: string): boolean => (isLong && each === line) || isOperation(each);
  if (named === undefined && !hasColumns && isListOfOperations(lines, mayRun)) return 'operations';
  return isScanOutput(lines) ? 'scan' : 'csv';
}

/** Returns the rows of a table in which every line begins with `#`, as one of colours does. */
function rowsLikeComments(
  sample: string,
  named: string | undefined,
  { hasColumns = false }: DetectOptions,
): readonly string[] {
  const rows = sample.split(/[\r\n]/).filter((line) => SEPARATOR.test(line.trim()));
  if (rows.length === 0 || named !== undefined || hasColumns) return rows;
  throw new FormatError(
    undefined,
    `every line begins with #, so ${quoted(rows[0]!)} could be a row of a table, or a comment`,
    advice`to store every line as a key and its value: ${again({ format: 'csv' })}`,
    advice`to skip the comments: ${again({ format: 'jsonl' })}`,
  );
}

/** A program may wait for the answer to its first operation, so this reads only what has arrived with it. */
async function beginsWithOperations(input: Input, options: DetectOptions): Promise<boolean> {
  const linesOf = (bytes: Buffer) => contentLines(decodeHead(bytes, options.encoding));
  const head = await input.peek(
    (bytes) => bytes.length >= SAMPLE_BYTES || linesOf(bytes).length > 0,
  );
  const lines = linesOf(head);
  const [first] = lines;
  if (first === undefined || mayBeRow(first) || !options.isOperation(first)) return false;
  return lines.every((line) => !mayBeRow(line) || options.isOperation(line));
}

function isListOfOperations(
  lines: readonly string[],
  isOperation: DetectOptions['isOperation'],
): boolean {
  const operations = lines.filter(isOperation);
  const rowCount = lines.filter((line) => mayBeRow(line) && !isOperation(line)).length;
  const isClear = operations.some((line) => !mayBeRow(line));
  // The batch explains what is wrong with a mistyped operation.
  if (!lines.some(mayBeRow)) return isClear || /^\s*(?:put|get|del|incr|cas) /.test(lines[0]!);
  if (isClear && rowCount === 0) return true;
  if (!isClear && rowCount > operations.length) return false;
  throw new FormatError(
    undefined,
    `${quoted(operations.find(mayBeRow) ?? operations[0]!)} could be a row of a table, or an operation`,
    advice`to store every line as a key and its value: ${again({ format: 'csv' })}`,
    advice`to run every line: ${again({ format: 'operations' })}`,
  );
}

function mayBeRow(line: string): boolean {
  if (/^\s*\{/.test(line)) return false;
  return ASSIGNMENT.test(line) || SEPARATOR.test(line.trimStart().replaceAll(QUOTED_WORD, ''));
}

/** Redis commands could pass for a table if their values have commas. */
function rejectRedisCommands(
  input: Input,
  lines: readonly string[],
  isOperation: DetectOptions['isOperation'],
): void {
  const commands = lines.filter((line) => REDIS_COMMAND.test(line) && !isOperation(line));
  if (2 * commands.length <= lines.length) return;
  throw new FormatError(
    undefined,
    'the lines are Redis commands, which import does not run',
    ...redisCommandsAdvice(input),
    '--format csv reads them as a table',
  );
}

/** The beginning of the input as text, without a last line that may be cut off. */
export async function readSample(input: Input, encoding: string | undefined): Promise<string> {
  const head = await input.peek((bytes) => bytes.length >= SAMPLE_BYTES);
  const text = decodeHead(head, encoding);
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
  return isOperation(contentLines(`${decodeHead(head, encoding)}\n`)[0] ?? '');
}

/** The complete lines that are neither blank nor comments. */
function contentLines(text: string): readonly string[] {
  const lines = text.split(/\r\n?|\n/).slice(0, -1);
  return lines.filter((line) => !/^\s*(?:#|$)/.test(line));
}
