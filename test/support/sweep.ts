/**
 * The size of a sweep, chosen by `OMNIKV_SWEEPS`: `part` for `npm test` and CI, and `whole` for
 * `npm run test:long`.
 */

const size = process.env.OMNIKV_SWEEPS ?? 'part';

interface Sweep {
  /** Enough to notice what breaks often. */
  readonly part: number;
  readonly whole: number;
}

export function sweep(sizes: Sweep): number {
  if (size !== 'part' && size !== 'whole') {
    throw new Error(`OMNIKV_SWEEPS must be part or whole, not "${size}"`);
  }
  return sizes[size];
}
