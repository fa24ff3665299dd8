/** Warns of the keys that a native command leaves out, because only Redis clients can read them. */

import { advice, omnikv, type Advice } from '../../core/base/advice/index.js';
import { bytesOfText, type ByteString } from '../../core/base/codec/byte-string.js';
import { reasonOf } from '../../core/base/errors.js';
import type { Client } from '../../core/runtime/client/index.js';
import {
  clusterExchange,
  firstRedisCursor,
} from '../../core/tools/redis-transfer/cluster-exchange.js';
import { scanCommand } from '../../core/tools/redis-transfer/database-reader.js';
import { RejectionError, type Exchange } from '../../core/tools/redis-transfer/exchange.js';
import { ALL_DATABASES } from '../../core/tools/redis-transfer/import-source.js';
import type { KeyPlace } from '../../core/tools/redis-transfer/key-piece.js';
import type { Output } from '../terminal/output.js';
import { listKeys } from '../views/render-import.js';

interface Range {
  readonly prefix: string;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly consistency?: string;
}

/** Redis keys are not sorted, so the search examines only this many further pages of a large store. */
const MAX_PAGES = 10;
const MAX_NAMED_KEYS = 3;
/** The search needs a leader, for which a local read must not wait long. */
const LOCAL_DEADLINE_MS = 500;
const MAX_SEARCHES = 8;

const UNREADABLE =
  'Redis collections, strings above 1 MiB, binary or long names, and other databases';
const COMMANDS = {
  scan: {
    databases: ALL_DATABASES,
    reason: advice`To see ${UNREADABLE}: ${omnikv`scan --db N`}`,
  },
  watch: {
    databases: ALL_DATABASES,
    reason: `Only Redis's key-space notifications report ${UNREADABLE}`,
  },
  del: {
    databases: ALL_DATABASES.slice(1),
    reason: 'Only Redis clients delete outside database 0',
  },
} as const;

/** Returns whether it has warned. A failure of the search does not fail the command. */
export async function warnOfSkippedKeys(
  output: Pick<Output, 'warn'>,
  client: Pick<Client, 'send'>,
  command: keyof typeof COMMANDS,
  range: Range,
): Promise<boolean> {
  const { databases, reason } = COMMANDS[command];
  const cluster = clusterExchange(
    client,
    range.consistency === 'local' ? { deadlineMs: LOCAL_DEADLINE_MS } : {},
  );
  try {
    const found = await search(cluster, databases, range);
    if (found.count === 0 && found.isComplete) return false;
    const amount = `${found.isComplete ? '' : 'at least '}${listKeys(found)}`;
    output.warn(
      advice`${command} ${found.count === 0 ? 'may skip keys' : `skips ${amount}`}. ${reason}`,
    );
  } catch (error) {
    output.warn(`cannot tell whether ${command} skips keys of Redis clients: ${reasonOf(error)}`);
  }
  return true;
}

/** Warns once for all the scans of a batch or script, with a bounded number of searches. */
export class ScanWarning {
  readonly #output: Pick<Output, 'warn'>;
  #searchCount = 0;
  /** Every range with this prefix has been searched. */
  #covered: string | undefined;
  #hasWarned = false;

  constructor(output: Pick<Output, 'warn'>) {
    this.#output = output;
  }

  async after(client: Pick<Client, 'send'>, scan: Range): Promise<void> {
    if (this.#hasWarned || (this.#covered !== undefined && scan.prefix.startsWith(this.#covered)))
      return;
    let range = scan;
    if (++this.#searchCount > MAX_SEARCHES) {
      const characters = Array.from(this.#covered ?? scan.prefix);
      while (!scan.prefix.startsWith(characters.join(''))) characters.pop();
      this.#covered = characters.join('');
      range = { ...scan, prefix: this.#covered, from: undefined, to: undefined };
    }
    const warn = (text: Advice): void => {
      if (!this.#hasWarned) this.#output.warn(text);
      this.#hasWarned = true;
    };
    await warnOfSkippedKeys({ warn }, client, 'scan', range);
  }
}

async function search(cluster: Exchange, databases: readonly number[], range: Range) {
  const [prefix = '', from = '', to] = [range.prefix, range.from, range.to].map(
    (text) => text && bytesOfText(text),
  );
  let pageCount = 0;
  const searchIn = async (db: number) => {
    const found = { count: 0, named: [] as KeyPlace[], isComplete: false };
    let cursor = String(firstRedisCursor(db));
    do {
      const [page] = await cluster(db, [scanCommand(cursor, prefix)]);
      if (page instanceof RejectionError) throw page;
      const [next, keys] = page as [string, ByteString[]];
      for (const key of keys) {
        const isInRange = key >= from && (to === undefined || key < to);
        if (isInRange && found.count++ < MAX_NAMED_KEYS) found.named.push({ db, key });
      }
      cursor = next;
      found.isComplete = cursor === '0';
    } while (!found.isComplete && pageCount++ < MAX_PAGES);
    return found;
  };
  const all = await Promise.all(databases.map(searchIn));
  return {
    count: all.reduce((sum, { count }) => sum + count, 0),
    named: all.flatMap(({ named }) => named).slice(0, MAX_NAMED_KEYS),
    isComplete: all.every(({ isComplete }) => isComplete),
  };
}
