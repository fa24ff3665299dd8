/**
 * The server's end of a client connection.
 *
 * Every request gets exactly one response, so requests in flight can be counted. At the limit,
 * reading pauses until half of them are answered, and further requests back up in the client's own
 * socket (R1). Reading also pauses while 2 MiB of responses are unread, so that a client that does
 * not read causes no work. A client is disconnected if it reads nothing for too long, or if its
 * unread responses exceed its send buffer (R4). The responses of one event loop turn are packed into as few
 * frames as possible.
 */

import type { Caller } from '../base/identity.ts';
import {
  CLIENT_READ_TIMEOUT_MS,
  CLIENT_SEND_TIMEOUT_MS,
  MAX_CLIENT_INFLIGHT_REQUESTS,
  MAX_CLIENT_SEND_BUFFER_BYTES,
  MAX_REDIS_FRAME_BYTES,
  MAX_REDIS_SEND_BUFFER_BYTES,
  MAX_TRANSFER_MS,
} from '../base/limits.ts';
import type { Clock, Scheduler } from '../base/platform/ports/index.ts';
import type { ReceivedRequest, ServerReply } from '../store/wire/index.ts';
import { decodeClientRequests, serverReplyBatch } from '../store/wire/index.ts';
import { FRAME_KIND } from '../log/wire/frame.ts';
import type { FrameSocket } from './frame-socket.ts';
import { RECEIPT_MS, Receipts } from './receipts.ts';
import { StallTimer } from './stall-timer.ts';
import type { Reservation, ReceiveBudget } from './receive-budget.ts';
import type { UnreadAnswers } from './unread-answers.ts';
import { RECEIPT } from '../store/wire/client-receipt.ts';
import { decodeLoginClaim } from '../store/wire/login-claim-codec.ts';
import { isHandledBy } from '../store/wire/requests.ts';

/** More than the kernel buffers. Above this backlog, progress depends on the client reading. */
const UNREAD_BYTES = 256 * 1024;
/** Requests up to this size, which Node reads in one chunk, need no memory reservation (R9). */
export const LARGE_REQUEST_BYTES = 64 * 1024;

/** The resources that all client connections of a node share. */
export interface ClientShares {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly unread: UnreadAnswers;
  readonly receiving: ReceiveBudget;
}

export interface AcceptedClientHandlers {
  /** Called with the unverified name of the person who runs the client. */
  onLoginClaim?(login: string): void;
  onRequest(request: ReceivedRequest): void;
  /** Called once, when the connection has closed and nothing more can be sent. */
  onClose(): void;
}

export interface ClientHandshake {
  /** The negotiated protocol version. */
  readonly version: number;
  readonly caller: Caller;
  /** See `Actor.address`. */
  readonly address: string;
}

export class AcceptedClient {
  readonly id: number;
  readonly version: number;
  readonly caller: Caller;
  readonly address: string;
  readonly #socket: FrameSocket;
  readonly #shares: ClientShares;
  #handlers: AcceptedClientHandlers | undefined;
  readonly #replies = serverReplyBatch();
  #inFlight = 0;
  /**
   * The ids of unanswered watches and lock waiters. They do not count as in flight, because they
   * would otherwise block the connection (W4).
   */
  readonly #longPolls = new Set<number>();
  #lastAskedAtMs: number;
  /** True while reading from the socket is paused. */
  #isHeld = false;
  readonly #readStallTimer: StallTimer;
  readonly #sendStallTimer: StallTimer;
  /** The memory reserved for the large request that is being received, if any. */
  #reservation: Reservation | undefined;
  #reservedAtMs = 0;
  readonly #receipts = new Receipts();

