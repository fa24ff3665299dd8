/**
 * Deletes any number of keys, using as many requests as needed.
 *
 * Each request is atomic. If a later request fails, the error reports what the earlier ones
 * deleted.
 */

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import {
  checkKey,
  expectReply,
  scanAll,
  scanPages,
  type Client,
} from '../../../core/client/index.ts';
import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import {
  clusterExchange,
  DatabaseReader,
  errorOfRejection,
  firstRedisCursor,
  RejectionError,
  runWrites,
  scanKeys,
  unitOf,
} from '../key-readers/index.ts';
import { OmnikvError, reasonOf, UnknownOutcomeError } from '../../../core/base/errors.ts';
import { MAX_KEY_BYTES, MAX_KEYS_PER_DELETE } from '../../../core/base/limits.ts';
import { readLines, type ReadLinesOptions } from '../../../cli/operations/line-reader.ts';
import { quoteForMessage } from '../../../cli/terminal/output.ts';
import { scanKey, scanLine } from '../../../cli/terminal/render-value.ts';

/** A name that a native request cannot carry is given as bytes. */
type Name = string | { readonly bytes: ByteString };
type Keys<Key = string> = Iterable<Key> | AsyncIterable<Key>;

export interface DeleteOptions {
  /** The deadline of each request. */
  readonly deadlineMs: number;
}

/**
 * Returns how many of the keys had a value. A failure after the first successful request throws
 * `OMNIKV_PARTLY_DONE`.
 */
export async function deleteKeys(
  client: Pick<Client, 'send' | 'sender'>,
  keys: Keys<Name>,
  options: DeleteOptions,
): Promise<number> {
  let doneCount = 0;
  let foundCount = 0;
  try {
    for await (const group of groupsOf(keys)) {
      foundCount += await deleteGroup(client, group, options);
      doneCount += group.length;
    }
  } catch (error) {
    if (doneCount === 0) throw withoutRequestId(error);
    const done = `${doneCount} keys are deleted, ${foundCount} of them had a value`;
    throw new OmnikvError('OMNIKV_PARTLY_DONE', `${done}; then: ${reasonOf(error)}`, {
      cause: error,
    });
  }
  return foundCount;
}

async function deleteGroup(
  client: Pick<Client, 'send' | 'sender'>,
  keys: readonly Name[],
  options: DeleteOptions,
): Promise<number> {
  if (keys.every((key) => typeof key === 'string')) {
    return expectReply(await client.send({ kind: 'delete', keys }, options), 'deleted', keys[0]!)
      .count;
  }
  const names = keys.map((key) => (typeof key === 'string' ? bytesOfText(key) : key.bytes));
  const [answer] = await runWrites(client, [unitOf(0, [['DEL', ...names]])], options);
  if (answer instanceof RejectionError) throw errorOfRejection('cannot delete the keys', answer);
  return answer as number;
}

/**
 * Replaces the usual advice to retry with a request id. These deletes have none, and can simply be
 * repeated.
 */
function withoutRequestId(error: unknown): unknown {
  if (!(error instanceof UnknownOutcomeError)) return error;
  return new UnknownOutcomeError(error.message, {
    suggestions: [
      'Run the command again; it also deletes what has been written to those keys since.',
    ],
    cause: error,
  });
}

async function* groupsOf(keys: Keys<Name>): AsyncGenerator<readonly Name[], void> {
  let group: Name[] = [];
  let longBytes = 0;
  for await (const key of keys) {
    group.push(key);
    if (typeof key !== 'string') longBytes += key.bytes.length;
    if (group.length < MAX_KEYS_PER_DELETE && longBytes < MAX_KEYS_PER_DELETE * MAX_KEY_BYTES)
      continue;
    yield group;
    [group, longBytes] = [[], 0];
  }
  if (group.length > 0) yield group;
}

/**
 * Yields the keys of every type in database 0 that have the prefix. Collections come first: if a
 * queue lost only its counter, it would reuse the ids of the jobs that it still has.
 */
