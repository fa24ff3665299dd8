/**
 * Serves `/metrics`, `/livez` and `/readyz` over plain HTTP. No response contains a value, and only
 * the setting `queue_names` shows parts of keys.
 *
 * `/livez` succeeds whenever the event loop runs. It ignores the leader, the quorum and the disk,
 * because restarting the node would repair none of them and would prolong an outage.
 */

import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';

import { tcpEndpoint } from '../../../core/base/endpoint.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { AddressWait, bind } from './bind.ts';

export interface HealthSource {
  /** Returns the metrics in the Prometheus text format. */
  metrics(): string | Promise<string>;
  /** Returns why the node should get no requests now, or undefined if it is ready. */
  whyNotReady(): string | undefined;
}

export interface HealthServer {
  close(): Promise<void>;
}

const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
/** Few enough to leave the node the file descriptors that it has reserved for its log (R9). */
export const MAX_CONNECTIONS = 16;
/** A connection is closed if it sends no complete request in this time. */
export const REQUEST_TIMEOUT_MS = 2_000;

/** Rejects with `OMNIKV_PORT_IN_USE`. If the address is missing, it is awaited in the background. */
export async function serveHealth(
  address: { readonly host: string; readonly port: number },
  source: HealthSource,
  logger: Logger,
): Promise<HealthServer> {
  // The module takes 2.6 MiB, which a node without this server does not spend.
  const { createServer } = process.getBuiltinModule('node:http');
  const server = createServer(
    {
      headersTimeout: REQUEST_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      connectionsCheckingInterval: REQUEST_TIMEOUT_MS,
    },
    (request, response) => void respond(source, request, response),
  );
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = REQUEST_TIMEOUT_MS;
  let isClosed = false;
  const wait = new AddressWait(logger);
  // A failed accept, such as for lack of file descriptors, must not stop the node.
  server.on('error', () => undefined);
  await wait.begin(async () => {
    const { port } = await bind(server, tcpEndpoint(address.host, address.port), {
      remedy:
        'Choose another address with --http, with listen under [http], or with http in redis.toml.',
      isClosed: () => isClosed,
    });
    logger.info('http-listening', { host: address.host, port });
  });
  return {
    async close() {
      isClosed = true;
      wait.cancel();
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

async function respond(
  source: HealthSource,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const send = (status: number, text: string, type = 'text/plain; charset=utf-8'): void => {
    // One request per connection, so that idle or pipelining clients cannot occupy the server.
    response.writeHead(status, { 'Content-Type': type, Connection: 'close' }).end(text);
  };
  if (response.socket === null) {
    // Node queues the responses to pipelined requests, and the first one closes the connection.
    return;
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('Allow', 'GET, HEAD');
    send(405, 'only GET and HEAD are allowed\n');
    return;
  }
  const [path] = (request.url ?? '').split('?');
  if (path === '/metrics') send(200, await source.metrics(), METRICS_TYPE);
  else if (path === '/livez') send(200, 'ok\n');
  else if (path === '/readyz') {
    const reason = source.whyNotReady();
    send(reason === undefined ? 200 : 503, `${reason ?? 'ok'}\n`);
  } else send(404, 'the paths are /metrics, /livez and /readyz\n');
}
