/** Reads all keys of one database of a running server, in bounded memory. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { DatabaseReader, KeyFacts } from './database-reader.ts';
import { RejectionError } from './exchange.ts';
import type { KeyFinding } from './import-source.ts';
import { bytesIn, exceededLimit, limitDeadline, type Field } from './key-piece.ts';
import {
  contentOfAnswer,
  PAGE_BYTES,
  readKey,
  UncopyableError,
  wholeKeyCommand,
} from './read-key.ts';

interface DescribedKeys {
  readonly keys: readonly KeyFacts[];
  readonly deadlines: Deadlines;
}

interface ScanPage extends DescribedKeys {
  readonly cursor: string;
}

/** The Unix time at which each key with a TTL expires. */
type Deadlines = ReadonlyMap<ByteString, number>;

const SCAN_COUNT = '1000';
/** The keys that are read at the same time have about this size together. */
const GROUP_BYTES = 16 * PAGE_BYTES;
const UNKNOWN_KEY_BYTES = GROUP_BYTES / 64;

/** Yields the findings in runs. Like SCAN, it may repeat a key while the server resizes its table. */
export async function* readDatabase(reader: DatabaseReader): AsyncGenerator<KeyFinding[], void> {
  for (let next: Promise<ScanPage> | undefined = scanPage(reader, '0'); next !== undefined;) {
    const { cursor, ...page }: ScanPage = await next;
    // The server works on the next page while this one is parsed. Its failure is reported in turn.
    next = cursor === '0' ? undefined : scanPage(reader, cursor);
    next?.catch(() => undefined);
    yield* readDescribed(reader, page);
  }
}

/** Like `readDatabase`, for those of the named keys that exist. */
export async function* readKeys(
  reader: DatabaseReader,
  names: readonly ByteString[],
): AsyncGenerator<KeyFinding[], void> {
  yield* readDescribed(reader, await describeKeys(reader, names));
}

async function* readDescribed(
  reader: DatabaseReader,
  { keys, deadlines }: DescribedKeys,
): AsyncGenerator<KeyFinding[], void> {
  for (const group of groupsOf(keys)) {
    const { pieces, others } = await readSmallKeys(reader, group, deadlines);
    yield pieces;
    yield* readInPages(reader, others, deadlines);
  }
}

/** Asks the server when the fields of the hashes among the findings expire. */
export async function withFieldTtls(
  reader: DatabaseReader,
  run: readonly KeyFinding[],
): Promise<KeyFinding[]> {
  const hashes = run.flatMap((piece, at) => {
    if ('reason' in piece || piece.content.type !== 'hash') return [];
    return piece.content.value.length === 0 ? [] : [{ piece, at, fields: piece.content.value }];
  });
  const answers = await reader.callAll(
    hashes.map(({ piece, fields }) =>
      ['HPEXPIRETIME', piece.key, 'FIELDS', String(fields.length)].concat(
        fields.map(([name]) => name),
      ),
    ),
  );
  const findings = [...run];
  for (const [rank, { piece, at, fields }] of hashes.entries()) {
    const times = answers[rank];
    if (times instanceof RejectionError && times.code !== 'WRONGTYPE') throw times;
    const value = fields.map(([name, text], index): Field => {
      const time = Array.isArray(times) ? Number(times[index]) : 0;
      if (time === -1) return [name, text];
      // A field that has vanished since it was read gets a time in the past.
      return [name, text, { ttlMs: undefined, expiresAtMs: Math.max(1, time - reader.skewMs) }];
    });
    findings[at] = { ...piece, content: { type: 'hash', value } };
  }
  return findings;
}

async function scanPage(reader: DatabaseReader, from: string): Promise<ScanPage> {
  const [cursor, names] = await reader.call<[string, ByteString[]]>(
    'SCAN',
    from,
    'COUNT',
    SCAN_COUNT,
  );
  return { cursor, ...(await describeKeys(reader, names)) };
}

async function describeKeys(
  reader: DatabaseReader,
  names: readonly ByteString[],
): Promise<DescribedKeys> {
  const found = (await reader.factsOf(names)).filter((each) => each !== undefined);
  const seenAtMs = reader.clock();
  const expiring = found.filter(({ ttlMs }) => ttlMs !== undefined);
  // Redis has PEXPIRETIME since version 7.
  const times = await reader.callAll(expiring.map(({ key }) => ['PEXPIRETIME', key]));
  const deadlines = new Map<ByteString, number>();
  for (const [at, { key, ttlMs }] of expiring.entries()) {
    const time = times[at];
    if (time === -1) continue;
    deadlines.set(
      key,
      typeof time === 'number' && time > 0
        ? limitDeadline(time - reader.skewMs)
        : seenAtMs + ttlMs!,
    );
  }
  const hasSizes = found.every(({ memoryBytes }) => memoryBytes !== undefined);
  const keys = hasSizes ? found : await Promise.all(found.map((each) => withSize(reader, each)));
  return { keys, deadlines };
}

