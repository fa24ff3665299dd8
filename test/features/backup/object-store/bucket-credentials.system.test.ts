/** A profile's `credential_process`, and the renewal of credentials. */

import { appendFileSync, chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { credentialsProvider } from '../../../../src/features/backup/object-store/bucket-credentials.ts';
import { networkOptions } from '../../../../src/features/backup/object-store/bucket-network.ts';
import { openStore } from '../../../../src/features/backup/object-store/index.ts';
import { listen, MockBucket } from '../../../support/mock-bucket.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const EXPIRATION = '2999-01-01T00:00:00Z';

let root: string;
let bucket: MockBucket;

beforeEach(async () => {
  root = testDirectory();
  bucket = new MockBucket({});
  useS3Endpoint(await bucket.start());
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function useProgram(script: string): void {
  const [program, config] = [join(root, 'program'), join(root, 'config')];
  writeFileSync(program, `#!/bin/sh\ncd '${root}'\n${script}\n`);
  chmodSync(program, 0o700);
  writeFileSync(config, `[default]\ncredential_process = ${program} --password hush\n`);
  vi.stubEnv('AWS_CONFIG_FILE', config);
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
}

function printKeys(): string {
  const keys = {
    Version: 1,
    AccessKeyId: 'id',
    SecretAccessKey: 'hush-key',
    Expiration: EXPIRATION,
  };
  return `echo '${JSON.stringify(keys)}'`;
}

async function list(): Promise<unknown> {
  return await (await openStore('s3://acme/shop', { retryMs: 0 })).list();
}

it('uses the keys that the program prints', async () => {
  useProgram(printKeys());
  await list();
  expect(bucket.calls[0]!.headers.authorization).toContain('=id/');
});

it('gives up on a program that hangs, and does not run it a second time', async () => {
  useProgram('echo run >> runs; trap "" TERM; exec sleep 600');
  writeFileSync(join(root, 'runs'), '');
  await expect(credentialsProvider(networkOptions(), 500)()).rejects.toMatchObject({
    processFailure: expect.stringContaining('has not finished within') as string,
  });
  expect(readFileSync(join(root, 'runs'), 'utf8')).not.toContain('run\nrun');
});

it('does not wait for a program that reads its standard input, and shows none of its output', async () => {
  useProgram('echo hush; echo hush >&2; read code || exit 3');
  const error = (await list().catch((thrown: unknown) => thrown)) as Error;
  expect(error.message).toContain('credential_process has failed (status 3)');
  expect(error.message).not.toContain('hush');
});

it.each([
  ['the program', 'test -e down && { echo hush >&2; exit 1; }', 'has failed (status 1)'],
  ['the service for roles', '', 'no session ***'],
])('warns of a failed refresh without the secrets that %s prints', async (_, script, reason) => {
  useProgram(`${script}\n${printKeys()}`);
  const role = 'role_arn = arn:aws:iam::123456789012:role/backup\nsource_profile = default';
  appendFileSync(join(root, 'config'), `[profile backup]\n${role}\n`);
  const keys = `<AccessKeyId>AKID</AccessKeyId><SecretAccessKey>hush-role</SecretAccessKey>
    <SessionToken>hush-token</SessionToken><Expiration>${EXPIRATION}</Expiration>`;
  const granted = `<AssumeRoleResponse><AssumeRoleResult><Credentials>${keys}</Credentials>
    </AssumeRoleResult></AssumeRoleResponse>`;
  const failed = `<ErrorResponse><Error><Code>Broken</Code><Message>no session hush-token</Message>
    </Error></ErrorResponse>`;
  const service = createServer((_request, response) => {
    const isDown = existsSync(join(root, 'down'));
    response.writeHead(isDown ? 400 : 200).end(isDown ? failed : granted);
  });
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${await listen(service)}`);
  vi.stubEnv('AWS_PROFILE', 'backup');
  let printed = '';
  const print = (text: unknown) => Boolean((printed += String(text)));
  vi.spyOn(process.stderr, 'write').mockImplementation(print);
  vi.spyOn(console, 'warn').mockImplementation(print);
  const provide = credentialsProvider(networkOptions());
  const cached = await provide();
  writeFileSync(join(root, 'down'), '');
  expect(await provide({ forceRefresh: true })).toEqual(cached);
  expect(printed).toContain(reason);
  expect(printed).not.toContain('hush');
});
