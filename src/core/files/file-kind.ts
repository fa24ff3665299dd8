/**
 * Recognises a file by its first bytes, so that a command that was given the wrong kind of file can
 * name the command that reads it.
 */

import { advice, omnikv, type Advice } from '../base/advice/index.ts';
import { OmnikvError, type ErrorId } from '../base/errors.ts';
import { shellQuote } from '../base/text.ts';
import { APPEND_ONLY_ADVICE, nameOfInput, redisCommandsAdvice, type Input } from './input.ts';

interface KindEntry {
  /** Matches the first bytes, read as Latin-1. */
  readonly signature: RegExp;
  readonly what: string;
  readonly advice: (file: string, input: Input) => readonly Advice[];
}

const HEAD_BYTES = 512;

/** The kinds are tried in this order, and the first whose signature matches is used. */
const KINDS = {
  backup: {
    // The head of an archived cluster has a stamp before the magic, and that of a machine its name.
    signature: /^[^]{4}[\x01\x0c\x14]\0\0\0[^]{24,288}OMNIKVSN/,
    what: 'a backup',
    advice: (file) => [
      advice`to create a new cluster from it: ${omnikv`restore ${file}`}`,
      advice`to add its keys to a running cluster: ${omnikv`import ${file}`}`,
    ],
  },
  encrypted: {
    signature: /^(?:age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE)/,
    what: 'an encrypted file',
    advice: (file) => [`to decrypt it: age -d -i KEY_FILE ${shellQuote(file)}`],
  },
  keyFile: {
    signature: /^(?:#[^\n]*\n)*AGE-SECRET-KEY-/,
    what: 'a key file',
    advice: (file) => [`Name the backup or the archive, and add --key-file ${file}`],
  },
  nodeFile: {
    signature: /^OMNIKV(?:SG|ID)/,
    what: "a log segment or another file from a node's data directory",
    advice: () => [
      advice`to create a cluster from the whole data directory: ${omnikv`restore --from DIR`}`,
      advice`to print the log of a node: ${omnikv`entries NODE`}`,
    ],
  },
  history: {
    signature: /^(?:\xef\xbb\xbf)?\s*\{[^\n]*"format"\s*:\s*"omnikv-history"/,
    what: 'a recorded history',
    advice: (file) => [omnikv`check ${file}`],
  },
  spreadsheet: {
    signature:
      /^PK\x03\x04[^]*(?:\[Content_Types\]|_rels\/|docProps\/|xl\/|opendocument)|^\xd0\xcf\x11\xe0/,
    what: 'a spreadsheet or another office document',
    advice: () => [advice`Save it as CSV (UTF-8), and import that file: ${omnikv`import FILE`}`],
  },
  archive: {
    signature:
      /^(?:PK\x03\x04|BZh\d1AY|\xfd7zXZ|\x28\xb5\x2f\xfd|7z\xbc\xaf|\x1f\x8b|[^]{257}ustar(?:\0| {2}\0))/,
    what: 'an archive (tar, zip, 7z, xz, bzip2, zstd or nested gzip)',
    advice: () => [
      'Unpack it first: omnikv decompresses only gzip.',
      advice`to read a backup: ${omnikv`restore FILE`}, or a data directory: ${omnikv`restore --from DIR`}, or an export: ${omnikv`import FILE`}`,
    ],
  },
  etcdDatabase: {
    signature: /^\0{8}[^]{8}\xed\xda\x0c\xed/,
    what: 'an etcd snapshot or another bbolt database',
    advice: () => [advice`etcdctl get '' --prefix -w json | ${omnikv`import`}`],
  },
  redisDump: {
    signature: /^(?:REDIS\d{4}|VALKEY\d{3})(?:[\xf1-\xff]|$)/,
    what: 'an RDB file of Redis or Valkey',
    advice: (file) => [advice`to store its keys in a running cluster: ${omnikv`import ${file}`}`],
  },
  // A log of Redis begins with a timestamp, SELECT or MULTI, and a file for mass insertion rarely does.
  redisCommands: {
    signature: /^\*\d+\r\n\$\d+\r\n(?!select\r|multi\r)[a-z]/i,
    what: 'a file of Redis commands',
    advice: (_file, input) => redisCommandsAdvice(input),
  },
  redisLog: {
    signature: /^(?:#TS:\d+\r\n)?\*\d+\r\n\$\d+\r\n|^file \S+ seq \d+ type [bhi]\b/,
    what: "a part of Redis's append-only log",
    advice: () => APPEND_ONLY_ADVICE,
  },
  export: {
    signature: /^(?:\xef\xbb\xbf)?\s*(?:\{\s*"op"\s*:|key,value\b)/,
    what: 'an export or a list of operations',
    advice: (file) => [advice`to store its keys in a running cluster: ${omnikv`import ${file}`}`],
  },
} as const satisfies Record<string, KindEntry>;

type FileKind = keyof typeof KINDS;

/**
 * Returns undefined if no signature matches. Unless a backup is expected, this waits for no more
 * than the first line, so that a program that waits for the answer to that line is not blocked.
 */
export async function kindOfInput(input: Input, expected: FileKind): Promise<FileKind | undefined> {
  const head = await input.peek((bytes) => {
    return bytes.length >= HEAD_BYTES || (expected !== 'backup' && bytes.includes('\n'));
  });
  const text = head.toString('latin1', 0, HEAD_BYTES);
  return (Object.keys(KINDS) as FileKind[]).find((kind) => KINDS[kind].signature.test(text));
}

/** Throws `code` if the input is of a known kind other than `expected`. */
export async function rejectOtherKind(
  input: Input,
  expected: FileKind,
  code: ErrorId,
): Promise<void> {
  const kind = await kindOfInput(input, expected);
  if (kind === undefined || kind === expected) return;
  const entry: KindEntry = KINDS[kind];
  const file = input.sizeBytes === undefined ? 'FILE' : input.path;
  const message = `${nameOfInput(input.path)} is ${entry.what}, which this command does not read`;
  throw new OmnikvError(code, message, { suggestions: entry.advice(file, input) });
}