/** Reads the usual keys in one round trip. `others` are large, are streams, or have a problem. */
async function readSmallKeys(
  reader: DatabaseReader,
  group: readonly KeyFacts[],
  deadlines: Deadlines,
) {
  const { db } = reader;
  const commands = group.map(wholeKeyCommand);
  const answers = await reader.callAll(commands.filter((each) => each !== undefined));
  const pieces: KeyFinding[] = [];
  const others: KeyFacts[] = [];
  let answered = 0;
  for (const [at, facts] of group.entries()) {
    const { key } = facts;
    const content = commands[at] && contentOfAnswer(facts, answers[answered++]!);
    const expiresAtMs = facts.ttlMs === undefined ? undefined : deadlines.get(key);
    const piece = content && {
      db,
      key,
      part: 0,
      isLast: true,
      ttlMs: undefined,
      expiresAtMs,
      content,
    };
    if (piece !== undefined && exceededLimit(piece) === undefined) pieces.push(piece);
    else others.push(facts);
  }
  return { pieces, others };
}

async function* readInPages(
  reader: DatabaseReader,
  group: readonly KeyFacts[],
  deadlines: Deadlines,
): AsyncGenerator<KeyFinding[], void> {
  const keys = group.map((each) => findingsOf(reader, each, deadlines.get(each.key)));
  let ready: KeyFinding[] = [];
  for (const [at, run] of (await Promise.all(keys.map(nextRun))).entries()) {
    ready.push(...run);
    while (!endsKey(ready.at(-1))) {
      yield ready;
      ready = await nextRun(keys[at]!);
    }
  }
  yield ready;
}

/** Without MEMORY USAGE, the length of a string keeps many large ones out of one group. */
async function withSize(reader: DatabaseReader, facts: KeyFacts): Promise<KeyFacts> {
  if (facts.memoryBytes !== undefined || facts.type !== 'string') return facts;
  // Reading the key reports a failure.
  const memoryBytes = await reader.call<number>('STRLEN', facts.key).catch(() => undefined);
  return { ...facts, memoryBytes };
}

function* groupsOf(keys: readonly KeyFacts[]): Generator<readonly KeyFacts[], void> {
  let group: KeyFacts[] = [];
  let sizeBytes = 0;
  for (const facts of keys) {
    group.push(facts);
    sizeBytes += facts.memoryBytes ?? UNKNOWN_KEY_BYTES;
    if (sizeBytes < GROUP_BYTES) continue;
    yield group;
    [group, sizeBytes] = [[], 0];
  }
  yield group;
}

/** Reads to the end of the key, or about one page of it. */
async function nextRun(findings: AsyncIterator<KeyFinding, void>): Promise<KeyFinding[]> {
  const run: KeyFinding[] = [];
  for (let sizeBytes = 0; sizeBytes < PAGE_BYTES;) {
    const next = await findings.next();
    if (next.done === true) break;
    run.push(next.value);
    if (endsKey(next.value)) break;
    sizeBytes += bytesIn(next.value);
  }
  return run;
}

function endsKey(finding: KeyFinding | undefined): boolean {
  return finding === undefined || 'reason' in finding || finding.isLast;
}

async function* findingsOf(
  reader: DatabaseReader,
  facts: KeyFacts,
  deadlineMs: number | undefined,
): AsyncGenerator<KeyFinding, void> {
  const { db } = reader;
  const { key } = facts;
  let part = 0;
  try {
    for await (const { content, isLast } of readKey(reader, facts)) {
      // An empty collection is a key that has vanished since the scan.
      if (part === 0 && isLast && content.type !== 'string' && content.value.length === 0) return;
      const expiresAtMs = isLast ? deadlineMs : undefined;
      const piece = { db, key, part, isLast, ttlMs: undefined, expiresAtMs, content };
      const reason = exceededLimit(piece);
      if (reason !== undefined) throw new UncopyableError(reason);
      part += 1;
      yield piece;
    }
  } catch (error) {
    if (!(error instanceof UncopyableError || error instanceof RejectionError)) throw error;
    // Unlike other reads, those of a stream fail if the key has expired or was deleted meanwhile.
    if (error instanceof RejectionError && (await reader.factsOf([key]))[0] === undefined) {
      if (part > 0) yield { db, key, reason: undefined, pieceCount: part };
      return;
    }
    const reason =
      error instanceof RejectionError ? `reading it failed: ${error.message}` : error.message;
    yield { db, key, reason, pieceCount: part };
  }
}
