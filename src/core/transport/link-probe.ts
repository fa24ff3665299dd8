/**
 * Detects a TCP connection that has died silently (N17). The kernel retransmits ever more rarely,
 * so after a long partition such a connection stays dead long after the network has recovered.
 *
 * The node that dialled sends an `alive` frame once per interval, and the peer answers on the same
 * connection. The probes bypass injected faults, so they measure the real network.
 */

import type { Clock, Scheduler, Timer } from '../base/platform/ports/index.ts';
import { decodeAlive, encodeAlive } from '../store/wire/alive-codec.ts';
import type { FrameSocket } from './frame-socket.ts';

/** Silence is counted in intervals and not in time, so a pause of this process is not silence. */
const SILENT_INTERVALS = 2;

type ProbedSocket = Pick<FrameSocket, 'send' | 'close'>;

export interface LinkProbeOptions {
  readonly socket: ProbedSocket;
  readonly intervalMs: number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Called once per interval while the connection is silent. */
  onSilent(silentMs: number): void;
  /** Called for each answer. */
  onHeard(): void;
}

export class LinkProbe {
  /** The most recent round trip, including the time spent behind other frames. */
  rttMs: number | undefined;
  readonly #options: LinkProbeOptions;
  /** When each unanswered probe was sent. */
  readonly #sentAtMs = new Map<number, number>();
  #lastNumber = 0;
  #intervalsSinceAnswer = 0;
  #timer: Timer | undefined;

  constructor(options: LinkProbeOptions) {
    this.#options = options;
    this.#probe();
  }

  /** Handles the body of an `alive` frame from the peer. */
  answered(body: Uint8Array): void {
    const number = readNumber(this.#options.socket, body);
    if (number === undefined) return;
    const sentAtMs = this.#sentAtMs.get(number);
    if (sentAtMs !== undefined) this.rttMs = this.#options.clock.nowMs() - sentAtMs;
    this.#sentAtMs.delete(number);
    this.#intervalsSinceAnswer = 0;
    this.#options.onHeard();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #probe(): void {
    const { socket, intervalMs, clock, scheduler } = this.#options;
    this.#timer = scheduler.after(intervalMs, () => this.#probe());
    this.#sentAtMs.set(++this.#lastNumber, clock.nowMs());
    socket.send(encodeAlive(this.#lastNumber));
    const intervals = this.#intervalsSinceAnswer++;
    if (intervals >= SILENT_INTERVALS) this.#options.onSilent(intervals * intervalMs);
  }
}

/** The answering end of a probed connection. */
export class ProbeResponder {
  private readonly socket: ProbedSocket;
  private readonly intervalMs: number;
  private readonly clock: Clock;
  #answeredAtMs: number;

  constructor(socket: ProbedSocket, intervalMs: number, clock: Clock) {
    this.socket = socket;
    this.intervalMs = intervalMs;
    this.clock = clock;
    this.#answeredAtMs = clock.nowMs();
  }

  /** Handles the body of an `alive` frame from the peer. */
  probed(body: Uint8Array): void {
    const number = readNumber(this.socket, body);
    if (number !== undefined) this.#answer(number);
  }

  /**
   * Notes that bytes have arrived. On a slow link the probes wait behind large frames, and the peer
   * must not replace a connection that is making progress.
   */
  received(): void {
    if (this.clock.nowMs() - this.#answeredAtMs > this.intervalMs) this.#answer(0);
  }

  #answer(number: number): void {
    this.#answeredAtMs = this.clock.nowMs();
    this.socket.send(encodeAlive(number));
  }
}

/** Closes the connection if the body is malformed (N5). */
function readNumber(socket: ProbedSocket, body: Uint8Array): number | undefined {
  const number = decodeAlive(body);
  if (number.ok) return number.value;
  socket.close({ kind: 'protocolError', detail: number.error.reason });
  return undefined;
}
