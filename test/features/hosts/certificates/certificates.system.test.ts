import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';

import { identityOfCertificate } from '../../../../src/features/hosts/tls/certificate-fields.ts';
import {
  createKey,
  ensureAuthority,
  ensureNodeCredentials,
  issueCertificate,
  parseCredentials,
  readAuthority,
  readCredentials,
  readNodeCredentials,
} from '../../../../src/features/hosts/certificates/index.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { listOwn } from '../../../../src/core/cluster/directory/own-files.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

function keysOf(of: ClusterLayout): string[] {
  const own = listOwn(
    { layout: of, fileSystem: nodeFileSystem, features: CLUSTER_FEATURES },
    'cluster',
  );
  return own.filter(({ name }) => name.startsWith('tls/')).map(({ path }) => path);
}

const clusterId = 'ab'.repeat(16);
const directory = suiteDirectory();
const layout = new ClusterLayout({ directory, fileSystem: nodeFileSystem });

beforeAll(async () => {
  // Two nodes that start at once must agree on one authority.
  await Promise.all(
    [1, 2].map(async (pid) => {
      await ensureAuthority(layout, clusterId);
      await ensureNodeCredentials(layout, clusterId, [pid]);
    }),
  );
});

describe('the key files of a cluster', () => {
  it('give each node a certificate of the one authority, which only the owner can read', () => {
    for (const pid of [1, 2]) {
      expect(readNodeCredentials(layout, clusterId, pid).identity).toEqual({
        clusterId,
        role: 'node',
        pid,
        serial: 0,
      });
    }
    expect(readdirSync(join(directory, 'tls'))).toEqual(['ca.key', 'ca.pem']);
    for (const path of [layout.authorityKeyFile, layout.nodeCredentialsFile(1)]) {
      expect(statSync(path).mode & 0o777).toBe(0o600);
    }
  });

  it('hold certificates that are valid at any time, and cannot sign others', () => {
    const { cert, ca } = readNodeCredentials(layout, clusterId, 1).pem();
    const certificates = [cert, ...ca].map((pem) => new X509Certificate(pem));
    const always = ['Jan  1 00:00:00 1970 GMT', 'Dec 31 23:59:59 9999 GMT'];
    expect(certificates.map((one) => [one.ca, one.validFrom, one.validTo])).toEqual([
      [false, ...always],
      [true, ...always],
    ]);
  });

  it('are rejected for another cluster', () => {
    expect(() => readNodeCredentials(layout, 'cd'.repeat(16), 1)).toThrow(
      'belongs to another cluster',
    );
  });

  it("are not confused with a project's own tls/ directory", () => {
    const other = new ClusterLayout({
      directory: join(directory, 'project'),
      fileSystem: nodeFileSystem,
    });
    mkdirSync(join(other.directory, 'tls'), { recursive: true });
    writeFileSync(other.authorityKeyFile, createKey().privateKey);
    writeFileSync(other.authorityFile, 'a file of the project');
    expect(keysOf(other)).toEqual([]);
    expect(() => readAuthority(other)).toThrow('not the key of an omnikv authority');
    expect(keysOf(layout)).toEqual([layout.authorityKeyFile, layout.authorityFile]);
  });
});

describe('credentials', () => {
  it('never show their key when they are printed', () => {
    const credentials = readNodeCredentials(layout, clusterId, 1);
    expect(
      inspect(credentials, { depth: null, showHidden: true }) + JSON.stringify(credentials),
    ).not.toContain('PRIVATE');
  });

  it('say what is wrong with a file, without quoting it', () => {
    const { key, cert, ca } = readNodeCredentials(layout, clusterId, 1).pem();
    const cases = {
      'found 0 private keys, not 1': cert + ca[0]!,
      'no certificate matches the private key': createKey().privateKey + cert + ca[0]!,
      'the certificate of the authority that signed it is missing': key + cert,
      'the private key cannot be decoded': key.replace('\nM', '\nA') + cert,
      'the certificate has no valid omnikv:// URI':
        readFileSync(layout.authorityKeyFile, 'utf8') + ca[0]!,
    };
    for (const [reason, pem] of Object.entries(cases)) {
      expect(() => parseCredentials(pem, 'FILE')).toThrow(
        new RegExp(`^cannot use FILE: ${reason}$`),
      );
    }
    expect(() => readCredentials(join(directory, 'none.pem'))).toThrow('does not exist');
    expect(() => readCredentials(directory)).toThrow('is not a file');
  });
});

describe('issuing', () => {
  it('rejects anything but a P-256 public key', async () => {
    const identity = { clusterId, role: 'reader', name: 'a', serial: 1 } as const;
    const otherCurve = generateKeyPairSync('ed25519')
      .publicKey.export({ type: 'spki', format: 'pem' })
      .toString();
    for (const publicKey of ['', 'garbage', otherCurve, createKey().privateKey]) {
      await expect(
        issueCertificate(readAuthority(layout), { identity, publicKey }),
      ).rejects.toThrow('not a P-256 key');
    }
  });

  it.each([
    undefined,
    'DNS:db1',
    `URI:omnikv://${clusterId}`,
    `URI:omnikv://${clusterId}/node/0`,
    `URI:omnikv://${clusterId}/node/4294967296`,
    `URI:omnikv://${clusterId}/root/a`,
    `URI:omnikv://${clusterId}/admin/A/b`,
    `URI:omnikv://${clusterId}/reader/a, URI:omnikv://${clusterId}/admin/a`,
  ])('finds no identity in the names %s', (names) => {
    expect(identityOfCertificate(names, '01')).toBeUndefined();
  });
});
