/** A connection from a client to the replica in its own process, without sockets or frames. */

import type {
  ConnectionHandlers,
  NodeConnection,
} from '../../../core/client/dispatch/connector.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { ReplySink } from '../../../core/node/replica/requests/request.ts';
import { serveHandOver } from '../../../core/node/server/client-service.ts';
import type { ClientRequest, ServerReply } from '../../../core/store/wire/client-messages.ts';
import { isReplicaRequest } from '../../../core/store/wire/client-request-codec.ts';

export class LocalConnection implements NodeConnection, ReplySink {
  readonly #replica: Replica;
  #handlers: ConnectionHandlers | undefined;
  #replies: ServerReply[] = [];

  constructor(replica: Replica, handlers: ConnectionHandlers) {
    this.#replica = replica;
    this.#handlers = handlers;
    queueMicrotask(() => {
      this.#handlers?.opened({ appliedIdx: replica.appliedIdx, leader: replica.leaderHint });
    });
  }

  /** Besides the replica's requests, the client sends only hand-overs and pings. */
  send({ id, deadlineMs, body, isRelayable = false }: ClientRequest): boolean {
    const request = { id, deadlineMs, body, isRelayable, commandBytes: undefined };
    if (isReplicaRequest(request)) this.#replica.submit(this, request);
    else if (body.kind === 'handOver') serveHandOver(this.#replica, this, { id, body, deadlineMs });
    else this.reply(id, { kind: 'pong' });
    return true;
  }

  /**
   * Delivers the reply in a microtask, because the client may send its next request at once, which
   * must not re-enter the replica.
   */
  reply(id: number, body: ServerReply['body']): void {
    if (this.#replies.push({ id, body }) === 1) queueMicrotask(this.#deliver);
  }

  close(): void {
    this.#handlers = undefined;
  }

  readonly #deliver = (): void => {
    const replies = this.#replies;
    this.#replies = [];
    for (const reply of replies) this.#handlers?.replied(reply);
  };
}
