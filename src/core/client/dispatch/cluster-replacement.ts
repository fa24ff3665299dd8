/**
 * Decides whether another cluster has replaced the client's at its network addresses (C10).
 *
 * A restored cluster may be smaller than the old one, so it may answer at only one address. Nothing
 * distinguishes it from a stray cluster that has been given that address, because it has a new id, and
 * usually a new authority. The client therefore gives its own cluster time to answer anywhere.
 */

import { OmnikvError } from '../../base/errors.ts';
import { CLUSTER_REPLACED_AFTER_MS } from '../../base/limits.ts';
import { OtherClusterError } from '../../store/wire/other-cluster-error.ts';

/** A client with a pending call dials more often. After a longer pause, it may have missed its cluster. */
const MAX_PAUSE_MS = 10_000;

/** Has the code with which the other cluster's node was rejected, or has rejected the client. */
export class ClusterReplacedError extends OmnikvError {}

interface Sighting {
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  readonly cause: OtherClusterError;
}

export class ClusterReplacement {
  #sighting: Sighting | undefined;

  /** A node of the client's own cluster has answered. */
  reset(): void {
    this.#sighting = undefined;
  }

  /** Records why a connection to a network address did not open. */
  dialFailed(cause: OmnikvError, nowMs: number): void {
    if (cause instanceof OtherClusterError) {
      const last = this.#sighting;
      const isContinued = last !== undefined && nowMs - last.lastAtMs <= MAX_PAUSE_MS;
      this.#sighting = { firstAtMs: isContinued ? last.firstAtMs : nowMs, lastAtMs: nowMs, cause };
    } else if (cause.code !== 'OMNIKV_UNREACHABLE' && cause.code !== 'OMNIKV_CERTIFICATE') {
      // Such a rejection, as for too many clients, follows a handshake with the client's own cluster.
      this.reset();
    }
  }

  /**
   * Returns the error for a call that began at `startedAtMs`, if the other cluster has answered for long
   * enough, and again since then. `haveAllFailedSince` says whether the client has tried every address.
   */
  errorFor(
    startedAtMs: number,
    haveAllFailedSince: (sinceMs: number) => boolean,
  ): ClusterReplacedError | undefined {
    if (this.#sighting === undefined) return undefined;
    const { firstAtMs, lastAtMs, cause } = this.#sighting;
    const isLasting = lastAtMs - firstAtMs >= CLUSTER_REPLACED_AFTER_MS;
    if (!isLasting || lastAtMs < startedAtMs || !haveAllFailedSince(firstAtMs)) return undefined;
    const silence = `no node of this client's cluster has answered for ${Math.round((lastAtMs - firstAtMs) / 1_000)} s`;
    return new ClusterReplacedError(cause.code, `${cause.message}; ${silence}`, { cause });
  }
}
