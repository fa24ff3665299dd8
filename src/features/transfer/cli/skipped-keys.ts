/**
 * Finds the keys that a native command leaves out, because only Redis clients can read them. Such a key
 * in database 0 fails a scan. In all other cases, the command warns.
 */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { Client } from '../../../core/client/index.ts';
import { clusterExchange, firstRedisCursor } from '../../redis/key-readers/cluster-exchange.ts';
import { scanCommand } from '../../redis/key-readers/database-reader.ts';
import { RejectionError } from '../../redis/key-readers/exchange.ts';
import { ALL_DATABASES } from '../../redis/key-readers/import-source.ts';
import type { KeyPlace } from '../../redis/key-readers/key-piece.ts';
import { keyCommand, type ScanRequest } from '../../../cli/syntax/verb.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { listKeys } from './render-import.ts';
import type { Outcome } from '../../../cli/operations/operation-outcome.ts';

interface Range {
  readonly prefix: string;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly consistency?: string;
}

interface Found {
  readonly count: number;
  readonly named: readonly KeyPlace[];
  /** Whether the search has reached the end, so that the count is exact. */
  readonly isComplete: boolean;
}

/** Redis keys are not sorted, so a search for a warning examines only this many further pages. */
const MAX_PAGES = 10;
/** The keys that one page of a complete search examines. */
const COMPLETE_PAGE_KEYS = 10_000;
const MAX_NAMED_KEYS = 3;
/** The search needs a leader, for which a local read must not wait long. */
const LOCAL_DEADLINE_MS = 500;
const MAX_SEARCHES = 8;

const ACCEPT = 'To accept a listing of the native keys, add --native-only.';
const COMMANDS = {
  scan: {
    databases: ALL_DATABASES.slice(1),
    reason: advice`To see another database: ${omnikv`scan --db N`}`,
  },
  watch: {
    databases: ALL_DATABASES,
    reason:
      "Only Redis's key-space notifications report Redis collections, strings above 1 MiB, binary or long names, and other databases",
  },
  del: {
    databases: ALL_DATABASES.slice(1),
    reason: 'Only Redis clients delete outside database 0',
  },
} as const;

/** A failure of the search does not fail the command. */
export async function warnOfSkippedKeys(
  output: Pick<Output, 'warn'>,
  client: Pick<Client, 'send'>,
  command: keyof typeof COMMANDS,
  range: Range,
): Promise<void> {
  const { databases, reason } = COMMANDS[command];
  try {
    const found = await search(client, databases, range);
    if (found.count === 0 && found.isComplete) return;
    output.warn(
      advice`${command} ${found.count === 0 ? 'may skip keys' : `skips ${amountOf(found)}`}. ${reason}`,
    );
  } catch (error) {
    output.warn(cannotTell(command, error));
  }
}

/** What a finished scan adds to its JSON, and the error with which it must then fail. */
interface Completeness {
  readonly facts: JsonObject;
  readonly error?: OmnikvError;
}

/** Checks the scans of one command, batch or script. It warns once, and bounds the searches for that warning. */
export class ScanCheck {
  readonly #output: Pick<Output, 'warn'>;
  #searchCount = 0;
  /** Every range with this prefix has been searched. */
  #covered: string | undefined;
  #hasWarned = false;

  constructor(output: Pick<Output, 'warn'>) {
    this.#output = output;
  }

  get hasWarned(): boolean {
    return this.#hasWarned;
  }

  /** Turns the success of a scan that has skipped keys into a failure, which keeps the listing. */
  async after(client: Pick<Client, 'send'>, scan: ScanRequest, outcome: Outcome): Promise<Outcome> {
    if (outcome.kind !== 'ok') return outcome;
    const { answer } = outcome;
    const { facts, error } = await this.examine(client, scan, answer.lastKey);
    const json = { ...answer.json, ...facts };
    if (error === undefined) return { kind: 'ok', answer: { ...answer, json } };
    return { kind: 'failed', error, facts: json, print: answer.print };
  }

