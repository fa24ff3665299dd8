/**
 * Limits the connections that a node accepts, so that its log can always open a file (R9).
 *
 * The open file limit (`ulimit -n`) is divided as follows:
 * - RESERVED_FILES for the node's log, data directory and status files.
 * - RESERVED_FILES_PER_PEER for each peer: one connection per direction, and a replacement for
 *   each.
 * - The rest for accepted connections. An eighth of those (at most 256) may be in the handshake or
 *   being rejected, and the others (at most 1,024) may be clients.
 */

import {
  MAX_CLIENT_CONNECTIONS,
  MAX_PENDING_HANDSHAKES,
  RESERVED_FILES,
  RESERVED_FILES_PER_PEER,
} from '../base/limits.ts';

export interface ConnectionLimits {
  /** The limit on all accepted connections that are still open. */
  readonly connections: number;
  /** The limit on connections that have not sent their handshake frame yet (N6). */
  readonly handshakes: number;
  readonly clients: number;
}

export function connectionLimits(openFileLimit: number, peerCount: number): ConnectionLimits {
  const reserved = RESERVED_FILES + RESERVED_FILES_PER_PEER * peerCount;
  const free = Math.max(0, openFileLimit - reserved);
  const handshakes = Math.min(MAX_PENDING_HANDSHAKES, Math.ceil(free / 8));
  const clients = Math.min(MAX_CLIENT_CONNECTIONS, free - handshakes);
  return { connections: free, handshakes, clients };
}

/**
 * The limit on TCP connections that have not authenticated (N16). A node with a port sets these
 * files aside first, so that strangers cannot use up those of its Unix socket.
 */
export function tlsHandshakeLimit(openFileLimit: number): number {
  return Math.min(MAX_PENDING_HANDSHAKES, Math.ceil(openFileLimit / 8));
}
