/** Proxies and private authorities. Every address that is contacted is a server of the test. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request as send, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import debug from 'debug';
import { execaSync } from 'execa';
import { afterAll, afterEach, expect, it, onTestFinished, vi } from 'vitest';

import { openStore } from '../../../../src/features/backup/object-store/index.ts';
import { proxyFor } from '../../../../src/features/backup/object-store/proxy-choice.ts';
import { readAll } from '../../../../src/features/backup/object-store/store.ts';
import { listen, MockBucket } from '../../../support/mock-bucket.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';
import { noise } from './contract.ts';

const root = mkdtempSync(join(tmpdir(), 'omnikv-proxy-'));
afterAll(() => rmSync(root, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

function certificateFor(subject: string) {
  const [keyFile, certFile] = [join(root, `${subject}.key`), join(root, `${subject}.pem`)];
  const words = 'req -x509 -nodes -subj /CN=bucket -newkey ec -pkeyopt ec_paramgen_curve:P-256';
  const files = ['-keyout', keyFile, '-out', certFile];
  execaSync('openssl', [...words.split(' '), '-addext', `subjectAltName=${subject}`, ...files]);
  return { key: readFileSync(keyFile, 'utf8'), cert: readFileSync(certFile, 'utf8'), certFile };
}

const TLS = certificateFor('IP:127.0.0.1');
const LOGIN = `Basic ${Buffer.from('user:hush@1%zz').toString('base64')}`;

/** Sets both variables, and returns the ports that the proxy has been asked for. */
async function useProxy(login = 'user:hush%401%25zz'): Promise<number[]> {
  const ports: number[] = [];
  const isAllowed = ({ headers }: IncomingMessage) => headers['proxy-authorization'] === LOGIN;
  const server = createServer((request, response) => {
    if (!isAllowed(request)) return void response.writeHead(407).end();
    const { port, pathname, search } = new URL(request.url!);
    const { method, headers } = request;
    ports.push(Number(port));
    const options = { host: '127.0.0.1', port, path: pathname + search, method, headers };
    request.pipe(
      send(options, (got) => got.pipe(response.writeHead(got.statusCode!, got.headers))),
    );
  }).on('connect', (request: IncomingMessage, socket: Socket) => {
    if (!isAllowed(request))
      return void socket.on('error', () => undefined).end('HTTP/1.1 407 No\r\n\r\n');
    ports.push(Number(request.url!.split(':')[1]));
    const target = connect(ports.at(-1)!, '127.0.0.1');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(target).pipe(socket);
    for (const each of [socket, target]) each.on('error', () => undefined);
    sockets.push(socket, target);
  });
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  const url = `http://${login}@localhost:${await listen(server)}`;
  for (const name of ['HTTP_PROXY', 'HTTPS_PROXY']) vi.stubEnv(name, url);
  return ports;
}

async function useBucket(tls?: typeof TLS): Promise<MockBucket> {
  const bucket = new MockBucket({});
  useS3Endpoint(await bucket.start(tls));
  vi.stubEnv('AWS_CA_BUNDLE', tls?.certFile);
  return bucket;
}

/** The client sends a large body in another way than a small one. */
async function storeAndRead(): Promise<void> {
  const store = await openStore('s3://acme/shop', { retryMs: 0 });
  for (const bytes of [noise(5), noise(3 * 2 ** 20)]) {
    await store.put('a b+ä', bytes);
    expect((await readAll(store.get('a b+ä'))).equals(bytes)).toBe(true);
  }
}

it('AWS_CA_BUNDLE is trusted, and a file without a certificate is named', async () => {
  await useBucket(TLS);
  await storeAndRead();
  vi.stubEnv('AWS_CA_BUNDLE', undefined);
  await expect(storeAndRead()).rejects.toThrow('is not trusted');
  writeFileSync(join(root, 'empty'), '');
  vi.stubEnv('AWS_CA_BUNDLE', join(root, 'empty'));
  await expect(storeAndRead()).rejects.toThrow('cannot use AWS_CA_BUNDLE');
});

it.each([undefined, TLS])('DEBUG=* prints no password of a proxy (%#)', async (tls) => {
  await useBucket(tls);
  await useProxy();
  const before = debug.disable();
  let printed = '';
  const spy = vi
    .spyOn(process.stderr, 'write')
    .mockImplementation((text) => Boolean((printed += String(text))));
  debug.enable('*');
  await storeAndRead().finally(() => {
    debug.enable(before);
    spy.mockRestore();
  });
  expect(printed).not.toMatch(/hush|authorization/i);
});

