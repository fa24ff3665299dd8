/** How a node reaches the other nodes as their client, and how it listens for them. */

import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

import { CallbackClient } from '../../../core/client/callback-client.ts';
import { Client } from '../../../core/client/client.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { socketConnector } from '../../../core/client/dispatch/socket-connector.ts';
import { realPorts } from '../../../core/client/real-ports.ts';
import { parseEndpoint, type Endpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import type { Caller } from '../../../core/base/identity.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS, MAX_CLIENT_SESSIONS } from '../../../core/base/limits.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import { withIo } from '../../../core/log/storage/format/storage-errors.ts';
import type { GateDecision } from '../../../core/transport/access-gate.ts';
import { tlsHandshakeLimit } from '../../../core/transport/connection-limits.ts';
import type { SocketServer } from '../../../core/transport/socket-server.ts';
import { TlsListener } from '../../hosts/port/tls-listener.ts';
import type { AcceptedLength } from '../../../core/log/omnipaxos/model/ballot.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../../core/store/wire/client-messages.ts';
import type { Admission, Origin, TextByNode } from './node-directory.ts';
import type { Contact, EmbeddedSettings } from './settings.ts';
import type { Startup } from './startup.ts';

export interface Progress {
  readonly appliedIdx: number;
  readonly isServing: boolean;
  /** Absent in the answer of a node that has no cluster yet, or runs 0.11.0. */
  readonly log?: AcceptedLength;
}

/** What a node of a machine answers to `status`. */
export interface MachineStatus {
  /** Undefined if a node of the store has answered. */
  readonly machineName?: string;
  readonly dirId: string;
  /** The ids in the node's `peers` option. */
  readonly pids: readonly number[];
  /** Absent until the node has been admitted. */
  readonly founders?: TextByNode;
  /** The addresses of the members, once the node has been admitted. */
  readonly addresses?: TextByNode;
  /** Present if the node has `restoreFrom`, until it has been admitted. */
  readonly sourceId?: string | undefined;
  readonly origin?: Origin | undefined;
  /** Present while a restarted node has not yet let any peer in (F12). */
  readonly isStarting?: true;
  /** The last configuration that the node has entered. */
  readonly configuration?: Configuration | undefined;
  /** Present if the node leads, and serves requests. */
  readonly leads?: Configuration | undefined;
  /** Present once the node has been admitted. */
  readonly progress?: Progress;
}

/** The `peers` option wins over `learned`, an address that came from another node. */
export function endpointOf(
  settings: EmbeddedSettings,
  pid: number,
  learned: string | undefined,
): Endpoint | undefined {
  return (
    settings.endpoints.get(pid) ?? (learned === undefined ? undefined : parseEndpoint(learned))
  );
}

/** How a node identifies its cluster in a handshake. */
export type Handshake = Pick<EmbeddedSettings, 'clusterId' | 'credentials'>;

/**
 * A restored cluster has a handshake id of its own, because nodes of the old cluster may still dial
 * its addresses with valid certificates (F13). This derivation must never change.
 */
export function handshakeOf(settings: Handshake, { origin, founders }: Admission): Handshake {
  if (origin === undefined) return settings;
  const { credentials } = settings;
  const text = `omnikv restored ${Object.values(founders).join()}`;
  return {
    clusterId: createHash('sha256').update(text).digest('hex').slice(0, 32),
    credentials: credentials && { ...credentials, isInherited: true },
  };
}

/** With the default `handshake`, the nodes of a restored cluster answer only `status`. */
export function connectorOf(
  settings: Contact,
  find: (pid: number) => Endpoint | undefined,
  { clusterId, credentials }: Handshake = settings,
): Connector {
  const resolve = (pid: number): Endpoint => {
    const endpoint = find(pid);
    if (endpoint !== undefined) return endpoint;
    throw new OmnikvError('OMNIKV_UNREACHABLE', `peers lacks the address of node ${pid}`);
  };
  return socketConnector({
    clusterId,
    nodes: { get: (pid) => () => resolve(pid), keys: () => settings.endpoints.keys() },
    credentials: credentials && (() => credentials),
    scheduler: nodeScheduler,
  });
}

export function clientOf(
  connector: Connector,
  findNodes: () => readonly number[],
  defaults: { readonly deadlineMs: number; readonly isPersistent?: boolean },
): Client {
  const maxSessions = MAX_CLIENT_SESSIONS;
  return new Client(
    new CallbackClient({ findNodes, connector, ports: realPorts, maxSessions, ...defaults }),
  );
}

/**
 * Sends one request to one node over a connection of its own. Unlike a `Client`, this does not
 * retry, so the caller learns exactly why a node did not answer, and whether a change of the members
 * may have been proposed.
 */
export function askOnce(
  connector: Connector,
  pid: number,
  body: ClientRequestBody,
  signal: AbortSignal,
): Promise<ServerReplyBody | OmnikvError> {
  const deadlineMs = DEFAULT_COMMAND_TIMEOUT_MS;
  return new Promise((resolve) => {
    const end = (outcome: ServerReplyBody | OmnikvError): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', giveUp);
      connection.close();
      resolve(outcome);
    };
    const giveUp = (): void =>
      end(new OmnikvError('OMNIKV_UNREACHABLE', `node ${pid} does not answer`));
    const timer = setTimeout(giveUp, signal.aborted ? 0 : deadlineMs);
    signal.addEventListener('abort', giveUp);
    const connection = connector(pid, {
      opened: () => connection.send({ id: 1, deadlineMs, body }),
      replied: (reply) => end(reply.body),
      closed: end,
      drained: () => undefined,
    });
  });
}

