import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { decode, pemBlocks, readPemFile, unusable } from '../../hosts/certificates/credentials.ts';
import {
  createAuthority,
  createKey,
  createKeyFile,
  issueCertificates,
} from '../../hosts/certificates/index.ts';
import { checkArgument } from '../../../core/client/kv/call-check.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import { isNodeId } from './settings.ts';

/**
 * Writes `nodeN.pem` into `dir` for each of these ids: the file for the `credentials` option of
 * `replicate`. The first call also writes the cluster's certificate authority to `authority.pem`,
 * which later calls need and nodes do not. Existing files are never changed.
 */
export async function issueCredentials(dir: string, nodes: readonly number[]): Promise<void> {
  checkArgument('dir', dir);
  const given: unknown = nodes;
  if (!Array.isArray(given) || !given.every(isNodeId)) {
    throw wrongCall('issueCredentials takes a directory and node ids, such as [1, 2, 3]');
  }
  const path = join(dir, 'authority.pem');
  if (!existsSync(path)) {
    const created = await createAuthority(randomBytes(16).toString('hex'));
    createKeyFile(path, created.privateKey + created.certificate);
  }
  const { clusterId, ...authority } = readAuthorityFile(path);
  const keys = nodes.map((pid) => ({ pid, ...createKey() }));
  const requests = keys.map(({ pid, publicKey }) => {
    return { identity: { clusterId, role: 'node', pid, serial: 0 } as const, publicKey };
  });
  const certificates = await issueCertificates(authority, requests);
  for (const [at, { pid, privateKey }] of keys.entries()) {
    createKeyFile(
      join(dir, `node${pid}.pem`),
      privateKey + certificates[at]! + authority.certificate,
    );
  }
}

function readAuthorityFile(path: string) {
  const pem = readPemFile(path);
  const [privateKey] = pemBlocks(pem, 'PRIVATE KEY');
  const [certificate = ''] = pemBlocks(pem, 'CERTIFICATE');
  const { subjectAltName = '' } = decode(
    path,
    'the certificate',
    () => new X509Certificate(certificate),
  );
  const clusterId = /^URI:omnikv:\/\/([0-9a-f]{32})/.exec(subjectAltName)?.[1];
  if (privateKey !== undefined && clusterId !== undefined)
    return { clusterId, certificate, privateKey };
  throw unusable(path, 'it is not an authority that issueCredentials() has written');
}
