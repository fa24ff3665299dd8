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
  type FileInspector,
  type Owner,
} from '../../../core/cluster/directory/file-proofs.ts';
import { ownerOf } from '../../../core/cluster/directory/own-files.ts';
import { isRotationFile } from '../certificates/authority-directory.ts';
import { describeCertificates, isAdoptedKey } from '../certificates/authority-names.ts';

const authority = (inspector: FileInspector): Owner => ownIf(hasAuthority(inspector));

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

function certificatesIn(inspector: FileInspector, name: string) {
  return describeCertificates(inspector.head(name) ?? '');
}

/** A node has a certificate only if its cluster has an authority. */
function hasNodeCertificate(inspector: FileInspector): boolean {
  return inspector.pids.some((pid) => certificatesIn(inspector, `data/node${pid}/node.pem`).hasOwn);
}

function hasAuthority(inspector: FileInspector): boolean {
  const { hasOwn, hasForeign } = certificatesIn(inspector, 'tls/ca.pem');
  return hasOwn || (!hasForeign && hasNodeCertificate(inspector));
}

function authorityKey(inspector: FileInspector, name: string): Owner {
  const key = inspector.head(name);
  if (key !== undefined && key === inspector.head('tls/ca-omnikv-draft.key')) return 'own';
  if (!hasAuthority(inspector)) return 'foreign';
  const read = (each: string) => inspector.head(`tls/${each}`);
  const isAdopted = isAdoptedKey(key ?? '', inspector.list('tls') ?? [], read);
  return isAdopted ? 'shared' : 'own';
}

/** An application may have stored a credential of omnikv under this name, for use with a URL. */
function clientCredential(inspector: FileInspector, name: string): Owner {
  const { hasOwn, hasForeign } = certificatesIn(inspector, name);
  if (!hasOwn) return ownIf(!hasForeign && isGuest(inspector));
  const isClient = hasMarker(inspector) && !hasNodes(inspector) && !hasAuthority(inspector);
  return isClient || isGuest(inspector) ? 'own' : 'shared';
}
