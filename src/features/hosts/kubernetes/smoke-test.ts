/**
 * The program of `helm test`. It checks that all pods have the release's template. It then writes and
 * reads a key on the nodes, and through the Service of the Redis gateways, as far as the release's
 * Secret has a password for that.
 *
 * node smoke-test.js MEMBERS TOKEN_FILE SERVICE TLS [NAMESPACE STATEFULSET TEMPLATE]
 *
 * TLS is `none`, `authority`, or the file of the certificate that the gateways were given.
 */

import { randomUUID, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';

import { EXIT, reasonOf } from '../../../core/base/errors.ts';
import { readCredentials } from '../certificates/credentials.ts';
import { keyOfToken, parseMemberList, SMOKE_TEST_OFFER } from '../founding/index.ts';
import { enrol } from '../cluster/enrol.ts';
import { connectToCluster, locateCluster } from '../../../core/cluster/index.ts';
import { KvHandle } from '../../../core/client/kv/kv-handle.ts';
import { inClusterApi } from './in-cluster-api.ts';
import { findOutdated } from './update-pods.ts';
import { hostsClusterFeature } from '../cluster/feature.ts';

/** The port of the chart's Service for Redis clients. */
const SERVICE_PORT = 6_379;

const TIMEOUT_MS = 90_000;

const [members = '', tokenFile = '', service = '', tls = '', ...release] = process.argv.slice(2);
const [namespace = '', name = '', template = ''] = release;
const [key, value] = [`${SMOKE_TEST_OFFER.prefix}${randomUUID()}`, randomUUID()];
const log = (line: string): void => void process.stdout.write(`${line}\n`);

function fail(reason: string): never {
  log(`failed: ${reason}`);
  process.exit(EXIT.failed);
}

async function checkPods(): Promise<void> {
  const problem = await findOutdated({ api: inClusterApi(namespace), name, template });
  if (problem !== undefined)
    fail(`${problem}. Unless an update Job is still running, repeat the helm upgrade`);
  log("all pods have the release's template");
}

async function checkNodes(directory: string): Promise<void> {
  const features = [hostsClusterFeature];
  const enrolment = {
    directory,
    features,
    members: parseMemberList(members),
    key: keyOfToken(readFileSync(tokenFile, 'utf8')),
    name: SMOKE_TEST_OFFER.name,
  };
  await enrol(enrolment, { signal: new AbortController().signal, onWait: log });
  const kv = new KvHandle(await connectToCluster(locateCluster({ directory, features })), {});
  await kv.put(key, value);
  if ((await kv.get(key)) !== value) fail('the nodes have returned another value');
  await kv.delete(key);
  log('wrote and read a key on the nodes');
}

async function connectToService(): Promise<Socket> {
  const address = { host: service, port: SERVICE_PORT };
  if (tls === 'none') return connect(address);
  if (tls === 'authority')
    return connectTls({ ...address, ca: [...readCredentials('tls/client.pem').pem().ca] });
  // The issuer of a supplied certificate may be unknown here, so the certificate itself is compared.
  const socket = connectTls({ ...address, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const supplied = new X509Certificate(readFileSync(tls));
  if (socket.getPeerX509Certificate()?.fingerprint256 !== supplied.fingerprint256)
    fail(`${service} does not present the certificate of tls.secret`);
  if (Date.parse(supplied.validTo) < Date.now()) fail('the certificate of tls.secret has expired');
  const labels = `${service}.cluster.local`.split('.');
  const names = labels.map((_, at) => labels.slice(0, at + 1).join('.'));
  if (names.every((each) => supplied.checkHost(each) === undefined))
    fail(`the certificate of tls.secret is not valid for ${service}, or any other name of it`);
  return socket;
}

/** Sends the commands, and returns all replies as they were sent. */
async function exchange(commands: readonly (readonly string[])[]): Promise<string> {
  const socket = await connectToService();
  for (const words of [...commands, ['QUIT']]) {
    const items = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
    socket.write(`*${words.length}\r\n${items.join('')}`);
  }
  return await text(socket);
}

async function checkService(password: string): Promise<void> {
  const commands = [
    ['AUTH', password],
    ['SET', key, value, 'EX', '60'],
    ['GETDEL', key],
  ];
  const replies = await exchange(password === '' ? [['GET', key]] : commands);
  if (!replies.includes(password === '' ? '-NOAUTH ' : `\r\n${value}\r\n`))
    fail(`${service} has replied ${JSON.stringify(replies)}`);
  log(
    password === ''
      ? `${service} asks for a user; without a password in the Secret, no key was written there`
      : `wrote and read a key at ${service}`,
  );
}

setTimeout(() => fail(`no result within ${TIMEOUT_MS / 1_000} s`), TIMEOUT_MS);
try {
  await checkPods();
  await checkNodes(process.cwd());
  await checkService(process.env.OMNIKV_REDIS_PASSWORD ?? '');
} catch (error) {
  fail(reasonOf(error));
}
process.exit(EXIT.done);
