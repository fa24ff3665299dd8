/**
 * One Unix socket that carries frames, whoever is at the other end.
 *
 * Sending: the frames of one turn of the event loop become one write; what waits is bounded, and
 * beyond the bound this connection is given up (R3, R4), never another one. Receiving: bytes go
 * through a `FrameReader`; the first bad frame closes the connection, nothing is resynchronised
 * (N5). Reading can be paused, also between two frames of one chunk.
 *
 * Invariant: `onClose` is called exactly once, never from inside a call of the owner, and after
 * `close` or `onClose` no other callback comes.
 */

import type { Socket } from 'node:net';

import { FAREWELL_MS } from '../limits.js';
import type { Scheduler, Timer } from '../platform/ports/index.js';
import type { FrameKind } from '../wire/index.js';
import { FrameReader } from '../wire/index.js';
import type { CloseReason } from './close-reason.js';

/** Below this the frames of a turn are copied into one buffer; above, the kernel gathers them. */
const COALESCE_BYTES = 64 * 1024;

export interface FrameSocketHandlers {
  onFrame(kind: FrameKind, body: Uint8Array): void;
  onClose(reason: CloseReason): void;
  /** Everything that waited has been handed to the kernel. */
  onDrain?(): void;
  /** A frame of so many bytes has begun, and there is more of it to come. */
  onPartFrame?(frameBytes: number): void;
  /** What was queued is about to be written: the last moment to `queue` more of it. */
  onFlush?(): void;
}

export interface FrameLimits {
  readonly maxBodyBytes: number;
  readonly maxSendBufferBytes: number;
  /** Told how many more bytes wait to be sent now; negative: fewer (R9). */
  readonly countWaiting?: (changeBytes: number) => void;
}

export interface FrameSocketOptions extends FrameLimits {
  readonly scheduler: Scheduler;
}

/** Of this socket, handshake included. */
export interface TrafficCounters {
  bytesSent: number;
  bytesReceived: number;
}

export class FrameSocket {
  readonly traffic: TrafficCounters = {
    bytesSent: 0,
    bytesReceived: 0,
  };
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  readonly #scheduler: Scheduler;
  #limits: FrameLimits;
  /** What `countWaiting` has heard of and that still waits. */
  #countedBytes = 0;
  #handlers: FrameSocketHandlers | undefined;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #isFlushDeferred = false;
  #isPaused = false;
  #isPumping = false;
  #reason: CloseReason | undefined;
  #farewell: Timer | undefined;