  /** `id` is unique within the server. */
  constructor(id: number, handshake: ClientHandshake, socket: FrameSocket, shares: ClientShares) {
    this.id = id;
    this.version = handshake.version;
    this.caller = handshake.caller;
    this.address = handshake.address;
    this.#socket = socket;
    this.#shares = shares;
    socket.setLimits({
      maxBodyBytes: MAX_REDIS_FRAME_BYTES,
      maxSendBufferBytes: MAX_REDIS_SEND_BUFFER_BYTES,
      countWaiting: (changeBytes) => shares.unread.count(changeBytes),
    });
    const { clock, scheduler } = shares;
    this.#lastAskedAtMs = clock.nowMs();
    this.#readStallTimer = new StallTimer({
      scheduler,
      timeoutMs: CLIENT_READ_TIMEOUT_MS,
      movedBytes: () => (socket.waitingBytes === 0 ? undefined : socket.takenBytes),
      stalled: () => this.giveUp(`${this.unreadBytes} bytes are not being read`),
    });
    this.#sendStallTimer = new StallTimer({
      scheduler,
      timeoutMs: CLIENT_SEND_TIMEOUT_MS,
      movedBytes: () => (this.#isReceiving() ? socket.traffic.bytesReceived : undefined),
      stalled: () =>
        socket.close({ kind: 'requestStalled', detail: 'the rest of a request never arrived' }),
    });
  }

  /** Whether this client has so much unread data that no more values should be sent to it (R4). */
  get isClogged(): boolean {
    return this.unreadBytes > MAX_CLIENT_SEND_BUFFER_BYTES / 2;
  }

  /**
   * Whether all clients together have so much unread data that large reads are rejected (R9).
   */
  get areAllClogged(): boolean {
    return this.#shares.unread.isHigh;
  }

  get unreadBytes(): number {
    if (this.isClosed) return 0;
    return this.#socket.waitingBytes + this.#replies.sizeBytes;
  }

  /** Whether a large request is partly received and the server is ready to read the rest. */
  #isReceiving(): boolean {
    return this.#reservation !== undefined && !this.#isHeld;
  }

  /** Call this as soon as you get the connection, because requests may already have arrived. */
  setHandlers(handlers: AcceptedClientHandlers): void {
    this.#handlers = handlers;
  }

  /**
   * Whether nothing is in progress and no request has arrived after `timeMs`. Such a connection can
   * be closed safely, because the client reconnects for its next request.
   */
  isIdleSince(timeMs: number): boolean {
    const isAtRest =
      this.#inFlight + this.#longPolls.size === 0 &&
      this.#reservation === undefined &&
      this.unreadBytes === 0;
    return isAtRest && this.#lastAskedAtMs <= timeMs && !this.isClosed;
  }

  get isClosed(): boolean {
    return this.#socket.isClosed;
  }

  /** Sends the response to one request. Does nothing if the connection is closed. */
  reply(reply: ServerReply): void {
    this.queue(reply);
    this.#socket.flushLater();
  }

  /** Like `reply()`, but the caller must call `flush()` soon. */
  queue(reply: ServerReply): void {
    if (this.isClosed) return;
    if (this.#longPolls.size === 0 || !this.#longPolls.delete(reply.id)) this.#inFlight--;
    const full = this.#replies.add(reply);
    if (full !== undefined) this.#socket.queue(full);
    // Count a large response against the limits now, before the next one is produced.
    if (this.#replies.sizeBytes > UNREAD_BYTES) this.sealReplies();
    if (this.#isHeld) this.#readOn();
  }

  /** Writes a message that answers no request, together with the queued responses. */
  notify(notice: ServerReply): void {
    if (this.isClosed || this.isClogged) return;
    const full = this.#replies.add(notice);
    if (full !== undefined) this.#socket.queue(full);
    this.#socket.flush();
  }

  /** Writes the queued responses immediately. */
  flush(): void {
    this.#socket.flush();
  }

  close(): void {
    this.#socket.closeAfterFlush({ kind: 'closedHere' });
  }

  /** Called by `SocketServer` for each frame that arrives. */
  receive(kind: number, body: Uint8Array): void {
    this.#lastAskedAtMs = this.#shares.clock.nowMs();
    this.#receipts.onFrame();
    this.#releaseReservation();
    if (kind === FRAME_KIND.loginClaim) {
      const claim = decodeLoginClaim(body);
      if (claim.ok) this.#handlers?.onLoginClaim?.(claim.value);
      else this.#reject(claim.error.reason);
      return;
    }
    if (kind !== FRAME_KIND.clientRequest) {
      this.#reject(`a frame of kind ${kind} from a client`);
      return;
    }
    const error = decodeClientRequests(body, (request) => this.#take(request));
    if (error !== undefined) this.#reject(error.reason);
    else if (this.isClogged) this.#hold();
  }

  /** Called by `SocketServer` when only part of a frame of `frameBytes` bytes has arrived. */
  requestBegan(frameBytes: number): void {
    const nowMs = this.#shares.clock.nowMs();
    if (this.#receipts.onPart(frameBytes, nowMs)) this.notify(RECEIPT);
    if (this.isClosed || frameBytes <= LARGE_REQUEST_BYTES) return;
    if (this.#reservation === undefined) this.#reserve(frameBytes, nowMs);
    else if (nowMs - this.#reservedAtMs > MAX_TRANSFER_MS)
      this.#socket.close({ kind: 'requestStalled', detail: 'a request arrives too slowly' });
  }

  #reserve(frameBytes: number, nowMs: number): void {
    this.#reservedAtMs = nowMs;
    this.#reservation = this.#shares.receiving.reserve(frameBytes, () => this.#readOn());
    if (this.#reservation.isGranted) this.#sendStallTimer.begin();
    else {
      this.#hold();
      this.#confirmWhileQueued(this.#reservation);
    }
  }

  /** The requests ahead of a queued one make progress or are dropped, so its client should wait (R14). */
  #confirmWhileQueued(reservation: Reservation): void {
    this.#shares.scheduler.after(RECEIPT_MS, () => {
      if (this.#reservation !== reservation || reservation.isGranted) return;
      this.#reservedAtMs = this.#shares.clock.nowMs();
      this.notify(RECEIPT);
      this.#confirmWhileQueued(reservation);
    });
  }

  /** Called by `SocketServer` when the kernel has accepted all buffered output. */
  drained(): void {
    if (this.#isHeld) this.#readOn();
  }

  /** Packs the queued responses into a frame. `SocketServer` calls this before each flush. */
  sealReplies(): void {
    const frame = this.#replies.take();
    if (frame !== undefined) this.#socket.queue(frame);
    if (this.#socket.waitingBytes > UNREAD_BYTES) this.#readStallTimer.begin();
  }

  /** Called by `SocketServer` when the socket has closed. */
  ended(): void {
    this.#readStallTimer.end();
    this.#sendStallTimer.end();
    this.#releaseReservation();
    this.#handlers?.onClose();
  }

  /** All requests of a frame are accepted, so the in-flight limit can be exceeded by one frame. */
  #take(request: ReceivedRequest): void {
    const isLongPoll = isHandledBy(request.body, 'longPolls') && !this.#longPolls.has(request.id);
    if (isLongPoll) this.#longPolls.add(request.id);
    else this.#inFlight++;
    if (this.#inFlight >= MAX_CLIENT_INFLIGHT_REQUESTS) this.#hold();
    this.#handlers?.onRequest(request);
  }

  #hold(): void {
    this.#isHeld = true;
    this.#socket.pause();
  }

  #readOn(): void {
    const isQueued = this.#reservation?.isGranted === false;
    const hasMuchInFlight = this.#inFlight > MAX_CLIENT_INFLIGHT_REQUESTS / 2;
    if (isQueued || hasMuchInFlight || this.isClogged) return;
    this.#isHeld = false;
    this.#socket.resume();
    this.#sendStallTimer.begin();
  }

  #releaseReservation(): void {
    const reservation = this.#reservation;
    if (reservation === undefined) return;
    this.#reservation = undefined;
    this.#shares.receiving.release(reservation);
  }

  /** Disconnects a client that does not read its responses. `UnreadAnswers` also calls this. */
  giveUp(detail: string): void {
    this.#socket.close({ kind: 'sendBufferFull', detail });
  }

  /** Closes the connection because of a frame that is not a valid request (N5). */
  #reject(reason: string): void {
    this.#socket.close({ kind: 'protocolError', detail: reason });
  }
}
