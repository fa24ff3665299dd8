/**
 * Requests of clients that cannot ask the leader themselves, passed on for them (X7).
 *
 *     client → this node → the leader                    if this node has heard it lately
 *     client → this node → a neighbour → the leader      if only a neighbour has: one hop more
 *
 * The leader executes them, reads included, as it does for its own clients; a request keeps its
 * session and sequence, or its nonce, so passing it on twice is safe. The neighbour only passes a
 * request on. It repeats nothing, and drops the request if there is no hop left.
 *
 * A silent cut gives no hint. If no answer comes for a moment, the next way is tried, or the only
 * one again. What cannot be settled is unknown (C4), and the client asks again. A change that has
 * left this node is never refused, because a refusal of one copy says nothing about another.
 */

import { RELAY_FOR_OTHERS_MS, RELAY_TIMEOUT_MS, RELAY_SUSPICION_MS } from '../../limits.js';
import type { ServerReply, ServerReplyBody } from '../../wire/client-messages.js';
import type { ReplicaRequest } from '../../wire/client-request-codec.js';
import type { ReceivedRelay, RelayMessage } from '../../wire/relay-codec.js';
import { isForLeader, REQUESTS } from '../../wire/requests.js';
import type { Consensus } from '../ports/consensus.js';
import { RelayedRequests, type Relayed } from './relayed-requests.js';
import {
  answerUnknown,
  DEADLINE_PASSED,
  refuse,
  type Refusal,
  type ReplySink,
  type Waiter,
} from './request.js';

export interface RelayOptions {
  readonly pid: number;
  /** See `RelayedRequests`. */
  readonly firstId: number;
  readonly consensus: Pick<Consensus, 'routesToLeader' | 'getCurrentLeader'>;
  /** Whether the peer is connected, understands relayed requests, and has room for more. */
  readonly canSendTo: (pid: number) => boolean;
  readonly send: (to: number, message: RelayMessage) => void;
  /** Executes a request here, like one of this node's own clients. */
  readonly serve: (sink: ReplySink, request: ReplicaRequest) => void;
}

const NO_WAY: Refusal = {
  code: 'OMNIKV_NOT_LEADER',
  message: 'this node knows no way to a leader',
  leader: 0,
};
const NOT_HEARD: Refusal = {
  code: 'OMNIKV_NOT_LEADER',
  message: 'the node that was asked to relay does not hear the leader',
  leader: 0,
};
const TOO_MANY: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'too many requests are being relayed',
  leader: 0,
};
/** Another node may find a way. */
const LOST: Refusal = {
  code: 'OMNIKV_UNREACHABLE',
  message: 'a relayed read was not answered',
  leader: 0,
};

export class Relay {
  readonly #options: RelayOptions;
  readonly #relayed: RelayedRequests;
  /** Ways that gave no answer or a refusal, and until when the others are tried first. */
  readonly #suspectUntilMs = new Map<number, number>();

  constructor(options: RelayOptions) {
    this.#options = options;
    this.#relayed = new RelayedRequests(options.firstId);
  }

  /** Requests that were passed on and have no answer yet. */
  get count(): number {
    return this.#relayed.count;
  }

  /** The neighbour between this node and the leader; undefined if none is needed. */
  neighbourAt(nowMs: number): number | undefined {
    const routes = this.#options.consensus.routesToLeader();
    const via = this.#nextWay(nowMs);
    return via === undefined || via === routes?.leader ? undefined : via;
  }

  /**
   * Passes on the request of a client if this node has to. False: the node can handle it itself.
   */
  relay(waiter: Waiter, request: ReplicaRequest): boolean {
    const { body, isRelayable } = request;
    if (isRelayable !== true || !REQUESTS[body.kind].isRelayable || !isForLeader(body))
      return false;
    const { consensus, pid } = this.#options;
    if (consensus.routesToLeader() === undefined && consensus.getCurrentLeader()?.pid === pid) {
      return false;
    }
    const nowMs = waiter.arrivedAtMs;
    const via = this.#nextWay(nowMs);
    // Asking again is cheap, and an election is short.
    if (via === undefined) refuse(waiter, NO_WAY);
    else this.#begin({ ...waiter, request, via, isOwn: true }, nowMs);
    return true;
  }

  /** A request or an answer from another node. */
  handle(from: number, message: ReceivedRelay, nowMs: number): void {
    if (message.kind === 'reply') {
      this.#handleReply(from, message.reply, nowMs);
      return;
    }
    const { request, hopsLeft } = message;
    const sink: ReplySink = {
      reply: (id, body) => this.#options.send(from, { kind: 'reply', reply: { id, body } }),
    };
    const routes = this.#options.consensus.routesToLeader();
    if (hopsLeft === 0 || routes === undefined) {
      this.#options.serve(sink, { ...request, isRelayable: false });
      return;
    }
    // A node that has given up on it since then has sent another one.
    const deadlineAtMs = nowMs + Math.min(request.deadlineMs, RELAY_FOR_OTHERS_MS);
    const waiter = { sink, requestId: request.id, arrivedAtMs: nowMs, deadlineAtMs };
    const [via] = routes.via;
    if (via === routes.leader && this.#options.canSendTo(via)) {
      this.#begin({ ...waiter, request, via, isOwn: false }, nowMs);
    } else refuse(waiter, { ...NOT_HEARD, leader: routes.leader });
  }

