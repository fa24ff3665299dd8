/**
 * A Unix or TLS socket that carries frames, to either a peer or a client.
 *
 * The frames that are sent in one event loop turn become one write. The send buffer is bounded, and
 * an overflow closes this connection without affecting others (R3, R4). Received bytes go through a
 * `FrameReader`. The first bad frame closes the connection; the stream is never resynchronised
 * (N5). Reading can be paused, even between two frames of one chunk.
 *
 * Invariant: `onClose` is called exactly once, and never synchronously from a method call. No other
 * handler is called after `close()` or `onClose`.
 */

import type { Socket } from 'node:net';

import { CLOSE_TIMEOUT_MS } from '../base/limits.ts';
import { noteTraffic } from '../base/platform/memory/dead-buffers.ts';
import type { Scheduler, Timer } from '../base/platform/ports/index.ts';
import type { FrameKind } from '../log/wire/frame.ts';
import { FrameReader } from '../log/wire/frame-reader.ts';
import type { CloseReason } from './close-reason.ts';

/**
 * Up to this total size, frames are copied into one buffer. Larger flushes use a vectored write.
 */
const COALESCE_BYTES = 64 * 1024;
/**
 * Node reports a write only once the kernel has accepted all of it. Output that is counted is therefore
 * written in pieces of this size, or a slow reader would look like one that has stopped (R14).
 */
const PIECE_BYTES = 512 * 1024;

export interface FrameSocketHandlers {
  onFrame(kind: FrameKind, body: Uint8Array): void;
  onClose(reason: CloseReason): void;
  /** Called when the kernel has accepted all buffered output, or a piece of a large backlog. */
  onDrain?(): void;
  /** Called when only part of a frame has arrived. `frameBytes` is the size of the whole frame. */
  onPartFrame?(frameBytes: number): void;
  /**
   * Called for each chunk of received bytes, after its frames have been delivered. `openBytes` is
   * what has arrived of the next frame.
   */
  onBytes?(sizeBytes: number, openBytes: number): void;
  /** Called just before a flush. Frames that the handler queues are included in that flush. */
  onFlush?(): void;
}

export interface FrameLimits {
  readonly maxBodyBytes: number;
  readonly maxSendBufferBytes: number;
  /** Called with every change in the number of buffered output bytes, positive or negative (R9). */
  readonly countWaiting?: (changeBytes: number) => void;
}

export interface FrameSocketOptions extends FrameLimits {
  readonly scheduler: Scheduler;
}

