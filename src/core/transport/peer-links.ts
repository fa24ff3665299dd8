/**
 * All links of a node: frames out to a pid, frames in from a pid, and who can be reached.
 *
 * Moves frames and understands none, apart from who sent them. One slow or broken peer never holds
 * up another (R3): each link has its own bounded buffer. Delivery is FIFO within a connection and
 * may lose everything at a break (N9).
 *
 * Faults that were set on purpose act in `send`, which everything passes that leaves for a peer.
 * Each node applies them to what it sends, so the two ends of a link cover both directions.
 *
 * Nodes come and go: `keepWith` says with whom links are kept up. Any other node of the cluster may
 * connect, and gets a link back for as long as it does.
 */

import type { Endpoint } from '../endpoint.js';
import type { Membership } from '../membership.js';
import type { Pid } from '../omnipaxos/model/ballot.js';
import type { Clock, Logger, Random, Scheduler } from '../platform/ports/index.js';
import type { LinkFault, RelayFrameKind } from '../wire/index.js';
import { PROTOCOL_VERSIONS } from '../wire/index.js';
import type { FrameSocket } from './frame-socket.js';
import { LinkFaults, type ActiveFault } from './link-faults.js';
import { LogThrottle } from './log-throttle.js';
import { PeerLink } from './peer-link.js';

export interface PeerLinksHandlers {
  /** A body for `decodePeerMessage`; `from` is who shook hands, and who the body says (N6). */
  onFrame(from: Pid, body: Uint8Array): void;
  /** A body for `decodeRelay` (X7). */
  onRelay(from: Pid, kind: RelayFrameKind, body: Uint8Array): void;
  /** `reconnected(pid)`: can be sent to; what was sent before may be lost. */
  onUp(pid: Pid): void;
  /** `disconnected(pid)`: a direction was lost after `onUp`. */
  onDown(pid: Pid): void;
}

