/**
 * Only a page that the command opened can read data or run actions. The tests use raw sockets,
 * because a browser or library would not send most of these requests.
 */

import type { Server } from 'node:http';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Guard, keyOf, newSecret, TOKEN_PATH } from '../../../src/lab/dashboard/guard.ts';
import { serveRoutes, listenForPages, portOf } from '../../../src/lab/dashboard/http.ts';
import { readCode } from '../../../src/lab/dashboard/requests.ts';

const TOKEN = newSecret();
let server: Server;
let port: number;
let guard: Guard;
/** The actions that were run. */
let pressed: unknown[] = [];

beforeAll(async () => {
  server = await listenForPages(0);
  port = portOf(server);
  guard = new Guard({ token: TOKEN, run: 'this run' });
  const text = async (body: string) => await Promise.resolve({ type: 'text/plain', body });
  serveRoutes(server, guard, {
    'GET /': async () => await text('WELCOME'),
    'GET /api/scenes': async ({ query }) => await text(`after ${query.get('after')}`),
    'POST /api/deeds': async ({ body }) => {
      pressed.push(body);
      return await text('done');
    },
    [`POST ${TOKEN_PATH}`]: async ({ body }) => await text(guard.tokenFor(readCode(body)) ?? 'no'),
  });
});
afterAll(() => {
  server.close();
  server.closeAllConnections();
});

/** Sends these bytes, and returns the whole response. */
async function send(text: string): Promise<string> {
  return await new Promise((resolve) => {
    let answer = '';
    const socket = connect(port, '127.0.0.1', () => socket.write(text));
    socket.setEncoding('utf8').on('data', (chunk: string) => (answer += chunk));
    socket.on('error', () => undefined).on('close', () => resolve(answer));
  });
}

interface Asked {
  readonly line?: string;
  readonly host?: string;
  readonly headers?: readonly string[];
  readonly body?: string;
}

async function statusOf({ line = 'GET /', host, headers = [], body = '' }: Asked): Promise<number> {
  const answer = await ask({ line, headers, body, ...(host === undefined ? {} : { host }) });
  return Number(answer.split(' ', 2)[1]);
}

async function ask({ line, host, headers = [], body = '' }: Asked): Promise<string> {
  const head = [
    `${line} HTTP/1.1`,
    `Host: ${host ?? `127.0.0.1:${port}`}`,
    'Connection: close',
    `Content-Length: ${Buffer.byteLength(body)}`,
    ...headers,
  ];
  return await send(`${head.join('\r\n')}\r\n\r\n${body}`);
}

const withToken = (token = TOKEN) => `Authorization: Bearer ${token}`;
const own = () => `Origin: http://127.0.0.1:${port}`;
const JSON_TYPE = 'Content-Type: application/json';

describe('a page of this dashboard', () => {
  it('is sent without a token, as it holds no data, and may load nothing from elsewhere', async () => {
    const answer = await ask({ line: 'GET /' });
    expect(answer).toMatch(/^HTTP\/1.1 200 /);
    expect(answer).toContain("Content-Security-Policy: default-src 'none'; script-src 'self'");
    expect(answer).toContain('Cache-Control: no-store');
    expect(answer).not.toMatch(/Access-Control/i);
    expect(answer).toContain('WELCOME');
  });

  it('can read with the token, under either host name of this machine', async () => {
    const answer = await ask({ line: 'GET /api/scenes?after=7', headers: [withToken()] });
    expect(answer).toContain('after 7');
    const host = `localhost:${port}`;
    const headers = [withToken(), `Origin: http://${host}`];
    expect(await statusOf({ line: 'GET /api/scenes', host, headers })).toBe(200);
  });

  it('can read with the key derived from the token for this run, but not for another run', async () => {
    const status = async (run: string) => {
      return await statusOf({ line: 'GET /api/scenes', headers: [withToken(keyOf(TOKEN, run))] });
    };
    expect(await status('this run')).toBe(200);
    expect(await status('an earlier run')).toBe(403);
  });

  it.each(['localhost:8080', '127.0.0.1', '[::1]:9'])(
    'works through port forwarding at %s',
    async (host) => {
      const headers = [withToken(), `Origin: http://${host}`, JSON_TYPE];
      expect(await statusOf({ host })).toBe(200);
      expect(await statusOf({ line: 'POST /api/deeds', host, headers, body: '{}' })).toBe(200);
    },
  );

  it('can run an action with the token', async () => {
    pressed = [];
    const headers = [withToken(), own(), JSON_TYPE];
    expect(await statusOf({ line: 'POST /api/deeds', headers, body: '{"words":[]}' })).toBe(200);
    expect(pressed).toEqual([{ words: [] }]);
  });
});

