/**
 * The dashboard's HTTP server. It listens on 127.0.0.1 only.
 *
 * `Guard` decides which requests are allowed, and the caller supplies the routes. Clients that send
 * too slowly, send too much or do not read are disconnected.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { OmnikvError, reasonOf } from '../../core/base/errors.ts';
import type { Guard } from './guard.ts';
import type { ErrorResponse } from './api-types.ts';

export interface Answer {
  readonly type: string;
  readonly body: string | Uint8Array;
  /** Makes the browser download the response under this name. */
  readonly fileName?: string;
}

/** Handlers by method and path, such as `POST /api/deeds`. `body` is the parsed JSON body. */
export type Routes = Readonly<
  Record<
    string,
    (asked: { readonly query: URLSearchParams; readonly body: unknown }) => Promise<Answer>
  >
>;

const ADDRESS = '127.0.0.1';
/** The largest legitimate body is one command line. */
const MAX_BODY_BYTES = 64 * 1024;
const LIMITS = {
  maxHeaderSize: 8 * 1024,
  headersTimeout: 5_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 1_000,
  keepAliveTimeout: 10_000,
} as const;
const MAX_CONNECTIONS = 256;
/** Closes a connection without traffic. This is longer than the timeout of an action. */
const IDLE_MS = 150_000;

const HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-store',
} as const;

/** An error with an HTTP status of 400 or above. */
export class HttpError extends OmnikvError {
  readonly httpStatus: number;

  constructor(httpStatus: number, ...rest: ConstructorParameters<typeof OmnikvError>) {
    super(...rest);
    this.httpStatus = httpStatus;
  }
}

/** Port 0 means any free port. Rejects with the error of `listen`, such as EADDRINUSE or EACCES. */
export async function listenForPages(port: number): Promise<Server> {
  const server = createServer(LIMITS);
  server.maxConnections = MAX_CONNECTIONS;
  server.setTimeout(IDLE_MS);
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(port, ADDRESS, resolve);
  });
  // A failed accept, for example for lack of file descriptors, must not stop the server.
  server.on('error', () => undefined);
  return server;
}

export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

export function serveRoutes(server: Server, guard: Guard, routes: Routes): void {
  const answer = (request: IncomingMessage, response: ServerResponse) => {
    void respond(request, response, { guard, routes });
  };
  server.on('request', answer);
  // Without this listener, Node would send "100 Continue" before the guard has run.
  server.on('checkContinue', answer);
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  { guard, routes }: { readonly guard: Guard; readonly routes: Routes },
): Promise<void> {
  // A client may disconnect during the response.
  response.on('error', () => undefined);
  try {
    const { method = '', url = '', rawHeaders } = request;
    const [path = '', query = ''] = url.split('?', 2);
    const rejection = guard.rejectionOf({ method, path, rawHeaders });
    if (rejection !== undefined) throw new HttpError(403, 'OMNIKV_FORBIDDEN', rejection);
    const route = routeOf(routes, method, path);
    const body = method === 'POST' ? await readJson(request, response) : undefined;
    const found = await route({ query: new URLSearchParams(query), body });
    const name = found.fileName;
    const disposition = `attachment; filename="${name}"`;
    response.writeHead(200, {
      ...HEADERS,
      'Content-Type': found.type,
      ...(name === undefined ? {} : { 'Content-Disposition': disposition }),
    });
    response.end(found.body);
  } catch (error) {
    reject(response, error);
  }
}

function routeOf(routes: Routes, method: string, path: string) {
  const wanted = `${method} ${path}`;
  if (Object.hasOwn(routes, wanted)) return routes[wanted]!;
  const isOtherMethod = Object.keys(routes).some((route) => route.endsWith(` ${path}`));
  const message = `${wanted}: the dashboard has no such page`;
  throw new HttpError(isOtherMethod ? 405 : 404, 'OMNIKV_USAGE', message);
}

async function readJson(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  if (request.headers.expect !== undefined) response.writeContinue();
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > MAX_BODY_BYTES) {
      throw new HttpError(413, 'OMNIKV_USAGE', `the request exceeds ${MAX_BODY_BYTES} bytes`);
    }
    chunks.push(chunk);
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString()) as unknown;
  } catch {
    throw new HttpError(400, 'OMNIKV_USAGE', 'the request is not JSON');
  }
}

function reject(response: ServerResponse, error: unknown): void {
  if (response.headersSent || response.destroyed) return;
  const known = error instanceof OmnikvError ? error : undefined;
  const status = error instanceof HttpError ? error.httpStatus : known === undefined ? 500 : 400;
  const hint = known?.suggestions[0];
  const answer: ErrorResponse = {
    error: {
      id: known?.code ?? 'OMNIKV_INTERNAL',
      message: reasonOf(error),
      ...(hint === undefined ? {} : { hint }),
    },
  };
  // Close the connection instead of reading the rest of the request.
  const headers = { ...HEADERS, 'Content-Type': 'application/json', Connection: 'close' };
  response.writeHead(status, headers).end(JSON.stringify(answer));
}