  /** The connection to this peer is gone, and so is everything that was on its way (N8). */
  linkDown(pid: number, nowMs: number): void {
    for (const relayed of this.#relayed.all()) {
      if (relayed.via !== pid) continue;
      const next = relayed.isOwn ? this.#nextWay(nowMs) : undefined;
      if (next === undefined || next === pid) this.#lose(relayed, LOST);
      else this.#send(relayed, next, nowMs);
    }
  }

  /**
   * Called every few ticks: ends requests at their deadlines, and tries another way if no answer
   * has come.
   */
  onTick(nowMs: number): void {
    for (const relayed of this.#relayed.all()) {
      if (nowMs >= relayed.deadlineAtMs) this.#lose(relayed, DEADLINE_PASSED);
      else if (relayed.isOwn && nowMs - relayed.sentAtMs >= relayed.timeoutMs) {
        this.#suspect(relayed.via, nowMs);
        relayed.timeoutMs *= 2;
        // If there is only one way, it is tried again: it may be slow, or have lost a single frame.
        const next = this.#nextWay(nowMs);
        if (next === undefined) this.#lose(relayed, LOST);
        else this.#send(relayed, next, nowMs);
      }
    }
  }

  /** Ends all requests; the node is stopping. */
  endAll(): void {
    for (const relayed of this.#relayed.all()) this.#lose(relayed, LOST);
  }

  #begin(fields: Waiter & Pick<Relayed, 'request' | 'via' | 'isOwn'>, nowMs: number): void {
    const timeoutMs = RELAY_TIMEOUT_MS;
    const relayed = this.#relayed.add({ ...fields, timeoutMs, sentAtMs: nowMs });
    if (relayed === undefined) refuse(fields, TOO_MANY);
    else this.#send(relayed, fields.via, nowMs);
  }

  #send(relayed: Relayed, via: number, nowMs: number): void {
    const { consensus, send } = this.#options;
    const { id, request, isOwn } = relayed;
    relayed.via = via;
    relayed.sentAtMs = nowMs;
    relayed.asked.add(via);
    const hopsLeft = isOwn && via !== consensus.routesToLeader()?.leader ? 1 : 0;
    const deadlineMs = Math.max(1, relayed.deadlineAtMs - nowMs);
    const { body } = request;
    send(via, { kind: 'request', hopsLeft, request: { id, deadlineMs, body } });
  }

  #handleReply(from: number, { id, body }: ServerReply, nowMs: number): void {
    const relayed = this.#relayed.find(id);
    if (relayed?.asked.has(from) !== true) return;
    if (body.kind === 'refused') {
      this.#suspect(from, nowMs);
      // A node that has not been asked yet may know more. None is asked again after it refused.
      const next = relayed.isOwn ? this.#nextWay(nowMs) : undefined;
      if (next !== undefined && !relayed.asked.has(next)) {
        this.#send(relayed, next, nowMs);
        return;
      }
    } else this.#suspectUntilMs.delete(from);
    const isWrite = relayed.request.body.kind === 'execute';
    // Between nodes a frame may come twice (N9), so a refusal of one copy does not settle a change
    // (C4).
    if (isWrite && !isOutcome(body)) this.#lose(relayed, LOST);
    else this.#settle(relayed, body);
  }

  #suspect(pid: number, nowMs: number): void {
    this.#suspectUntilMs.set(pid, nowMs + RELAY_SUSPICION_MS);
  }

  #nextWay(nowMs: number): number | undefined {
    const routes = this.#options.consensus.routesToLeader();
    const via = (routes?.via ?? []).filter((pid) => this.#options.canSendTo(pid));
    return via.find((pid) => (this.#suspectUntilMs.get(pid) ?? 0) <= nowMs) ?? via[0];
  }

  #settle(relayed: Relayed, body: ServerReplyBody): void {
    this.#relayed.remove(relayed);
    relayed.sink.reply(relayed.requestId, body);
  }

  /** A change that was passed on may have taken effect. A read leaves no trace (C4). */
  #lose(relayed: Relayed, refusal: Refusal): void {
    this.#relayed.remove(relayed);
    const isWrite = relayed.request.body.kind === 'execute';
    if (isWrite) answerUnknown(relayed, 'no result came back of a request that was relayed');
    else refuse(relayed, refusal);
  }
}

/**
 * Only a result settles a change: a refusal or an "expired" may be about another copy of the same
 * request.
 */
function isOutcome(body: ServerReplyBody): boolean {
  if (body.kind !== 'executed') return false;
  return body.reply.kind === 'executed' || body.reply.kind === 'registered';
}
