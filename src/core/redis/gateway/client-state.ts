/** What the connection commands see of a connection and of the gateway that serves it. */

import type { Command } from '../commands/table.js';
import type { ByteString } from '../../codec/byte-string.js';
import type { ProtocolVersion } from '../../keyspace/model/reply-writer.js';

export interface GatewayState {
  /** The version of omnikv. */
  readonly version: string;
  /** The TCP port, or 0 if there is none. */
  readonly port: number;
  readonly maxConnections: number;
  readonly uptimeMs: number;
  readonly clients: ReadonlySet<ClientState>;
  readonly totals: { connections: number; rejectedConnections: number; commands: number };
  readonly commands: readonly Command<never>[];
  /** Undefined if the gateway has no password. */
  readonly isPassword: ((candidate: ByteString) => boolean) | undefined;
}

export interface ClientState {
  readonly gateway: GatewayState;
  readonly id: number;
  /** The client's `host:port`, or the socket's path followed by `:0`. */
  readonly address: ByteString;
  /** The gateway's `uptimeMs` when the client connected. */
  readonly connectedAtMs: number;
  readonly unreadBytes: number;
  isAuthenticated: boolean;
  protocol: ProtocolVersion;
  name: ByteString;
  libraryName: ByteString;
  libraryVersion: ByteString;
  /** Returns to the state of a new connection, except for the library's name and version. */
  reset(): void;
  /** Closes the connection after the reply to the current command. */
  quit(): void;
}
