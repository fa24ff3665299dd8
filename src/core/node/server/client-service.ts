/**
 * Receives clients' requests and sends the responses. The replica's responses are sent with one
 * socket write per client and event loop turn.
 *
 * Reads and writes go to the replica; requests such as ping and status are answered here, or by
 * a feature's handler. Every request on an open connection gets exactly one response, which the
 * connection relies on to count requests in flight.
 */

import { holderOf } from '../../base/identity.ts';
import { valueSizeBytes } from '../../store/kv/model/value.ts';
import { HAND_OVER_TIMEOUT_MS } from '../../base/limits.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import type { Replica } from '../replica/replica.ts';
import type { Refusal, ReplySink } from '../replica/requests/request.ts';
import type { AcceptedClient } from '../../transport/accepted-client.ts';
import type { Reconfiguration, ServerReplyBody } from '../../store/wire/client-messages.ts';
import { isReplicaRequest, type ReceivedRequest } from '../../store/wire/client-request-codec.ts';
import {
  isHandledBy,
  type AnswerTo,
  type RequestFor,
  type RequestOf,
} from '../../store/wire/requests.ts';
import { DONE, type AuditLog } from '../../base/platform/audit-log.ts';
import { actorOf, audited, type ClientSink } from './audited-sink.ts';
import type { MemberAudit } from './member-audit.ts';
import { BusyNotices } from './busy-notices.ts';
import type { RequestMeter } from './request-meter.ts';
import type { SnapshotDownload } from './snapshot-download.ts';
import { ticketBytes } from '../../store/kv/locks.ts';

const PONG: ServerReplyBody = { kind: 'pong' };

const NOT_SERVED: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_USAGE',
  message: 'this node does not serve that request',
  leader: 0,
};

/** The requests that features answer, each with the response of a node that lacks the feature. */
const WITHOUT_HANDLER = {
  invite: NOT_SERVED,
  rotateAuthority: NOT_SERVED,
  renewalStatus: NOT_SERVED,
  agreeToRescue: NOT_SERVED,
  backupStored: PONG,
  namedArchiveReport: PONG,
  outdatedPlaces: PONG,
  archiveDisk: PONG,
  dropArchive: PONG,
  archiveAssertion: PONG,
  gatewayReport: PONG,
  gatewayConnections: PONG,
  gatewayAssertions: PONG,
};

type FeatureKind = keyof typeof WITHOUT_HANDLER;

export interface Sender {
  readonly connection: AcceptedClient;
  /** The name of the client's credential. */
  readonly credential: string;
  /** The serial of the client's certificate. Undefined for a client that has all rights. */
  readonly serial: number | undefined;
}

/** A handler that returns nothing confirms the request with `pong`. Its promise must not reject. */
export type RequestHandlers = {
  readonly [Kind in FeatureKind]?: (
    body: RequestOf<Kind>,
    sender: Sender,
    // oxlint-disable-next-line typescript/no-invalid-void-type -- A handler may pass on a call without a result.
  ) => ServerReplyBody | Promise<ServerReplyBody> | void;
};

export interface ClientServiceOptions {
  readonly replica: Pick<
    Replica,
    'submit' | 'handOver' | 'checkRights' | 'grantOf' | 'followedBallot' | 'hasFailed'
  >;
  readonly members: () => AnswerTo<'members'>;
  readonly handlers?: RequestHandlers | undefined;
  readonly meter: RequestMeter;
  readonly onRequest?: ((body: ReceivedRequest['body']) => void) | undefined;
  readonly audit?: AuditLog | undefined;
  readonly memberAudit?: MemberAudit | undefined;
  /** Returns the metrics in the Prometheus text format, with or without other clients' gateways and queues. */
  readonly metrics: (showsOthers: boolean) => Promise<string>;
  /** Returns why writes are rejected while the node is founding a cluster (M14). */
  readonly whyWaiting?: (() => string | undefined) | undefined;
  /** Returns the `NodeStatus` as JSON, with or without the store's digests and other clients. */
  readonly describeStatus: (seesAll: boolean, credential: string) => string;
  /** Returns the node's recent events as JSON. */
  readonly describeEvents: () => string;
  readonly newDownload: () => SnapshotDownload;
  readonly reloadFaults: () => void;
  readonly requestDigest: (atIdx: number) => void;
  /** Proposes new members. Returns why not, or undefined if they were proposed. */
  readonly reconfigure: (change: Reconfiguration) => Refusal | undefined;
  /** Checks or begins the abandonment of members. Returns why not, or undefined. */
  readonly abandon: (request: RequestOf<'abandon'>) => Refusal | undefined;
}

type AnswerOfRead = Extract<
  ServerReplyBody,
  { readonly kind: 'value' | 'values' | 'items' | 'changes' | 'tickets' | 'redisPart' }
>;

/** Smaller responses are sent even if the total of all clients' unread responses is high (R9). */
const LARGE_ANSWER_BYTES = 16 * 1024;

