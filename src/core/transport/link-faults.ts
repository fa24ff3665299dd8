/**
 * The faults that are currently injected into a node's links. A node applies faults to the frames
 * that it sends. If either direction of a link is cut (drops every frame), no new connection is
 * opened, because a handshake needs both.
 *
 * All faults are replaced together, and an unchanged fault keeps its delayed frames. A fault with a
 * duration expires automatically.
 */

import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Clock, Random, Scheduler, Timer } from '../base/platform/ports/index.ts';
import { NO_FAULT, type LinkFault } from '../store/wire/link-fault.ts';
import { FaultyDirection } from './faulty-direction.ts';

/** A fault of one of the node's own links. */
export interface ActiveFault {
  readonly from: Pid;
  readonly to: Pid;
  readonly fault: LinkFault;
  /** The time until the fault expires, or undefined if it lasts until it is replaced. */
  readonly remainingMs: number | undefined;
}

export interface LinkFaultsOptions {
  readonly pid: Pid;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** Sends a frame that has passed through the fault to its peer. */
  readonly deliver: (to: Pid, frame: Uint8Array) => void;
  /** See `FaultyDirectionOptions.onPiece`. */
  readonly onPiece?: (to: Pid) => void;
  /** Called when neither direction of the link to `peer` is cut any longer. */
  readonly onUnblocked: (peer: Pid) => void;
}

interface Outgoing {
  readonly fault: LinkFault;
  readonly direction: FaultyDirection;
}

export class LinkFaults {
  readonly #options: LinkFaultsOptions;
  readonly #outgoing = new Map<Pid, Outgoing>();
  /** The peers whose direction towards this node is cut. */
  #cutOff: ReadonlySet<Pid> = new Set();
  #faults: readonly ActiveFault[] = [];
  #setAtMs = 0;
  #timer: Timer | undefined;

  constructor(options: LinkFaultsOptions) {
    this.#options = options;
  }

  /** Returns the fault on frames sent to `peer`, or undefined if there is none. */
  faultTo(peer: Pid): LinkFault | undefined {
    return this.#outgoing.get(peer)?.fault;
  }

  isBlocked(peer: Pid): boolean {
    return this.#cutOff.has(peer) || this.faultTo(peer)?.isCut === true;
  }

  /** Returns the bytes for this peer that a rate limit is holding back. */
  waitingBytes(to: Pid): number {
    return this.#outgoing.get(to)?.direction.waitingBytes ?? 0;
  }

  /**
   * Passes a frame through the link's fault. Returns false if there is no fault, in which case the
   * caller sends the frame itself.
   */
  take(to: Pid, frame: Uint8Array): boolean {
    const outgoing = this.#outgoing.get(to);
    if (outgoing === undefined) return false;
    outgoing.direction.send(frame);
    return true;
  }

  /** Replaces all faults. Faults on links between other nodes are ignored. */
  set(faults: readonly ActiveFault[]): void {
    const { pid, clock } = this.#options;
    this.#setAtMs = clock.nowMs();
    this.#faults = faults.filter(({ from, to }) => from !== to && (from === pid || to === pid));
    this.#apply();
  }

  close(): void {
    this.#timer?.cancel();
    for (const { direction } of this.#outgoing.values()) direction.discard();
    this.#outgoing.clear();
  }

  #apply(): void {
    const { pid } = this.#options;
    const elapsedMs = this.#options.clock.nowMs() - this.#setAtMs;
    const live = this.#faults.filter(({ remainingMs }) => (remainingMs ?? Infinity) > elapsedMs);
    const peers = new Set(this.#faults.map(({ from, to }) => (from === pid ? to : from)));
    const wereBlocked = [...this.#cutOff, ...this.#outgoing.keys()].filter((peer) =>
      this.isBlocked(peer),
    );
    const incoming = live.filter(({ to, fault }) => to === pid && fault.isCut);
    this.#cutOff = new Set(incoming.map(({ from }) => from));
    for (const peer of new Set([...peers, ...this.#outgoing.keys()])) {
      const found = live.find(({ from, to }) => from === pid && to === peer);
      this.#setOutgoing(peer, found?.fault);
    }
    for (const peer of new Set(wereBlocked)) {
      if (!this.isBlocked(peer)) this.#options.onUnblocked(peer);
    }
    this.#armExpiry(live, elapsedMs);
  }

  #setOutgoing(peer: Pid, fault: LinkFault | undefined): void {
    const before = this.#outgoing.get(peer);
    if (before !== undefined && fault !== undefined && isSameFault(before.fault, fault)) return;
    this.#outgoing.delete(peer);
    if (fault?.isCut === true) before?.direction.discard();
    else before?.direction.end();
    if (fault === undefined) return;
    const { clock, scheduler, random, deliver } = this.#options;
    const direction = new FaultyDirection({
      fault,
      clock,
      scheduler,
      random,
      deliver: (frame) => deliver(peer, frame),
      onPiece: () => this.#options.onPiece?.(peer),
    });
    this.#outgoing.set(peer, { fault, direction });
  }

  #armExpiry(live: readonly ActiveFault[], elapsedMs: number): void {
    this.#timer?.cancel();
    const nextMs = Math.min(...live.map(({ remainingMs }) => remainingMs ?? Infinity));
    if (nextMs === Infinity) return;
    const { scheduler } = this.#options;
    this.#timer = scheduler.after(Math.max(0, nextMs - elapsedMs), () => this.#apply());
  }
}

function isSameFault(a: LinkFault, b: LinkFault): boolean {
  return (Object.keys(NO_FAULT) as (keyof LinkFault)[]).every((name) => a[name] === b[name]);
}
