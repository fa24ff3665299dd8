/**
 * A fault that is injected into a node's disk. CLI commands store faults in `run/links.json`, the
 * node applies them to its own syncs, and `status` shows them.
 */

export type DiskFault =
  /** Each sync takes `delayMs` longer. */
  | { readonly kind: 'delay'; readonly delayMs: number }
  /** No sync completes until the fault ends. */
  | { readonly kind: 'stall' };

/** A fault on the disk of node `pid`. */
export interface NodeDiskFault {
  readonly pid: number;
  readonly fault: DiskFault;
  /** The wall-clock time at which the fault expires, or undefined if it lasts until it is healed. */
  readonly expiresAtEpochMs: number | undefined;
}
