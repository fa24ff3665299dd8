/**
 * A fault that is injected into one direction of a link. CLI commands store faults in
 * `run/links.json`, the sending node applies them, and `status` shows them.
 *
 * A cut drops frames silently: the connection stays open and reports no error.
 */

export interface LinkFault {
  readonly isCut: boolean;
  /** The one-way delay of each frame. */
  readonly delayMs: number;
  /** The delay varies uniformly by up to this much in either direction. */
  readonly jitterMs: number;
  /** The probability, from 0 to 1, that a frame is dropped. */
  readonly dropProbability: number;
  readonly duplicateProbability: number;
  /** The probability that a frame is overtaken by later ones, even those of a later connection. */
  readonly reorderProbability: number;
  /** The bandwidth limit, or undefined for no limit. */
  readonly bytesPerSecond: number | undefined;
}

export const NO_FAULT: LinkFault = {
  isCut: false,
  delayMs: 0,
  jitterMs: 0,
  dropProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  bytesPerSecond: undefined,
};

export const CUT: LinkFault = { ...NO_FAULT, isCut: true };

/** A fault on the frames that node `from` sends to node `to`. */
export interface DirectedFault {
  readonly from: number;
  readonly to: number;
  readonly fault: LinkFault;
  /**
   * The wall-clock time at which the fault expires, or undefined if it lasts until it is healed.
   */
  readonly expiresAtEpochMs: number | undefined;
}