export async function* keysWithPrefix(
  client: Pick<Client, 'send'>,
  prefix: string,
  options: DeleteOptions,
): AsyncGenerator<Name, void> {
  // The native scan rejects an invalid or forbidden prefix before anything is deleted.
  await scanAll(client, { ...options, prefix, isKeysOnly: true, limit: 1 });
  const reader = new DatabaseReader(clusterExchange(client, options), 0);
  try {
    for await (const page of scanKeys(reader, bytesOfText(prefix), firstRedisCursor(0))) {
      for (const bytes of page) yield nativeKeyOf(0, bytes) ?? { bytes };
    }
  } catch (error) {
    if (error instanceof RejectionError) throw errorOfRejection('cannot list the keys', error);
    throw error;
  }
  yield* nativeKeysWithPrefix(client, prefix, options);
}

async function* nativeKeysWithPrefix(
  client: Pick<Client, 'send'>,
  prefix: string,
  options: DeleteOptions,
): AsyncGenerator<string, void> {
  for await (const page of scanPages(client, { ...options, prefix, isKeysOnly: true })) {
    for (const { key } of page.items) yield key;
  }
}

/** Yields the keys in a stream, skipping empty lines. */
export async function* readKeys(
  stream: AsyncIterable<Uint8Array>,
  end: ReadLinesOptions['end'],
): AsyncGenerator<string, void> {
  const ifNul = 'If zero bytes separate the keys, add --null.';
  // A zero byte within a key is encoded as two bytes.
  for await (const line of readLines(stream, { end, ifNul, limitBytes: 2 * MAX_KEY_BYTES })) {
    if (line.kind !== 'text') throw wrongKey(line.number, REASONS[line.kind]);
    if (line.text === '') continue;
    if (end === 'newline' && line.text.endsWith('\0'))
      throw wrongKey(line.number, 'it ends with a zero byte; add --null');
    const violation = checkKey(line.text);
    if (violation !== undefined) throw wrongKey(line.number, violation.message);
    yield line.text;
  }
}

/**
 * Input lines are literal keys, but scan escapes control characters. This rejects a line that scan
 * prints for another stored key, because the line could mean either key.
 */
export async function* unambiguous(
  client: Client,
  lines: Keys,
  options: DeleteOptions,
): AsyncGenerator<string, void> {
  for await (const line of lines) {
    const other = /[\\\t]/.test(line) ? await keyPrintedAs(client, line, options) : undefined;
    if (other !== undefined) {
      const message = `the line ${quoteForMessage(line)} is how scan prints another key, ${quoteForMessage(other)}`;
      throw new OmnikvError('OMNIKV_INVALID_KEY', message, {
        suggestions: [advice`${omnikv`scan PREFIX --keys --null`} | ${omnikv`del --stdin --null`}`],
      });
    }
    yield line;
  }
}

async function keyPrintedAs(
  client: Client,
  line: string,
  options: DeleteOptions,
): Promise<string | undefined> {
  const [printed = ''] = line.split('\t', 1);
  if (printed !== line && checkKey(printed) === undefined) {
    const { found } = await client.send(
      { kind: 'get', key: printed, consistency: 'linearizable' },
      options,
    );
    if (found !== undefined && scanLine({ ...found, key: printed }, false) === line) return printed;
  }
  // Any of the escapes may be the first that stands for a control character.
  for (const { index, 1: letter, 2: hex = '' } of printed.matchAll(
    /\\(?:([tn])|[xu]((?<=x)[\da-f]{2}|[\da-f]{4}))/g,
  )) {
    const character =
      letter === undefined ? String.fromCharCode(parseInt(hex, 16)) : letter === 't' ? '\t' : '\n';
    const prefix = printed.slice(0, index) + character;
    if (scanKey(character) === character) continue;
    for await (const key of nativeKeysWithPrefix(client, prefix, options)) {
      if (scanKey(key) === printed) return key;
    }
  }
  return undefined;
}

const REASONS = {
  notUtf8: 'it is not valid UTF-8',
  tooLong: `a key has at most ${MAX_KEY_BYTES} bytes`,
} as const;

function wrongKey(number: number, reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_KEY', `key ${number} of the input: ${reason}`);
}
