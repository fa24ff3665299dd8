/**
 * The size of a sweep, chosen by `OMNIKV_SWEEPS`: `part` for `npm test`, `ci` for `.ci/run`, and
 * `whole` for `npm run test:long`.
 */

const SIZES = ['part', 'ci', 'whole'] as const;

const requested = process.env.OMNIKV_SWEEPS ?? 'part';
const size = SIZES.find((name) => name === requested);

interface Sweep {
  /** Enough to notice what breaks often. */
  readonly part: number;
  /** Defaults to `whole`. */
  readonly ci?: number;
  readonly whole: number;
}

export function sweep({ part, whole, ci = whole }: Sweep): number {
  if (size === undefined) {
    throw new Error(`OMNIKV_SWEEPS must be one of ${SIZES.join(', ')}, not "${requested}"`);
  }
  return { part, ci, whole }[size];
}
