/**
 * The network between simulated nodes: one connection per direction, carrying bytes in virtual
 * time.
 *
 * It never interprets or modifies bytes (frames have their own checksums). A frame is either lost
 * or delivered whole, unless its connection ends in the middle of it. Links are reported up and
 * down as in `transport/peer-link.ts`, and only to running nodes.
 *
 * A cut affects one direction only. It closes that direction's connection or, if silent, drops its
 * frames. The reply to a handshake in the opposite direction always gets through.
 */

import { HANDSHAKE_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { EventQueue } from '../base/event-queue.ts';
import type { NetworkPlan } from '../base/plan.ts';
import type { Prng } from '../base/prng.ts';
import { Connection } from './connection.ts';
import { FrameFate, type NetworkEvent } from './frame-fate.ts';
import type { HostLink } from './host-link.ts';
import { LinkEnd } from './link-end.ts';
import { FAIR, Path, type LinkWeather } from './path.ts';

export interface NetworkHandlers {
  /** Delivers the next chunk of a connection's stream. Frames may be split at any byte. */
  onBytes(to: number, from: number, bytes: Uint8Array, connection: number): void;
  /** Whether the handshake between these two nodes succeeds. */
  isWelcome(at: number, peer: number): boolean;
  /** Whether node `at` redials this peer by itself, rather than only when the peer connects. */
  isKept(at: number, peer: number): boolean;
  onUp(at: number, peer: number): void;
  onDown(at: number, peer: number): void;
}

export interface SimulatedNetworkOptions {
  readonly pids: readonly number[];
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly plan: NetworkPlan;
  readonly handlers: NetworkHandlers;
  readonly onEvent?: (event: NetworkEvent) => void;
}

export type { NetworkEvent } from './frame-fate.ts';

const US_PER_MS = 1_000;

export class SimulatedNetwork {
  readonly #options: SimulatedNetworkOptions;
  readonly #queue: EventQueue;
  readonly #fate: FrameFate;
  readonly #paths = new Map<number, Map<number, Path>>();
  /** The link ends of each running node, by peer. */
  readonly #ends = new Map<number, Map<number, LinkEnd>>();
  /** Handshakes that a silent cut is blocking. They complete if it heals before they time out. */
  readonly #heldDials = new Map<Path, Connection>();
  #connectionCount = 0;

  constructor(options: SimulatedNetworkOptions) {
    this.#options = options;
    this.#queue = options.queue;
    const { prng, pids, plan } = options;
    this.#fate = new FrameFate({ plan, prng: prng.split('chunks'), onEvent: options.onEvent });
    for (const pid of pids) this.add(pid);
  }

  /** Adds a new node to the network. */
  add(pid: number): void {
    const others = [...this.#paths.keys()];
    this.#paths.set(pid, new Map());
    for (const other of others) {
      this.#addPath(pid, other);
      const path = this.#addPath(other, pid);
      this.#ends.get(other)?.set(pid, this.#createEnd(path));
    }
  }

  /** Sends a frame, or drops it if there is no connection. */
  send(from: number, to: number, frame: Uint8Array): void {
    const connection = this.#end(from, to)?.openOutbound;
    if (connection === undefined) return;
    const isTaken = this.#fate.send(connection, frame);
    if (!isTaken) this.#break(connection);
  }

  /** Called when a process starts. The node then accepts connections and dials its peers. */
  nodeUp(pid: number): void {
    if (this.#ends.has(pid)) return;
    const ends = new Map<number, LinkEnd>();
    this.#ends.set(pid, ends);
    for (const path of this.#pathsFrom(pid).values()) ends.set(path.to, this.#createEnd(path));
    this.dialKept(pid);
  }

  /** Dials every peer for which `isKept` is true. Call this when that set may have changed. */
  dialKept(pid: number): void {
    for (const [peer, end] of this.#ends.get(pid) ?? []) {
      if (this.#options.handlers.isKept(pid, peer)) end.connect();
    }
  }

  /** Called when a process dies. Its peers notice after the data that its kernel still delivers. */
  nodeDown(pid: number): void {
    const ends = this.#ends.get(pid);
    if (ends === undefined) return;
    this.#ends.delete(pid);
    for (const end of ends.values()) {
      const { outboundConnection, inboundConnection } = end;
      end.close();
      outboundConnection?.endAfterPrefix();
      if (inboundConnection !== undefined) this.#closedByReceiver(inboundConnection);
    }
  }

  cut(from: number, to: number): void {
    const path = this.#path(from, to);
    if (path.isCut) return;
    path.isCut = true;
    const connection = this.#end(from, to)?.outboundConnection;
    if (connection !== undefined && !this.#options.plan.isCutSilent) this.#break(connection);
  }

  heal(from: number, to: number): void {
    const path = this.#path(from, to);
    path.isCut = false;
    const held = this.#heldDials.get(path);
    if (held === undefined) return;
    this.#heldDials.delete(path);
    this.#queue.after(path.drawLatencyUs(), () => {
      this.#dialArrives(held);
    });
  }

  healAll(): void {
    for (const paths of this.#paths.values()) {
      for (const { from, to } of paths.values()) this.heal(from, to);
    }
  }

  /** Holds back all frames on this path, including those in flight, until `untilUs`. */
  clog(from: number, to: number, untilUs: number): void {
    const path = this.#path(from, to);
    path.clogUntilUs = Math.max(path.clogUntilUs, untilUs);
  }

  /** Sets the extra loss and latency of a path until the next call. Connections stay open. */
  setWeather(from: number, to: number, weather: LinkWeather): void {
    this.#path(from, to).weather = weather;
  }

  /** Puts a node that has not started yet on a distant host. All other nodes must exist by now. */
  place(pid: number, host: HostLink): void {
    for (const path of this.#pathsFrom(pid).values()) {
      path.bottleneck = host.outbound;
      this.#path(path.to, pid).bottleneck = host.inbound;
    }
  }

  /** Whether both ends hold this direction's connection. It may still be silently cut. */
  isConnected(from: number, to: number): boolean {
    const connection = this.#end(from, to)?.openOutbound;
    return (
      connection !== undefined &&
      !connection.isEnded &&
      this.#end(to, from)?.inboundConnection === connection
    );
  }

  isCut(from: number, to: number): boolean {
    return this.#path(from, to).isCut;
  }

  /**
   * Stops losing, duplicating and reordering frames and breaking connections. Base latency, cuts
   * and clogs remain.
   */
  mend(): void {
    this.#fate.mend();
    for (const paths of this.#paths.values())
      for (const path of paths.values()) path.weather = FAIR;
  }

  #createEnd(path: Path): LinkEnd {
    const { handlers } = this.#options;
    return new LinkEnd({
      queue: this.#queue,
      prng: path.prng,
      dial: () => this.#dial(path),
      onClosedHere: (connection) => {
        this.#tell('replaced', connection.path);
        this.#closedByReceiver(connection);
      },
      onUp: () => handlers.onUp(path.from, path.to),
      onDown: () => handlers.onDown(path.from, path.to),
      isKept: () => handlers.isKept(path.from, path.to),
    });
  }

  #addPath(from: number, to: number): Path {
    const { prng, plan } = this.#options;
    const path = new Path({ from, to, prng: prng.split(`${from}→${to}`), plan });
    this.#pathsFrom(from).set(to, path);
    return path;
  }

  #dial(path: Path): Connection {
    const number = ++this.#connectionCount;
    const connection: Connection = new Connection({
      path,
      queue: this.#queue,
      onChunk: (bytes) => {
        const isHeld = this.#end(path.to, path.from)?.inboundConnection === connection;
        if (isHeld) this.#options.handlers.onBytes(path.to, path.from, bytes, number);
      },
      onStreamEnd: () => this.#end(path.to, path.from)?.inboundClosed(connection),
    });
    const arrivalUs = this.#queue.nowUs + path.drawLatencyUs();
    this.#queue.at(Math.max(arrivalUs, path.clogUntilUs), () => {
      this.#dialArrives(connection);
    });
    this.#queue.after(HANDSHAKE_TIMEOUT_MS * US_PER_MS, () => {
      this.#dialTimesOut(connection);
    });
    return connection;
  }

  #dialArrives(connection: Connection): void {
    const { path } = connection;
    if (connection.isEnded) return;
    const receiver = this.#end(path.to, path.from);
    if (path.isCut && this.#options.plan.isCutSilent) {
      this.#heldDials.set(path, connection);
    } else if (path.isCut || receiver === undefined) {
      this.#break(connection);
    } else {
      receiver.accept(connection);
      this.#queue.after(this.#path(path.to, path.from).drawLatencyUs(), () => {
        if (connection.isEnded) return;
        const dialler = this.#end(path.from, path.to);
        if (dialler !== undefined && !this.#options.handlers.isWelcome(path.from, path.to)) {
          this.#break(connection);
          return;
        }
        this.#tell('connected', path);
        dialler?.opened(connection);
      });
    }
  }

  #dialTimesOut(connection: Connection): void {
    const { path } = connection;
    const end = this.#end(path.from, path.to);
    if (end?.outboundConnection !== connection || end.openOutbound === connection) return;
    if (this.#heldDials.get(path) === connection) this.#heldDials.delete(path);
    connection.end();
    end.dialFailed(connection);
    this.#queue.after(path.drawLatencyUs(), () => {
      this.#end(path.to, path.from)?.inboundClosed(connection);
    });
  }

  /** Drops everything in flight. Each end notices after its own delay. */
  #break(connection: Connection): void {
    const { path } = connection;
    connection.end();
    this.#queue.after(path.drawLatencyUs(), () => {
      this.#end(path.to, path.from)?.inboundClosed(connection);
    });
    this.#closedByReceiver(connection);
  }

  #closedByReceiver(connection: Connection): void {
    const { from, to } = connection.path;
    connection.end();
    this.#queue.after(this.#path(to, from).drawLatencyUs(), () => {
      this.#end(from, to)?.outboundClosed(connection);
    });
  }

  #tell(kind: NetworkEvent['kind'], { from, to }: Path): void {
    this.#options.onEvent?.({ kind, from, to });
  }

  #end(at: number, peer: number): LinkEnd | undefined {
    return this.#ends.get(at)?.get(peer);
  }

  #pathsFrom(pid: number): Map<number, Path> {
    const paths = this.#paths.get(pid);
    if (paths === undefined) throw new RangeError(`node ${pid} is not in this network`);
    return paths;
  }

  #path(from: number, to: number): Path {
    const path = this.#pathsFrom(from).get(to);
    if (path === undefined) throw new RangeError(`no link ${from} → ${to} in this network`);
    return path;
  }
}