it.each([
  ['plain requests', undefined, 4],
  ['one tunnel', TLS, 1],
])('a proxy passes %s, unless NO_PROXY has the host', async (_, tls, count) => {
  await useBucket(tls);
  const ports = await useProxy();
  await storeAndRead();
  vi.stubEnv('NO_PROXY', '127.0.0.0/8');
  await storeAndRead();
  expect(ports).toHaveLength(count);
});

it.each([undefined, TLS])(
  "a proxy's rejection names it, without its password (%#)",
  async (tls) => {
    await useBucket(tls);
    await useProxy('user:hush');
    await expect(storeAndRead()).rejects.toThrow(/the proxy http:\/\/localhost:\d+ answers 407/);
  },
);

it("a proxy's redirect is a rejection, and no outage", async () => {
  await useBucket(TLS);
  const server = createServer().on('connect', (_: IncomingMessage, socket: Socket) =>
    socket.on('error', () => undefined).end('HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n'),
  );
  vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${await listen(server)}`);
  await expect(storeAndRead()).rejects.toMatchObject({
    failure: 'rejected',
    message: expect.stringContaining('answers 302'),
  });
});

it.each([undefined, TLS])("a proxy's password may have a bare percent sign (%#)", async (tls) => {
  await useBucket(tls);
  const ports = await useProxy('user:hush%401%zz');
  await storeAndRead();
  expect(ports).not.toEqual([]);
});

it("a certificate for the proxy's name does not pass for the bucket's", async () => {
  await useBucket(certificateFor('DNS:localhost'));
  await useProxy();
  await expect(storeAndRead()).rejects.toThrow('ERR_TLS_CERT_ALTNAME_INVALID');
});

it("a container's credentials bypass the proxy, and a service account's do not", async () => {
  const bucket = await useBucket();
  const ports = await useProxy();
  const keys = { AccessKeyId: 'of-role', SecretAccessKey: 's', Expiration: '2999-01-01T00:00:00Z' };
  const fields = Object.entries(keys).map(([name, value]) => `<${name}>${value}</${name}>`);
  const result = 'AssumeRoleWithWebIdentityResult';
  const xml = `<Response><${result}><Credentials>${fields.join('')}</Credentials></${result}></Response>`;
  const json = JSON.stringify({ ...keys, Token: 't' });
  const port = await listen(
    createServer(({ method }, response) => response.end(method === 'GET' ? json : xml)),
  );
  bucket.behaviour.validKeyId = keys.AccessKeyId;
  vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `http://127.0.0.1:${port}`);
  await storeAndRead();
  expect(ports).not.toContain(port);

  writeFileSync(join(root, 'token'), 'token');
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', undefined);
  vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', join(root, 'token'));
  vi.stubEnv('AWS_ROLE_ARN', 'arn:role');
  vi.stubEnv('AWS_ENDPOINT_URL_STS', `http://127.0.0.1:${port}`);
  await storeAndRead();
  expect(ports).toContain(port);
});

it.each([
  ['https://s3.example.com', '', true],
  ['https://s3.example.com', '*', false],
  ['https://s3.example.com', 'other.test, EXAMPLE.com', false],
  ['https://s3.example.com', '.example.com', false],
  ['https://s3.example.com', '*.example.com:443', false],
  ['https://s3.example.com', 'example.com:80', true],
  ['https://s3.example.com', 'ample.com', true],
  ['https://192.0.2.7', '192.0.2.0/24', false],
  ['https://192.0.2.7', '2.7,192.0.3.0/24,192.0.2.0/99', true],
  ['https://[2001:db8::1]', '2001:db8::1', false],
  ['http://s3.example.com', '', false],
])('%s with NO_PROXY=%s uses HTTPS_PROXY: %s', (url, exceptions, isProxied) => {
  const proxy = proxyFor(new URL(url), { HTTPS_PROXY: 'proxy:3128', NO_PROXY: exceptions });
  expect(proxy?.origin).toBe(isProxied ? 'http://proxy:3128' : undefined);
});

it('a proxy of another kind is rejected instead of bypassed', () => {
  const environment = { https_proxy: 'socks5://user:hush@proxy' };
  expect(() => proxyFor(new URL('https://s3.example.com'), environment)).toThrow(
    /^HTTPS_PROXY is not an http:\/\/ or https:\/\/ URL$/,
  );
});
