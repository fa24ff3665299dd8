/**
 * The key files of a cluster directory.
 *
 *     tls/ca.pem            the certificates of the trusted authorities
 *     tls/ca.key            the authority's private key, on every node's host and on no client
 *     data/nodeN/node.pem   the node's key and certificate, which are lost with its data (M16)
 *
 * Several nodes of one directory may start at once, and any of them may be killed. Each file is
 * therefore created atomically, and all nodes use the one that came first. Only a
 * rotation of the authority replaces them, under a lock (authority-directory.ts).
 */

import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, linkSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { hasCode } from '../../../core/base/errors.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { nameTaken } from '../../../core/base/name-taken.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { decode, pemBlocks, readCredentials, readPemFile, unusable } from './credentials.ts';
import { createAuthority, createKey, issueCertificates, type Authority } from './issue.ts';

type AuthorityPaths = Pick<ClusterLayout, 'authorityFile' | 'authorityKeyFile'>;

/** Throws `OMNIKV_NO_CREDENTIALS`, also if the certificate is not that of this node. */
export function readNodeCredentials(
  layout: ClusterLayout,
  clusterId: string,
  pid: number,
): Credentials {
  const path = layout.nodeCredentialsFile(pid);
  const credentials = readCredentials(path, layout.authorityFile);
  const { identity } = credentials;
  if (identity.clusterId !== clusterId) throw unusable(path, 'it belongs to another cluster');
  if (identity.role !== 'node' || identity.pid !== pid) {
    throw unusable(path, `it is not the certificate of node ${pid}`);
  }
  return credentials;
}

/** Reads `tls/ca.key` and the certificate that matches it. Throws `OMNIKV_NO_CREDENTIALS`. */
export function readAuthority(layout: AuthorityPaths): Authority {
  const { authorityFile, authorityKeyFile } = layout;
  const privateKey = readPemFile(authorityKeyFile);
  const key = decode(authorityKeyFile, 'the private key', () => createPrivateKey(privateKey));
  const certificate = ownAuthorities(layout).find((own) => own.checkPrivateKey(key));
  if (certificate === undefined) {
    throw unusable(
      authorityKeyFile,
      `it is not the key of an omnikv authority in ${authorityFile}`,
    );
  }
  return { certificate: certificate.toString(), privateKey };
}

/** Finds an authority in the text of `ca.pem` and `ca.key`. Throws `OMNIKV_NO_CREDENTIALS`. */
export function parseAuthority(source: string, pem: string): Authority {
  const certificates = authoritiesIn(source, pem);
  for (const block of pemBlocks(pem, 'PRIVATE KEY')) {
    const key = decode(source, 'a private key', () => createPrivateKey(block));
    const certificate = certificates.find((own) => own.ca && own.checkPrivateKey(key));
    if (certificate) return { certificate: certificate.toString(), privateKey: `${block}\n` };
  }
  throw unusable(source, 'it must have both ca.pem and ca.key of one saved tls/');
}

/** Stores an existing authority. Throws `OMNIKV_NO_CREDENTIALS` if the directory has another. */
export function installAuthority(layout: AuthorityPaths, authority: Authority): void {
  // The certificate comes first, because it is what marks the key as omnikv's.
  createKeyFile(layout.authorityFile, authority.certificate);
  if (readPemFile(layout.authorityFile) !== authority.certificate) {
    throw unusable(layout.authorityFile, 'it holds another authority');
  }
  createKeyFile(layout.authorityKeyFile, authority.privateKey);
  readAuthority(layout);
}

function ownAuthorities({ authorityFile }: AuthorityPaths): readonly X509Certificate[] {
  return authoritiesIn(authorityFile, readPemFile(authorityFile));
}

function authoritiesIn(source: string, pem: string): readonly X509Certificate[] {
  return pemBlocks(pem, 'CERTIFICATE')
    .map((block) => decode(source, 'a certificate', () => new X509Certificate(block)))
    .filter(({ subjectAltName }) => subjectAltName?.startsWith('URI:omnikv://'));
}

/**
 * Creates the cluster's authority, unless the directory has one. Throws `OMNIKV_CLUSTER_EXISTS` if
 * another program's key has the name.
 *
 * Until `ca.pem` exists, only a draft of the same key proves that `ca.key` is omnikv's (S15). With it,
 * a creation that was killed can resume, and nodes that start together agree on one key.
 */
export async function ensureAuthority(layout: ClusterLayout, clusterId: string): Promise<void> {
  const { authorityFile, authorityKeyFile } = layout;
  const draftFile = join(dirname(authorityFile), 'ca-omnikv-draft.key');
  try {
    if (existsSync(authorityFile)) return;
    if (!existsSync(authorityKeyFile)) createKeyFile(draftFile, createKey().privateKey);
    const key = existsSync(draftFile) ? readPemFile(draftFile) : undefined;
    if (key !== undefined) createKeyFile(authorityKeyFile, key);
    if (key === undefined || key !== readPemFile(authorityKeyFile))
      throw nameTaken(authorityKeyFile);
    createKeyFile(authorityFile, (await createAuthority(clusterId, key)).certificate);
  } catch (error) {
    // Another node has finished meanwhile, and has removed the draft.
    if (!existsSync(authorityFile)) throw error;
  } finally {
    if (existsSync(authorityFile) && existsSync(draftFile)) rmSync(draftFile, { force: true });
  }
}

/** Issues a key and a certificate to each of these local nodes that has none. */
export async function ensureNodeCredentials(
  layout: ClusterLayout,
  clusterId: string,
  pids: readonly number[],
): Promise<void> {
  const missing = pids.filter((pid) => !existsSync(layout.nodeCredentialsFile(pid)));
  if (missing.length === 0) return;
  const nodes = missing.map((pid) => ({ pid, ...createKey() }));
  const requests = nodes.map(({ pid, publicKey }) => {
    return { identity: { clusterId, role: 'node', pid, serial: 0 } as const, publicKey };
  });
  const certificates = await issueCertificates(readAuthority(layout), requests);
  for (const [index, { pid, privateKey }] of nodes.entries()) {
    createKeyFile(layout.nodeCredentialsFile(pid), privateKey + certificates[index]!);
  }
}

/**
 * Creates a file of mode 0600 atomically and durably, and its directory if that is missing. A file
 * that already exists is left unchanged.
 */
export function createKeyFile(path: string, pem: string): void {
  const temporary = `${path}.${randomBytes(4).toString('hex')}.tmp`;
  try {
    if (mkdirSync(dirname(path), { recursive: true, mode: 0o700 }) !== undefined) {
      nodeFileSystem.syncDirectory(dirname(dirname(path)));
    }
    writeFileSync(temporary, pem, { mode: 0o600, flag: 'wx', flush: true });
    linkUnlessTaken(temporary, path);
    nodeFileSystem.syncDirectory(dirname(path));
  } catch (error) {
    throw systemError(error, `${path} cannot be written`);
  } finally {
    rmSync(temporary, { force: true });
  }
}

function linkUnlessTaken(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
}
