/**
 * What the digests of nodes say about their states, and which digest to ask for next (D38). Pure.
 */

import type { NodeStatus } from '../../wire/node-status.js';

export type DigestStatus = Pick<NodeStatus, 'pid' | 'appliedIdx' | 'digest' | 'snapshotDigests'>;

/** Digests that must be equal, by node. */
export interface Comparison {
  readonly appliedIdx: number;
  readonly digests: Map<number, string>;
}

/** Every digest that was ever seen: nodes under load pass the same indices in turn. */
export class DigestBook {
  /** By index, and by how they were made. */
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

  /** Of several, the one that the most nodes have a part in. */
  get differing(): Comparison | undefined {
    return [...this.#comparisons.values()]
      .filter(({ digests }) => new Set(digests.values()).size > 1)
      .sort((a, b) => b.digests.size - a.digests.size)[0];
  }

  /** One that all these nodes have a part in. */
  sharedBy(pids: readonly number[], fromIdx: number): Comparison | undefined {
    return [...this.#comparisons.values()].find(({ appliedIdx, digests }) => {
      return appliedIdx >= fromIdx && pids.every((pid) => digests.has(pid));
    });
  }

  #digestsAt(appliedIdx: number, format: number | 'state'): Map<number, string> {
    const name = `${appliedIdx} ${format}`;
    const comparison = this.#comparisons.get(name) ?? { appliedIdx, digests: new Map() };
    this.#comparisons.set(name, comparison);
    return comparison.digests;
  }
}

/** Nodes with equal states stand together, the largest group first. */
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
  return `the states after 0..${appliedIdx} differ: ${sides.join(' against ')}`;
}

/**
 * An index from `fromIdx` on at which all can still make a digest. `growth`: of the log, since the last look.
 * What is under way is kept, whoever asked for it: two commands at once must not undo each other's request.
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
  // Far enough ahead for the request to come first. Where writes slow down or end, it moves closer.
  const aheadIdx = highestIdx + 2 * growth;
  return idx >= fromIdx && !isMissed ? Math.min(idx, aheadIdx) : aheadIdx;
}
