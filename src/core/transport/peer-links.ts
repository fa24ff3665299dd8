/**
 * All links between a node and its peers. This class sends and receives frames by pid and reports
 * which peers are reachable. It reads nothing from a frame except the sender.
 *
 * Each link has its own bounded buffer, so a slow or broken peer never delays another (R3).
 * Delivery is FIFO within a connection, and any buffered frame may be lost when it breaks (N9).
 *
 * Faults that are injected for testing, such as delay or loss, apply in `send()` and `queue()`,
 * which all outgoing frames pass through. Each node applies them to what it sends, so the two ends
 * of a link cover both directions.
 *
 * `keepWith()` names the nodes to stay connected to. Any other peer whose handshake is accepted is
 * dialled back for as long as it stays connected.
 */

import type { Endpoint } from '../base/endpoint.ts';
import type { Credentials } from './credentials.ts';
import type { Membership } from '../base/membership.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Clock, Logger, Random, Scheduler } from '../base/platform/ports/index.ts';
import type { LinkFault, RejectionReason, RelayFrameKind } from '../store/wire/index.ts';
import { encodeRelay, PROTOCOL_VERSIONS } from '../store/wire/index.ts';
import type { FrameSocket } from './frame-socket.ts';
import { LinkFaults, type ActiveFault } from './link-faults.ts';
import { LogThrottle } from './log-throttle.ts';
import { PeerLink, type FailedDial } from './peer-link.ts';

export interface PeerLinksHandlers {
  /**
   * Delivers a body for `decodePeerMessage`. The sender in the body has been checked to be `from`,
   * the pid that the peer gave in its handshake (N6).
   */
  onFrame(from: Pid, body: Uint8Array): void;
  /**
   * Delivers a body for `decodeRelay`: a client request that a peer forwards, a request for a
   * snapshot chunk, or the response to either (X7).
   */
  onRelay(from: Pid, kind: RelayFrameKind, body: Uint8Array): void;
  /** Reports each read from the peer, and how much of its next frame has arrived (E15). */
  onBytes?(from: Pid, sizeBytes: number, openBytes: number): void;
  /** Delivers a body for `decodeAnnouncement`, in which the peer says where it listens. */
  onAnnouncement?(from: Pid, body: Uint8Array): void;
  /** Delivers a body for `decodeZoneNotice`. */
  onZoneNotice?(from: Pid, body: Uint8Array): void;
  /**
   * The peer is reachable, but earlier frames may be lost. Maps to the protocol's `reconnected()`.
   */
  onUp(pid: Pid): void;
  /** A connection was lost after `onUp`. Maps to the protocol's `disconnected()`. */
  onDown(pid: Pid): void;
  /** The peer rejected a handshake. The link keeps redialling. */
  onRejected?(pid: Pid, reason: RejectionReason, message: string): void;
}

export interface PeerLinksOptions {
  readonly pid: Pid;
  readonly clusterId: Uint8Array;
  /** The node's initial membership, or undefined if it joined a running cluster. */
  readonly membership: Membership | undefined;
  /** Returns the lowest protocol version that a peer may currently use. */
  readonly lowestVersion: () => number;
  /** Called for each dial, because a peer's address can change. Undefined means not known yet. */
  readonly endpointOf: (pid: Pid) => Endpoint | undefined;
  /** Returns this node's current credentials, which a TCP endpoint requires. */
  readonly credentials?: () => Credentials | undefined;
  /** How often a link over TCP is probed (N17). Default: the default heartbeat round. */
  readonly probeIntervalMs?: number;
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
  /** The links with frames for the next `flush()`. A link may be listed more than once. */
  readonly #queued: PeerLink[] = [];
  readonly #faults: LinkFaults;
  readonly #log: LogThrottle;
  #isStarted = false;
  #isClosed = false;

