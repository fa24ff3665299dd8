/** Hands the connections of the Unix socket and of the TCP ports to a gateway. */

import { createServer, type Server, type Socket } from 'node:net';

import { formatEndpoint, tcpEndpoint } from '../../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError } from '../../../../core/base/errors.ts';
import { nodeSocketFiles } from '../../../../core/base/platform/node/socket-file.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import { listenAt } from '../../../../core/transport/socket-listener.ts';
import type { Gateway } from '../gateway/gateway.ts';
import { bytesOfText } from '../../../../core/base/codec/byte-string.ts';

/** Only the owner can open the socket, so its clients need no password. */
export async function listenOnSocket(
  gateway: Gateway,
  path: string,
  logger: Logger,
): Promise<Server> {
  const peer = { address: `${bytesOfText(path)}:0`, needsPassword: false };
  const server = createServer({ allowHalfOpen: true }, (socket) => gateway.accept(socket, peer));
  try {
    await listenAt(server, path, nodeSocketFiles);
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
    throw new OmnikvError('OMNIKV_GATEWAY_RUNS', `another process already serves ${path}`);
  }
  return server.on('error', (error) => logger.warn('accept-failed', { error }));
}

export function acceptTcp(gateway: Gateway, socket: Socket, needsPassword = true): void {
  const address = addressOf(socket.remoteAddress, socket.remotePort);
  const localAddress = addressOf(socket.localAddress, socket.localPort);
  gateway.accept(socket, { address, localAddress, needsPassword });
}

/** A listener for both IP versions sees an IPv4 address as `::ffff:a.b.c.d`. */
function addressOf(host = '?', port = 0): string {
  return formatEndpoint(tcpEndpoint(host.replace(/^::ffff:(?=\d+\.)/, ''), port));
}
