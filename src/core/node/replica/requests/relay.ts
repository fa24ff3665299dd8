/**
 * Relays the requests of clients that cannot reach the leader (X7).
 *
 *     client → this node → leader                if this node has heard the leader recently
 *     client → this node → neighbour → leader    if only a neighbour has
 *
 * The leader executes them, reads included, like those of its own clients. A request keeps its
 * session and sequence, or its idempotency key, so relaying it twice is safe. The neighbour only
 * forwards: it never retries, and forwards nothing that has no hop left.
 *
 * A silent partition gives no signal, so after a short timeout this node tries the next route, or
 * the only one again. A write that has left this node is never reported as rejected, because a
 * rejection of one copy says nothing about another. Without a result its outcome is unknown, and
 * the client retries (C4).
 */

import {
  MAX_TRANSFER_MS,
  RELAY_FOR_OTHERS_MS,
  RELAY_TIMEOUT_MS,
  RELAY_SUSPICION_MS,
} from '../../../base/limits.ts';
import type { ServerReply, ServerReplyBody } from '../../../store/wire/client-messages.ts';
import type { ReplicaRequest } from '../../../store/wire/client-request-codec.ts';
import type { ReceivedRelay, RelayMessage } from '../../../store/wire/relay-codec.ts';
import { isForLeader, REQUESTS, withoutBallot } from '../../../store/wire/requests.ts';
import type { Consensus } from '../ports/consensus.ts';
import { RelayedRequests, type Relayed } from './relayed-requests.ts';
import {
  answerUnknown,
  DEADLINE_PASSED,
  refuse,
  type Refusal,
  type ReplySink,
  type Waiter,
} from './request.ts';

export interface RelayOptions {
  readonly pid: number;
  /** The first request id. It must be far from the ids of this node's earlier runs. */
  readonly firstId: number;
  readonly roundTripMs: () => number;
  readonly consensus: Pick<Consensus, 'routesToLeader' | 'getCurrentLeader'>;
  /** Whether the peer is connected, supports relayed requests, and has space in its send buffer. */
  readonly canSendTo: (pid: number) => boolean;
  /** See `Transfers.isOccupied`. */
  readonly isOccupied: (pid: number) => boolean;
  readonly send: (to: number, message: RelayMessage) => void;
  /** Executes a request here, like one of this node's own clients. */
  readonly submit: (sink: ReplySink, request: ReplicaRequest) => void;
}

