/**
 * Compares the state digests of the nodes, and chooses the index of the next digest to request
 * (D38). This module is pure.
 */

import type { NodeStatus } from '../../store/wire/node-status.ts';

export type DigestStatus = Pick<NodeStatus, 'pid' | 'appliedIdx' | 'digest' | 'snapshotDigests'>;

/** The digests of several nodes at one applied index, which must all be equal. */
export interface Comparison {
  readonly appliedIdx: number;
  readonly digests: Map<number, string>;
}

/** Remembers every digest seen, because under load the nodes reach an index at different times. */
export class DigestBook {
  /** Keyed by applied index and digest format. */
  readonly #comparisons = new Map<string, Comparison>();

  note(statuses: readonly DigestStatus[]): this {
    for (const { pid, appliedIdx, digest, snapshotDigests } of statuses) {
      if (digest !== undefined) this.#digestsAt(appliedIdx, 'state').set(pid, digest);
      if (snapshotDigests === undefined) continue;
      for (const made of snapshotDigests.made) {
        const text = made.digest.toString(16).padStart(8, '0');
        this.#digestsAt(made.snapshotIdx, snapshotDigests.format).set(pid, text);
      }
    }
    return this;
  }

  /** A comparison with unequal digests. If there are several, the one that covers most nodes. */
  get differing(): Comparison | undefined {
    return [...this.#comparisons.values()]
      .filter(({ digests }) => new Set(digests.values()).size > 1)
      .sort((a, b) => b.digests.size - a.digests.size)[0];
  }

  /** Returns a comparison at `fromIdx` or later that covers all of these nodes. */
  sharedBy(pids: readonly number[], fromIdx: number): Comparison | undefined {
    return [...this.#comparisons.values()].find(({ appliedIdx, digests }) => {
      return appliedIdx >= fromIdx && pids.every((pid) => digests.has(pid));
    });
  }

  #digestsAt(appliedIdx: number, format: number | 'state'): Map<number, string> {
    const name = `${appliedIdx} ${format}`;
    return this.#comparisons.getOrInsert(name, { appliedIdx, digests: new Map() }).digests;
  }
}

/** The nodes grouped by equal state, with the largest group first. */
export interface Difference {
  readonly appliedIdx: number;
  readonly groups: readonly (readonly number[])[];
}

export function differenceOf({ appliedIdx, digests }: Comparison): Difference {
  const pids = [...digests.keys()].sort((a, b) => a - b);
  const groups = [...new Set(digests.values())].map((digest) => {
    return pids.filter((pid) => digests.get(pid) === digest);
  });
  return { appliedIdx, groups: groups.sort((a, b) => b.length - a.length) };
}

export function describeDifference({ appliedIdx, groups }: Difference): string {
  const sides = groups.map((pids) => `${pids.length === 1 ? 'node' : 'nodes'} ${pids.join(', ')}`);
  return `the states after 0..${appliedIdx} differ: ${sides.join(' versus ')}`;
}

/**
 * Chooses an index, at least `fromIdx`, at which all nodes can still compute a digest. `growth` is
 * the number of entries applied since the last poll. A pending request is kept even if another
 * command made it, so that concurrent commands do not cancel each other's requests.
 */
export function nextDigestIdx(
  statuses: readonly DigestStatus[],
  { fromIdx, growth }: { readonly fromIdx: number; readonly growth: number },
): number {
  const highestIdx = Math.max(...statuses.map(({ appliedIdx }) => appliedIdx));
  const idx = Math.max(...statuses.map(({ snapshotDigests }) => snapshotDigests?.comingIdx ?? -1));
  const isMissed = statuses.some(({ appliedIdx, snapshotDigests: digests }) => {
    const isMade = digests?.made.some(({ snapshotIdx }) => snapshotIdx === idx) === true;
    return appliedIdx > idx && digests?.comingIdx !== idx && !isMade;
  });
  // Aim far enough ahead that the request arrives before the nodes reach the index. If writes slow
  // down or stop, the target moves closer.
  const aheadIdx = highestIdx + 2 * growth;
  return idx >= fromIdx && !isMissed ? Math.min(idx, aheadIdx) : aheadIdx;
}
