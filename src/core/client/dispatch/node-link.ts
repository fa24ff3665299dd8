/**
 * The connection to one node, with its queued and in-flight calls.
 *
 * The link neither routes calls nor interprets responses, but it detects an unresponsive node. The
 * kernel accepts connections even for a stopped process (N4), so a link that gets no response sends
 * a ping, and gives up its connection if the ping is not answered either. Any bytes from the node are
 * a sign of life, including its receipts for a request that is still arriving (R14).
 */

import { OmnikvError } from '../../base/errors.ts';
import { Fifo } from '../../base/fifo.ts';
import { MAX_CLIENT_INFLIGHT_REQUESTS } from '../../base/limits.ts';
import { busyNoticeIn } from '../../store/wire/client-busy-notice.ts';
import type { ServerReply, ServerReplyBody } from '../../store/wire/client-messages.ts';
import { isReceipt } from '../../store/wire/client-receipt.ts';
import type { BusyLeader } from './busy-leader.ts';
import type { Call } from './call.ts';
import { InFlightCalls } from './in-flight-calls.ts';
import type { ConnectionHandlers, Connector, NodeConnection, NodeHello } from './connector.ts';

const CONNECT_TIMEOUT_MS = 1_000;
/** Over a network, a name lookup and three round trips precede the end of the handshake. */
export const REMOTE_CONNECT_TIMEOUT_MS = 3_000;
/** A local handshake normally takes a millisecond. After this long, queued calls try another node. */
export const SLOW_CONNECT_MS = 200;
export const SILENCE_MS = 500;
/**
 * The server gets this share of the remaining time, so that its response arrives before the
 * client's deadline.
 */
const DEADLINE_SHARE = 0.95;
/** A call that is further past its deadline has missed a tick, because the program was blocked. */
const MAX_OVERDUE_MS = 10;

export interface LinkOwner {
  readonly floorIdx: number;
  readonly busyLeader: BusyLeader;
  nowMs(): number;
  /** Whether the node is on another host. */
  isRemote(pid: number): boolean;
  /** The node's name in messages. */
  nameOf(pid: number): string;
  /** Whether requests should ask to be relayed, because the leader is unreachable (X7). */
  needsRelayAt(nowMs: number): boolean;
  linkOpened(link: NodeLink, hello: NodeHello): void;
  linkAnswered(link: NodeLink, call: Call, body: ServerReplyBody): void;
  /** The link returns a call without sending it, because its deadline has passed. */
  linkSkipped(call: Call): void;
  /** The link is still connecting, and returns its queued calls in `unsent`. */
  linkSlow(link: NodeLink, unsent: readonly Call[]): void;
  /**
   * The calls in `ended.sent` will get no response. The calls in `ended.unsent` were never sent.
   */
  linkClosed(link: NodeLink, ended: LinkEnd): void;
}

export interface LinkEnd {
  readonly cause: OmnikvError;
  /** The link timed out waiting for the handshake or for the response to a ping. */
  readonly isHung: boolean;
  readonly sent: readonly Call[];
  readonly unsent: readonly Call[];
}

/** A connection that the link has given up, with the writes that it carried, by request id. */
interface SilentConnection {
  readonly connection: NodeConnection;
  readonly writes: ReadonlyMap<number, Call>;
}

export class NodeLink {
  readonly pid: number;
  /** When a large request or response last made progress. All other calls wait behind it. */
  movedAtMs = -Infinity;
  readonly #owner: LinkOwner;
  readonly #connector: Connector;
  #connection: NodeConnection | undefined;
  /**
   * The node may only have been slow, and its response may be the last chance to learn the outcome of a
   * write. This connection therefore stays open while one of its writes is retried elsewhere (C4).
   */
  #silent: SilentConnection | undefined;
  #isOpen = false;
  #isClogged = false;
  readonly #sent = new InFlightCalls();
  readonly #unsent = new Fifo<Call>();
  /**
   * When the current silence began: the start of connecting, the last response, or the last ping.
   */
  #quietSinceMs = 0;
  #isRemote = false;
  /** The silence after which the link sends a ping, and after which it gives up on that ping. */
  #silenceMs = SILENCE_MS;
  #receivedBytes = 0;
  /** Whether an earlier tick has seen a part of the response that is arriving. */
  #isWithinResponse = false;
  #hasHeard = false;
  /**
   * A call ended without its response, and the node has been silent since. The silence then keeps
   * counting, because calls with short deadlines may all end before it is long enough.
   */
  #isResponseOwed = false;
  #pingId = 0;
  /** The sent calls that may keep the node silent. Some may have been answered since. */
  #longCalls: Call[] = [];

