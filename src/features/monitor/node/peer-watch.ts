/** Times how long each peer has been silent: the only evidence about a node whose event loop is blocked. */

import type { OmniPaxosStatus } from '../../../core/log/omnipaxos/omnipaxos.ts';
import type { LinkStatus } from '../../../core/store/wire/node-status.ts';

/** Shorter times are not reported, because a single late heartbeat round is no fault. */
const MIN_REPORTED_MS = 1_000;

export type PeerTimes = Pick<LinkStatus, 'silentForMs'>;

export type WatchedProtocol = Pick<OmniPaxosStatus, 'peers'>;

interface Peer {
  readonly silentMs: number;
  /** The part of the silence since the connection was last closed. */
  readonly connectedSilentMs: number;
}

export class PeerWatch {
  #isFrozen: (pid: number) => boolean = () => false;
  #peers = new Map<number, Peer>();

  /**
   * A silent TCP connection is closed after a while. `isFrozen` says whether the peer's host then
   * accepts new ones, which counts like an open connection.
   */
  watchDials(isFrozen: (pid: number) => boolean): void {
    this.#isFrozen = isFrozen;
  }

  timesOf(pid: number): PeerTimes {
    const peer = this.#peers.get(pid);
    return { silentForMs: reported(peer?.silentMs) };
  }

  /** How long the peer has been silent although its connection is open, as a frozen process is. */
  connectedSilenceMs(pid: number): number {
    return Math.round(this.#peers.get(pid)?.connectedSilentMs ?? 0);
  }

  /** `elapsedMs` is the time since the last call in which this node was able to listen. */
  evaluate(protocol: WatchedProtocol, elapsedMs: number): void {
    const peers = protocol.peers.map(({ pid, isConnected, lastReply }): [number, Peer] => {
      const before = this.#peers.get(pid);
      const isHeard = lastReply !== undefined;
      const silentMs = isHeard ? 0 : (before?.silentMs ?? 0) + elapsedMs;
      const isOpen = isConnected || this.#isFrozen(pid);
      const connectedSilentMs =
        isHeard || !isOpen ? 0 : (before?.connectedSilentMs ?? 0) + elapsedMs;
      return [pid, { silentMs, connectedSilentMs }];
    });
    this.#peers = new Map(peers);
  }
}

function reported(ms = 0): number | undefined {
  return ms < MIN_REPORTED_MS ? undefined : Math.round(ms);
}