const NO_WAY: Refusal = {
  code: 'OMNIKV_NOT_LEADER',
  message: 'this node has no route to a leader',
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
/** The response to a relayed read that got no answer. Another node may have a working route. */
const LOST: Refusal = {
  code: 'OMNIKV_UNREACHABLE',
  message: 'a relayed read was not answered',
  leader: 0,
};

export class Relay {
  readonly #options: RelayOptions;
  readonly #relayed: RelayedRequests;
  /** Routes that timed out or rejected a request, and until when other routes are preferred. */
  readonly #suspectUntilMs = new Map<number, number>();

  constructor(options: RelayOptions) {
    this.#options = options;
    this.#relayed = new RelayedRequests(options.firstId);
  }

  /** The number of relayed requests that have no response yet. */
  get count(): number {
    return this.#relayed.count;
  }

  /** The neighbour between this node and the leader; undefined if none is needed or known. */
  neighbourAt(nowMs: number): number | undefined {
    const routes = this.#options.consensus.routesToLeader();
    const via = this.#nextWay(nowMs);
    return via === undefined || via === routes?.leader ? undefined : via;
  }

  /**
   * Relays a client's request if necessary, or rejects it if that is impossible. Returns false if
   * this node should handle it itself.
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
    // Reject instead of waiting: a retry is cheap, and an election is short.
    if (via === undefined) refuse(waiter, NO_WAY);
    else this.#begin({ ...waiter, request, via, isOwn: true }, nowMs);
    return true;
  }

  /** Handles a relayed request or response from another node. */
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
      this.#options.submit(sink, { ...request, isRelayable: false });
      return;
    }
    // Limit the wait, because after that time the sender has given up or sent another copy.
    const deadlineAtMs = nowMs + Math.min(request.deadlineMs, RELAY_FOR_OTHERS_MS);
    const waiter = { sink, requestId: request.id, arrivedAtMs: nowMs, deadlineAtMs };
    const [via] = routes.via;
    if (via === routes.leader && this.#options.canSendTo(via)) {
      this.#begin({ ...waiter, request, via, isOwn: false }, nowMs);
    } else refuse(waiter, { ...NOT_HEARD, leader: routes.leader });
  }

  /** Reroutes or fails the requests that were sent over a connection that has closed (N8). */
  linkDown(pid: number, nowMs: number): void {
    for (const relayed of this.#relayed.all()) {
      if (relayed.via !== pid) continue;
      const next = relayed.isOwn ? this.#nextWay(nowMs) : undefined;
      if (next === undefined || next === pid) this.#lose(relayed, LOST);
      else this.#send(relayed, next, nowMs);
    }
  }

  /** Fails requests at their deadline, and retries unanswered ones. Called every few ticks. */
  onTick(nowMs: number): void {
    for (const relayed of this.#relayed.all()) {
      if (this.#options.isOccupied(relayed.via)) relayed.sentAtMs = relayed.movedAtMs = nowMs;
      if (nowMs >= endOf(relayed)) this.#lose(relayed, DEADLINE_PASSED);
      else if (relayed.isOwn && nowMs - relayed.sentAtMs >= relayed.timeoutMs) {
        this.#suspect(relayed.via, nowMs);
        relayed.timeoutMs *= 2;
        // A single route is tried again, because it may be slow or have lost one frame.
        const next = this.#nextWay(nowMs);
        if (next === undefined) this.#lose(relayed, LOST);
        else this.#send(relayed, next, nowMs);
      }
    }
  }

  /** Fails all requests, because the node is stopping. */
  endAll(): void {
    for (const relayed of this.#relayed.all()) this.#lose(relayed, LOST);
  }

  #begin(fields: Waiter & Pick<Relayed, 'request' | 'via' | 'isOwn'>, nowMs: number): void {
    // One round trip to the neighbour, one from there to the leader, and one to decide.
    const timeoutMs = RELAY_TIMEOUT_MS + 3 * this.#options.roundTripMs();
    const relayed = this.#relayed.add({
      ...fields,
      timeoutMs,
      sentAtMs: nowMs,
      movedAtMs: -Infinity,
    });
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
    const { serial } = request;
    // The next node may be too old to decode a ballot.
    const body = withoutBallot(request.body);
    send(via, { kind: 'request', hopsLeft, request: { id, deadlineMs, body, serial } });
  }

  #handleReply(from: number, { id, body }: ServerReply, nowMs: number): void {
    const relayed = this.#relayed.find(id);
    if (relayed?.asked.has(from) !== true) return;
    if (body.kind === 'refused' && !isOutcome(body)) {
      this.#suspect(from, nowMs);
      // Try a route that has not been tried yet. After a rejection, no route is tried twice.
      const next = relayed.isOwn ? this.#nextWay(nowMs) : undefined;
      if (next !== undefined && !relayed.asked.has(next)) {
        this.#send(relayed, next, nowMs);
        return;
      }
    } else this.#suspectUntilMs.delete(from);
    const isWrite = relayed.request.body.kind === 'execute';
    // A frame between nodes may arrive twice (N9), so the rejection of one copy does not prove that
    // the write was not applied (C4).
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

  /** Gives up on a request. A write may have been applied, so its outcome is unknown (C4). */
  #lose(relayed: Relayed, refusal: Refusal): void {
    this.#relayed.remove(relayed);
    const isWrite = relayed.request.body.kind === 'execute';
    if (isWrite) answerUnknown(relayed, 'the request was relayed, but no result came back');
    else refuse(relayed, refusal);
  }
}

/**
 * A request outlasts its deadline while the link makes progress (R14). Its client would only send it
 * again, and a large copy would miss the deadline too. A client that has its own deadline keeps it.
 */
function endOf({ arrivedAtMs, deadlineAtMs, movedAtMs, timeoutMs }: Relayed): number {
  return Math.max(deadlineAtMs, Math.min(movedAtMs + timeoutMs, arrivedAtMs + MAX_TRANSFER_MS));
}

/**
 * Whether the response is a definite result of a write. A rejection or an "expired" may refer to
 * another copy of the same request, except that no copy takes effect after a wrong type (K11).
 */
function isOutcome(body: ServerReplyBody): boolean {
  if (body.kind === 'refused') return body.code === 'OMNIKV_INVALID_KEY';
  if (body.kind !== 'executed') return false;
  return body.reply.kind === 'executed' || body.reply.kind === 'registered';
}