  constructor(pid: number, connector: Connector, owner: LinkOwner) {
    this.pid = pid;
    this.#connector = connector;
    this.#owner = owner;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  isMovingAt(nowMs: number): boolean {
    return nowMs - this.movedAtMs < this.#silenceMs;
  }

  submit(call: Call, nowMs: number): void {
    call.link = this;
    call.wakeAtMs = undefined;
    if (this.#unsent.length === 0 && this.#hasRoom() && !call.isEnded) {
      this.#send(call, nowMs);
      return;
    }
    if (call.route.lane === 'urgent') this.#unsent.unshift(call);
    else this.#unsent.push(call);
    if (this.#isOpen) this.#sendWaiting(nowMs);
    else this.#connect();
  }

  /** Drops a call that has ended. A late response to it is ignored. */
  forget(call: Call): void {
    if (call.requestId !== 0) this.#isResponseOwed = true;
    // A queued call stays in the queue, and is skipped later because it has ended.
    this.#sent.remove(call);
    call.link = undefined;
  }

  /** Removes and returns the queued calls, so that they can be sent to another node. */
  takeUnsent(): Call[] {
    const unsent = this.#unsent.take().filter((call) => !call.isEnded);
    for (const call of unsent) call.link = undefined;
    return unsent;
  }

  /**
   * Checks the timeouts. The owner calls this on each of its ticks, which run while calls are
   * pending.
   */
  tick(nowMs: number): void {
    if (this.#connection === undefined) return;
    const timeoutMs = this.#isRemote ? REMOTE_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
    if (this.#isOpen) this.#tickOpen(nowMs);
    else if (nowMs - this.#quietSinceMs >= timeoutMs) this.#giveUp('no handshake');
    else if (nowMs - this.#quietSinceMs >= SLOW_CONNECT_MS && this.#unsent.length > 0) {
      this.#owner.linkSlow(this, this.takeUnsent());
    }
  }

  /** Closes a connection that was given up, once none of its writes waits for a result. */
  closeUnneeded(): void {
    if (this.#silent?.writes.values().every(({ isEnded }) => isEnded) === true) this.#closeSilent();
  }

  close(): void {
    this.#closeSilent();
    this.#connection?.close();
    this.#connection = undefined;
    this.#isOpen = false;
  }

  #tickOpen(nowMs: number): void {
    // On a slow network, a large response can take longer to arrive than the silence may last.
    const receivedBytes = this.#connection?.receivedBytes?.() ?? 0;
    if (!this.#hasHeard && receivedBytes !== this.#receivedBytes) {
      if (this.#isWithinResponse) this.movedAtMs = nowMs;
      this.#isWithinResponse = this.#hasHeard = true;
    }
    this.#receivedBytes = receivedBytes;
    const isExcused = this.#owner.busyLeader.excuses(this.pid, nowMs);
    if (this.#hasHeard || isExcused || (this.#sent.isEmpty && !this.#isResponseOwed)) {
      this.#hasHeard = false;
      this.#isResponseOwed = false;
      this.#pingId = 0;
      this.#quietSinceMs = nowMs;
    }
    if (nowMs - this.#quietSinceMs < this.#silenceMs) return;
    if (this.#pingId !== 0) {
      if (nowMs - this.#quietSinceMs >= this.#silenceMs + this.#busyMs())
        this.#giveUp('no sign of life');
      return;
    }
    this.#pingId = this.#sent.nextId();
    this.#quietSinceMs = nowMs;
    this.#connection?.send({ id: this.#pingId, deadlineMs: SILENCE_MS, body: { kind: 'ping' } });
  }

  /** For how long the calls in flight may keep the node silent. */
  #busyMs(): number {
    const inFlight = this.#longCalls.filter(({ link }) => link === this);
    return inFlight.reduce((mostMs, { busyMs }) => Math.max(mostMs, busyMs), 0);
  }

  #connect(): void {
    if (this.#connection !== undefined) return;
    this.#quietSinceMs = this.#owner.nowMs();
    this.#isRemote = this.#owner.isRemote(this.pid);
    const connection: NodeConnection = this.#connector(
      this.pid,
      this.#handlers(() => connection),
    );
    this.#connection = connection;
  }

  /** Ignores the events of a connection that was replaced, except for late results. */
  #handlers(own: () => NodeConnection): ConnectionHandlers {
    const isCurrent = () => this.#connection !== undefined && this.#connection === own();
    return {
      opened: (hello) => {
        if (!isCurrent()) return;
        // The duration of the handshake is an upper bound of the round trip.
        const handshakeMs = this.#owner.nowMs() - this.#quietSinceMs;
        this.#silenceMs = SILENCE_MS + (this.#isRemote ? handshakeMs : 0);
        this.#isOpen = true;
        this.#isClogged = false;
        this.#hasHeard = true;
        this.#owner.linkOpened(this, hello);
        this.#sendWaiting();
      },
      replied: (reply) => {
        if (isCurrent()) this.#replied(reply);
        else if (this.#silent?.connection === own()) this.#repliedLate(reply);
      },
      closed: (cause) => {
        if (isCurrent()) this.#closed(cause, { isHung: false });
      },
      drained: () => {
        this.#isClogged = false;
        if (isCurrent()) this.#sendWaiting();
      },
    };
  }

  /** One slot is reserved for a ping. */
  #hasRoom(): boolean {
    return this.#isOpen && !this.#isClogged && this.#sent.count < MAX_CLIENT_INFLIGHT_REQUESTS - 1;
  }

  #sendWaiting(knownNowMs?: number): void {
    if (!this.#isOpen || this.#unsent.length === 0) return;
    const nowMs = knownNowMs ?? this.#owner.nowMs();
    while (this.#unsent.length > 0 && this.#hasRoom()) {
      const call = this.#unsent.shift()!;
      if (!call.isEnded) this.#send(call, nowMs);
    }
  }

  #send(call: Call, nowMs: number): void {
    const leftMs = Math.max(call.deadlineAtMs, call.stallsAtMs) - nowMs;
    // Responses are read before deadlines are checked, and can let an expired call go on. Sending it
    // would turn a certain failure into an unknown outcome (C4).
    if (leftMs < -MAX_OVERDUE_MS && call.extensionMs === 0) {
      call.link = undefined;
      this.#owner.linkSkipped(call);
      return;
    }
    this.#sent.add(call);
    if (call.busyMs > 0) {
      this.#longCalls = [...this.#longCalls.filter(({ link }) => link === this), call];
    }
    const remainingMs = leftMs * DEADLINE_SHARE;
    const body = call.exchange.body(this.#owner.floorIdx);
    // Mark the attempt before sending it, so that a sent request is never mistaken for unsent.
    call.exchange.attemptSent();
    const deadlineMs = Math.max(1, Math.floor(Math.min(remainingMs, call.attemptMs)));
    call.answerDueAtMs = nowMs + deadlineMs;
    const isRelayable = this.#owner.needsRelayAt(nowMs);
    this.#isClogged = !this.#connection!.send({
      id: call.requestId,
      deadlineMs,
      body,
      isRelayable,
    });
  }

  #replied(reply: ServerReply): void {
    this.#hasHeard = true;
    this.#isWithinResponse = false;
    if (isReceipt(reply)) {
      this.movedAtMs = this.#owner.nowMs();
      return;
    }
    const notice = busyNoticeIn(reply);
    if (notice !== undefined) {
      this.#owner.busyLeader.onNotice(this.pid, notice, this.#owner.nowMs());
      return;
    }
    const call = this.#sent.take(reply.id);
    // The response belongs to a ping, or to a call that has ended.
    if (call === undefined) return;
    call.link = undefined;
    this.#owner.linkAnswered(this, call, reply.body);
    this.#sendWaiting();
  }

  /** Only the result of a write counts, because any other response concerns just that attempt. */
  #repliedLate({ id, body }: ServerReply): void {
    const call = this.#silent?.writes.get(id);
    if (call?.isEnded !== false || body.kind !== 'executed' || body.reply.kind !== 'executed')
      return;
    call.link?.forget(call);
    this.#owner.linkAnswered(this, call, body);
  }

  #closeSilent(): void {
    this.#silent?.connection.close();
    this.#silent = undefined;
  }

  #giveUp(reason: string): void {
    const connection = this.#connection!;
    const writes = this.#sent.all().filter(({ exchange }) => exchange.isInDoubt);
    // An earlier silent connection has the first attempts of these writes, which are answered first.
    if (writes.length === 0 || this.#silent !== undefined) connection.close();
    else
      this.#silent = { connection, writes: new Map(writes.map((call) => [call.requestId, call])) };
    const cause = `${this.#owner.nameOf(this.pid)} does not answer: ${reason}`;
    this.#closed(new OmnikvError('OMNIKV_UNREACHABLE', cause), { isHung: true });
  }

  #closed(cause: OmnikvError, { isHung }: { readonly isHung: boolean }): void {
    this.#connection = undefined;
    this.#isOpen = false;
    this.#isClogged = false;
    this.#pingId = 0;
    this.movedAtMs = -Infinity;
    const sent = this.#sent.takeAll();
    for (const call of sent) call.link = undefined;
    this.#owner.linkClosed(this, { cause, isHung, sent, unsent: this.takeUnsent() });
  }
}
