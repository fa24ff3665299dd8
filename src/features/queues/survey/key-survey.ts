/**
 * Sums keys by database and prefix in bounded memory. A prefix ends with a colon or a slash.
 *
 * Names such as `user:17:cart` have a prefix for each key. When the tree is full, it therefore drops
 * the smallest branches, whose keys still count in their parents.
 */

import { copyOf, textOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import type { MeasuredKey } from '../../redis/key-readers/measure-keys.ts';

export interface PrefixUsage {
  readonly db: number;
  /** Empty for a whole database. */
  readonly prefix: string;
  readonly depth: number;
  readonly keyCount: number;
  readonly sizeBytes: number;
  /** The branch may have been dropped earlier, so its sums may be too low. */
  readonly isLowerBound: boolean;
  readonly hasChildren: boolean;
  /** Some smaller prefixes below this one are never listed. */
  readonly hasUnlisted: boolean;
}

interface Branch {
  keyCount: number;
  sizeBytes: number;
  readonly isLowerBound: boolean;
  hasDropped: boolean;
  children: Map<ByteString, Branch> | undefined;
}

const MAX_BRANCHES = 20_000;
const MAX_KEPT_CHILDREN = 100;
const MAX_DEPTH = 8;
const MAX_PREFIX_BYTES = 256;

export class KeySurvey {
  keyCount = 0;
  sizeBytes = 0;
  readonly largest: MeasuredKey[] = [];
  /** The lists, sorted sets and streams with the most elements. */
  readonly longest: MeasuredKey[] = [];
  readonly #databases = new Map<number, Branch>();
  readonly #topCount: number;
  #branchCount = 0;

  /** `topCount` limits each ranking, and the prefixes that are listed below another. */
  constructor(topCount: number) {
    this.#topCount = topCount;
  }

  add(found: MeasuredKey): void {
    const { db, key, type, sizeBytes } = found;
    this.keyCount += 1;
    this.sizeBytes += sizeBytes;
    this.#rank(this.largest, found, 'sizeBytes');
    if (type === 'list' || type === 'zset' || type === 'stream')
      this.#rank(this.longest, found, 'length');
    if (!this.#databases.has(db)) this.#databases.set(db, newBranch(false));
    let branch = this.#databases.get(db);
    for (let depth = 0, from = 0; branch !== undefined; depth++) {
      branch.keyCount += 1;
      branch.sizeBytes += sizeBytes;
      const length = key.slice(from, MAX_PREFIX_BYTES).search(/[:/]/) + 1;
      if (length === 0 || depth === MAX_DEPTH) break;
      branch = this.#childOf(branch, key.slice(from, from + length));
      from += length;
    }
    if (this.#branchCount > MAX_BRANCHES)
      this.#branchCount = prune([...this.#databases.values()], MAX_BRANCHES / 2);
  }

  /** Lists each database, and after every open row the largest prefixes below it. */
  rows(isOpen: (row: PrefixUsage) => boolean): readonly PrefixUsage[] {
    const rowsOf = (db: number, prefix: string, depth: number, branch: Branch): PrefixUsage[] => {
      const { children, hasDropped, ...sums } = branch;
      const count = children?.size ?? 0;
      const hasUnlisted = hasDropped || count > this.#topCount;
      const row = { db, prefix, depth, ...sums, hasChildren: count > 0, hasUnlisted };
      const listed = isOpen(row) ? largestChildren(branch, this.#topCount) : [];
      return [
        row,
        ...listed.flatMap(([name, child]) =>
          rowsOf(db, prefix + textOfBytes(name)!, depth + 1, child),
        ),
      ];
    };
    const databases = [...this.#databases].sort(([a], [b]) => a - b);
    return databases.flatMap(([db, branch]) => rowsOf(db, '', 0, branch));
  }

  /** A binary name gets no branch, because its colons and slashes are accidental. */
  #childOf(parent: Branch, name: ByteString): Branch | undefined {
    const known = parent.children?.get(name);
    if (known !== undefined || textOfBytes(name) === undefined) return known;
    const child = newBranch(parent.isLowerBound || parent.hasDropped);
    (parent.children ??= new Map()).set(copyOf(name), child);
    this.#branchCount += 1;
    return child;
  }

  #rank(ranking: MeasuredKey[], found: MeasuredKey, by: 'sizeBytes' | 'length'): void {
    const at = ranking.findLastIndex((other) => other[by] >= found[by]) + 1;
    if (at === this.#topCount) return;
    ranking.splice(at, 0, { ...found, key: copyOf(found.key) });
    ranking.splice(this.#topCount);
  }
}

function newBranch(isLowerBound: boolean): Branch {
  return { keyCount: 0, sizeBytes: 0, isLowerBound, hasDropped: false, children: undefined };
}

function largestChildren({ children }: Branch, count: number): [ByteString, Branch][] {
  return [...(children ?? [])].sort(([, a], [, b]) => b.sizeBytes - a.sizeBytes).slice(0, count);
}

/** Keeps at most `budget` descendants of the siblings, in equal shares. Returns their number. */
function prune(siblings: readonly Branch[], budget: number): number {
  const parents = siblings.filter(({ children }) => children !== undefined);
  const share = Math.floor(budget / parents.length);
  let count = 0;
  for (const parent of parents) {
    const kept = new Map(largestChildren(parent, Math.min(share, MAX_KEPT_CHILDREN)));
    parent.hasDropped ||= kept.size < parent.children!.size;
    parent.children = kept;
    count += kept.size + prune([...kept.values()], share - kept.size);
  }
  return count;
}