const ANSWERS_WAIT: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_OVERLOADED',
  message: 'too many responses are waiting to be read',
  leader: 0,
};

const HAS_FAILED: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_NOT_LEADER',
  message: 'the node has failed, and serves no reads or writes',
  leader: 0,
};

export class ClientService {
  readonly busyNotices = new BusyNotices(nodeClock);
  readonly #options: ClientServiceOptions;
  /** The connections with responses queued in this turn. One may be listed several times. */
  #answered: AcceptedClient[] = [];
  readonly #downloads = new WeakMap<AcceptedClient, SnapshotDownload>();

  constructor(options: ClientServiceOptions) {
    this.#options = options;
  }

  accept(connection: AcceptedClient): void {
    const { audit, memberAudit } = this.#options;
    const sink = {
      isClosed: false,
      actor: actorOf(connection.caller, connection.address),
      replyNow: (id: number, body: ServerReplyBody): void => connection.reply({ id, body }),
      reply: (requestId: number, body: ServerReplyBody): void => {
        this.#send(connection, requestId, body);
      },
    };
    const { caller } = connection;
    if (!caller.isLocal) audit?.record(sink.actor, { action: 'login', isHourly: true }, DONE);
    // Commands on a node's host use its Unix socket or its certificate, and have all rights.
    const serial = caller.isLocal || caller.role === 'node' ? undefined : caller.serial;
    connection.setHandlers({
      onLoginClaim: (claimedLogin) => (sink.actor = { ...sink.actor, claimedLogin }),
      onRequest: (request) => {
        this.#handleRequest(
          connection,
          audit === undefined ? sink : audited(sink, request.body, audit, memberAudit),
          serial === undefined ? request : withSerial(request, serial),
        );
      },
      onClose: () => {
        sink.isClosed = true;
        this.busyNotices.remove(connection);
        void this.#downloads.get(connection)?.close();
      },
    });
    this.busyNotices.add(connection);
  }

  /** Writes the queued responses. Called at the end of a turn. */
  flush(): void {
    this.#options.meter.endTurn();
    if (this.#answered.length === 0) return;
    const answered = this.#answered;
    this.#answered = [];
    for (const connection of answered) connection.flush();
  }

  #handleRequest(connection: AcceptedClient, sink: ClientSink, request: ReceivedRequest): void {
    const { body } = request;
    this.#options.onRequest?.(body);
    const message = body.kind === 'execute' ? this.#options.whyWaiting?.() : undefined;
    if (this.#options.replica.hasFailed && needsReplica(request)) {
      sink.replyNow(request.id, HAS_FAILED);
    } else if (message !== undefined) {
      const refusal = { kind: 'refused', code: 'OMNIKV_NO_QUORUM', message, leader: 0 } as const;
      sink.replyNow(request.id, refusal);
    } else if (isReplicaRequest(request)) {
      this.#options.replica.submit(this.#metered(sink, request), request);
    } else if (isHandledBy(body, 'clientService') && this.#allows(sink, request)) {
      this.#serve(connection, sink, { ...request, body });
    }
  }

  /** Rejects the request unless its credential allows it. The replica checks its own requests. */
  #allows(sink: ClientSink, request: ReceivedRequest): boolean {
    const denial = this.#options.replica.checkRights(request);
    if (denial === undefined) return true;
    this.#options.meter.countRejection(denial.code);
    sink.replyNow(request.id, { kind: 'refused', ...denial });
    return false;
  }

  /**
   * Watches and lock waiters are not timed, because they wait on purpose. Nor are the requests
   * of backups, or the rounds that read nothing.
   */
  #metered(sink: ReplySink, { body }: ReceivedRequest): ReplySink {
    const { meter } = this.#options;
    if (body.kind === 'execute') return meter.writes.begin(sink);
    const isBackup =
      body.kind === 'snapshot' || body.kind === 'decidedLog' || body.kind === 'logPage';
    const isRead = isHandledBy(body, 'reader') && !isBackup && body.kind !== 'confirmLeader';
    return isRead ? meter.reads.begin(sink) : sink;
  }

  /** With a digest, a credential could confirm a guess about the keys outside its prefix. */
  #seesAllKeys(serial: number | undefined): boolean {
    if (serial === undefined) return true;
    const grant = this.#options.replica.grantOf(serial);
    return typeof grant === 'object' && grant.prefix === '';
  }

  #serve(
    connection: AcceptedClient,
    sink: ClientSink,
    { id, body, deadlineMs, serial }: ReceivedRequest<RequestFor<'clientService'>>,
  ): void {
    const reply = (answer: ServerReplyBody): void => sink.replyNow(id, answer);
    const options = this.#options;
    switch (body.kind) {
      case 'members':
        reply(options.members());
        return;
      case 'followedBallot':
        reply({ kind: 'followedBallot', ballot: options.replica.followedBallot });
        return;
      case 'ping':
        break;
      case 'status':
        reply({
          kind: 'status',
          json: options.describeStatus(this.#seesAllKeys(serial), holderOf(connection.caller)),
        });
        return;
      case 'events':
        reply({ kind: 'events', json: options.describeEvents() });
        return;
      case 'snapshotBytes':
        void this.#downloadOf(connection).read(body).then(reply);
        return;
      case 'metrics':
        void this.#metrics(serial).then(reply);
        return;
      case 'reloadFaults':
        options.reloadFaults();
        reply({ kind: 'faultsReloaded' });
        return;
      case 'digest':
        options.requestDigest(body.atIdx);
        break;
      case 'handOver':
        serveHandOver(options.replica, sink, { id, body, deadlineMs });
        return;
      case 'reconfigure':
        reply(unlessRefused(options.reconfigure(body), { kind: 'reconfiguring' }));
        return;
      case 'abandon':
        reply(unlessRefused(options.abandon(body), PONG));
        return;
      default: {
        const sender = { connection, credential: holderOf(connection.caller), serial };
        const answer = this.#askFeature(body.kind, body, sender);
        if (answer instanceof Promise) void answer.then(reply);
        else reply(answer);
        return;
      }
    }
    reply(PONG);
  }

  #askFeature<Kind extends FeatureKind>(kind: Kind, body: RequestOf<Kind>, sender: Sender) {
    const handler = this.#options.handlers?.[kind];
    return handler === undefined ? WITHOUT_HANDLER[kind] : (handler(body, sender) ?? PONG);
  }

  async #metrics(serial: number | undefined): Promise<ServerReplyBody> {
    return { kind: 'metrics', text: await this.#options.metrics(this.#seesAllKeys(serial)) };
  }

  #downloadOf(connection: AcceptedClient): SnapshotDownload {
    const download = this.#downloads.get(connection) ?? this.#options.newDownload();
    this.#downloads.set(connection, download);
    return download;
  }

  /** Queues a response of the replica until the end of the turn. */
  #send(connection: AcceptedClient, id: number, body: ServerReplyBody): void {
    if (connection.isClosed) return;
    // Reject the reads of a client that is not keeping up, before its unread responses fill the
    // buffer and its connection is closed (R4, R9).
    if (isAnswerOfRead(body)) {
      const isTooMuch = connection.areAllClogged && sizeOf(body) > LARGE_ANSWER_BYTES;
      if (isTooMuch || connection.isClogged) body = ANSWERS_WAIT;
    }
    if (body.kind === 'refused') this.#options.meter.countRejection(body.code);
    else if (body.kind === 'unknown') this.#options.meter.unknownCount += 1;
    connection.queue({ id, body });
    // Consecutive responses usually go to the same connection, so this avoids most duplicates.
    if (this.#answered.at(-1) !== connection) this.#answered.push(connection);
  }
}

