/** The keys and certificates of a cluster directory, and the proofs that they are the cluster's own (S15). */

import { join } from 'node:path';

import { nameTaken } from '../../../core/base/name-taken.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import {
  fileRules,
  hasMarker,
  hasNodes,
  isGuest,
  ownIf,
  PROOFS,
  type Evidence,
  type Owner,
} from '../../../core/cluster/directory/file-proofs.ts';
import { ownerOf } from '../../../core/cluster/directory/own-files.ts';
import { isRotationFile } from '../certificates/authority-directory.ts';
import { describeCertificates, isAdoptedKey } from '../certificates/authority-names.ts';

const authority = (evidence: Evidence): Owner => ownIf(hasAuthority(evidence));

export const HOST_FILES = fileRules([
  ['config/founding', 'runtime', PROOFS.empty],
  ['tls/ca.pem', 'cluster', authority],
  ['tls/ca.key', 'cluster', authorityKey],
  ['tls/(?:phase.json|ca.tmp)', 'cluster', authority],
  [String.raw`tls/ca-(?:\d+-[0-9a-f]{64}|omnikv-draft).key`, 'cluster', PROOFS.uniqueName],
  ['tls/client.pem', 'cluster', clientCredential],
  ['tls/join-[0-9a-f]{16}.key', 'runtime', PROOFS.uniqueName],
]);

/** Like `requireNames`, for keys. A key that another program also uses can be neither used nor moved. */
export function requireKeyNames(place: Place): void {
  const { authorityFile, authorityKeyFile, directory } = place.layout;
  const others = ['tls/phase.json', 'tls/ca.tmp'].map((name) => join(directory, name));
  const paths = [authorityFile, authorityKeyFile, ...others];
  const taken = paths.find((path) => (ownerOf(place, path) ?? 'own') !== 'own');
  if (taken !== undefined) throw nameTaken(taken);
}

/** Whether a file of this name in `config/` or `tls/` is staged or set aside with a node's data. */
export function isSettingsCopy(name: string): boolean {
  const names =
    /^(?:cluster\.toml(?:\.origin)?|node\d+\.toml|ca\.(?:pem|key)|ca-omnikv-draft\.key)$/;
  return names.test(name) || isRotationFile(name);
}

function certificatesIn(evidence: Evidence, name: string) {
  return describeCertificates(evidence.head(name) ?? '');
}

/** A node has a certificate only if its cluster has an authority. */
function hasNodeCertificate(evidence: Evidence): boolean {
  return evidence.pids.some((pid) => certificatesIn(evidence, `data/node${pid}/node.pem`).hasOwn);
}

function hasAuthority(evidence: Evidence): boolean {
  const { hasOwn, hasForeign } = certificatesIn(evidence, 'tls/ca.pem');
  return hasOwn || (!hasForeign && hasNodeCertificate(evidence));
}

function authorityKey(evidence: Evidence, name: string): Owner {
  const key = evidence.head(name);
  if (key !== undefined && key === evidence.head('tls/ca-omnikv-draft.key')) return 'own';
  if (!hasAuthority(evidence)) return 'foreign';
  const read = (each: string) => evidence.head(`tls/${each}`);
  const isAdopted = isAdoptedKey(key ?? '', evidence.list('tls') ?? [], read);
  return isAdopted ? 'shared' : 'own';
}

/** An application may have stored a credential of omnikv under this name, for use with a URL. */
function clientCredential(evidence: Evidence, name: string): Owner {
  const { hasOwn, hasForeign } = certificatesIn(evidence, name);
  if (!hasOwn) return ownIf(!hasForeign && isGuest(evidence));
  const isClient = hasMarker(evidence) && !hasNodes(evidence) && !hasAuthority(evidence);
  return isClient || isGuest(evidence) ? 'own' : 'shared';
}