describe('any other client', () => {
  const refusals: readonly (readonly [string, () => Asked])[] = [
    ['a foreign host', () => ({ host: `evil.example:${port}` })],
    ['a name that begins like localhost', () => ({ host: `localhost.evil.example:${port}` })],
    [
      'a page on another local port',
      () => ({ headers: [withToken(), 'Origin: http://127.0.0.1:1'] }),
    ],
    [
      'a forwarded port without the token',
      () => ({ line: 'GET /api/scenes', host: 'localhost:1' }),
    ],
    ['two hosts', () => ({ headers: [`Host: 127.0.0.1:${port}`] })],
    [
      'a foreign host, with the token',
      () => ({ host: `evil.example:${port}`, headers: [withToken()] }),
    ],
    ['a foreign origin', () => ({ headers: [withToken(), 'Origin: http://evil.example'] })],
    ['the origin null', () => ({ headers: [withToken(), 'Origin: null'] })],
    [
      'this origin over TLS',
      () => ({ headers: [withToken(), `Origin: https://127.0.0.1:${port}`] }),
    ],
    ['no token', () => ({ line: 'GET /api/scenes' })],
    ['a wrong token', () => ({ line: 'GET /api/scenes', headers: [withToken(newSecret())] })],
    [
      'a part of the token',
      () => ({ line: 'GET /api/scenes', headers: [withToken(TOKEN.slice(1))] }),
    ],
    ['two tokens', () => ({ line: 'GET /api/scenes', headers: [withToken(), withToken()] })],
    ['the token in the address', () => ({ line: `GET /api/scenes?token=${TOKEN}` })],
    ['a path that was not there, without a token', () => ({ line: 'GET /api/nothing' })],
  ];

  it.each(refusals)('%s can read nothing', async (_, asked) => {
    const answer = await ask({ line: 'GET /', ...asked() });
    // Node itself rejects a second Host header before our handler runs.
    expect(answer).toMatch(/^HTTP\/1.1 40[03] /);
    expect(answer).not.toContain('WELCOME');
    expect(answer).not.toContain('after');
  });

  const presses: readonly (readonly [string, () => readonly string[]])[] = [
    ['without an origin', () => [withToken(), JSON_TYPE]],
    ['from a foreign origin', () => [withToken(), JSON_TYPE, 'Origin: http://evil.example']],
    ['from the origin null', () => [withToken(), JSON_TYPE, 'Origin: null']],
    ['from two origins', () => [withToken(), JSON_TYPE, own(), 'Origin: http://evil.example']],
    ['without a token', () => [own(), JSON_TYPE]],
    ['with a wrong token', () => [own(), JSON_TYPE, withToken(newSecret())]],
    ['by a form', () => [own(), withToken(), 'Content-Type: application/x-www-form-urlencoded']],
    ['by a form of texts', () => [own(), withToken(), 'Content-Type: text/plain']],
    ['without a type', () => [own(), withToken()]],
  ];

  it.each(presses)('%s can run no action', async (_, headers) => {
    pressed = [];
    const body = '{"words":["crash","all"]}';
    expect(await statusOf({ line: 'POST /api/deeds', headers: headers(), body })).toBe(403);
    expect(pressed).toEqual([]);
  });

  it('is rejected before the request body is read', async () => {
    const headers = [JSON_TYPE, 'Expect: 100-continue'];
    const answer = await ask({ line: 'POST /api/deeds', headers });
    expect(answer).toMatch(/^HTTP\/1.1 403 /);
  });
});

describe('a code', () => {
  const exchange = async (code: string, headers: readonly string[] = [own(), JSON_TYPE]) => {
    return await ask({ line: `POST ${TOKEN_PATH}`, headers, body: JSON.stringify({ code }) });
  };

  it('can be exchanged for the token once', async () => {
    const code = guard.newCode();
    expect(await exchange(code)).toContain(TOKEN);
    expect(await exchange(code)).not.toContain(TOKEN);
    expect(await exchange(newSecret())).not.toContain(TOKEN);
  });

  it('is rejected from another origin, and remains valid', async () => {
    const code = guard.newCode();
    const foreign = await exchange(code, ['Origin: http://evil.example', JSON_TYPE]);
    expect(foreign).toMatch(/^HTTP\/1.1 403 /);
    expect(await exchange(code)).toContain(TOKEN);
  });
});

describe('the port', () => {
  it('is reachable only from this machine', () => {
    expect(server.address()).toMatchObject({ address: '127.0.0.1' });
  });

  it('rejects an oversized request', async () => {
    const headers = [withToken(), own(), JSON_TYPE];
    const body = JSON.stringify({ words: ['x'.repeat(100_000)] });
    expect(await statusOf({ line: 'POST /api/deeds', headers, body })).toBe(413);
    expect(await statusOf({ headers: [`X: ${'x'.repeat(10_000)}`] })).toBe(431);
  });

  it('responds to invalid JSON, an unknown page or a wrong method with a CLI error', async () => {
    const headers = [withToken(), own(), JSON_TYPE];
    const answer = await ask({ line: 'POST /api/deeds', headers, body: '{' });
    expect(answer).toContain('{"error":{"id":"OMNIKV_USAGE","message":"the request is not JSON"');
    expect(await statusOf({ line: 'GET /nothing' })).toBe(404);
    expect(await statusOf({ line: 'GET /../../etc/passwd' })).toBe(404);
    expect(await statusOf({ line: 'GET /constructor' })).toBe(404);
    expect(await statusOf({ line: 'DELETE /' })).toBe(405);
  });

  it('disconnects a client that does not finish its request', async () => {
    const request = `GET / HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n`;
    expect(server.headersTimeout).toBe(5_000);
    // Node reads the timeout at each of its checks, so the test need not wait for five seconds.
    server.headersTimeout = 1;
    onTestFinished(() => void (server.headersTimeout = 5_000));
    expect(await send(request)).toMatch(/^HTTP\/1.1 408 /);
  });
});
