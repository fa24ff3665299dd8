/** Collects the lines of an audit log, and drives a client service and a gateway into it. */

import type { Caller } from '../../src/core/base/identity.ts';
import { AuditLog } from '../../src/core/base/platform/audit-log.ts';
import type { Logger } from '../../src/core/base/platform/ports/index.ts';
import type {
  AcceptedClient,
  AcceptedClientHandlers,
} from '../../src/core/transport/accepted-client.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../src/core/store/wire/client-messages.ts';
import { PROTOCOL_VERSIONS } from '../../src/core/store/wire/handshake-codec.ts';
import {
  ClientService,
  type ClientServiceOptions,
} from '../../src/core/node/server/client-service.ts';
import { RequestMeter } from '../../src/core/node/server/request-meter.ts';

export class AuditLines {
  nowMs = 0;
  readonly lines: Record<string, unknown>[] = [];
  readonly logger: Logger = {
    info: (event, fields) => this.#add(event, fields),
    warn: (event, fields) => this.#add(event, fields),
    error: (event, fields) => this.#add(event, fields),
  };
  readonly log = new AuditLog(this.logger, { nowMs: () => this.nowMs });

  /** Returns the lines since the last call. */
  take(): Record<string, unknown>[] {
    return this.lines.splice(0);
  }

  /** Connects a client to a node whose replica gives this answer, or denies every request. */
  connect(caller: Partial<Caller>, answer: ServerReplyBody): (body: ClientRequestBody) => void {
    const isDenied = answer.kind === 'refused' && answer.code === 'OMNIKV_NOT_ALLOWED';
    const options: Partial<ClientServiceOptions> = {
      audit: this.log,
      meter: new RequestMeter({ nowMs: () => 0 }),
      replica: {
        followedBallot: undefined,
        hasFailed: false,
        submit: (sink, { id }) => sink.reply(id, answer),
        handOver: () => undefined,
        checkRights: () => (isDenied ? answer : undefined),
        grantOf: () => 'later',
      },
      handlers: {
        invite: () =>
          Promise.resolve({ kind: 'invited', invitation: 'db1/secret', expiresAtMs: 0 }),
      },
    };
    let handlers: AcceptedClientHandlers | undefined;
    const connection = {
      caller: { serial: 9, isLocal: false, ...caller },
      address: '10.0.0.7',
      version: PROTOCOL_VERSIONS.highest,
      setHandlers: (given: AcceptedClientHandlers) => (handlers = given),
      reply: () => undefined,
      queue: () => undefined,
    };
    new ClientService(options as ClientServiceOptions).accept(
      connection as unknown as AcceptedClient,
    );
    return (body) => handlers!.onRequest({ id: 1, deadlineMs: 100, body, commandBytes: undefined });
  }

  #add(event: string, fields: object | undefined): void {
    if (event.startsWith('audit'))
      this.lines.push({ event, ...JSON.parse(JSON.stringify(fields)) });
  }
}
