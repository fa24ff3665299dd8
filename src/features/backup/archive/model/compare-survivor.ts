/** Decides whether a surviving node or the archive has the newer data (Y17). This module is pure. */

/** The end of a log, as one checksum for each entry. */
export interface LogEnd {
  /** The index of the first checksum. */
  readonly fromIdx: number;
  readonly checksums: readonly number[];
}

export interface SurvivorLog extends LogEnd {
  readonly decidedIdx: number;
}

export type Comparison =
  /** The two have different decided entries at this index, so they are not one log. */
  | { readonly kind: 'conflict'; readonly idx: number }
  | {
      readonly kind: 'survivor' | 'archive';
      /** False if the two logs share no index, so that only their lengths were compared. */
      readonly isCompared: boolean;
    };

/**
 * `archived` has the archive's entries at the indices that the survivor has too, and `archivedIdx`
 * is the length of the archive's log. Every entry of an archive is decided.
 */
export function compareSurvivor(
  survivor: SurvivorLog,
  archived: LogEnd,
  archivedIdx: number,
): Comparison {
  if (archived.checksums.length === 0) {
    return { kind: survivor.decidedIdx >= archivedIdx ? 'survivor' : 'archive', isCompared: false };
  }
  const offset = archived.fromIdx - survivor.fromIdx;
  const at = archived.checksums.findIndex((sum, i) => sum !== survivor.checksums[offset + i]);
  if (at >= 0) {
    const idx = archived.fromIdx + at;
    // An undecided entry that differs was never chosen, and neither were the entries after it.
    return idx < survivor.decidedIdx
      ? { kind: 'conflict', idx }
      : { kind: 'archive', isCompared: true };
  }
  const hasLastEntry = survivor.fromIdx + survivor.checksums.length >= archivedIdx;
  return { kind: hasLastEntry ? 'survivor' : 'archive', isCompared: true };
}