  constructor(socket: Socket, options: FrameSocketOptions) {
    this.#socket = socket;
    this.#reader = new FrameReader(options.maxBodyBytes);
    this.#scheduler = options.scheduler;
    this.#limits = options;
    socket.on('data', (chunk: Uint8Array) => this.#receive(chunk));
    socket.on('drain', () => this.#handlers?.onDrain?.());
    socket.on('error', (error) => this.close({ kind: 'disconnected', detail: error.message }));
    // The other end has finished: nothing here is half-open, what waits could reach nobody.
    socket.on('end', () => this.close({ kind: 'disconnected', detail: undefined }));
    socket.on('close', () => this.#closed());
  }

  /** May be called again: the handshake hands the socket on, with its unread frames. */
  setHandlers(handlers: FrameSocketHandlers): void {
    this.#handlers = handlers;
  }

  /** After the handshake a connection gets the limits of its role (N5, N6). */
  setLimits(limits: FrameLimits): void {
    this.#reader.setMaxBodyBytes(limits.maxBodyBytes);
    this.#limits = limits;
  }

  get isClosed(): boolean {
    return this.#reason !== undefined;
  }

  /** Bytes that the kernel has not taken yet. */
  get waitingBytes(): number {
    return this.#pendingBytes + this.#socket.writableLength;
  }

  /** Of all that was flushed, what the kernel has taken. */
  get takenBytes(): number {
    return this.traffic.bytesSent - this.#socket.writableLength;
  }

  /** As `queue`, and flushes at the end of this turn. */
  send(frame: Uint8Array): boolean {
    const isTaken = this.queue(frame);
    if (isTaken) this.flushLater();
    return isTaken;
  }

  /** Takes a whole frame for the next flush. False: the connection is closed, or is given up now. */
  queue(frame: Uint8Array): boolean {
    if (this.#reason !== undefined) return false;
    const waitingBytes = this.waitingBytes + frame.length;
    const { maxSendBufferBytes } = this.#limits;
    if (waitingBytes > maxSendBufferBytes) {
      const detail = `${waitingBytes} bytes wait to be sent, ${maxSendBufferBytes} allowed`;
      this.close({ kind: 'sendBufferFull', detail });
      return false;
    }
    this.#pending.push(frame);
    this.#pendingBytes += frame.length;
    this.#count(frame.length);
    return !this.isClosed;
  }

  /** At the end of this turn; `onFlush` is asked for more then. */
  flushLater(): void {
    if (this.#isFlushDeferred) return;
    this.#isFlushDeferred = true;
    this.#scheduler.defer(() => {
      this.#isFlushDeferred = false;
      this.flush();
    });
  }

  /** One write for all frames of this turn. */
  flush(): void {
    if (this.#reason !== undefined) return;
    this.#handlers?.onFlush?.();
    const frames = this.#pending;
    if (frames.length === 0 || this.isClosed) return;
    const sizeBytes = this.#pendingBytes;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.traffic.bytesSent += sizeBytes;
    const written = this.#limits.countWaiting && (() => this.#taken(sizeBytes));
    if (frames.length === 1) {
      this.#socket.write(frames[0]!, written);
    } else if (sizeBytes <= COALESCE_BYTES) {
      this.#socket.write(concatenate(frames, sizeBytes), written);
    } else {
      this.#socket.cork();
      const last = frames.pop()!;
      for (const frame of frames) this.#socket.write(frame);
      this.#socket.write(last, written);
      this.#socket.uncork();
    }
  }

  /** No frame is handed out until `resume`; the kernel's buffer then stops the sender. */
  pause(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#socket.pause();
  }

  resume(): void {
    if (!this.#isPaused || this.#reason !== undefined) return;
    this.#isPaused = false;
    this.#socket.resume();
    // Frames of a chunk that was cut short by the pause; not from inside the caller's call.
    this.#scheduler.defer(() => this.#pump());
  }

  /** From now on, an open connection alone does not keep the process alive. */
  unref(): void {
    this.#socket.unref();
  }

  /** Closes at once; what waits is lost (N9). `onClose` follows, with this reason. */
  close(reason: CloseReason): void {
    this.#reason ??= reason;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#count(-this.#countedBytes);
    this.#socket.destroy();
  }

  /**
   * Sends what is queued, then closes. Gives up after FAREWELL_MS if the other end does not read.
   */
  closeAfterFlush(reason: CloseReason): void {
    if (this.#reason !== undefined) return;
    this.flush();
    this.#reason = reason;
    this.#farewell = this.#scheduler.after(FAREWELL_MS, () => this.#socket.destroy());
    this.#socket.end(() => this.#socket.destroy());
  }

  #receive(chunk: Uint8Array): void {
    if (this.#reason !== undefined) return;
    this.traffic.bytesReceived += chunk.length;
    // Node gives a Buffer, whose parts would be Buffers, too: several times as dear to make.
    this.#reader.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    this.#pump();
  }

  #pump(): void {
    // A handler that pauses and resumes must not deliver frames out of order.
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      while (!this.#isPaused && this.#reason === undefined) {
        const result = this.#reader.next();
        if (result === undefined) {
          const frameBytes = this.#reader.openFrameBytes;
          if (frameBytes > 0) this.#handlers?.onPartFrame?.(frameBytes);
          break;
        }
        if (result.kind === 'error') {
          this.close({ kind: 'protocolError', detail: result.error.reason });
          break;
        }
        this.#handlers?.onFrame(result.frameKind, result.body);
      }
    } finally {
      this.#isPumping = false;
    }
  }

  #count(changeBytes: number): void {
    if (this.#limits.countWaiting === undefined) return;
    this.#countedBytes += changeBytes;
    this.#limits.countWaiting(changeBytes);
  }

  /** By the kernel; a write that ends with its socket says so too, when nothing counts any more. */
  #taken(sizeBytes: number): void {
    if (this.#countedBytes > 0) this.#count(-sizeBytes);
  }

  #closed(): void {
    this.#farewell?.cancel();
    this.#count(-this.#countedBytes);
    this.#reason ??= { kind: 'disconnected', detail: undefined };
    const handlers = this.#handlers;
    this.#handlers = undefined;
    handlers?.onClose(this.#reason);
  }
}

function concatenate(frames: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const whole = new Uint8Array(sizeBytes);
  let offset = 0;
  for (const frame of frames) {
    whole.set(frame, offset);
    offset += frame.length;
  }
  return whole;
}
