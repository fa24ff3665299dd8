/** Reads all keys of one database of a running server, in bounded memory. */

import type { ByteString } from '../../base/codec/byte-string.js';
import type { DatabaseReader, KeyFacts } from './database-reader.js';
import { RejectionError } from './exchange.js';
import type { KeyFinding } from './import-source.js';
import { bytesIn, exceededLimit } from './key-piece.js';
import { PAGE_BYTES, readKey, UncopyableError } from './read-key.js';

const SCAN_COUNT = '1000';
/** The keys that are read at the same time have about this size together. */
const GROUP_BYTES = 16 * PAGE_BYTES;
const UNKNOWN_KEY_BYTES = GROUP_BYTES / 64;

/** Yields the findings in runs. Like SCAN, it may repeat a key while the server resizes its table. */
export async function* readDatabase(reader: DatabaseReader): AsyncGenerator<KeyFinding[], void> {
  let cursor = '0';
  do {
    const page = await reader.call<[string, ByteString[]]>('SCAN', cursor, 'COUNT', SCAN_COUNT);
    cursor = page[0];
    const facts = await reader.factsOf(page[1]);
    const seenAtMs = performance.now();
    const found = facts.filter((each) => each !== undefined);
    for (const group of groupsOf(await Promise.all(found.map((each) => withSize(reader, each))))) {
      const keys = group.map((each) => findingsOf(reader, each, seenAtMs));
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
  } while (cursor !== '0');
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
  seenAtMs: number,
): AsyncGenerator<KeyFinding, void> {
  const { db } = reader;
  const { key } = facts;
  let part = 0;
  try {
    for await (const { content, isLast } of readKey(reader, facts)) {
      // An empty collection is a key that has vanished since the scan.
      if (part === 0 && isLast && content.type !== 'string' && content.value.length === 0) return;
      const ttlMs =
        isLast && facts.ttlMs !== undefined
          ? Math.max(1, Math.ceil(facts.ttlMs - (performance.now() - seenAtMs)))
          : undefined;
      const piece = { db, key, part, isLast, ttlMs, content };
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