export interface PeerLinksOptions {
  readonly pid: Pid;
  readonly clusterId: Uint8Array;
  /** What the node began with; undefined: it joined a running cluster. */
  readonly membership: Membership | undefined;
  /** Of peers that may be linked now. */
  readonly lowestVersion: () => number;
  /** Asked for each connection: a node may listen elsewhere by then. */
  readonly endpointOf: (pid: Pid) => Endpoint;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly handlers: PeerLinksHandlers;
}

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #links = new Map<Pid, PeerLink>();
  #kept: ReadonlySet<Pid> = new Set();
  /** Have frames for the next `flush`; one may be there twice. */
  readonly #queued: PeerLink[] = [];
  readonly #faults: LinkFaults;
  readonly #log: LogThrottle;
  #isStarted = false;
  #isClosed = false;

  /** Throws `OMNIKV_PATH_TOO_LONG` at `start`, not here. */
  constructor(options: PeerLinksOptions) {
    this.#options = options;
    const { pid: ownPid, clock, scheduler, random } = options;
    this.#log = new LogThrottle(options.logger, clock);
    this.#faults = new LinkFaults({
      pid: ownPid,
      clock,
      scheduler,
      random,
      deliver: (to, frame) => this.#links.get(to)?.send(frame),
      onUnblocked: (peer) => this.#links.get(peer)?.unblocked(),
    });
  }

  get lowestVersion(): number {
    return this.#options.lowestVersion();
  }

  /** Begins to dial; from now on links are kept up until `close`. */
  start(): void {
    this.#isStarted = true;
    this.#dialKept();
  }

  /** From now on links are kept up with these nodes, and with others only while they connect themselves. */
  keepWith(pids: readonly Pid[]): void {
    this.#kept = new Set(pids.filter((pid) => pid !== this.#options.pid));
    if (this.#isStarted) this.#dialKept();
  }

  /**
   * Queues a whole frame; all frames of one turn become one write. False if there is no connection.
   * Then the frame is lost, which the protocol tolerates (N9).
   */
  send(pid: Pid, frame: Uint8Array): boolean {
    return this.#faults.take(pid, frame) || (this.#links.get(pid)?.send(frame) ?? false);
  }

  /** As `send`, for an owner that calls `flush` in this turn. */
  queue(pid: Pid, frame: Uint8Array): boolean {
    if (this.#faults.take(pid, frame)) return true;
    const link = this.#links.get(pid);
    if (link?.queue(frame) !== true) return false;
    this.#queued.push(link);
    return true;
  }

  /** Writes now what was queued: for an owner that knows that its turn is over. */
  flush(): void {
    for (const link of this.#queued) link.flush();
    this.#queued.length = 0;
  }

  /** Faults take the place of those set before; those of links between others are passed over. */
  setFaults(faults: readonly ActiveFault[]): void {
    this.#faults.set(faults);
  }

  /** Undefined: what is sent there goes as it is. */
  faultTo(pid: Pid): LinkFault | undefined {
    return this.#faults.faultTo(pid);
  }

  /** Closes the connections to this peer, as a network does that says so. */
  reset(pid: Pid): void {
    this.#links.get(pid)?.reset();
  }

  /** Closes the connections to all peers that speak an older protocol version. */
  resetBelow(version: number): void {
    for (const link of this.#links.values()) if (link.isUp && link.version < version) link.reset();
  }

  /** Bytes that wait on their way to this peer. */
  waitingBytes(pid: Pid): number {
    return this.#faults.waitingBytes(pid) + (this.#links.get(pid)?.waitingBytes ?? 0);
  }

  isUp(pid: Pid): boolean {
    return this.#links.get(pid)?.isUp ?? false;
  }

  /** The version that both ends speak; 0 if nothing can be sent. */
  versionOf(pid: Pid): number {
    return this.#links.get(pid)?.version ?? 0;
  }

  /** Closes the connection over which a body came that cannot be decoded (N5). */
  rejectFrame(from: Pid, reason: string): void {
    this.#links.get(from)?.rejectFrame(reason);
  }

  /** For `SocketServer`: a peer has connected and shaken hands. */
  acceptInbound(from: Pid, socket: FrameSocket): void {
    if (this.#isClosed) socket.close({ kind: 'closedHere' });
    else this.#linkWith(from).accept(socket);
  }

  /** Ends everything; no handler is called any more. */
  close(): void {
    this.#isClosed = true;
    this.#faults.close();
    for (const link of this.#links.values()) link.close();
  }

  #dialKept(): void {
    for (const pid of this.#kept) this.#linkWith(pid).connect();
  }

  #linkWith(pid: Pid): PeerLink {
    const link = this.#links.get(pid) ?? this.#newLink(pid);
    this.#links.set(pid, link);
    return link;
  }

  #newLink(pid: Pid): PeerLink {
    const { handlers, logger, membership, endpointOf, clusterId } = this.#options;
    const { clock, scheduler, random, pid: from } = this.#options;
    return new PeerLink({
      endpoint: () => endpointOf(pid),
      hello: {
        highestVersion: PROTOCOL_VERSIONS.highest,
        ...{ clusterId, from, to: pid, role: 'peer' },
        configurationId: membership?.configurationId ?? 0,
      },
      lowestVersion: () => this.lowestVersion,
      ...{ membership, clock, scheduler, random, log: this.#log },
      isKept: () => this.#kept.has(pid),
      isBlocked: () => this.#faults.isBlocked(pid),
      onFrame: (sender, body) => handlers.onFrame(sender, body),
      onRelay: (sender, kind, body) => handlers.onRelay(sender, kind, body),
      onUp: (peer) => {
        logger.info('peer-up', { peer });
        handlers.onUp(peer);
      },
      onDown: (peer, reason) => {
        logger.info('peer-down', { peer, reason });
        handlers.onDown(peer);
      },
    });
  }
}