/** Whether the response would wait for a turn of the replica. */
function needsReplica(request: ReceivedRequest): boolean {
  const { kind } = request.body;
  return (
    isReplicaRequest(request) ||
    kind === 'handOver' ||
    kind === 'invite' ||
    kind === 'rotateAuthority'
  );
}

function unlessRefused(refusal: Refusal | undefined, answer: ServerReplyBody): ServerReplyBody {
  return refusal === undefined ? answer : { kind: 'refused', ...refusal };
}

function withSerial(request: ReceivedRequest, serial: number): ReceivedRequest {
  const { id, deadlineMs, body, isRelayable = false, commandBytes } = request;
  return { id, deadlineMs, body, isRelayable, commandBytes, serial };
}

function isAnswerOfRead(body: ServerReplyBody): body is AnswerOfRead {
  const { kind } = body;
  return (
    kind === 'value' ||
    kind === 'items' ||
    kind === 'values' ||
    kind === 'changes' ||
    kind === 'tickets' ||
    kind === 'redisPart'
  );
}

/** The size of the values in a response. */
function sizeOf(body: AnswerOfRead): number {
  if (body.kind === 'changes') return body.changes.length;
  if (body.kind === 'redisPart') return body.bytes.length;
  if (body.kind === 'tickets')
    return body.tickets.reduce((sum, ticket) => sum + ticketBytes(ticket), 0);
  const found = body.kind === 'items' ? body.items : [body.found].flat();
  return found.reduce(
    (sum, item) => sum + (item === undefined ? 0 : valueSizeBytes(item.value)),
    0,
  );
}

export function serveHandOver(
  replica: Pick<Replica, 'handOver'>,
  sink: ReplySink,
  { id, body, deadlineMs }: { id: number; body: RequestOf<'handOver'>; deadlineMs: number },
): void {
  const timeoutMs = Math.min(deadlineMs, HAND_OVER_TIMEOUT_MS);
  replica.handOver({ to: body.to, timeoutMs }, (outcome) => {
    sink.reply(
      id,
      outcome.kind === 'handedOver' ? outcome : { kind: 'refused', ...outcome.refusal },
    );
  });
}
