/**
 * The commands on all keys. They walk the store's rows, the numbered slots that hold one key each.
 * A key keeps its row while it exists, and every node has the same rows, so a row number is a
 * cursor that needs no state and survives a change of leader (G4).
 */

import { MAX_KEY_BYTES, MAX_SCAN_LIMIT } from '../../limits.js';
import { bytesOfText, textOfBytes, type ByteString } from '../../codec/byte-string.js';
import type { Arguments } from '../model/connection.js';
import { OK, type Reply } from '../../keyspace/model/reply.js';
import { integerOf } from './arguments.js';
import { CommandError, syntaxError } from '../../keyspace/model/errors.js';
import { Glob } from '../../keyspace/model/glob.js';
import { checkReplySize, deleteInParts } from './in-parts.js';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Backend,
  type DataCommand,
  type Task,
} from './plan.js';

/** Each page is a round trip to a quorum, so a smaller COUNT is raised to this. */
const MIN_PAGE_KEYS = 1_000;
const CURSOR = /^(?:([+-]?)(\d+))?$/;
/** What a key costs in a reply, besides its bytes. */
const KEY_OVERHEAD_BYTES = 16;

export const KEY_SPACE_COMMANDS: readonly DataCommand[] = [
  readCommand('dbsize', 1, () => reading(countKeys), NO_KEYS),
  readCommand('randomkey', 1, () => reading(randomKey), NO_KEYS),
  readCommand('scan', -2, scan, NO_KEYS),
  readCommand(
    'keys',
    2,
    (args) => reading((backend) => listKeys(backend, new Glob(args[1]!))),
    NO_KEYS,
  ),
  writeCommand('flushdb', -1, flush, NO_KEYS),
  writeCommand('flushall', -1, flush, NO_KEYS),
];

export async function countKeys(backend: Backend): Promise<number> {
  return (await backend.send({ kind: 'rows', fromRow: 0, limit: 0, prefix: '' })).keyCount;
}

/** Whether the arguments from `at` on are nothing, SYNC or ASYNC. */
export function isFlushMode(args: Arguments, at: number): boolean {
  return args.length === at || (args.length === at + 1 && /^a?sync$/i.test(args[at]!));
}

function reading(run: Task['run']): Task {
  return { kind: 'task', isRead: true, run };
}

function scan(args: Arguments): Task {
  const fromRow = rowOf(args[1]!);
  let pattern = '*';
  let count = 0n;
  let type = 'string';
  for (let at = 2; at < args.length; at += 2) {
    const option = args[at]!.toLowerCase();
    const value = args[at + 1];
    if (value === undefined) throw syntaxError();
    if (option === 'match') pattern = value;
    else if (option === 'type') type = value.toLowerCase();
    else if (option !== 'count' || (count = integerOf(value)) < 1n) throw syntaxError();
  }
  const glob = new Glob(pattern);
  const limit = Math.min(Math.max(Number(count), MIN_PAGE_KEYS), MAX_SCAN_LIMIT);
  return reading(async (backend) => {
    if (type !== 'string') return ['0', []];
    const page = await backend.send({ kind: 'rows', fromRow, limit, prefix: prefixOf(glob) });
    return [String(page.nextRow), matching(page.keys, glob)];
  });
}

/** Parses a cursor like C's `strtoul`, which accepts a sign and the empty string. */
function rowOf(cursor: ByteString): number {
  const match = CURSOR.exec(cursor);
  const row = Number(match?.[2] ?? 0);
  if (match === null || row > 2 ** 64 || (row === 2 ** 64 && BigInt(match[2]!) >= 2n ** 64n)) {
    throw new CommandError('ERR invalid cursor');
  }
  return match[1] === '-' && row > 0
    ? Number.MAX_SAFE_INTEGER
    : Math.min(row, Number.MAX_SAFE_INTEGER);
}

async function listKeys(backend: Backend, glob: Glob): Promise<Reply> {
  // A key that is deleted and written again can appear in two rows.
  const keys = new Set<ByteString>();
  let sizeBytes = 0;
  for await (const page of pagesOf(backend, prefixOf(glob))) {
    for (const key of matching(page, glob)) {
      keys.add(key);
      sizeBytes += key.length + KEY_OVERHEAD_BYTES;
    }
    checkReplySize(sizeBytes);
  }
  return [...keys];
}

function flush(args: Arguments): Task {
  if (!isFlushMode(args, 1)) throw syntaxError();
  const run = async (backend: Backend): Promise<Reply> => {
    await deleteInParts(backend, pagesOf(backend, ''));
    return OK;
  };
  return { kind: 'task', isRead: false, run };
}

/**
 * Yields every key that exists throughout. Without a prefix it stops at the rows that existed at its
 * start, so that a flush ends even while other clients add keys.
 */
async function* pagesOf(backend: Backend, prefix: string): AsyncGenerator<readonly string[]> {
  let fromRow = 0;
  let endRow = Infinity;
  do {
    const page = await backend.send({ kind: 'rows', fromRow, limit: MAX_SCAN_LIMIT, prefix });
    yield page.keys;
    if (prefix === '') endRow = Math.min(endRow, page.rowCount);
    fromRow = page.nextRow;
  } while (fromRow !== 0 && fromRow < endRow);
}

/**
 * Returns the first key from a random row on, wrapping around, or null if there are no keys. A key
 * after many free rows is more likely.
 */
async function randomKey(backend: Backend): Promise<Reply> {
  let page = await backend.send({ kind: 'rows', fromRow: 0, limit: 0, prefix: '' });
  let fromRow = Math.floor(backend.random() * page.rowCount);
  while (page.keyCount > 0) {
    page = await backend.send({ kind: 'rows', fromRow, limit: 1, prefix: '' });
    if (page.keys.length > 0) return bytesOfText(page.keys[0]!);
    fromRow = page.nextRow;
  }
  return null;
}

function matching(keys: readonly string[], glob: Glob): ByteString[] {
  return keys.map(bytesOfText).filter((key) => glob.matches(key));
}

/**
 * The node returns only keys with this prefix, and checks it against the prefix of the gateway's
 * credential. The pattern's literal bytes may end inside a character, or be no UTF-8 at all.
 */
function prefixOf(glob: Glob): string {
  const bytes = glob.prefix.slice(0, MAX_KEY_BYTES);
  for (let cut = 0; cut < 4; cut++) {
    const prefix = textOfBytes(bytes.slice(0, bytes.length - cut));
    if (prefix !== undefined) return prefix;
  }
  return '';
}
