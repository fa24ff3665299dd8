/** A scripted server gives the answers that the real one of test/long/s3.test.ts cannot be made to give. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';

import {
  isArchiveLocation,
  openStore,
  writeFileAt,
} from '../../../../src/features/backup/object-store/index.ts';
import {
  chunksOf,
  readAll,
  type ObjectStore,
} from '../../../../src/features/backup/object-store/store.ts';
import { runCli } from '../../../support/cli.ts';
import { S3_KEYS, useS3Endpoint } from '../../../support/s3-server.ts';
import { TempCluster } from '../../../support/temp-cluster.ts';
import { noise } from './contract.ts';

type Answer = (response: ServerResponse) => unknown;

const ok: Answer = (response) => response.end();
const drop: Answer = (response) => response.destroy();

function fail(status: number, code: string, fields = ''): Answer {
  return (response) =>
    response.writeHead(status).end(`<Error><Code>${code}</Code>${fields}</Error>`);
}

let answers: Answer[];
let requests: IncomingMessage[];
let store: ObjectStore;
const server = createServer((request, response) => {
  requests.push(request);
  request.resume().on('end', () => (answers.shift() ?? fail(400, 'Unexpected'))(response));
}).listen(0, '127.0.0.1');
await once(server, 'listening');

beforeEach(async () => {
  useS3Endpoint(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  requests = [];
  store = await openStore('s3://acme/shop');
});
afterEach(() => expect(answers).toEqual([]));
afterAll(() => {
  vi.unstubAllEnvs();
  server.close().closeAllConnections();
});

it('throttling and broken connections are retried', async () => {
  answers = [fail(503, 'SlowDown'), fail(429, 'TooManyRequests'), drop, ok];
  expect(await store.put('a', noise(5))).toBe(5);
});

it('an outage ends with an error when the time is over, or with the signal', async () => {
  const stop = new AbortController();
  answers = [drop, () => stop.abort(new Error('stopped'))];
  const impatient = await openStore('s3://acme', { retryMs: 0 });
  await expect(impatient.list()).rejects.toMatchObject({ failure: 'unavailable' });
  await expect(store.list({ signal: stop.signal })).rejects.toThrow('stopped');
});

it('a conditional put whose response was lost recognises its own object', async () => {
  const id = 'x-amz-meta-omnikv-put';
  const head: Answer = (response) => response.setHeader(id, requests[0]!.headers[id]!).end();
  answers = [drop, fail(412, 'PreconditionFailed'), head, fail(412, 'PreconditionFailed'), head];
  await store.put('a', noise(5), { ifAbsent: true });
  await expect(store.put('a', noise(5), { ifAbsent: true })).rejects.toThrow('already exists');
});

it('a provider without conditional puts is asked before it is written to', async () => {
  answers = [fail(501, 'NotImplemented'), fail(404, ''), ok, fail(501, 'NotImplemented'), ok];
  await store.put('a', noise(5), { ifAbsent: true });
  expect(requests[2]!.headers).not.toHaveProperty('if-none-match');
  await expect(store.put('a', noise(5), { ifAbsent: true })).rejects.toThrow('already exists');
});

it('a backup needs only the right to put', async () => {
  answers = [fail(403, 'AccessDenied'), fail(403, 'AccessDenied'), ok];
  await writeFileAt('s3://acme/monday', chunksOf(noise(5)), { isBinary: true });
  expect(requests[2]!.headers['if-none-match']).toBe('*');
});

it('a file never hides an archive of the same name', async () => {
  const fields = '<IsTruncated>false</IsTruncated><Contents><Key>shop/a</Key></Contents>';
  const listing: Answer = (response) => response.end(`<Result>${fields}</Result>`);
  answers = [fail(404, 'NoSuchKey'), listing, (response) => response.end('x'), listing];
  const written = writeFileAt(store.location, chunksOf(noise(5)), { isBinary: true });
  await expect(written).rejects.toThrow('s3://acme/shop/ already exists');
  await expect(isArchiveLocation(store.location)).rejects.toThrow('both a file and a prefix');
});

it.each([
  ['first', /^def$/],
  ['second', /cannot be continued/],
])('a broken download continues only in the same version: %s', async (etag, outcome) => {
  answers = [
    (response) => response.writeHead(200, { etag: 'first', 'content-length': 6 }).write('abc'),
    (response) => response.writeHead(206, { etag, 'content-range': 'bytes 3-5/6' }).end('def'),
  ];
  const chunks = chunksOf(store.get('a'));
  await chunks.next();
  requests[0]!.socket.destroy();
  expect(await readAll(chunks).then(String, String)).toMatch(outcome);
  expect(requests[1]!.headers.range).toBe('bytes=3-');
});

it('an answer that is no listing does not pass for an empty bucket', async () => {
  answers = [(response) => response.end('<html><body>Welcome</body></html>')];
  await expect(store.list()).rejects.toMatchObject({ failure: 'rejected' });
});

it.each([
  [507, 'XMinioStorageFull'],
  [403, 'QuotaExceeded'],
])('%i %s means a full store', async (status, code) => {
  answers = [fail(status, code)];
  await expect(store.put('a', noise(1))).rejects.toMatchObject({ failure: 'full' });
});

it("a server's message shows neither keys nor control characters", async () => {
  answers = [fail(400, 'Odd', `<Message>\u009b${Object.values(S3_KEYS).join()}</Message>`)];
  const error: unknown = await store.list().catch((thrown: unknown) => thrown);
  expect(String(error)).toContain('Odd: \\u009b***,***');
  expect(inspect(error, { depth: 9 })).not.toContain(S3_KEYS.accessKey);
});

it('the built command names a wrong region and the right one, and prints nothing else', async () => {
  const fields = '<Message>the region is wrong</Message><Region>eu-west-1</Region>';
  answers = [fail(400, 'AuthorizationHeaderMalformed', fields)];
  const { stdout, stderr } = await runCli(['export', 's3://acme/monday', '--json']);
  expect(stdout).toMatch(/acme is not in the region us-east-1.*Set AWS_REGION to eu-west-1/);
  expect(stderr).toBe('');
});

it('the built command uses the role of a service account, and that of a container', async () => {
  const host = new TempCluster();
  onTestFinished(async () => await host.dispose());
  writeFileSync(host.path('token'), 'token');
  const keys = { AccessKeyId: 'of-role', SecretAccessKey: 's', Expiration: '2999-01-01T00:00:00Z' };
  const fields = Object.entries(keys).map(([name, value]) => `<${name}>${value}</${name}>`);
  const result = 'AssumeRoleWithWebIdentityResult';
  const roles = [
    {
      variables: { AWS_WEB_IDENTITY_TOKEN_FILE: host.path('token'), AWS_ROLE_ARN: 'arn:role' },
      body: `<Response><${result}><Credentials>${fields.join('')}</Credentials></${result}></Response>`,
    },
    {
      variables: { AWS_CONTAINER_CREDENTIALS_FULL_URI: process.env.AWS_ENDPOINT_URL! },
      body: JSON.stringify({ ...keys, Token: 't' }),
    },
  ] as { variables: Record<string, string>; body: string }[];
  for (const { variables, body } of roles) {
    answers = [(response) => response.end(body), fail(404, 'NoSuchBucket')];
    const environment = { ...variables, AWS_ACCESS_KEY_ID: '' };
    const { stderr } = await host.run(['export', 's3://acme/monday'], { environment });
    expect(stderr).toContain('the bucket acme does not exist');
    expect(requests.at(-1)!.headers.authorization).toContain('Credential=of-role/');
  }
});

it('an export with --key-file uploads plain data only on request', async () => {
  const host = new TempCluster();
  onTestFinished(() => host.dispose());
  answers = [];
  await host.ok('keygen', 'key');
  const words = ['export', 'absent', '--key-file', 'key', '--output', 's3://acme/all.jsonl'];
  const { error } = await host.json(...words);
  expect([error?.message, requests]).toEqual([expect.stringContaining('plain data'), []]);
  expect(error?.suggestions.join()).toMatch(/all\.jsonl\.age.*--no-encrypt/);
  await host.run([...words, '--no-encrypt']);
  expect(requests).not.toEqual([]);
});
