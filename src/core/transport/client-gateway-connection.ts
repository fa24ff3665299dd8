/**
 * The server's end of a client connection.
 *
 * Every request gets exactly one answer, so requests in flight can be counted. At the limit,
 * nothing more is read until half of them are answered: a client that asks too fast waits in its
 * own socket (R1). Reading also stops when 2 MiB of answers are unread, so that a client that does
 * not read costs no work. A client that takes nothing for a while is disconnected, and so is one
 * whose unread answers pass 4 MiB (R4). The answers of a turn leave as one frame.
 */

import {
  CLIENT_READ_PATIENCE_MS,
  CLIENT_SEND_PATIENCE_MS,
  MAX_CLIENT_FRAME_BYTES,
  MAX_CLIENT_INFLIGHT_REQUESTS,
  MAX_CLIENT_SEND_BUFFER_BYTES,
} from '../limits.js';
import type { Clock, Scheduler } from '../platform/ports/index.js';
import type { ReceivedRequest, ServerReply } from '../wire/index.js';
import { decodeClientRequests, FRAME_KIND, serverReplyBatch } from '../wire/index.js';
import type { FrameSocket } from './frame-socket.js';
import { Patience } from './patience.js';
import type { Reservation, ReceiveBudget } from './receive-budget.js';
import type { UnreadAnswers } from './unread-answers.js';
import { isHandledBy } from '../wire/requests.js';

/** More than the kernel takes at once: from here on the client has to read. */
const UNREAD_BYTES = 256 * 1024;
/** Smaller requests need no reservation (R9). This is what Node reads at a time. */
const LARGE_REQUEST_BYTES = 64 * 1024;

/** What the clients of a node share. */
export interface ClientShares {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly unread: UnreadAnswers;
  readonly receiving: ReceiveBudget;
}

export interface ClientGatewayHandlers {
  onRequest(request: ReceivedRequest): void;
  /** Once; nothing can be sent any more. */
  onClose(): void;
}

export class ClientGatewayConnection {
  readonly #socket: FrameSocket;
  readonly #shares: ClientShares;
  #handlers: ClientGatewayHandlers | undefined;
  readonly #replies = serverReplyBatch();
  #inFlight = 0;
  /** The ids of unanswered watches and lock waiters, which would otherwise block the connection (W4). */
  readonly #longPolls = new Set<number>();
  #lastAskedAtMs: number;
  /** Nothing more is read. */
  #isHeld = false;
  readonly #patienceWithReader: Patience;
  readonly #patienceWithSender: Patience;
  /** Of the large request that is being received. */
  #reservation: Reservation | undefined;