export async function askStatus(
  connector: Connector,
  pid: number,
  signal: AbortSignal,
): Promise<MachineStatus | OmnikvError> {
  const answer = await askOnce(connector, pid, { kind: 'status' }, signal);
  if (answer instanceof OmnikvError) return answer;
  if (answer.kind === 'status') return JSON.parse(answer.json) as MachineStatus;
  return new OmnikvError('OMNIKV_UNREACHABLE', `node ${pid} did not tell its status`);
}

/** A user's state machine has no outside clients, so TLS accepts only a node's certificate. */
export function acceptNodes(caller: Caller): GateDecision {
  return caller.isLocal || caller.role === 'node' ? 'accept' : 'revoked';
}

export function socketPathOf({ listen }: EmbeddedSettings): string {
  return listen.kind === 'unix' ? listen.path : '';
}

/** Feeds a `SocketServer` from the node's Unix socket or from its TLS port. */
export class Listener {
  readonly #settings: EmbeddedSettings;
  readonly #server: SocketServer;
  #port: TlsListener | undefined;

  constructor(settings: EmbeddedSettings, server: SocketServer) {
    this.#settings = settings;
    this.#server = server;
  }

  /** Waits for a TCP address that does not exist yet. */
  async listen(startup: Startup): Promise<void> {
    const { listen, credentials, logger } = this.#settings;
    if (listen.kind === 'unix') {
      const parent = dirname(listen.path);
      withIo(parent, 'creating', () => mkdirSync(parent, { recursive: true, mode: 0o700 }));
      await this.#server.listen();
      return;
    }
    this.#port = new TlsListener({
      endpoint: listen,
      node: {
        credentials: credentials!,
        onAuthenticated: (socket, identity) => this.#server.acceptAuthenticated(socket, identity),
      },
      pskServices: [],
      handshakeLimit: tlsHandshakeLimit(machine.openFileLimit()),
      clock: nodeClock,
      scheduler: nodeScheduler,
      logger,
    });
    await this.#port.open();
    while (this.#port.whyWaiting !== undefined) await startup.pause(this.#port.whyWaiting);
  }

  async close(): Promise<void> {
    this.#port?.close();
    await this.#server.close();
  }
}