  /** Does not check socket paths: `start()` throws `OMNIKV_PATH_TOO_LONG` if one is too long. */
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
      onPiece: (to) => {
        this.#links.get(to)?.send(encodeRelay({ kind: 'transfer', form: 'piece' }));
      },
      onUnblocked: (peer) => this.#links.get(peer)?.unblocked(),
    });
  }

  get lowestVersion(): number {
    return this.#options.lowestVersion();
  }

  /** Starts dialling the nodes of `keepWith()`, and redials them until `close()`. */
  start(): void {
    this.#isStarted = true;
    this.#dialKept();
  }

  /**
   * Sets the nodes to stay connected to. Others are dialled only while they are connected to us.
   */
  keepWith(pids: readonly Pid[]): void {
    this.#kept = new Set(pids.filter((pid) => pid !== this.#options.pid));
    if (this.#isStarted) this.#dialKept();
  }

  /**
   * Queues a frame. All frames of one event loop turn become one write. Returns false if there is
   * no connection or its buffer overflows; the frame is then lost, which the protocol tolerates
   * (N9). A link with an injected fault always returns true.
   */
  send(pid: Pid, frame: Uint8Array): boolean {
    return this.#faults.take(pid, frame) || (this.#links.get(pid)?.send(frame) ?? false);
  }

  /** Like `send()`, but the caller must call `flush()` in the same event loop turn. */
  queue(pid: Pid, frame: Uint8Array): boolean {
    if (this.#faults.take(pid, frame)) return true;
    const link = this.#links.get(pid);
    if (link?.queue(frame) !== true) return false;
    this.#queued.push(link);
    return true;
  }

  /** Writes the frames from `queue()` immediately. */
  flush(): void {
    for (const link of this.#queued) link.flush();
    this.#queued.length = 0;
  }

  /** Replaces all injected faults. Faults on links between other nodes are ignored. */
  setFaults(faults: readonly ActiveFault[]): void {
    this.#faults.set(faults);
  }

  /** Returns the fault on frames sent to `pid`, or undefined if there is none. */
  faultTo(pid: Pid): LinkFault | undefined {
    return this.#faults.faultTo(pid);
  }

  /** Closes both connections to this peer, like a TCP reset that both ends notice. */
  reset(pid: Pid): void {
    this.#links.get(pid)?.reset();
  }

  /**
   * Closes the connections of all links that are up and whose protocol version is below `version`.
   */
  resetBelow(version: number): void {
    for (const [pid, link] of this.#links)
      if (link.isUp && !this.speaks(pid, version)) link.reset();
  }

  /** Returns the bytes that are buffered for this peer, including any held by a rate limit. */
  waitingBytes(pid: Pid): number {
    return this.#faults.waitingBytes(pid) + (this.#links.get(pid)?.waitingBytes ?? 0);
  }

  isUp(pid: Pid): boolean {
    return this.#links.get(pid)?.isUp ?? false;
  }

  /** Returns the last round trip to this peer, or undefined unless it is connected over TCP. */
  rttMs(pid: Pid): number | undefined {
    return this.#links.get(pid)?.rttMs;
  }

  /** Returns the last dial to this peer over TCP, unless the peer has answered since. */
  failedDial(pid: Pid): FailedDial | undefined {
    return this.#links.get(pid)?.failedDial;
  }

  /** How long no omnikv node has answered at this peer's address. 0 if it was never dialled. */
  absentForMs(pid: Pid): number {
    return this.#links.get(pid)?.absentForMs ?? 0;
  }

  /** The nodes of `keepWith()` that do not answer at their TCP address, or have no known address. */
  missingPeers(): readonly Pid[] {
    return [...this.#kept].filter((pid) => {
      return this.failedDial(pid) !== undefined || this.#options.endpointOf(pid) === undefined;
    });
  }

  /** Dials the peer's new address at once, unless the peer is connected. */
  addressChanged(pid: Pid): void {
    if (this.#isStarted) this.#links.get(pid)?.addressChanged();
  }

  /**
   * Returns the negotiated protocol version, or undefined if there is no outbound connection. A link
   * that has just closed may still be reported as up.
   */
  versionOf(pid: Pid): number | undefined {
    return this.#links.get(pid)?.version;
  }

  /** Whether the peer is connected, and understands the messages of this protocol version. */
  speaks(pid: Pid, version: number): boolean {
    return (this.versionOf(pid) ?? -Infinity) >= version;
  }

  /** Closes the peer's inbound connection because a body could not be decoded (N5). */
  rejectFrame(from: Pid, reason: string): void {
    this.#links.get(from)?.rejectFrame(reason);
  }

  /** Called by `SocketServer` when a peer has completed its handshake. `ip` is its address over TCP. */
  acceptInbound(from: Pid, socket: FrameSocket, ip?: string): void {
    if (this.#isClosed) socket.close({ kind: 'closedHere' });
    else this.#linkWith(from).accept(socket, ip);
  }

  /** Closes all links. No handler is called afterwards. */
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
      credentials: this.#options.credentials,
      probeIntervalMs: this.#options.probeIntervalMs,
      hello: {
        highestVersion: PROTOCOL_VERSIONS.highest,
        clusterId,
        from,
        to: pid,
        role: 'peer',
        configurationId: membership?.configurationId ?? 0,
      },
      lowestVersion: () => this.lowestVersion,
      membership,
      clock,
      scheduler,
      random,
      log: this.#log,
      isKept: () => this.#kept.has(pid),
      isBlocked: () => this.#faults.isBlocked(pid),
      onFrame: (sender, body) => handlers.onFrame(sender, body),
      onRelay: (sender, kind, body) => handlers.onRelay(sender, kind, body),
      onBytes: (sizeBytes, openBytes) => handlers.onBytes?.(pid, sizeBytes, openBytes),
      onAnnouncement: (body) => handlers.onAnnouncement?.(pid, body),
      onZoneNotice: (body) => handlers.onZoneNotice?.(pid, body),
      onRejected: (reason, message) => handlers.onRejected?.(pid, reason, message),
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