  /** `lastKey` is set if a limit has ended the scan. The keys beyond it were not asked for. */
  async examine(
    client: Pick<Client, 'send'>,
    scan: ScanRequest,
    lastKey: string | undefined,
  ): Promise<Completeness> {
    if (scan.isNativeOnly) return { facts: {} };
    const bound = lastKey === undefined ? {} : scan.isReverse ? { from: lastKey } : { to: lastKey };
    const range = { ...scan, ...bound };
    try {
      const found = await search(client, [0], range, { mustFindOne: true });
      if (found.count > 0) return skipping(scan, found);
    } catch (error) {
      const facts = { isComplete: false };
      if (scan.consistency !== 'local') return { facts, error: unverified(error) };
      this.#warn(cannotTell('scan', error));
      return { facts };
    }
    await this.#warnOfOtherDatabases(client, range);
    return { facts: {} };
  }

  #warn(text: Advice): void {
    if (!this.#hasWarned) this.#output.warn(text);
    this.#hasWarned = true;
  }

  async #warnOfOtherDatabases(client: Pick<Client, 'send'>, scan: Range): Promise<void> {
    if (this.#hasWarned || (this.#covered !== undefined && scan.prefix.startsWith(this.#covered)))
      return;
    let range = scan;
    if (++this.#searchCount > MAX_SEARCHES) {
      const characters = Array.from(this.#covered ?? scan.prefix);
      while (!scan.prefix.startsWith(characters.join(''))) characters.pop();
      this.#covered = characters.join('');
      range = { ...scan, prefix: this.#covered, from: undefined, to: undefined };
    }
    await warnOfSkippedKeys({ warn: (text) => this.#warn(text) }, client, 'scan', range);
  }
}

function skipping({ prefix }: ScanRequest, found: Found): Completeness {
  const everyType = keyCommand('scan', prefix === '' ? [] : [prefix], ['--db', '0']);
  const message = `scan has skipped ${amountOf(found)}. It lists no Redis collections, strings above 1 MiB, or binary or long names`;
  const suggestions = [advice`To list the keys of every type: ${everyType}`, ACCEPT];
  const error = new OmnikvError('OMNIKV_KEYS_SKIPPED', message, { suggestions });
  return { facts: { isComplete: false }, error };
}

function unverified(cause: unknown): OmnikvError {
  const code = cause instanceof OmnikvError ? cause.code : 'OMNIKV_KEYS_SKIPPED';
  return new OmnikvError(code, cannotTell('scan', cause), { suggestions: [ACCEPT], cause });
}

function cannotTell(command: string, error: unknown): string {
  return `cannot tell whether ${command} skips keys of Redis clients: ${reasonOf(error)}`;
}

function amountOf(found: Found): string {
  return `${found.isComplete ? '' : 'at least '}${listKeys(found)}`;
}

/** With `mustFindOne`, the search gives up only after it has found a key, so that a count of 0 is certain. */
async function search(
  client: Pick<Client, 'send'>,
  databases: readonly number[],
  range: Range,
  { mustFindOne = false } = {},
): Promise<Found> {
  const cluster = clusterExchange(
    client,
    range.consistency === 'local' ? { deadlineMs: LOCAL_DEADLINE_MS } : {},
  );
  const pageKeys = mustFindOne ? COMPLETE_PAGE_KEYS : undefined;
  const [prefix = '', from = '', to] = [range.prefix, range.from, range.to].map(
    (text) => text && bytesOfText(text),
  );
  let pageCount = 0;
  const searchIn = async (db: number) => {
    const found = { count: 0, named: [] as KeyPlace[], isComplete: false };
    let cursor = String(firstRedisCursor(db));
    do {
      const [page] = await cluster(db, [scanCommand(cursor, prefix, pageKeys)]);
      if (page instanceof RejectionError) throw page;
      const [next, keys] = page as [string, ByteString[]];
      for (const key of keys) {
        const isInRange = key >= from && (to === undefined || key < to);
        if (isInRange && found.count++ < MAX_NAMED_KEYS) found.named.push({ db, key });
      }
      cursor = next;
      found.isComplete = cursor === '0';
    } while (!found.isComplete && (pageCount++ < MAX_PAGES || (mustFindOne && found.count === 0)));
    return found;
  };
  const all = await Promise.all(databases.map(searchIn));
  return {
    count: all.reduce((sum, { count }) => sum + count, 0),
    named: all.flatMap(({ named }) => named).slice(0, MAX_NAMED_KEYS),
    isComplete: all.every(({ isComplete }) => isComplete),
  };
}
