/**
 * The link to one peer. It consists of an outbound connection, which this node dials and sends on,
 * and an inbound one, which the peer dials. At most one per direction is live (N8).
 *
 * Every loss is followed by `onDown` and every recovery by `onUp`, and the two alternate:
 *
 *     event                                 action
 *     outbound connection opens             onUp
 *     outbound connection closes            onDown; redial after a back-off
 *     inbound connection closes             onDown; the outbound one stays in use
 *     peer connects, outbound is open       onUp
 *     peer connects, outbound is not open   dial now, since the peer is known to be running
 *     peer connects a second time (N8)      close the older connection; onDown; then as above
 *     outbound TCP connection is silent     dial a replacement, and use the old one meanwhile (N17)
 *     a name does not lead to the peer      also dial the address that it has connected from (N12)
 *     the replacement opens                 close the old connection; onDown; onUp
 *
 * While an injected fault cuts the link, nothing is dialled and a closed connection is not reported
 * until the cut ends. A real partition would also hide that the peer has died.
 *
 * Messages may be lost at any of these events. The protocol's `reconnected()` recovers from that
 * (N9).
 */

import { isIP } from 'node:net';

import { backoff } from '../base/backoff.ts';
import {
  DEAD_LINK_MS,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  MAX_PEER_FRAME_BYTES,
  MAX_PEER_SEND_BUFFER_BYTES,
  RECONNECT_BACKOFF_MAX_MS,
  RECONNECT_BACKOFF_MIN_MS,
  STABLE_LINK_MS,
  TCP_RETRY_MS,
  TICK_MS,
} from '../base/limits.ts';
import type { Credentials } from './credentials.ts';
import type { Membership } from '../base/membership.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Clock, Random, Scheduler, Timer } from '../base/platform/ports/index.ts';
import type { Hello, RejectionReason, RelayFrameKind } from '../store/wire/index.ts';
import { isRelayFrameKind } from '../store/wire/index.ts';
import { peekPeerSender } from '../log/wire/peer-codec.ts';
import { FRAME_KIND } from '../log/wire/frame.ts';
import type { DialStatus } from '../store/wire/node-status.ts';
import type { CloseReason } from './close-reason.ts';
import { describeCloseReason } from './close-reason.ts';
import { DialBack } from './dial-back.ts';
import { formatEndpoint, type Endpoint } from '../base/endpoint.ts';
import { dial, type DialFailure, type DialOptions } from './dial.ts';
import type { FrameSocket } from './frame-socket.ts';
import { LinkProbe, ProbeResponder } from './link-probe.ts';
import type { LogThrottle } from './log-throttle.ts';

export interface PeerLinkOptions {
  /** Called for each dial, because the peer's address can change. Undefined means not known yet. */
  endpoint(): Endpoint | undefined;
  readonly credentials?: (() => Credentials | undefined) | undefined;
  readonly probeIntervalMs?: number | undefined;
  readonly hello: Omit<Hello, 'lowestVersion'>;
  readonly lowestVersion: () => number;
  readonly membership: Membership | undefined;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly log: LogThrottle;
  /**
   * Whether to keep the link up. If not, it is redialled only while the peer is connected to us.
   */
  isKept(): boolean;
  /** Whether an injected fault cuts either direction. */
  isBlocked(): boolean;
  onFrame(from: Pid, body: Uint8Array): void;
  onRelay(from: Pid, kind: RelayFrameKind, body: Uint8Array): void;
  onBytes?(sizeBytes: number, openBytes: number): void;
  onAnnouncement(body: Uint8Array): void;
  onZoneNotice?(body: Uint8Array): void;
  onRejected?(reason: RejectionReason, message: string): void;
  onUp(pid: Pid): void;
  onDown(pid: Pid, reason: string): void;
}

type Outbound =
  | { readonly kind: 'idle' }
  | { readonly kind: 'waiting'; readonly timer: Timer }
  | { readonly kind: 'dialling'; readonly cancel: () => void }
  | {
      readonly kind: 'open';
      readonly socket: FrameSocket;
      readonly sinceMs: number;
      readonly version: number;
      /** Undefined for a Unix socket, which cannot die silently. */
      readonly probe: LinkProbe | undefined;
    };

