/** Takes the authority's keys from a directory whose nodes were all removed from their cluster. */

import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { reasonOf } from '../../../core/base/errors.ts';
import { isAdoptedKey, readText } from '../certificates/index.ts';
import { readAddressesFile } from '../../../core/config/addresses-file.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { parseFailureFile } from '../../../core/config/run-file.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { isRemoved } from '../../../core/store/kv/model/access.ts';

/** The key, those of an open rotation, and their unfinished copies. */
const KEY_FILE = /^ca(?:-\d+-[0-9a-f]{64}|-omnikv-draft)?\.key(?:\.[0-9a-f]+\.tmp)?$|^ca\.tmp$/;
const SET_ASIDE = /^(?:data\.)?old-\d{8}T\d{6}(?:-\d+)?$/;

/**
 * Call this after the node `pid` has written its failure file, so that of two nodes which are removed
 * together, at least one sees the other's. Never throws.
 */
export function deleteKeysIfLast(layout: ClusterLayout, pid: number, logger: Logger): void {
  try {
    if (fileSystem.status(layout.authorityKeyFile) === undefined) return;
    const roster = readAddressesFile(fileSystem, layout.addressesFile(pid));
    const isGone = (other: number): boolean =>
      other === pid ||
      (roster !== undefined && isRemoved(roster, other)) ||
      hasLearned(layout, other);
    if (!layout.pids().every(isGone)) return;
    const reason = deleteKeys(layout);
    if (reason === undefined) logger.info('authority-key-deleted');
    else logger.warn('authority-key-kept', { reason });
  } catch (error) {
    logger.warn('authority-key-kept', { reason: reasonOf(error) });
  }
}

function hasLearned(layout: ClusterLayout, pid: number): boolean {
  const text = readText(fileSystem, layout.failureFile(pid));
  return text !== undefined && parseFailureFile(Buffer.from(text))?.code === 'OMNIKV_NODE_REMOVED';
}

/** Returns why the keys must stay. The main key goes last, so that the next start completes the work. */
function deleteKeys(layout: ClusterLayout): string | undefined {
  const tls = join(layout.authorityKeyFile, '..');
  const read = (path: string) => readText(fileSystem, path);
  // A command deletes only what is its own (S15).
  const isLink = (path: string): boolean => lstatSync(path).isSymbolicLink();
  if (layout.links?.has('tls') === true || [tls, layout.authorityKeyFile].some(isLink))
    return 'it is behind a link, where another directory may use it';
  if (
    isAdoptedKey(read(layout.authorityKeyFile)!, readdirSync(tls), (name) => read(join(tls, name)))
  )
    return 'a certificate of another program has the same key';
  const own = keyFilesIn(tls);
  const keys = own.map(read);
  // A node that has replaced an earlier one here has moved that one's key aside.
  const copies = [join(tls, '..'), layout.dataDirectory]
    .flatMap((parent) => pathsIn(parent, SET_ASIDE))
    .flatMap((aside) => keyFilesIn(join(aside, 'config')))
    .filter((path) => keys.includes(read(path)));
  const others = [...copies, ...own].filter((path) => path !== layout.authorityKeyFile);
  for (const path of [...others, layout.authorityKeyFile]) {
    fileSystem.remove(path);
    fileSystem.syncDirectory(join(path, '..'));
  }
  return undefined;
}

function keyFilesIn(directory: string): string[] {
  return pathsIn(directory, KEY_FILE);
}

function pathsIn(directory: string, pattern: RegExp): string[] {
  const names = fileSystem.status(directory) === undefined ? [] : readdirSync(directory);
  return names.filter((name) => pattern.test(name)).map((name) => join(directory, name));
}
