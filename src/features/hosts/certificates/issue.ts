/**
 * Creates keys and certificates. Keys are ECDSA P-256, and everything is passed as PEM.
 *
 * Certificates are signed by a child process, one process at a time (N22). A call takes about half
 * a second, during which the caller's event loop keeps running.
 */

import { createPublicKey, generateKeyPairSync, randomBytes } from 'node:crypto';

import { execFile } from '../../../core/base/platform/node/without-execa.ts';
import { assert } from '../../../core/base/assert.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import {
  describeIdentity,
  identityUri,
  parseIdentityUri,
  type Identity,
} from '../../../core/base/identity.ts';
import { findProgram, type OwnProgram } from '../../../core/base/platform/programs/own-programs.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { formatSerialNumber } from '../tls/certificate-fields.ts';
import type { CertificateOrder, SigningOrder } from './signing-order.ts';

const CURVE = 'prime256v1';
const ISSUER_TIMEOUT_MS = 60_000;
/** The length limit of X.509 for a common name, which only people read. */
const MAX_COMMON_NAME_LENGTH = 64;

export interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

/** The certificate authority of a cluster. */
export interface Authority {
  readonly certificate: string;
  readonly privateKey: string;
}

export interface CertificateRequest {
  readonly identity: Identity;
  readonly publicKey: string;
}

export function createKey(): KeyPair {
  return generateKeyPairSync('ec', {
    namedCurve: CURVE,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  });
}

export function publicKeyOf(privateKey: string): string {
  return createPublicKey(privateKey).export({ type: 'spki', format: 'pem' });
}

/** Whether the string is a P-256 public key, exactly as `createKey` writes one. */
export function isPublicKey(pem: string): boolean {
  try {
    const isOnCurve = createPublicKey(pem).asymmetricKeyDetails?.namedCurve === CURVE;
    return isOnCurve && publicKeyOf(pem) === pem;
  } catch {
    return false;
  }
}

/** The name of the authority with which a cluster was created. */
export function firstNameOf(clusterId: string): string {
  return `omnikv ${clusterId}`;
}

/** Each authority has its own name, so that no TLS library picks the wrong one of two. */
export async function createNextAuthority(clusterId: string): Promise<Authority> {
  const name = `${firstNameOf(clusterId)} ${randomBytes(6).toString('hex')}`;
  return await createAuthority(clusterId, createKey().privateKey, name);
}

export async function createAuthority(
  clusterId: string,
  privateKey: string = createKey().privateKey,
  commonName = firstNameOf(clusterId),
): Promise<Authority> {
  const own: CertificateOrder = {
    usage: 'authority',
    commonName,
    alternativeNames: [{ type: 'url', value: `omnikv://${clusterId}` }],
    serialNumber: newSerialNumber(0),
    publicKey: publicKeyOf(privateKey),
  };
  const order = { authorityKey: privateKey, authorityCertificate: undefined, certificates: [own] };
  const [certificate] = await sign(order);
  return { certificate: certificate!, privateKey };
}

/** Rejects with `OMNIKV_CERTIFICATE` if the public key is not one that `isPublicKey` accepts. */
export async function issueCertificate(
  authority: Authority,
  request: CertificateRequest,
): Promise<string> {
  const [certificate] = await issueCertificates(authority, [request]);
  return certificate!;
}

/** Like `issueCertificate`, but starts one process for all requests. */
export async function issueCertificates(
  authority: Authority,
  requests: readonly CertificateRequest[],
): Promise<readonly string[]> {
  return await sign({
    authorityKey: authority.privateKey,
    authorityCertificate: authority.certificate,
    certificates: requests.map(orderFor),
  });
}

/** Issues a certificate for a TLS server with these host names and IP addresses. */
export async function issueHostCertificate(
  authority: Authority,
  hosts: readonly string[],
  publicKey: string,
): Promise<string> {
  // A name in a certificate has no final dot.
  const names = new Set(hosts.map((host) => host.replace(/\.$/, '')));
  const order: CertificateOrder = {
    usage: 'server',
    commonName: 'omnikv Redis gateway',
    alternativeNames: [...names].map((value) => ({
      type: /:|^[\d.]+$/.test(value) ? 'ip' : 'dns',
      value,
    })),
    serialNumber: newSerialNumber(0),
    publicKey,
  };
  const [certificate] = await sign({
    authorityKey: authority.privateKey,
    authorityCertificate: authority.certificate,
    certificates: [order],
  });
  return certificate!;
}

function orderFor({ identity, publicKey }: CertificateRequest): CertificateOrder {
  const uri = identityUri(identity);
  assert(parseIdentityUri(uri, identity.serial) !== undefined, `${uri} is not an identity`);
  if (!isPublicKey(publicKey)) {
    const message = `the public key for ${describeIdentity(identity)} is not a P-256 key in PEM`;
    throw new OmnikvError('OMNIKV_CERTIFICATE', message);
  }
  return {
    usage: identity.role === 'node' ? 'node' : 'client',
    commonName: describeIdentity(identity).slice(0, MAX_COMMON_NAME_LENGTH),
    alternativeNames: [{ type: 'url', value: uri }],
    serialNumber: newSerialNumber(identity.serial),
    publicKey,
  };
}

function newSerialNumber(serial: number): string {
  return formatSerialNumber(serial, randomBytes(6).toString('hex'));
}

let lastOrder: Promise<unknown> = Promise.resolve();

function sign(order: SigningOrder): Promise<readonly string[]> {
  const signed = lastOrder.then(() => runIssuer(order));
  lastOrder = signed.catch(() => undefined);
  return signed;
}

export function findIssuer(): Promise<OwnProgram> {
  return findProgram('dist/issuer.cjs');
}

async function runIssuer(order: SigningOrder): Promise<readonly string[]> {
  const { node, script } = await findIssuer();
  return await new Promise((resolve, reject) => {
    // The environment is empty, because NODE_OPTIONS could open a debugger next to the key.
    const options = { env: {}, cwd: '/', timeout: ISSUER_TIMEOUT_MS };
    const child = execFile(node, [script], options, (error, stdout, stderr) => {
      if (error === null) resolve(JSON.parse(stdout) as string[]);
      else if (stderr === '') reject(systemError(error, 'cannot issue a certificate'));
      else reject(new OmnikvError('OMNIKV_CERTIFICATE', `cannot issue a certificate: ${stderr}`));
    });
    // A process that exits early is reported above.
    child.stdin?.on('error', () => undefined);
    // The key travels through a pipe, because other users can see the arguments of a process.
    child.stdin?.end(JSON.stringify(order));
  });
}