  /** `id` is unique within the server. `version` is the protocol version that both ends speak. */
  constructor(
    readonly id: number,
    readonly version: number,
    socket: FrameSocket,
    shares: ClientShares,
  ) {
    this.#socket = socket;
    this.#shares = shares;
    socket.setLimits({
      maxBodyBytes: MAX_CLIENT_FRAME_BYTES,
      maxSendBufferBytes: MAX_CLIENT_SEND_BUFFER_BYTES,
      countWaiting: (changeBytes) => shares.unread.count(changeBytes),
    });
    const { clock, scheduler } = shares;
    this.#lastAskedAtMs = clock.nowMs();
    this.#patienceWithReader = new Patience({
      scheduler,
      patienceMs: CLIENT_READ_PATIENCE_MS,
      movedBytes: () => (socket.waitingBytes === 0 ? undefined : socket.takenBytes),
      stalled: () => this.giveUp(`${this.unreadBytes} bytes are not being read`),
    });
    this.#patienceWithSender = new Patience({
      scheduler,
      patienceMs: CLIENT_SEND_PATIENCE_MS,
      movedBytes: () => (this.#isReceiving ? socket.traffic.bytesReceived : undefined),
      stalled: () =>
        socket.close({ kind: 'requestStalled', detail: 'half a request, and no more' }),
    });
  }

  /** The client has so much left to read that no value should be added (R4). */
  get isClogged(): boolean {
    return this.unreadBytes > MAX_CLIENT_SEND_BUFFER_BYTES / 2;
  }

  /** All clients together have so much left to read that nothing large should be added (R9). */
  get areAllClogged(): boolean {
    return this.#shares.unread.isHigh;
  }

  get unreadBytes(): number {
    if (this.isClosed) return 0;
    return this.#socket.waitingBytes + this.#replies.sizeBytes;
  }

  /** A large request, of which nothing keeps the rest from coming. */
  get #isReceiving(): boolean {
    return this.#reservation !== undefined && !this.#isHeld;
  }

  /** Call this as soon as you get the connection: requests may be there already. */
  setHandlers(handlers: ClientGatewayHandlers): void {
    this.#handlers = handlers;
  }

  /**
   * Nothing is under way, so the client can be closed: it connects again when it has something to
   * ask.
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

  /** Answers one request. Does nothing after the end of the connection. */
  reply(reply: ServerReply): void {
    this.queue(reply);
    this.#socket.flushLater();
  }

  /** As `reply`, for an owner that calls `flush` soon. */
  queue(reply: ServerReply): void {
    if (this.isClosed) return;
    if (this.#longPolls.size === 0 || !this.#longPolls.delete(reply.id)) this.#inFlight--;
    const full = this.#replies.add(reply);
    if (full !== undefined) this.#socket.queue(full);
    // A large answer is counted before the next one is made, not at the end of the turn.
    if (this.#replies.sizeBytes > UNREAD_BYTES) this.sealReplies();
    if (this.#isHeld) this.#readOn();
  }

  /** Writes now what was queued in this turn. */
  flush(): void {
    this.#socket.flush();
  }

  close(): void {
    this.#socket.closeAfterFlush({ kind: 'closedHere' });
  }

  /** For `SocketServer`, whose handlers these pass through. */
  receive(kind: number, body: Uint8Array): void {
    this.#lastAskedAtMs = this.#shares.clock.nowMs();
    this.#releaseReservation();
    if (kind !== FRAME_KIND.clientRequest) {
      this.#reject(`a frame of kind ${kind} from a client`);
      return;
    }
    const error = decodeClientRequests(body, (request) => this.#take(request));
    if (error !== undefined) this.#reject(error.reason);
    else if (this.isClogged) this.#hold();
  }

  /** For `SocketServer`: there is more of the request to come. */
  requestBegan(frameBytes: number): void {
    if (this.#reservation !== undefined || frameBytes <= LARGE_REQUEST_BYTES) return;
    this.#reservation = this.#shares.receiving.reserve(frameBytes, () => this.#readOn());
    if (this.#reservation.isGranted) this.#patienceWithSender.begin();
    else this.#hold();
  }

  /** For `SocketServer`: all that waited was taken by the kernel. */
  drained(): void {
    if (this.#isHeld) this.#readOn();
  }

  /** For `SocketServer`: the answers that wait become a frame. */
  sealReplies(): void {
    const frame = this.#replies.take();
    if (frame !== undefined) this.#socket.queue(frame);
    if (this.#socket.waitingBytes > UNREAD_BYTES) this.#patienceWithReader.begin();
  }

  /** For `SocketServer`. */
  ended(): void {
    this.#patienceWithReader.end();
    this.#patienceWithSender.end();
    this.#releaseReservation();
    this.#handlers?.onClose();
  }

  /** What came in one frame is taken as a whole: the limit may be passed by that much. */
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
    this.#patienceWithSender.begin();
  }

  #releaseReservation(): void {
    const reservation = this.#reservation;
    if (reservation === undefined) return;
    this.#reservation = undefined;
    this.#shares.receiving.release(reservation);
  }

  /** For `UnreadAnswers`. */
  giveUp(detail: string): void {
    this.#socket.close({ kind: 'sendBufferFull', detail });
  }

  /** Closes the connection over a frame that is not a request (N5). */
  #reject(reason: string): void {
    this.#socket.close({ kind: 'protocolError', detail: reason });
  }
}
