/**
 * The port through which the transport reaches other hosts. The transport itself opens only Unix
 * sockets. A TCP endpoint requires credentials, and these carry the code that connects with them.
 */

import type { Socket } from 'node:net';

import type { TcpEndpoint } from '../base/endpoint.ts';
import type { Identity } from '../base/identity.ts';
import type { Scheduler } from '../base/platform/ports/index.ts';

/** A private key with its certificate, and the authorities that the holder trusts. */
export interface Credentials {
  readonly identity: Identity;
  /**
   * Set for a restored cluster of `replicate`, which keeps the old certificates. They then name
   * another cluster id than its handshakes do (F13).
   */
  readonly isInherited?: true;
  readonly dialler: Dialler;
  /** Returns the PEM strings. This is a method so that printing the object cannot show the key. */
  pem(): { readonly key: string; readonly cert: string; readonly ca: readonly string[] };
}

export interface Dialler {
  /**
   * Opens a connection whose other end has proved to be the expected node (N12). Calls one handler
   * once, never synchronously, and has no timeout of its own. Returns a function that cancels it.
   */
  connect(target: NodeTarget, handlers: ConnectHandlers): () => void;
  /** Reports that a dial has failed, and the IP address that had accepted its connection, if any. */
  noteFailure(endpoint: TcpEndpoint, connectedAddress: string | undefined): void;
}

export interface NodeTarget {
  readonly endpoint: TcpEndpoint;
  readonly credentials: Credentials;
  /** The cluster that the node's certificate must name. */
  readonly clusterId: string;
  /** The node that must answer, or 0 for any node. */
  readonly pid: number;
  /** Whether any node may answer at the endpoint, and is to forward the connection (N30). */
  readonly isForwarded?: boolean | undefined;
  readonly scheduler: Scheduler;
  /** Called with the IP address of each attempt, and again for the one that has connected. */
  readonly onAddress?: ((address: string, isConnected: boolean) => void) | undefined;
  /** Called if the other end presents an omnikv certificate, whether or not it is accepted. */
  readonly onCertificate?: (() => void) | undefined;
}

export interface ConnectHandlers {
  readonly onConnected: (socket: Socket, pid: number) => void;
  readonly onFailed: (failure: ConnectFailure) => void;
}

export type ConnectFailure =
  | {
      readonly kind: 'unreachable';
      readonly detail: string;
      /** The host accepted the TCP connection, and the process stayed silent. */
      readonly isFrozen?: true;
      readonly hasNoListener?: boolean | undefined;
    }
  /** Another cluster or another node answered. */
  | { readonly kind: 'wrongNode'; readonly detail: string }
  /** This end has no certificate, or does not accept that of the other end. */
  | {
      readonly kind: 'certificate';
      readonly detail: string;
      readonly problem?: 'missing' | 'untrusted' | 'unnamed' | 'otherCluster';
    };
