/**
 * The size of a sweep, chosen by `OMNIKV_SWEEPS`: `part` for `npm test` and CI, and `whole` for
 * `npm run test:release`.
 */

const size = process.env.OMNIKV_SWEEPS ?? 'part';

/** True under `npm run test:release`, which also runs the slowest variants of end-to-end tests. */
export const IS_WHOLE_SWEEP = size === 'whole';

const shortTurn = process.env.OMNIKV_SHORT_TURN ?? '';

/**
 * The release check sets this if the code that a long sweep tests is as in the previous release. It
 * grows by one with each release, so that a shortened sweep can take its variants in turn.
 */
export const SHORT_TURN = IS_WHOLE_SWEEP && shortTurn !== '' ? Number(shortTurn) : undefined;

interface Sweep {
  /** The size for `npm test`, which is enough to catch frequent failures. */
  readonly part: number;
  readonly whole: number;
}

export function sweep(sizes: Sweep): number {
  if (size !== 'part' && size !== 'whole') {
    throw new Error(`OMNIKV_SWEEPS must be part or whole, not "${size}"`);
  }
  return sizes[size];
}