export interface FailedDial extends DialStatus {
  /** Whether another node or cluster answered at the address. */
  readonly isWrongNode: boolean;
  /** Whether this node did not accept the certificate at the address, such as another cluster's. */
  readonly isUntrusted: boolean;
  /** Whether the host accepted the connection, and the process did not answer. */
  readonly isFrozen: boolean;
}

const PEER_LIMITS = {
  maxBodyBytes: MAX_PEER_FRAME_BYTES,
  maxSendBufferBytes: MAX_PEER_SEND_BUFFER_BYTES,
} as const;

export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #pid: Pid;
  #outbound: Outbound = { kind: 'idle' };
  #inbound: FrameSocket | undefined;
  /** Cancels the dial that is to replace a silent outbound connection. */
  #cancelReplacement: (() => void) | undefined;
  readonly #dialBack: DialBack;
  readonly #probeIntervalMs: number;
  #isReportedUp = false;
  /** A connection loss during a cut, which is reported when the cut ends. */
  #unreportedLoss: CloseReason | undefined;
  #isClosed = false;
  #failureCount = 0;
  /** The IP address to which the peer's name has last led. */
  #dialledIp: string | undefined;
  /** The last dial over TCP. Undefined once the peer has answered. */
  #failedDial: FailedDial | undefined;
  /** The last sign of an omnikv node at the other end, or else the creation of this link. */
  #presentAtMs: number;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.#pid = options.hello.to;
    this.#probeIntervalMs = options.probeIntervalMs ?? DEFAULT_ELECTION_TICK_TIMEOUT * TICK_MS;
    this.#presentAtMs = options.clock.nowMs();
    const { scheduler, random } = options;
    this.#dialBack = new DialBack({
      scheduler,
      random,
      dial: (ip, onFailed) => this.#dialSource(ip, onFailed),
    });
  }

  get isUp(): boolean {
    return this.#isReportedUp;
  }

  /** The negotiated protocol version, or undefined if the outbound connection is not open. */
  get version(): number | undefined {
    return this.#outbound.kind === 'open' ? this.#outbound.version : undefined;
  }

  get rttMs(): number | undefined {
    return this.#outbound.kind === 'open' ? this.#outbound.probe?.rttMs : undefined;
  }

  get failedDial(): FailedDial | undefined {
    return this.#failedDial;
  }

  /**
   * How long neither the peer nor any other holder of an omnikv certificate has answered at the
   * peer's address (M21). An open TCP connection proves nothing, but an open Unix socket does.
   */
  get absentForMs(): number {
    if (this.#outbound.kind === 'open' && this.#outbound.probe === undefined) return 0;
    return this.#options.clock.nowMs() - this.#presentAtMs;
  }

  send(frame: Uint8Array): boolean {
    return this.#outbound.kind === 'open' && this.#outbound.socket.send(frame);
  }

  queue(frame: Uint8Array): boolean {
    return this.#outbound.kind === 'open' && this.#outbound.socket.queue(frame);
  }

  flush(): void {
    if (this.#outbound.kind === 'open') this.#outbound.socket.flush();
  }

  /** The bytes that are buffered in the outbound connection. */
  get waitingBytes(): number {
    return this.#outbound.kind === 'open' ? this.#outbound.socket.waitingBytes : 0;
  }

  /** Dials now, unless the outbound connection is open or being dialled, or the link is cut. */
  connect(): void {
    if (this.#isClosed || this.#outbound.kind === 'open' || this.#outbound.kind === 'dialling')
      return;
    if (this.#outbound.kind === 'waiting') this.#outbound.timer.cancel();
    this.#outbound = { kind: 'idle' };
    if (this.#options.isBlocked()) return;
    const cancel = this.#dial();
    if (cancel !== undefined) {
      this.#outbound = { kind: 'dialling', cancel };
      return;
    }
    this.#failureCount++;
    this.#dialLater(TCP_RETRY_MS);
  }

  /** Abandons a dial to the peer's previous address, which could take seconds to fail. */
  addressChanged(): void {
    this.#stopReplacing();
    if (this.#outbound.kind === 'dialling') {
      this.#outbound.cancel();
      this.#outbound = { kind: 'idle' };
    }
    this.connect();
  }

  /** Called when the cut ends. Reports any loss that the cut hid, and reconnects. */
  unblocked(): void {
    const loss = this.#unreportedLoss;
    this.#unreportedLoss = undefined;
    if (loss !== undefined) this.#reportDown(loss);
    if (this.#outbound.kind !== 'open') this.connect();
    else if (this.#inbound !== undefined) this.#reportUp();
  }

  /** Closes both connections. The loss is reported even while the link is cut. */
  reset(): void {
    const reason: CloseReason = { kind: 'reset' };
    if (this.#outbound.kind === 'open') this.#outbound.socket.close(reason);
    this.#inbound?.close(reason);
  }

  /** Adopts an inbound connection whose handshake is complete. `ip` is its source over TCP. */
  accept(socket: FrameSocket, ip?: string): void {
    if (this.#isClosed || this.#options.isBlocked()) {
      socket.close({ kind: 'closedHere' });
      return;
    }
    this.#notePresence();
    const older = this.#inbound;
    this.#inbound = socket;
    this.#dialBack.setSource(ip);
    if (older !== undefined) {
      this.#inboundClosed({ kind: 'replaced' });
      older.close({ kind: 'replaced' });
    }
    socket.setLimits(PEER_LIMITS);
    // Only a peer that dialled over TCP sends probes, and it starts at once.
    let responder: ProbeResponder | undefined;
    socket.setHandlers({
      onFrame: (kind, body) => {
        if (kind !== FRAME_KIND.alive) {
          this.#received(socket, kind, body);
          return;
        }
        responder ??= new ProbeResponder(socket, this.#probeIntervalMs, this.#options.clock);
        responder.probed(body);
        this.#notePresence();
      },
      onBytes: (sizeBytes, openBytes) => {
        responder?.received();
        this.#options.onBytes?.(sizeBytes, openBytes);
      },
      onClose: (reason) => {
        if (this.#inbound !== socket) return;
        this.#inbound = undefined;
        this.#dialBack.setSource(undefined);
        this.#inboundClosed(reason);
      },
    });
    // A dial to the peer's old address may be under way, and take seconds to fail.
    if (this.#outbound.kind === 'dialling' || this.#cancelReplacement !== undefined)
      this.#dialBack.start();
    if (this.#outbound.kind === 'open') this.#reportUp();
    else this.connect();
  }

  /** Closes the inbound connection because a message could not be decoded (N5). */
  rejectFrame(reason: string): void {
    this.#inbound?.close({ kind: 'protocolError', detail: reason });
  }

  /** Closes the link for good, without calling `onDown`. */
  close(): void {
    this.#isClosed = true;
    this.#stopDialling();
    if (this.#outbound.kind === 'open') {
      this.#outbound.probe?.stop();
      this.#outbound.socket.close({ kind: 'closedHere' });
    }
    this.#inbound?.close({ kind: 'closedHere' });
    this.#outbound = { kind: 'idle' };
    this.#inbound = undefined;
  }

  #received(socket: FrameSocket, kind: number, body: Uint8Array): void {
    if (kind === FRAME_KIND.announcement) {
      this.#options.onAnnouncement(body);
      return;
    }
    if (kind === FRAME_KIND.zone) {
      this.#options.onZoneNotice?.(body);
      return;
    }
    if (isRelayFrameKind(kind)) {
      this.#options.onRelay(this.#pid, kind, body);
      return;
    }
    if (kind !== FRAME_KIND.peerMessage) {
      socket.close({ kind: 'protocolError', detail: `a frame of kind ${kind} from a peer` });
      return;
    }
    // A peer may send messages only under the pid that it gave in the handshake (N6).
    const from = peekPeerSender(body);
    if (from !== this.#pid) {
      const detail = `a message of node ${from ?? 'unknown'} on the link of node ${this.#pid}`;
      socket.close({ kind: 'protocolError', detail });
      return;
    }
    this.#options.onFrame(from, body);
  }

  /** Returns the function that cancels the dial, or undefined if the peer's address is not known. */
  #dial(): (() => void) | undefined {
    const endpoint = this.#options.endpoint();
    if (endpoint === undefined) return undefined;
    this.#dialBack.start();
    const address = formatEndpoint(endpoint);
    let resolved: string | undefined;
    let isAnswered: true | undefined;
    const note = (problem: string, failure?: DialFailure): void => {
      if (endpoint.kind !== 'tcp') return;
      const isWrongNode = failure?.kind === 'wrongNode';
      const isUntrusted = failure?.kind === 'certificate';
      const isFrozen = failure?.kind === 'unreachable' && failure.isFrozen === true;
      const causes = { isAnswered, isWrongNode, isUntrusted, isFrozen };
      this.#failedDial = { address, resolved, problem, ...causes };
    };
    const isFirst = this.#failedDial?.address !== address;
    if (isFirst) note('no answer yet');
    const onAddress = (ip: string): void => {
      if (endpoint.kind === 'tcp' && ip !== endpoint.host) resolved = ip;
      this.#dialledIp = ip;
      if (isFirst) note('no answer yet');
    };
    const onCertificate = (): void => {
      isAnswered = true;
      this.#notePresence();
    };
    return dial(
      { ...this.#dialOptions(endpoint), onAddress, onCertificate },
      {
        onOpen: (socket, { version }) => this.#opened(socket, version, endpoint),
        onFailed: (failure) => {
          if (endpoint.kind === 'unix' && failure.kind !== 'unreachable') this.#notePresence();
          note(failure.detail, failure);
          this.#dialFailed(failure, endpoint);
        },
      },
    );
  }

  /** An IP address that the peer advertises is never stale, so only a name is bypassed. */
  #dialSource(ip: string, onFailed: () => void): (() => void) | undefined {
    const named = this.#options.endpoint();
    if (named?.kind !== 'tcp' || isIP(named.host) !== 0 || isIP(ip) === 0) return undefined;
    if (ip === this.#dialledIp || this.#options.isBlocked()) return undefined;
    const endpoint = { ...named, host: ip };
    return dial(this.#dialOptions(endpoint), {
      onOpen: (socket, { version }) => {
        this.#dialBack.succeeded();
        this.#stopDialling();
        const fields = { peer: this.#pid, address: formatEndpoint(named), foundAt: ip };
        this.#options.log.warn(`name ${this.#pid}`, 'peer-not-at-its-name', fields);
        this.#opened(socket, version, endpoint);
      },
      onFailed,
    });
  }

  #dialOptions(endpoint: Endpoint): DialOptions {
    const { membership, scheduler, lowestVersion } = this.#options;
    const hello = { ...this.#options.hello, lowestVersion: lowestVersion() };
    return { endpoint, credentials: this.#options.credentials?.(), hello, membership, scheduler };
  }

  #opened(socket: FrameSocket, version: number, endpoint: Endpoint): void {
    this.#cancelReplacement = undefined;
    this.#dialBack.stop();
    this.#failedDial = undefined;
    const older = this.#outbound;
    if (older.kind === 'open') {
      older.probe?.stop();
      older.socket.close({ kind: 'replaced' });
      // The frames that were buffered in the old connection are lost.
      this.#reportDown({ kind: 'replaced' });
    }
    if (this.#options.isBlocked()) {
      // The link was cut while the dial was in progress.
      socket.close({ kind: 'closedHere' });
      this.#outbound = { kind: 'idle' };
      return;
    }
    socket.setLimits(PEER_LIMITS);
    const probe = endpoint.kind === 'tcp' ? this.#startProbe(socket) : undefined;
    const sinceMs = this.#options.clock.nowMs();
    this.#outbound = { kind: 'open', socket, sinceMs, version, probe };
    socket.setHandlers({
      onFrame: (kind, body) => {
        if (kind === FRAME_KIND.alive && probe !== undefined) {
          probe.answered(body);
          return;
        }
        // A peer sends everything else on the connection that it dialled.
        const detail = `a frame of kind ${kind} on our own connection`;
        socket.close({ kind: 'protocolError', detail });
      },
      onClose: (reason) => this.#outboundClosed(socket, reason),
    });
    this.#reportUp();
  }

  #startProbe(socket: FrameSocket): LinkProbe {
    const { clock, scheduler } = this.#options;
    return new LinkProbe({
      socket,
      intervalMs: this.#probeIntervalMs,
      clock,
      scheduler,
      onHeard: () => {
        this.#notePresence();
        this.#failedDial = undefined;
        this.#stopReplacing();
      },
      onSilent: (silentMs) => {
        if (silentMs >= DEAD_LINK_MS) {
          socket.close({ kind: 'disconnected', detail: `no answer for ${silentMs} ms` });
        } else if (!this.#options.isBlocked()) this.#cancelReplacement ??= this.#dial();
      },
    });
  }

  #notePresence(): void {
    this.#presentAtMs = this.#options.clock.nowMs();
  }

  #stopReplacing(): void {
    this.#cancelReplacement?.();
    this.#cancelReplacement = undefined;
    this.#dialBack.stop();
  }

  /** Cancels every dial and back-off. An open connection stays. */
  #stopDialling(): void {
    this.#stopReplacing();
    if (this.#outbound.kind === 'waiting') this.#outbound.timer.cancel();
    if (this.#outbound.kind === 'dialling') this.#outbound.cancel();
    if (this.#outbound.kind !== 'open') this.#outbound = { kind: 'idle' };
  }

  #outboundClosed(socket: FrameSocket, reason: CloseReason): void {
    if (this.#isClosed || this.#outbound.kind !== 'open' || this.#outbound.socket !== socket)
      return;
    if (this.#outbound.probe === undefined) this.#notePresence();
    this.#outbound.probe?.stop();
    const openMs = this.#options.clock.nowMs() - this.#outbound.sinceMs;
    this.#failureCount = openMs >= STABLE_LINK_MS ? 0 : this.#failureCount + 1;
    // A replacement that is under way becomes the ordinary dial.
    const cancel = this.#cancelReplacement;
    this.#cancelReplacement = undefined;
    this.#outbound = cancel === undefined ? { kind: 'idle' } : { kind: 'dialling', cancel };
    this.#logLoss(reason);
    if (cancel === undefined) this.#dialLater();
    this.#reportDown(reason);
  }

  #inboundClosed(reason: CloseReason): void {
    if (this.#isClosed) return;
    this.#logLoss(reason);
    this.#reportDown(reason);
  }

  #dialFailed(failure: DialFailure, endpoint: Endpoint): void {
    if (this.#isClosed) return;
    this.#failureCount++;
    if (failure.kind !== 'unreachable') {
      this.#options.log.warn(`peer ${this.#pid}`, 'peer-refused', { peer: this.#pid, ...failure });
    } else if (endpoint.kind === 'tcp') {
      const fields = { peer: this.#pid, address: formatEndpoint(endpoint), detail: failure.detail };
      this.#options.log.warn(`dial ${this.#pid}`, 'peer-unreachable', fields);
    }
    // After a failed replacement, the probe starts another one if the connection is still silent.
    this.#cancelReplacement = undefined;
    if (this.#outbound.kind !== 'open') {
      this.#outbound = { kind: 'idle' };
      // Nothing announces the end of a partition, so an unreachable host is tried often.
      const isPartitioned = endpoint.kind === 'tcp' && failure.kind === 'unreachable';
      this.#dialLater(isPartitioned ? TCP_RETRY_MS : RECONNECT_BACKOFF_MAX_MS);
    }
    if (failure.kind === 'rejected') this.#options.onRejected?.(failure.reason, failure.detail);
  }

  /** Backs off exponentially, with jitter because all nodes notice a restart at the same moment. */
  #dialLater(maxMs: number = RECONNECT_BACKOFF_MAX_MS): void {
    const { random, scheduler } = this.#options;
    // Always redial a peer that is still connected to us. Such a peer sees no failure, and would
    // wait for responses forever.
    if (!this.#options.isKept() && this.#inbound === undefined) return;
    const delayMs = backoff(this.#failureCount, RECONNECT_BACKOFF_MIN_MS, maxMs, random);
    const timer = scheduler.after(delayMs, () => {
      this.#outbound = { kind: 'idle' };
      this.connect();
    });
    this.#outbound = { kind: 'waiting', timer };
  }

  #logLoss(reason: CloseReason): void {
    if (reason.kind !== 'sendBufferFull' && reason.kind !== 'protocolError') return;
    const fields = { peer: this.#pid, reason: describeCloseReason(reason) };
    this.#options.log.warn(`peer ${this.#pid}`, 'peer-link-dropped', fields);
  }

  #reportUp(): void {
    if (this.#isReportedUp) return;
    this.#isReportedUp = true;
    this.#options.onUp(this.#pid);
  }

  #reportDown(reason: CloseReason): void {
    if (!this.#isReportedUp) return;
    if (this.#options.isBlocked() && reason.kind !== 'reset') {
      this.#unreportedLoss = reason;
      return;
    }
    this.#unreportedLoss = undefined;
    this.#isReportedUp = false;
    this.#options.onDown(this.#pid, describeCloseReason(reason));
  }
}
