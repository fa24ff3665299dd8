/** The operator's copy of `tls/`, with which a rescue keeps the authority. */

import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { keyIdOf } from './authority-names.ts';
import { installAuthority, parseAuthority, readAuthority } from './credential-files.ts';
import { readPemFile } from './credentials.ts';
import type { Authority } from './issue.ts';

function pathsIn(directory: string) {
  return { authorityFile: join(directory, 'ca.pem'), authorityKeyFile: join(directory, 'ca.key') };
}

/**
 * Reads a copy of `tls/`, a directory that contains one, or one file with the text of both `ca.pem`
 * and `ca.key`. Throws `OMNIKV_NO_CREDENTIALS`.
 */
export function readSavedAuthority(given: string): Authority {
  const inner = join(given, 'tls');
  const path = !existsSync(join(given, 'ca.key')) && existsSync(inner) ? inner : given;
  try {
    if (existsSync(path) && !statSync(path).isDirectory())
      return parseAuthority(path, readPemFile(path));
    return readAuthority(pathsIn(path));
  } catch (error) {
    throw new OmnikvError('OMNIKV_NO_CREDENTIALS', reasonOf(error), {
      suggestions: ["Name a copy of a node's tls/ directory, with both ca.pem and ca.key."],
    });
  }
}

/** Whether the directory has a `ca.pem` or `ca.key` that is not that of the authority with this id. */
export function holdsOtherAuthority(directory: string, id: string | undefined): boolean {
  return Object.values(pathsIn(directory)).some((path) => {
    try {
      return existsSync(path) && keyIdOf(readPemFile(path)) !== id;
    } catch {
      return true;
    }
  });
}

/** Creates the directory if it is missing, and throws unless it can be written. */
export function prepareAuthorityCopy(directory: string): void {
  try {
    if (mkdirSync(directory, { recursive: true, mode: 0o700 }) !== undefined)
      nodeFileSystem.syncDirectory(dirname(directory));
    accessSync(directory, constants.W_OK);
  } catch (error) {
    throw systemError(error, `${directory} cannot be written`);
  }
}

/** Stores both files durably, replaces neither, and reads them back. Can be repeated. */
export function saveAuthority(directory: string, authority: Authority): void {
  installAuthority(pathsIn(directory), authority);
}