/** The traffic of one socket, including the handshake. */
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
  /** The buffered bytes that have been reported to `countWaiting` and not yet subtracted. */
  #countedBytes = 0;
  #handlers: FrameSocketHandlers | undefined;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  /** The flushed output that waits until the kernel has accepted the current piece. */
  #backlog: Uint8Array[] = [];
  #backlogBytes = 0;
  #isFlushDeferred = false;
  #isPaused = false;
  #isPumping = false;
  #reason: CloseReason | undefined;
  #closeTimer: Timer | undefined;

  constructor(socket: Socket, options: FrameSocketOptions) {
    this.#socket = socket;
    this.#reader = new FrameReader(options.maxBodyBytes);
    this.#scheduler = options.scheduler;
    this.#limits = options;
    socket.on('data', (chunk: Uint8Array) => this.#receive(chunk));
    socket.on('drain', () => this.#handlers?.onDrain?.());
    socket.on('error', (error) =>
      this.close({ kind: 'disconnected', detail: error.message, cause: error }),
    );
    // Half-open connections are not used: once the other end finishes, buffered output is useless.
    socket.on('end', () => this.close({ kind: 'disconnected', detail: undefined }));
    socket.on('close', () => this.#closed());
  }

  /** Replaces the handlers, for example after the handshake. Unread frames go to the new ones. */
  setHandlers(handlers: FrameSocketHandlers): void {
    this.#handlers = handlers;
  }

  /** Replaces the handshake's limits with the limits for a peer or a client (N5, N6). */
  setLimits(limits: FrameLimits): void {
    this.#reader.setMaxBodyBytes(limits.maxBodyBytes);
    this.#limits = limits;
  }

  get isClosed(): boolean {
    return this.#reason !== undefined;
  }

  /** The output bytes that the kernel has not accepted yet. */
  get waitingBytes(): number {
    return this.#pendingBytes + this.#backlogBytes + this.#socket.writableLength;
  }

  /** The total output bytes that the kernel has accepted. */
  get takenBytes(): number {
    return this.traffic.bytesSent - this.#backlogBytes - this.#socket.writableLength;
  }

  /** Like `queue()`, but also schedules a flush for the end of this event loop turn. */
  send(frame: Uint8Array): boolean {
    const isTaken = this.queue(frame);
    if (isTaken) this.flushLater();
    return isTaken;
  }

  /**
   * Queues a frame for the next flush. Returns false if the connection is closed, or if this frame
   * overflows the send buffer and closes it.
   */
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

  /** Schedules a flush for the end of this event loop turn. */
  flushLater(): void {
    if (this.#isFlushDeferred) return;
    this.#isFlushDeferred = true;
    this.#scheduler.defer(() => {
      this.#isFlushDeferred = false;
      this.flush();
    });
  }

  /** Writes all queued frames, usually in one system call. */
  flush(): void {
    if (this.#reason !== undefined) return;
    this.#handlers?.onFlush?.();
    const frames = this.#pending;
    if (frames.length === 0 || this.isClosed) return;
    const sizeBytes = this.#pendingBytes;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.traffic.bytesSent += sizeBytes;
    noteTraffic(sizeBytes);
    const isLarge = this.#backlogBytes > 0 || this.#socket.writableLength + sizeBytes > PIECE_BYTES;
    if (!isLarge || this.#limits.countWaiting === undefined) {
      this.#write(frames, sizeBytes);
      return;
    }
    for (const frame of frames) this.#backlog.push(frame);
    this.#backlogBytes += sizeBytes;
    if (this.#socket.writableLength === 0) this.#writeBacklog(PIECE_BYTES);
  }

  #writeBacklog(maxBytes: number): void {
    const sizeBytes = Math.min(maxBytes, this.#backlogBytes);
    if (sizeBytes === 0) return;
    let count = 0;
    let excessBytes = -sizeBytes;
    while (excessBytes < 0) excessBytes += this.#backlog[count++]!.length;
    const parts = this.#backlog.splice(0, count);
    if (excessBytes > 0) {
      const last = parts.pop()!;
      parts.push(last.subarray(0, -excessBytes));
      this.#backlog.unshift(last.subarray(-excessBytes));
    }
    this.#backlogBytes -= sizeBytes;
    this.#write(parts, sizeBytes);
  }

  #write(frames: Uint8Array[], sizeBytes: number): void {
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

  /** Stops delivering frames until `resume()`. The kernel's buffer then applies backpressure. */
  pause(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#socket.pause();
  }

  resume(): void {
    if (!this.#isPaused || this.#reason !== undefined) return;
    this.#isPaused = false;
    this.#socket.resume();
    // Deliver the frames that were already buffered, but not synchronously from this call.
    this.#scheduler.defer(() => this.#pump());
  }

  /** Lets the process exit even though this connection is open. */
  unref(): void {
    this.#socket.unref();
  }

  /**
   * Closes immediately and discards buffered output (N9). `onClose` is called later with `reason`.
   */
  close(reason: CloseReason): void {
    this.#reason ??= reason;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#backlog = [];
    this.#backlogBytes = 0;
    this.#count(-this.#countedBytes);
    this.#socket.destroy();
  }

  /**
   * Sends what is queued, then closes. Gives up after CLOSE_TIMEOUT_MS if the other end does not
   * read.
   */
  closeAfterFlush(reason: CloseReason): void {
    if (this.#reason !== undefined) return;
    this.flush();
    this.#writeBacklog(Infinity);
    this.#reason = reason;
    this.#closeTimer = this.#scheduler.after(CLOSE_TIMEOUT_MS, () => this.#socket.destroy());
    this.#socket.end(() => this.#socket.destroy());
  }

  #receive(chunk: Uint8Array): void {
    if (this.#reason !== undefined) return;
    this.traffic.bytesReceived += chunk.length;
    noteTraffic(chunk.length);
    // Use a plain Uint8Array, because subarrays of a Buffer are several times slower to create.
    this.#reader.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    this.#pump();
    if (!this.isClosed) this.#handlers?.onBytes?.(chunk.length, this.#reader.bufferedBytes);
  }

  #pump(): void {
    // Guard against re-entry, so that a handler that pauses and resumes cannot reorder frames.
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

  /**
   * Records a completed write. Node also calls back after the socket has closed, when the count has
   * already been reset.
   */
  #taken(sizeBytes: number): void {
    if (this.#countedBytes > 0) this.#count(-sizeBytes);
    if (this.#backlogBytes === 0 || this.#socket.writableLength > 0 || this.#socket.destroyed)
      return;
    this.#writeBacklog(PIECE_BYTES);
    // Node emits no `drain` for a piece that the kernel has accepted at once.
    this.#handlers?.onDrain?.();
  }

  #closed(): void {
    this.#closeTimer?.cancel();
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
